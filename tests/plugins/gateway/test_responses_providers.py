"""Responses at providers that store nothing, have Chat Completions only, or reuse their ids."""

from pathlib import Path
from typing import Any

import pytest

from tests.plugins.gateway.kit import events_of, open_house
from tests.plugins.gateway.responses_provider import Caller, open_provider


async def test_a_provider_without_state_gets_the_whole_conversation(tmp_path: Path) -> None:
    async with open_provider() as provider:
        address = {"base_url": provider.url}
        providers: dict[str, Any] = dict.fromkeys(("groq", "openrouter", "ollama", "llamacpp", "vllm", "mine"), address)
        providers["openai"] = address | {"responses": "stateless"}
        async with open_house(tmp_path, providers=providers) as house:
            for name in providers:
                for stream in (False, True):
                    asked = {"model": f"{name}/m", "stream": stream, "store": True}
                    first = await Caller(house).respond("I am Ada.", **asked)
                    second = await Caller(house).respond("Who am I?", previous_response_id=first["id"], **asked)
                    sent = provider.asked[-1][1]
                    assert str(sent).count("I am Ada.") == 2, name
                    assert "previous_response_id" not in sent
                    assert name == "mine" or not sent.get("store")
                    assert second["previous_response_id"] == first["id"]
            count = len(provider.asked)
            for lost in ({"previous_response_id": "resp_x"}, {"conversation": "conv_1"}, {"input": [{"id": "msg_x"}]}):
                assert (await Caller(house).ask(model="ollama/m", **lost)).status_code == 400
            assert len(provider.asked) == count


@pytest.mark.parametrize(("name", "setting"), [("openai", "auto"), ("mine", "stateful")])
async def test_a_provider_with_state_gets_the_id_until_it_forgets(tmp_path: Path, name: str, setting: str) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section(name, responses=setting)) as house:
        first = await Caller(house).respond("I am Ada.")
        await Caller(house).respond(previous_response_id=first["id"])
        assert provider.asked[-1][1] == {"model": "m", "input": "?", "previous_response_id": first["id"]}
        provider.has_forgotten = True
        await Caller(house).respond(previous_response_id=first["id"])
        assert "I am Ada." in str(provider.asked[-1][1])


@pytest.mark.parametrize(("status", "stream"), [(404, False), (405, True), (501, False)])
async def test_a_server_without_the_route_is_asked_by_chat(tmp_path: Path, status: int, stream: bool) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("mine")) as house:
        provider.refusals["/responses"] = status, {"detail": "Not Found"}
        first = await Caller(house).respond("I am Ada.", stream=stream)
        await Caller(house).respond(previous_response_id=first["id"], stream=stream)
        assert [path for path, _ in provider.asked] == ["/responses", "/chat/completions", "/chat/completions"]
        assert len(provider.asked[-1][1]["messages"]) == 3
        assert house.gateway.current.targets.target("mine/m").failures == 0


@pytest.mark.parametrize(
    ("status", "message", "stream"),
    [
        (404, "Not Found (request id: 123)", False),
        (400, "Unsupported endpoint /v1/responses", False),
        (200, "Unexpected endpoint or method. (POST /v1/responses)", False),
        (200, "Unexpected endpoint or method. (POST /v1/responses)", True),
    ],
)
async def test_an_errors_words_tell_of_a_missing_route(tmp_path: Path, status: int, message: str, stream: bool) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("mine")) as house:
        provider.refusals["/responses"] = status, {"error": message}
        await Caller(house).respond(stream=stream)
        assert [path for path, _ in provider.asked] == ["/responses", "/chat/completions"]


async def test_a_missing_model_is_no_missing_route(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("mine")) as house:
        provider.refusals["/responses"] = 404, {"error": {"message": "The model `m` does not exist."}}
        assert (await Caller(house).ask()).status_code == 404
        assert [path for path, _ in provider.asked] == ["/responses"]


async def test_groqs_own_tools_go_to_its_own_responses(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("groq")) as house:
        await Caller(house).respond(tools=[{"type": "browser_search"}])
        await Caller(house).respond()
        assert [path for path, _ in provider.asked] == ["/responses", "/chat/completions"]


async def test_a_setting_names_a_server_with_chat_only(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("mine", responses="chat")) as house:
        await Caller(house).respond()
        assert [path for path, _ in provider.asked] == ["/chat/completions"]


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_equal_ids_overwrite_nothing(tmp_path: Path, postgres_url: str, use_postgres: bool) -> None:
    storage: dict[str, Any] = {"postgres_url": postgres_url, "use_postgres": use_postgres}
    async with open_provider() as provider, open_house(tmp_path, **storage, **provider.section("mine")) as house:
        provider.number = 1
        alice, bob = await Caller.named(house, "alice"), await Caller.named(house, "bob")
        turns = [(alice, "one", False), (bob, "two", False), (alice, "three", False), (alice, "four", True)]
        made = [await who.respond(text, stream=stream) for who, text, stream in turns]
        for (who, text, _), response in zip(turns, made, strict=True):
            found = (await who.send("GET", f"/v1/responses/{response['id']}")).json()
            assert found["output"][0]["content"][0]["text"] == text
            await who.respond([{"id": response["output"][0]["id"]}], previous_response_id=response["id"])
            assert [item["content"][0]["text"] for item in provider.asked[-1][1]["input"]] == [text] * 3
        events = events_of((await alice.ask(stream=True)).text)
        assert len({event["response"]["id"] for event in events if "response" in event}) == 1
        assert {event["item_id"] for event in events if "item_id" in event} == {
            events[-1]["response"]["output"][0]["id"]
        }


async def test_an_answer_from_the_cache_can_be_continued_after_its_deletion(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        alice = await Caller.named(house, "alice")
        first = await alice.respond("I am Ada.", temperature=0)
        await alice.send("DELETE", f"/v1/responses/{first['id']}")
        again = await alice.ask("I am Ada.", temperature=0)
        assert again.headers["x-quartet-cache"] == "hit"
        await alice.respond(previous_response_id=again.json()["id"])
        assert "I am Ada." in str(provider.asked[-1][1])


async def test_an_estimated_count_includes_the_conversation(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("mine", responses="chat")) as house:
        first = await Caller(house).respond("word " * 200)
        counted = await Caller(house).ask("?", "/v1/responses/input_tokens", previous_response_id=first["id"])
        assert counted.json()["input_tokens"] > 200


async def test_ollama_gets_the_token_limit_under_the_name_that_it_reads(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("ollama")) as house:
        await house.chat("Hi", "m", max_completion_tokens=5)
        assert provider.asked[-1][1]["max_tokens"] == 5


@pytest.mark.parametrize("name", ["ollama", "llamacpp"])
async def test_a_server_whose_responses_hide_a_cut_is_asked_by_chat(tmp_path: Path, name: str) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section(name)) as house:
        await Caller(house).respond(max_output_tokens=16)
        assert [path for path, _ in provider.asked] == ["/chat/completions"]


async def test_a_thread_is_not_continued_without_its_history(tmp_path: Path) -> None:
    asked = {"model": "simulated/echo", "max_tokens": 9, "messages": [{"role": "user", "content": "?"}]}
    async with open_house(tmp_path) as house:
        for thread, status in (({"type": "create"}, 200), ({"type": "continue", "previous_message_id": "msg_1"}, 400)):
            assert (await house.http.post("/v1/messages", json=asked | {"thread": thread})).status_code == status
