"""Filters, judged by what the providers and the makers' SDKs receive."""

import asyncio
import json
import re
from pathlib import Path
from typing import Any

import anthropic
import httpx
import openai
import pytest
import trio

from host.api import Mount, ServiceUnavailable
from plugins import gateway
from plugins.gateway.api.parsed_request import ENDPOINT_OF_PATH
from plugins.gateway.extension import ModelRequest, Refusal, Text
from plugins.gateway.filters.texts import Found
from plugins.gateway.request_log.entries import Search
from tests.plugins.gateway.extension.kit import ANN, BESIDE, BOB, MAIL, ask_for_session, open_extended, reload, said
from tests.plugins.gateway.kit import AS_ADMIN, House, events_of, text_of
from tests.plugins.gateway.scripted import Asked
from tests.waiting import eventually

ESCAPED = '{"to": "Dear\\nann\\u0040example.org", "card": 4242424242424242}'
CALL = {"name": "send", "arguments": ESCAPED}
CHAT = {
    "user": MAIL,
    "messages": [
        {"role": "system", "content": MAIL},
        *said([{"type": "text", "text": MAIL}]),
        {"role": "assistant", "content": MAIL, "tool_calls": [{"id": "c", "type": "function", "function": CALL}]},
        {"role": "tool", "tool_call_id": "c", "content": MAIL},
    ],
}
RESPONSES = {
    "instructions": MAIL,
    "metadata": {"id": MAIL},
    "input": [
        *said(MAIL),
        {"role": "assistant", "content": [{"type": "output_text", "text": MAIL}]},
        {"type": "function_call", "call_id": "c", **CALL},
        {"type": "function_call_output", "call_id": "c", "output": MAIL},
    ],
}
USE = {"type": "tool_use", "id": "c", "name": "send", "input": json.loads(ESCAPED)}
MESSAGES = {
    "max_tokens": 99,
    "system": [{"type": "text", "text": MAIL}],
    "tools": [{"name": "send", "description": MAIL, "input_schema": {"type": "object", "enum": [{MAIL: 1}]}}],
    "messages": [
        *said(MAIL),
        {"role": "assistant", "content": [{"type": "text", "text": MAIL}, USE]},
        *said([{"type": "tool_result", "tool_use_id": "c", "content": [{"type": "text", "text": MAIL}]}]),
    ],
}
FILTERED: dict[str, Any] = {
    "chat": CHAT,
    **dict.fromkeys(("responses", "responses/compact", "responses/input_tokens"), RESPONSES),
    **dict.fromkeys(("messages", "messages/count_tokens"), MESSAGES),
    **{name: {"prompt": MAIL} for name in ("completions", "images/generations")},
    **{name: {"input": MAIL} for name in ("embeddings", "moderations", "audio/speech")},
    "rerank": {"query": MAIL, "documents": [MAIL, {"text": MAIL}]},
}
OTHER_ROUTES = re.compile(
    r"/mcp|/v1/(realtime|balance|models(/{\w+})?|(files|batches|responses)(/{\w+}(/content|/cancel|/input_items)?)?)"
    r"|/v1/health/\w+"
)
"""The routes that the tests below try one by one, or that send no text to a provider."""


async def logged(house: House) -> str:
    return str(await house.gateway.request_log.search(Search(limit=200)))


@pytest.mark.parametrize("body", [CHAT, RESPONSES, MESSAGES])
def test_the_three_apis_have_the_same_texts(body: Any) -> None:
    texts = [text for place in Found(body, "user").places for text in place.texts if text.role != "other"]
    assert [text.role for text in texts] == ["system", "user", "assistant", "tool_call", "tool_call", "tool_result"]
    assert [text.value for text in texts] == [MAIL, MAIL, MAIL, f"Dear\n{MAIL}", "4242424242424242", MAIL]


async def test_every_route_is_filtered_or_refused(tmp_path: Path) -> None:
    config: Any = {
        "providers": {"a": {"responses": "stateful"}, "b": {"kind": "anthropic", "responses": "auto"}},
        "models": {"all": {"targets": ["a/m", "b/m"], "shadow": "c/m"}},
        "filters": {"personal_data": {"allow": ["media"]}, "probe": {"allow": ["media"]}},
    }
    async with open_extended(tmp_path, **config) as (house, scripted, _):
        scripted.scripts = dict.fromkeys("ab", lambda asked: asked.error(404, "no such model"))
        for mount in gateway.quartet_routes(house.gateway.ctx, house.gateway):
            if isinstance(mount, Mount) and not mount.path.startswith("/api/gateway"):
                for path in [each.path for each in mount.operations] or [mount.path]:
                    plain = re.sub(r"^/openai(/v1|/deployments/{\w+})?", "/v1", path)
                    plain = f"/v1{path}" if mount.gives_way else plain
                    assert plain in ENDPOINT_OF_PATH or OTHER_ROUTES.fullmatch(plain), f"do filters see {path}?"
        for path, endpoint in ENDPOINT_OF_PATH.items():
            for alias in (path, path.removeprefix("/v1"), path.replace("/v1", "/openai/deployments/all")):
                count = len(scripted.asked)
                answer = await house.http.post(alias, json={"model": "all", **FILTERED.get(endpoint, {"prompt": MAIL})})
                await house.settled()
                if endpoint in FILTERED:
                    assert scripted.asked[count:], (alias, answer.text)
                else:
                    assert answer.json()["error"]["code"] == "not_filterable"
            form = await house.http.post(path, data={"model": "all", "prompt": MAIL}, files={"file": b"x"})
            assert form.status_code in (403, 415)
        count = len(scripted.asked)
        await house.http.post("/v1/responses", json={"model": "c/m", "input": MAIL, "background": True})
        line = {"custom_id": "1", "method": "POST", "url": "/v1/chat/completions", "body": {"model": "c/m", **CHAT}}
        files = {"file": ("lines.txt", json.dumps(line).replace("u0040", " "))}
        file = (await house.http.post("/v1/files", data={"purpose": "batch"}, files=files)).json()["id"]
        await house.http.post(
            "/v1/batches", json={"input_file_id": file, "endpoint": line["url"], "completion_window": "24h"}
        )
        document = {"type": "document", "source": {"type": "file", "file_id": file}}
        await house.http.post("/v1/messages", json={"model": "b/m", "max_tokens": 9, "messages": said([document])})
        await eventually(lambda: len(scripted.asked) >= count + 3)
        assert set(scripted.names) == {"a", "b", "c"}
        for text in (await logged(house), *(str(asked.body) for asked in scripted.asked)):
            assert "[email]" in text
            assert not re.search("ann@|u0040|42424242", text)


async def test_what_a_filter_cannot_read_is_refused(tmp_path: Path) -> None:
    url = "https://example.org/a.png"
    unseen: list[tuple[str, Any]] = [
        ("chat/completions", {"messages": said([{"type": "image_url", "image_url": {"url": url}}])}),
        ("chat/completions", {"messages": said([{"type": "file", "file": {"file_id": "file-1"}}])}),
        ("chat/completions", {"messages": said(MAIL), "logprobs": True}),
        ("chat/completions", {"messages": said(MAIL), "modalities": ["text", "audio"]}),
        ("messages", {"messages": said([{"type": "image", "source": {"type": "base64", "data": "AAAA"}}])}),
        ("messages", {"messages": said([{"type": "document", "source": {"type": "url", "url": url}}])}),
        ("responses", {"input": MAIL, "conversation": "conv_1"}),
        ("responses", {"input": [{"type": "item_reference", "id": "msg_1"}]}),
        ("embeddings", {"input": [[1, 2]]}),
        ("images/generations", {"prompt": MAIL}),
    ]
    async with open_extended(tmp_path, tool_servers={"t": {"command": ["false"]}}) as (house, scripted, _):
        for path, body in unseen:
            answer = await house.http.post(f"/v1/{path}", json={"model": "a/m", **body})
            assert (answer.status_code, "cannot read" in answer.text) == (403, True), body
        assert (await house.http.post("/mcp", json={})).json()["error"]["code"] == "not_filterable"
        assert await ask_for_session(house, ANN) == 403
        assert not scripted.asked
        assert MAIL not in await logged(house)
        house.http.headers["authorization"] = f"Bearer {BOB}"
        assert (await house.chat(MAIL, "a/m", logprobs=True)).status_code == 200
        assert scripted.asked[0].body["messages"] == said(MAIL)


SAID, HIDDEN = f"Pay 4242 4242 4242 4242 or ask {MAIL}", "Pay [card] or ask [email]"


async def tell_all(asked: Asked) -> None:
    """Answers with personal data in a text and in two calls, three characters at a time."""
    head = {"id": "c", "created": 1, "model": "m"}
    calls = [{"id": f"c{at}", "type": "function", "function": CALL} for at in range(2)]
    if not asked.body.get("stream"):
        message = {"role": "assistant", "content": SAID, "tool_calls": calls}
        await asked.whole(200, head | {"choices": [{"index": 0, "message": message, "finish_reason": "tool_calls"}]})
        return
    deltas: list[Any] = [{"role": "assistant"}, *({"content": each} for each in re.findall(".{1,3}", SAID))]
    for at, call in enumerate(calls):
        deltas.append({"tool_calls": [{**call, "index": at, "function": {"name": "send", "arguments": ""}}]})
        deltas += [
            {"tool_calls": [{"index": at, "function": {"arguments": each}}]} for each in re.findall(".{1,3}", ESCAPED)
        ]
    for delta in (*deltas, {}):
        choice = {"index": 0, "delta": delta, "finish_reason": None if delta else "tool_calls"}
        await asked.send(f"data: {json.dumps(head | {'choices': [choice]})}\n\n".encode())
    await asked.send(b"data: [DONE]\n\n")


def ask_with_the_sdks(url: str, expected: str, **more: Any) -> None:
    arguments = [{"to": "Dear\n[email]", "card": "[card]"}] * 2
    found: Any
    with openai.OpenAI(base_url=f"{url}/v1", api_key=ANN, max_retries=0) as client:
        with client.chat.completions.stream(messages=said("hi"), **more) as chunks:
            assert [each.content for each in chunks if each.type == "content.done"] == [expected]
        for found in (chunks.get_final_completion(), client.chat.completions.create(messages=said("hi"), **more)):
            assert found.choices[0].message.content == expected
            assert [json.loads(each.function.arguments) for each in found.choices[0].message.tool_calls] == arguments
        with client.responses.stream(input="hi", **more) as stream:
            events, last = list(stream), stream.get_final_response()
        assert "example" not in str(events)
        assert [each.sequence_number for each in events] == list(range(len(events)))
        assert "".join(each.delta for each in events if each.type == "response.output_text.delta") == expected
        for found in (last, client.responses.retrieve(last.id), client.responses.create(input="hi", **more)):
            assert found.output_text == expected
            assert [json.loads(each.arguments) for each in found.output[1:]] == arguments
    with anthropic.Anthropic(base_url=url, api_key=ANN, max_retries=0) as other:
        more |= {"messages": said("hi"), "max_tokens": 99}
        with other.messages.stream(**more) as blocks:
            for found in (blocks.get_final_message(), other.messages.create(**more)):
                assert found.content[0].text == expected
                assert [each.input for each in found.content[1:]] == arguments


async def test_the_sdks_get_filtered_answers_from_providers_and_the_cache(tmp_path: Path) -> None:
    async def sign(request: ModelRequest, text: Text) -> None:
        text.value += " (checked)" if text.role == "assistant" else ""

    async with open_extended(tmp_path, cache={"sampled": True}) as (house, scripted, probe):
        scripted.scripts["a"] = tell_all
        await trio.to_thread.run_sync(lambda: ask_with_the_sdks(house.url, HIDDEN, model="a/m"))
        probe.answer = sign
        await trio.to_thread.run_sync(lambda: ask_with_the_sdks(house.url, f"{HIDDEN} (checked)", model="a/m"))
        assert {call.stream for call in house.gateway.telemetry.latest if call.cache == "hit"} == {True, False}
        del probe.answer
        reload(house, cache={"enabled": False})
        await trio.to_thread.run_sync(lambda: ask_with_the_sdks(house.url, HIDDEN, model="a/m"))
        assert "example" not in await logged(house)


async def test_a_stream_flows_and_drops_what_it_holds_when_it_breaks(tmp_path: Path) -> None:
    has_arrived = trio.Event()

    async def break_off(asked: Asked) -> None:
        await asked.chunk("Ask ann@exam")
        await has_arrived.wait()

    async with open_extended(tmp_path, clocks={"keepalive": 0.01}) as (house, scripted, _):
        scripted.scripts["a"] = break_off
        text = ""
        body = {"model": "a/m", "messages": said("hi"), "stream": True}
        async with house.http.stream("POST", "/v1/chat/completions", json=body) as answer:
            with pytest.raises(httpx.RemoteProtocolError):  # noqa: PT012
                async for part in answer.aiter_text():
                    text += part
                    if "Ask " in text and ": keep-alive" in text:
                        has_arrived.set()
        *chunks, last = events_of(text)
        assert (text_of(chunks), "error" in last) == ("Ask ", True)


async def test_turns_that_were_stored_before_the_filter_pass_it(tmp_path: Path) -> None:
    filters = {"personal_data": {"keys": ["bob"]}, "probe": {}}
    async with open_extended(tmp_path, filters=filters) as (house, scripted, _):

        async def post(path: str = "", **body: Any) -> Any:
            return (
                (await house.http.post(f"/v1/responses{path}", json={"model": "demo", **body}))
                .raise_for_status()
                .json()
            )

        old, clean, summary = await post(input=MAIL), await post(input="hi"), await post("/compact", input=MAIL)
        reload(house, filters={})
        await post(model="a/m", input="more", previous_response_id=old["id"])
        await post(model="a/m", input=[{"type": "item_reference", "id": old["output"][0]["id"]}])
        await post(model="a/m", input=summary["output"][-1:])
        assert len((await post("/compact", input=summary["output"]))["output"]) == len(summary["output"])
        stored = [(await house.http.get(f"/v1/responses/{old['id']}{end}")).text for end in ("", "/input_items")]
        for text in (*stored, *(str(asked.body) for asked in scripted.asked)):
            assert ("[email]" in text, MAIL in text) == (True, False)
        assert (await post(input="more", previous_response_id=clean["id"]))["previous_response_id"] == clean["id"]


def raising(error: BaseException) -> Any:
    async def method(*_: Any) -> None:
        raise error

    return method


async def test_nothing_goes_out_while_a_filter_fails(tmp_path: Path) -> None:
    async def returns(request: Any) -> Any:
        return request.body

    async def sets_nonsense(request: Any) -> None:
        request.texts[0].value = None

    async def loses_its_change(request: Any) -> None:
        request.texts[0].value = "hidden"
        request.body["messages"] = [dict(each) for each in request.body["messages"]]

    (tmp_path / "broken.py").write_text("import no_such_module")
    beside = BESIDE | {"broken": {"file": str(tmp_path / "broken.py"), "required": False}}
    async with open_extended(tmp_path, beside=beside) as (house, scripted, probe):

        async def expect(reason: str) -> None:
            answer = await house.chat("a secret", "a/m", store=True)
            assert (answer.status_code, answer.json()["error"]["code"]) == (503, "filter_unavailable")
            assert reason in answer.text

        errors = (ValueError("a secret"), SystemExit(), asyncio.CancelledError())
        for probe.request in (*map(raising, errors), returns, sets_nonsense, loses_its_change):
            await expect("'probe' failed")
        probe.request = lambda _: trio.Event().wait()
        reload(house, filters={"probe": {"timeout": 0.01}})
        await expect("took longer")
        reload(house, filters={"broken": {}})
        await expect("'broken' is not running")
        assert not scripted.asked
        assert "a secret" not in await logged(house)
        assert (
            'extension_failures_total{extension="probe",hook="filter"} 7'
            in (await house.http.get("/metrics", headers=AS_ADMIN)).text
        )


async def test_a_refused_answer_is_an_error_and_is_billed(tmp_path: Path) -> None:
    def ask(url: str) -> None:
        with openai.OpenAI(base_url=f"{url}/v1", api_key=ANN, max_retries=0) as client:
            for temperature, stream in ((1, False), (1, True), (0, False), (0, True), (0, False)):
                with pytest.raises(openai.APIError, match="Not this"):
                    list(
                        client.chat.completions.create(
                            model="a/m", messages=said("hi"), temperature=temperature, stream=stream
                        )
                    )

    async with open_extended(tmp_path) as (house, scripted, probe):
        probe.answer = raising(Refusal("Not this."))
        await trio.to_thread.run_sync(ask, house.url)
        await eventually(lambda: len(probe.calls) == 5 and len(probe.charges) == len(scripted.asked))
        assert {(call.status, call.error) for call in probe.calls} == {(400, "filter_refused")}


async def test_the_health_check_names_a_filter_that_does_not_run(tmp_path):
    async with open_extended(tmp_path) as (house, _, _):
        checks = {each.name: each.check for each in gateway.quartet_health(None, house.gateway)}
        await checks["filters"]()
        reload(house, filters={"absent": {}})
        with pytest.raises(ServiceUnavailable, match="get 503: plugin 'absent' is not enabled"):
            await checks["filters"]()
