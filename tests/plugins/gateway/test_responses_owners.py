"""No key reaches what a provider stores for another key, and the owner still does."""

from pathlib import Path
from typing import Any

import pytest
import trio
from pydantic_core import to_json

from plugins.gateway.config.settings import StoredResponsesSettings
from plugins.gateway.responses.store import StoredResponse
from tests.plugins.gateway.keys.kit import STRANGER
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.responses_provider import USAGE, Caller, Provider, open_provider
from tests.plugins.gateway.scripted import HELLO, Asked, open_scripted

PATHS = ("/v1/responses", "/v1/responses/input_tokens", "/v1/responses/compact")
KEYS = {"alice": "alice-" + "a" * 20, "bob": "bob-" + "b" * 20}
either_storage = pytest.mark.parametrize("use_postgres", [False, True], ids=["memory", "postgres"])


def ways_into(response: dict[str, Any]) -> list[dict[str, Any]]:
    item = response["output"][0]["id"]
    references = ({"type": "item_reference", "id": item}, {"id": item}, {"id": item, "type": None})
    return [{"previous_response_id": response["id"]}, *({"input": [each]} for each in references)]


async def assert_refused(who: Caller, provider: Provider, ways: list[dict[str, Any]]) -> None:
    count = len(provider.asked)
    for way in ways:
        for path in PATHS:
            assert (await who.ask("?", path, **way)).status_code == 400, (path, way)
        assert (await who.ask(background=True, **way)).status_code == 400
    assert len(provider.asked) == count


@either_storage
async def test_a_response_stays_closed_to_other_keys(tmp_path: Path, postgres_url: str, use_postgres: bool) -> None:
    storage: dict[str, Any] = {"postgres_url": postgres_url, "use_postgres": use_postgres}
    async with open_provider() as provider, open_house(tmp_path, **storage, **provider.section()) as house:
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        kept, deleted, unstored = (
            await alice.respond(stream=True),
            await alice.respond(),
            await alice.respond(store=False),
        )
        await alice.send("DELETE", f"/v1/responses/{deleted['id']}")
        await assert_refused(bob, provider, [way for each in (kept, deleted, unstored) for way in ways_into(each)])
        await assert_refused(alice, provider, ways_into(deleted))
        for way in ways_into(kept):
            await alice.respond(**way)

        house.gateway._responses.store.configure(StoredResponsesSettings(kept=1e-6))
        assert (await alice.send("GET", f"/v1/responses/{kept['id']}")).status_code == 404
        await assert_refused(bob, provider, ways_into(kept))
        await alice.respond(previous_response_id=kept["id"])
        assert provider.asked[-1][1]["previous_response_id"] == kept["id"]


@either_storage
async def test_owners_survive_a_restart(tmp_path: Path, postgres_url: str, use_postgres: bool) -> None:
    for name, key in KEYS.items():
        (tmp_path / name).write_text(key)
    keys = {name: {"key": {"file": str(tmp_path / name)}, "provider_objects": ["conv_*"]} for name in KEYS}
    config: dict[str, Any] = {"postgres_url": postgres_url, "use_postgres": use_postgres, "virtual_keys": keys}
    ways: list[dict[str, Any]] = [{"conversation": "conv_1"}, {"conversation": {"id": "conv_1"}}]
    async with open_provider() as provider:
        async with open_house(tmp_path, **config, **provider.section()) as house:
            ways += ways_into(await Caller(house, KEYS["alice"]).respond(**ways[0]))
        async with open_house(tmp_path, **config, **provider.section()) as house:
            await assert_refused(Caller(house, KEYS["bob"]), provider, ways)
            for way in ways:
                await Caller(house, KEYS["alice"]).respond(**way)


@pytest.mark.parametrize(("unknown_ids", "status"), [("refuse", 400), ("pass", 200)])
async def test_an_id_of_unknown_origin_is_for_the_administrator(tmp_path: Path, unknown_ids: str, status: int) -> None:
    settings = {"unknown_ids": unknown_ids}
    async with (
        open_provider() as provider,
        open_house(tmp_path, stored_responses=settings, **provider.section()) as house,
    ):
        await Caller(house).respond(previous_response_id="resp_from_elsewhere")
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        assert (await alice.ask(previous_response_id="resp_from_elsewhere")).status_code == status
        await assert_refused(bob, provider, ways_into(await alice.respond()))


async def test_an_item_loses_the_id_of_another_key(tmp_path: Path) -> None:
    """OpenAI fills in reasoning and generated images by their ids."""
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        item = {"type": "image_generation_call", "id": (await alice.respond())["output"][0]["id"]}
        for who, has_id in ((alice, True), (bob, False)):
            await who.respond([item])
            assert ("id" in provider.asked[-1][1]["input"][0]) == has_id


async def test_without_the_records_only_a_whole_conversation_is_served(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        alice = await Caller.named(house, "alice")
        await alice.respond()
        [records] = await trio.Path(tmp_path).glob("**/owners.sqlite")
        await records.write_text("damaged" * 100)
        assert (await alice.ask(conversation="conv_1")).status_code == 503
        await alice.respond([{"id": "msg_x", "role": "user", "content": "?"}])
        assert "id" not in provider.asked[-1][1]["input"][0]


async def test_a_batch_cannot_continue_the_response_of_another_key(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        body = {"model": "m", "input": "?", "previous_response_id": (await alice.respond())["id"]}
        line = to_json({"custom_id": "1", "method": "POST", "url": PATHS[0], "body": body})
        for who, failed in ((bob, 1), (alice, 0)):
            form: dict[str, Any] = {"files": {"file": ("a.jsonl", line)}, "data": {"purpose": "batch"}}
            file = (await house.http.post("/v1/files", headers={"x-api-key": who.key}, **form)).json()
            wanted = {"input_file_id": file["id"], "endpoint": PATHS[0], "completion_window": "24h"}
            batch = (await who.send("POST", "/v1/batches", wanted)).json()
            with trio.fail_after(60):
                while batch["status"] != "completed":
                    batch = (await who.send("GET", f"/v1/batches/{batch['id']}")).json()
            assert batch["request_counts"]["failed"] == failed


async def test_a_deletion_does_not_stop_another_keys_response_with_the_same_id(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        house.backup.first_token_s = 60.0
        path = f"/v1/responses/{(await alice.respond(model='simulated-b/echo', background=True))['id']}"
        same = StoredResponse(path.rpartition("/")[2], "bob", None, "", [], b"[]", b"{}")
        await house.gateway._responses.store.keep(same)
        (await bob.send("DELETE", path)).raise_for_status()
        assert (await alice.send("GET", path)).json()["status"] == "in_progress"


async def test_a_conversation_has_its_owner_before_the_first_answer(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        alice, bob = [await Caller.named(house, name, provider_objects=["conv_*"]) for name in KEYS]
        provider.refusals["/responses"] = 400, {"error": {"message": "Invalid input."}}
        await alice.ask(conversation="conv_1")
        await assert_refused(bob, provider, [{"conversation": "conv_1"}])


async def test_a_repeated_member_does_not_reach_the_provider(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        headers = {"x-api-key": (await Caller.named(house, "bob")).key, "content-type": "application/json"}
        content = b'{"model": "m", "input": "?", "conversation": "conv_of_alice", "conversation": null}'
        (await house.http.post("/v1/responses", content=content, headers=headers)).raise_for_status()
        assert b"conv_of_alice" not in provider.raw


async def test_a_shadow_gets_no_refused_request(tmp_path: Path) -> None:
    models = {"shadowed": {"targets": ["openai/m"], "shadow": "openai/other"}}
    async with open_provider() as provider, open_house(tmp_path, models=models, **provider.section()) as house:
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        first = await alice.respond()
        assert (await bob.ask(model="shadowed", previous_response_id=first["id"])).status_code == 400
        await house.settled()
        assert len(provider.asked) == 1


async def test_containers_and_their_files_belong_to_one_key(tmp_path: Path) -> None:
    cited = [
        {"type": "container_file_citation", "file_id": "cfile_1"},
        {"type": "file_citation", "file_id": "file-all"},
    ]
    output = [{"type": "code_interpreter_call", "container_id": "cntr_1"}, {"content": [{"annotations": cited}]}]

    def file(file_id: str) -> dict[str, Any]:
        return {"input": [{"role": "user", "content": [{"type": "input_file", "file_id": file_id}]}]}

    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        provider.documents["/responses"] = {"id": "resp_x", "status": "completed", "output": output}
        await alice.respond()
        provider.documents.clear()
        ways = [{"tools": [{"type": "code_interpreter", "container": "cntr_1"}]}, file("cfile_1")]
        await assert_refused(bob, provider, ways)
        for way in ways:
            await alice.respond(**way)
        await (await Caller.named(house, "carol", provider_objects=["file-all"])).respond(**file("file-all"))
        messages = [{"role": "user", "content": [{"type": "file", "file": {"file_id": "cfile_1"}}]}]
        assert (await bob.send("POST", "/v1/chat/completions", {"model": "m", "messages": messages})).status_code == 400


@pytest.mark.parametrize("stream", [False, True])
async def test_threads_and_containers_of_messages_belong_to_one_key(tmp_path: Path, stream: bool) -> None:
    message = {"id": "msg_1", "type": "message", "role": "assistant", "content": [], "usage": USAGE}
    ending = {"stop_reason": "end_turn", "container": {"id": "container_1"}}
    events = [
        {"type": "message_start", "message": message},
        {"type": "message_delta", "delta": ending, "usage": USAGE},
        {"type": "message_stop"},
    ]
    asked = {"model": "m", "max_tokens": 9, "messages": [{"role": "user", "content": "?"}], "stream": stream}
    async with open_provider() as provider, open_house(tmp_path, **provider.section("anthropic")) as house:
        provider.documents["/messages"] = events if stream else message | ending
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        (await alice.send("POST", "/v1/messages", asked | {"thread": {"type": "create"}})).raise_for_status()
        thread = {"type": "continue", "previous_message_id": "msg_1"}
        for way in ({"thread": thread}, {"container": "container_1"}, {"container": {"id": "container_1"}}):
            statuses = [(await who.send("POST", "/v1/messages", asked | way)).status_code for who in (bob, alice)]
            assert statuses == [400, 200]


@pytest.mark.parametrize("stream", [False, True])
async def test_a_resumption_token_belongs_to_one_key(tmp_path: Path, stream: bool) -> None:
    token = "a+/=" * 10_000
    message = {"id": "msg_1", "type": "message", "role": "assistant", "content": [], "usage": USAGE}
    ending = {"stop_reason": "max_tokens", "stop_details": {"resumption": {"type": "available", "token": token}}}
    events = [
        {"type": "message_start", "message": message},
        {"type": "message_delta", "delta": ending, "usage": USAGE},
        {"type": "message_stop"},
    ]
    asked = {"model": "m", "max_tokens": 9, "messages": HELLO, "stream": stream, "resumption": {"type": "enabled"}}
    async with open_provider() as provider, open_house(tmp_path, **provider.section("anthropic")) as house:
        provider.documents["/messages"] = events if stream else message | ending
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob", provider_objects=["*"])
        (await alice.send("POST", "/v1/messages", asked)).raise_for_status()
        resumed = {"resumption": {"type": "enabled", "token": token}}
        for way in (resumed, {"diagnostics": {"previous_message_id": "msg_1"}}):
            statuses = [(await who.send("POST", "/v1/messages", asked | way)).status_code for who in (bob, alice)]
            assert statuses == [400, 200]
        assert (await bob.send("POST", "/v1/messages/count_tokens", asked | resumed)).status_code == 400


@either_storage
async def test_only_its_maker_continues_a_stored_edit(tmp_path: Path, postgres_url: str, use_postgres: bool) -> None:
    async def store(asked: Asked) -> None:
        await asked.whole(200, {"created": 1, "data": [{"b64_json": "AAAA"}]}, x_request_id="req_stored")

    async with open_scripted(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as (house, scripted):
        scripted.scripts["a"] = store
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob", provider_objects=["req_*"])
        edit = {"model": "a/m", "prompt": "Brighter"}
        own_id = (await alice.send("POST", "/v1/images/edits", edit)).headers["x-request-id"]
        for previous in (own_id, "req_stored"):
            body = edit | {"previous_request_id": previous}
            assert (await bob.send("POST", "/v1/images/edits", body)).status_code == 400
            form: Any = {"data": body, "files": {"image": b"?"}, "headers": {"x-api-key": bob.key}}
            assert (await house.http.post("/v1/images/edits", **form)).status_code == 400
        (await alice.send("POST", "/v1/images/edits", edit | {"previous_request_id": own_id})).raise_for_status()
    assert [asked.body.get("previous_request_id") for asked in scripted.asked] == [None, "req_stored"]


async def test_the_audio_of_an_answer_belongs_to_one_key(tmp_path: Path) -> None:
    spoken = {"role": "assistant", "audio": {"id": "audio_1"}}
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        provider.documents["/chat/completions"] = {"choices": [{"message": spoken, "finish_reason": "stop"}]}
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        await alice.send("POST", "/v1/chat/completions", {"model": "m", "messages": [], "audio": {"voice": "alloy"}})
        for who, status in ((bob, 400), (alice, 200)):
            answer = await who.send("POST", "/v1/chat/completions", {"model": "m", "messages": [spoken]})
            assert answer.status_code == status


async def test_a_visitor_cannot_read_the_administrators_response(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("ollama")) as house:
        made = await Caller(house).respond("private")
        assert (await house.http.get(f"/v1/responses/{made['id']}", headers=STRANGER)).status_code == 404
        body = {"model": "demo", "input": "?", "previous_response_id": made["id"]}
        assert (await house.http.post("/v1/responses", json=body, headers=STRANGER)).status_code == 400
        own = (await house.http.post("/v1/responses", json={"model": "demo", "input": "?"}, headers=STRANGER)).json()
        assert (await house.http.get(f"/v1/responses/{own['id']}", headers=STRANGER)).status_code == 200
