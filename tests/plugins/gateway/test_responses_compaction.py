"""Compaction, by `/v1/responses/compact` and by the trigger that Codex sends."""

from pathlib import Path
from typing import Any

import pytest
from openai.types.responses import CompactedResponse, ResponseCompactionItem, ResponseStreamEvent
from pydantic import TypeAdapter

from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import events_of, open_house
from tests.plugins.gateway.responses_provider import USAGE, Caller, open_provider

COMPACT = "/v1/responses/compact"
MODELS = [f"simulated{suffix}/echo" for suffix in ("", "-b", "-c", "-d")]
HISTORY = [
    {"role": "user", "content": "Weather in Oslo?"},
    {"type": "reasoning", "summary": [], "encrypted_content": "opaque"},
    {"type": "function_call", "call_id": "call_1", "name": "look", "arguments": "{}"},
    {"type": "function_call_output", "call_id": "call_1", "output": [{"type": "input_text", "text": "snow"}]},
]
TRIGGER = {"type": "compaction_trigger"}


def said(response: dict[str, Any]) -> str:
    return str(response["output"][0]["content"][0]["text"])


async def test_any_provider_reads_the_summary_of_any_other(tmp_path: Path) -> None:
    """The simulated models repeat their input, so their summary is the transcript."""
    async with open_house(tmp_path) as house:
        alice = Caller(house, await make(house, "alice", budget_usd=1))
        tokens = 0
        for model, other in zip(MODELS, MODELS[::-1], strict=True):
            compacted = (await alice.ask(HISTORY, COMPACT, model=model)).raise_for_status().json()
            user, summary = compacted["output"]
            # The SDK's type of the output has no messages of the user, although its description names them.
            CompactedResponse.model_validate(compacted | {"output": [summary]})
            assert (user["role"], user["content"][0]["text"]) == ("user", "Weather in Oslo?")
            response = await alice.respond([summary], model=other)
            assert all(word in said(response) for word in ("Oslo", "look", "snow"))
            tokens += compacted["usage"]["total_tokens"] + response["usage"]["total_tokens"]
        await house.settled()
        [listed] = (await house.http.get("/api/gateway/keys")).json()["keys"]
        assert listed["spent_usd"] == pytest.approx(tokens / 1e6)


async def test_a_stored_conversation_is_compacted_twice(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        admin, model = Caller(house), MODELS[0]
        first = await admin.respond("I am Ada.", model=model)
        once = (await admin.ask(None, COMPACT, model=model, previous_response_id=first["id"])).json()["output"]
        assert once[0]["content"][0]["text"] == "I am Ada."
        [twice] = (await admin.ask(once[-1:], COMPACT, model=model)).json()["output"]
        assert "I am Ada." in said(await admin.respond([twice], model=model))


async def test_a_trigger_is_answered_with_one_compaction_item(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        admin = Caller(house)
        for model in MODELS:
            first = await admin.respond(HISTORY[:1], model=model)
            asked: dict[str, Any] = {"model": model, "previous_response_id": first["id"]}
            events = events_of((await admin.ask([TRIGGER], stream=True, **asked)).text)
            TypeAdapter(list[ResponseStreamEvent]).validate_python(events)
            [item] = [event["item"] for event in events if event["type"] == "response.output_item.done"]
            assert (events[-1]["type"], events[-1]["response"]["output"]) == ("response.completed", [item])
            whole = await admin.respond([TRIGGER], **asked)
            ResponseCompactionItem.model_validate(*whole["output"])
            by_id = await admin.respond([], model=model, previous_response_id=whole["id"])
            by_item = await admin.respond([item], model=model)
            assert "Oslo" in said(by_id)
            assert by_id["usage"] == by_item["usage"]


async def test_openai_compacts_by_itself(tmp_path: Path) -> None:
    item = {"type": "compaction", "id": "cmp_1", "encrypted_content": "opaque"}
    document = {"id": "resp_c", "object": "response.compaction", "output": [item], "usage": USAGE}
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        provider.documents["/responses/compact"] = document
        admin = Caller(house)
        assert (await admin.ask(HISTORY, COMPACT)).json() == document
        await admin.respond([item, TRIGGER])
        assert [body["input"] for _, body in provider.asked] == [HISTORY, [item, TRIGGER]]
        assert (await admin.ask([item], model=MODELS[1])).json()["error"]["code"] == "unsupported_content"

        provider.refusals["/responses/compact"] = 404, {"detail": "Not Found"}
        summary = (await admin.ask(HISTORY, COMPACT)).json()["output"][-1]
        assert "snow" in said(await admin.respond([summary]))
        assert provider.asked[-1][0] == "/responses"


@pytest.mark.parametrize(("text", "reason"), [("", "stop"), ("The user", "length")])
async def test_an_incomplete_summary_is_an_error(tmp_path: Path, text: str, reason: str) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section("mine")) as house:
        provider.documents["/chat/completions"] = {"choices": [{"message": {"content": text}, "finish_reason": reason}]}
        for _ in range(6):
            assert (await Caller(house).ask(HISTORY, COMPACT)).json()["error"]["code"] == "summary_incomplete"
        assert house.gateway.current.targets.target("mine/m").breaker.state == "closed"


async def test_bad_input_is_refused(tmp_path: Path) -> None:
    damaged = [{"type": "compaction", "encrypted_content": "quartet-summary:?"}]
    async with open_house(tmp_path) as house:
        for given in (None, [], 5, [5], damaged):
            assert (await Caller(house).ask(given, COMPACT, model=MODELS[0])).status_code == 400
        assert (await Caller(house).ask(damaged, model=MODELS[0])).status_code == 400
