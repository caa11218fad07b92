"""Responses that are gone on from, asked for again, made in the background, cancelled and deleted."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import httpx
import psycopg
import pytest
import trio
from pydantic_core import to_json

from plugins.gateway.core.dialects.openai import ResponsesCodec
from plugins.gateway.responses.state import recall
from plugins.gateway.responses.store import ResponseStore
from tests.admin import TOKEN
from tests.plugins.gateway.kit import House, events_of, open_house

MODELS = [f"{provider}/echo" for provider in ("simulated", "simulated-b", "simulated-c", "simulated-d")]
TOOL = {"type": "function", "name": "look", "parameters": {"type": "object", "properties": {}}}


@pytest.fixture(params=[False, True], ids=["memory", "postgres"])
async def house(tmp_path: Path, postgres_url: str, request: pytest.FixtureRequest) -> AsyncIterator[House]:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=request.param) as opened:
        yield opened


async def create(house: House, text: Any, model: str = "simulated-b/echo", **more: Any) -> httpx.Response:
    return await house.http.post("/v1/responses", json={"model": model, "input": text, **more})


def said(answer: httpx.Response) -> str:
    assert answer.status_code == 200, answer.text
    return "".join(part["text"] for item in answer.json()["output"] for part in item.get("content") or ())


async def finished(house: House, response: str) -> dict[str, Any]:
    with trio.fail_after(30):
        while True:
            found: dict[str, Any] = (await house.http.get(f"/v1/responses/{response}")).json()
            if found["status"] not in ("queued", "in_progress"):
                return found


async def test_a_conversation_goes_on_at_any_provider(house: House) -> None:
    """Each provider gets the whole of it: its model calls the tool once for the one question, then says the result."""
    first = (await create(house, "Oslo", tools=[TOOL])).json()
    call = first["output"][0]
    result = {"type": "function_call_output", "call_id": call["call_id"], "output": "snow"}
    for model in MODELS:
        assert said(await create(house, [result], model, tools=[TOOL], previous_response_id=first["id"])) == "snow"
    streamed = await create(house, "hi", stream=True)
    again = events_of(streamed.text)[-1]["response"]["id"]
    third = (await create(house, "there", "simulated-c/echo", previous_response_id=again)).json()
    assert third["previous_response_id"] == again
    assert said(await create(house, "all", "simulated-d/echo", previous_response_id=third["id"])) == "all"


async def test_a_conversation_is_kept_from_its_last_turn_on(
    house: House, postgres_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = Mock()
    clock.time.return_value = 0.0
    monkeypatch.setattr("plugins.gateway.responses.store.time", clock)

    def pass_days(days: int) -> None:
        clock.time.return_value += days * 86_400
        if house.gateway.current.settings.use_postgres:
            with psycopg.connect(postgres_url) as connection:
                connection.execute("UPDATE gateway.responses SET made_at = made_at - make_interval(days => %s)", [days])

    async def status_of(response: str) -> int:
        found = await house.http.get(f"/v1/responses/{response}")
        return found.status_code

    first = (await create(house, "one")).json()["id"]
    abandoned = (await create(house, "other", previous_response_id=first)).json()["id"]
    last = first
    for text in ("two", "three", "four"):
        pass_days(20)
        answer = await create(house, text, "simulated-c/echo", previous_response_id=last)
        assert said(answer) == text
        last = answer.json()["id"]
    assert (await status_of(first), await status_of(abandoned)) == (200, 404)
    pass_days(31)
    assert (await status_of(first), await status_of(last)) == (404, 404)


async def test_the_refusal_of_a_broken_conversation_points_to_its_earlier_turns(house: House) -> None:
    first = (await create(house, "one")).json()["id"]
    second = (await create(house, "two", previous_response_id=first)).json()["id"]
    await house.http.delete(f"/v1/responses/{first}")
    refused = await create(house, "three", "simulated-c/echo", previous_response_id=second)
    assert refused.json()["error"]["code"] == "previous_response_not_found"
    assert "an earlier response" in refused.json()["error"]["message"]


async def test_a_provider_that_keeps_the_response_itself_is_asked_as_the_client_asks() -> None:
    store, native = ResponseStore(None), ResponsesCodec()
    first = (await recall(store, "me", {"input": "one"})).stored(
        {"id": "resp_1", "output": [{"id": "msg_1"}]}, "openai"
    )
    assert first is not None
    await store.keep(first)
    for body in (
        {"input": "two", "previous_response_id": "resp_1"},
        {"input": [{"type": "item_reference", "id": "msg_1"}]},
        {"input": "two", "previous_response_id": "resp_of_the_providers_own"},
    ):
        state = await recall(store, "me", body)
        assert state.body_for("openai", native, body) is body
        if state.earlier:
            whole = state.body_for("azure", native, body)
            assert [item.get("role") for item in whole["input"]] == ["user", None, "user"]
            assert "previous_response_id" not in whole


async def test_an_item_that_is_named_by_its_id_is_known(house: House) -> None:
    """As the AI SDK sends back what it was answered."""
    first = (await create(house, "Oslo", tools=[TOOL])).json()
    call = first["output"][0]
    items = [
        {"role": "user", "content": "Oslo"},
        {"type": "item_reference", "id": call["id"]},
        {"type": "function_call_output", "call_id": call["call_id"], "output": "snow"},
    ]
    for model in MODELS:
        assert said(await create(house, items, model, tools=[TOOL])) == "snow"


async def test_a_response_is_found_until_it_is_deleted(house: House) -> None:
    made = (await create(house, "hello")).json()
    path = f"/v1/responses/{made['id']}"
    assert (await house.http.get(path)).json() == made
    items = (await house.http.get(f"{path}/input_items")).json()
    assert items["data"][0]["content"] == [{"type": "input_text", "text": "hello"}]
    assert (await house.http.delete(path)).json() == {"id": made["id"], "object": "response", "deleted": True}
    for method, below in (("GET", ""), ("DELETE", ""), ("GET", "/input_items"), ("POST", "/cancel")):
        gone = await house.http.request(method, path + below, json={} if method == "POST" else None)
        assert gone.status_code == 404
        assert gone.json()["error"]["code"] == "response_not_found"
    lost = await create(house, "on", previous_response_id=made["id"])
    assert (lost.status_code, lost.json()["error"]["code"]) == (400, "previous_response_not_found")


async def test_input_items_come_in_pages_of_a_valid_size(house: House) -> None:
    made = (await create(house, [{"role": "user", "content": text} for text in "abc"])).json()
    path = f"/v1/responses/{made['id']}/input_items"
    first = (await house.http.get(path, params={"limit": 2})).json()
    rest = (await house.http.get(path, params={"after": first["last_id"]})).json()
    assert [item["content"][0]["text"] for item in first["data"] + rest["data"]] == ["c", "b", "a"]
    assert (first["has_more"], rest["has_more"]) == (True, False)
    for limit in ("0", "101", "x", "9" * 4301):
        assert (await house.http.get(path, params={"limit": limit})).status_code == 400


async def test_what_is_not_to_be_stored_is_not_there(house: House) -> None:
    made = (await create(house, "hello", store=False)).json()
    assert (await house.http.get(f"/v1/responses/{made['id']}")).status_code == 404


async def test_a_response_is_made_in_the_background(house: House) -> None:
    for model in MODELS[:2]:
        begun = (await create(house, "later", model, background=True)).json()
        assert (begun["status"], begun["output"]) == ("queued", [])
        done = await finished(house, begun["id"])
        assert done["status"] == "completed"
        assert done["output"][0]["content"][0]["text"] == "later"
        assert said(await create(house, "on", previous_response_id=begun["id"])) == "on"
    prompt = {"id": "pmpt_1"}
    wrong = (await create(house, "x", "simulated-b/echo", background=True, prompt=prompt)).json()
    failed = await finished(house, wrong["id"])
    assert (failed["status"], failed["error"]["code"]) == ("failed", "unsupported_parameter")


async def test_a_response_in_the_background_is_cancelled_with_its_call(house: House) -> None:
    house.backup.first_token_s = 60.0
    begun = (await create(house, "never", background=True)).json()
    with trio.fail_after(30):
        while not house.backup.tally.open_requests:  # noqa: ASYNC110
            await trio.sleep(0.002)
    cancelled = await house.http.post(f"/v1/responses/{begun['id']}/cancel", json={})
    assert cancelled.json()["status"] == "cancelled"
    await house.settled()
    assert house.backup.tally.left == 1
    assert (await finished(house, begun["id"]))["status"] == "cancelled"


async def test_a_response_without_its_answer_cannot_be_continued(house: House) -> None:
    house.backup.first_token_s = 60.0
    running = (await create(house, "never", background=True)).json()["id"]
    wrong = (await create(house, "x", background=True, prompt={"id": "pmpt_1"})).json()["id"]
    await finished(house, wrong)
    for previous, reason in ((running, "still running"), (wrong, "has failed")):
        refused = await create(house, "on", "simulated/echo", previous_response_id=previous)
        assert refused.status_code == 400
        assert reason in refused.json()["error"]["message"]
    await house.http.post(f"/v1/responses/{running}/cancel", json={})
    assert said(await create(house, "on", "simulated/echo", previous_response_id=running)) == "on"


async def test_a_stream_in_the_background_goes_on_without_its_client(house: House) -> None:
    house.backup.token_interval_s = 60.0
    body = to_json({"model": "simulated-b/echo", "input": "one two", "stream": True, "background": True})
    address = httpx.URL(house.url)
    head = f"POST /v1/responses HTTP/1.1\r\nhost: {address.netloc.decode()}\r\ncontent-type: application/json\r\n"
    head += f"x-admin-token: {TOKEN}\r\n"
    async with await trio.open_tcp_stream(address.host, address.port or 80) as client:
        await client.send_all(f"{head}content-length: {len(body)}\r\n\r\n".encode() + body)
        answer = b""
        while b"response.in_progress" not in answer:
            answer += await client.receive_some()
    first = answer.partition(b'"response":{"id":"')[2].partition(b'"')[0].decode()
    assert (await house.http.get(f"/v1/responses/{first}")).json()["status"] == "in_progress"
    house.backup.hasten()
    done = await finished(house, first)
    assert (done["status"], done["background"]) == ("completed", True)
    assert done["output"][0]["content"][0]["text"] == "one two"


async def test_nobody_else_finds_a_response(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        keys = [(await house.http.post("/api/gateway/keys", json={"name": name})).json()["key"] for name in "ab"]
        house.http.headers["authorization"] = f"Bearer {keys[0]}"
        made = (await create(house, "secret")).json()
        house.http.headers["authorization"] = f"Bearer {keys[1]}"
        assert (await house.http.get(f"/v1/responses/{made['id']}")).status_code == 404
        assert (await create(house, "on", previous_response_id=made["id"])).status_code == 400


async def test_hosts_of_one_postgres_know_each_others_responses(tmp_path: Path, postgres_url: str) -> None:
    for name in "ab":
        (tmp_path / name).mkdir()
    async with (
        open_house(tmp_path / "a", postgres_url=postgres_url, use_postgres=True) as one,
        open_house(tmp_path / "b", postgres_url=postgres_url, use_postgres=True) as other,
    ):
        made = (await create(one, "hello")).json()
        assert said(await create(other, "on", previous_response_id=made["id"])) == "on"
