"""Compaction items, containers, threads and the records of a provider's own tools, at a second account."""

import json

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from plugins.gateway.core.issued.apis import PLACES
from tests.plugins.gateway.scripted import HELLO, open_scripted

THANKS = {"role": "user", "content": "Thanks"}
USAGE = {"input_tokens": 1, "output_tokens": 1}
STATEFUL = {name: {"responses": "stateful"} for name in "ab"}
CLAUDES = {name: {"kind": "anthropic", "responses": "auto"} for name in "ab"}


def answering(document):
    async def script(asked):
        await asked.whole(200, document)

    return script


async def unavailable(asked):
    await asked.error(503, "unavailable")


def response(name, *items):
    return {"id": f"resp_{name}", "object": "response", "status": "completed", "output": items, "usage": USAGE}


def message(name, *blocks, **more):
    return {
        "id": f"msg_{name}",
        "type": "message",
        "content": blocks,
        "stop_reason": "end_turn",
        "usage": USAGE,
        **more,
    }


async def test_a_standby_that_cannot_read_a_compaction_item_is_skipped(tmp_path):
    compacted = {"type": "compaction", "id": "cmp_secret", "encrypted_content": "secret"}
    async with open_scripted(tmp_path, STATEFUL, models={"bca": ["b/m", "c/m", "a/m"]}) as (house, scripted):
        scripted.scripts["a"] = answering(response("a", compacted))
        await house.http.post("/v1/responses/compact", json={"model": "a/m", "input": HELLO})
        body = {"input": [*HELLO, compacted, THANKS], "store": False}
        assert (await house.http.post("/v1/responses", json=body | {"model": "bca"})).status_code == 200
        assert (await house.http.post("/v1/responses", json=body | {"model": "b/m"})).status_code == 400
        scripted.scripts["a"] = unavailable
        # The breaker opens meanwhile. A 400 would keep the client from trying again.
        for model in ("abc", "bca") * 3:
            assert (await house.http.post("/v1/responses", json=body | {"model": model})).status_code == 503
    assert set(scripted.names) == {"a"}


async def test_a_standby_gets_the_stored_turns_in_place_of_their_compaction(tmp_path):
    compacted = {"type": "compaction", "id": "cmp_secret", "encrypted_content": "secret"}
    async with open_scripted(tmp_path, STATEFUL) as (house, scripted):
        scripted.scripts = {"a": answering(response("a", compacted)), "b": answering(response("b"))}
        await house.http.post("/v1/responses", json={"model": "ab", "input": HELLO})
        scripted.scripts["a"] = unavailable
        body = {"model": "ab", "input": [THANKS], "previous_response_id": "resp_a"}
        assert (await house.http.post("/v1/responses", json=body)).status_code == 200
    assert scripted.asked[-1].body["input"] == [*HELLO, THANKS]


async def test_a_second_claude_is_skipped_if_a_summary_is_only_encrypted(tmp_path):
    compacted = {"type": "compaction", "content": None, "encrypted_content": "secret"}
    async with open_scripted(tmp_path, CLAUDES) as (house, scripted):
        scripted.scripts["a"] = answering(message("a", compacted))
        body = {"model": "abc", "max_tokens": 9, "messages": HELLO}
        await house.http.post("/v1/messages", json=body)
        scripted.scripts["a"] = unavailable
        body["messages"] = [*HELLO, {"role": "assistant", "content": [compacted]}, THANKS]
        assert (await house.http.post("/v1/messages", json=body)).status_code == 503
    assert set(scripted.names) == {"a"}


async def test_a_second_account_gets_the_words_without_ids_searches_and_containers(tmp_path):
    text = {"type": "output_text", "text": "Noon", "annotations": [{"type": "file_citation", "file_id": "file-secret"}]}
    items = [
        {"type": "reasoning", "id": "rs_secret", "summary": []},
        {"type": "web_search_call", "id": "ws_secret", "status": "completed"},
        {"type": "code_interpreter_call", "id": "ci_secret", "container_id": "cntr_secret"},
        {"type": "message", "id": "msg_secret", "role": "assistant", "status": "completed", "content": [text]},
    ]
    tools = [{"type": "code_interpreter", "container": "cntr_secret"}]
    async with open_scripted(tmp_path, STATEFUL) as (house, scripted):
        scripted.scripts = {"a": answering(response("a", *items)), "b": answering(response("b"))}
        await house.http.post("/v1/responses", json={"model": "a/m", "input": HELLO})
        body = {"input": [*HELLO, *items, THANKS], "tools": tools}
        await house.http.post("/v1/responses", json=body | {"model": "a/m"})
        reply = await house.http.post("/v1/responses", json=body | {"model": "b/m"})
    _, own, other = (asked.body for asked in scripted.asked)
    assert own == body | {"model": "m"}
    assert other["input"] == [*HELLO, {"type": "message", "role": "assistant", "content": "Noon"}, THANKS]
    assert other["tools"] == [{"type": "code_interpreter", "container": {"type": "auto"}}]
    named = {"input.reasoning", "input.web_search_call", "input.code_interpreter_call", "input.id", "tools.container"}
    assert set(reply.headers["x-quartet-left-out"].split(", ")) == named


async def test_a_subagent_goes_to_the_account_that_encrypted_its_task(tmp_path):
    arguments = json.dumps({"message": "gAAAAsecret"})
    call = {"type": "function_call", "id": "fc_a", "call_id": "1", "name": "spawn_agent", "arguments": arguments}
    task = {"type": "agent_message", "content": [{"type": "encrypted_content", "encrypted_content": "gAAAAsecret"}]}
    async with open_scripted(tmp_path, STATEFUL) as (house, scripted):
        scripted.scripts["b"] = answering(response("b", call))
        await house.http.post("/v1/responses", json={"model": "b/m", "input": HELLO})
        assert (await house.http.post("/v1/responses", json={"model": "ab", "input": [task]})).status_code == 200
        assert (await house.http.post("/v1/responses", json={"model": "a/m", "input": [task]})).status_code == 400
    assert scripted.names == ["b", "b"]


async def test_a_second_claude_gets_the_words_without_searches_citations_and_containers(tmp_path):
    blocks = [
        {"type": "compaction", "content": "So far", "encrypted_content": "secret 1"},
        {"type": "redacted_thinking", "data": "secret 2"},
        {"type": "server_tool_use", "id": "srvtoolu_1", "name": "web_search", "input": {}},
        {"type": "web_search_tool_result", "tool_use_id": "srvtoolu_1", "content": [{"encrypted_content": "secret 3"}]},
        {"type": "text", "text": "Noon", "citations": [{"encrypted_index": "secret 4"}]},
    ]
    async with open_scripted(tmp_path, CLAUDES) as (house, scripted):
        scripted.scripts["a"] = answering(message("a", *blocks, container={"id": "container_secret"}))
        scripted.scripts["b"] = answering(message("b"))
        body = {"max_tokens": 9, "messages": HELLO}
        await house.http.post("/v1/messages", json=body | {"model": "a/m"})
        body["messages"] = [*HELLO, {"role": "assistant", "content": blocks}, THANKS]
        body["container"] = "container_secret"
        for model in ("a/m", "b/m"):
            await house.http.post("/v1/messages", json=body | {"model": model})
    _, own, other = (asked.body for asked in scripted.asked)
    assert own == body | {"model": "m"}
    assert "container" not in other
    assert other["messages"][1]["content"] == [
        {"type": "compaction", "content": "So far"},
        {"type": "text", "text": "Noon"},
    ]


async def test_a_thread_goes_to_no_other_account_and_its_client_starts_it_again(tmp_path):
    async with open_scripted(tmp_path, CLAUDES) as (house, scripted):
        scripted.scripts["a"] = answering(message("a"))
        body = {"model": "ab", "max_tokens": 9, "messages": HELLO, "thread": {"type": "create"}}
        await house.http.post("/v1/messages", json=body)
        scripted.scripts["a"] = unavailable
        reply = await house.http.post("/v1/messages", json=body | {"thread": {"previous_message_id": "msg_a"}})
    assert "b" not in scripted.names
    assert reply.json()["error"]["details"] == {"error_code": "thread_not_found"}


_NAMES = st.sampled_from(
    (
        *("messages", "input", "tools", "role", "type", "content", "tool_calls", "id", "signature", "citations"),
        *("encrypted_content", "container", "thread", "audio", "extra_content", "choices", "delta", "message"),
        *("response", "output", "item", "name"),
    )
)
_WORDS = st.sampled_from(["assistant", "text", "thinking", "reasoning", "compaction", "server_tool_use", ""])
_JSON = st.recursive(
    st.none() | st.integers() | _WORDS, lambda inner: st.lists(inner, max_size=3) | st.dictionaries(_NAMES, inner)
)


@pytest.mark.parametrize("api", ["chat", "responses", "messages"])
@seed(1)
@settings(max_examples=60, deadline=None)
@given(holder=st.dictionaries(_NAMES, _JSON, max_size=5))
def test_documents_of_any_shape_can_be_searched(api, holder):
    turns = [holder, holder | {"role": "assistant"}, {"role": "assistant", "content": [holder], "tool_calls": [holder]}]
    document = holder | {"messages": turns, "input": turns, "output": turns, "choices": [{"message": holder}]}
    found = [*PLACES[api].carried_by(document).values, *PLACES[api].issued_in(document, holder)]
    assert all(isinstance(value, str) for value in found)
