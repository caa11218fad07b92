"""A key reaches only its own responses, files and models, and visitors see none of them."""

from pathlib import Path
from typing import Any

import pytest
import trio
from pydantic_core import to_json

from tests.plugins.gateway.keys.kit import STRANGER, make
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.recorded import Recorded, open_recorded

JSON = "application/json"
COMPLETION = b'{"choices": [{"message": {}, "finish_reason": "stop"}]}'
CHAT = {"model": "mine/private", "messages": [{"role": "user", "content": "Hi"}]}


def section(upstream: Recorded, kind: str = "openai", user: str = "") -> dict[str, Any]:
    provider = {"kind": kind, "base_url": f"http://{user}127.0.0.1:{upstream.port}/v1"}
    return {"providers": {"mine": provider}, "prices": {"private": {"input": 1}}}


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_a_key_cannot_continue_the_conversation_of_another(
    tmp_path: Path, postgres_url: str, use_postgres: bool
) -> None:
    item = {"type": "message", "id": "msg_1", "role": "assistant", "content": []}
    async with (
        open_recorded() as upstream,
        open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres, **section(upstream)) as house,
    ):
        alice, bob = await make(house, "alice"), await make(house, "bob")

        async def status(key: str, **more: Any) -> int:
            response = {"id": f"resp_{len(upstream.asked)}", "object": "response", "status": "completed"}
            upstream.answer = 200, JSON, to_json(response | {"output": [] if upstream.asked else [item]})
            body = {"model": "mine/private", "input": "Hi", **more}
            return (await house.http.post("/v1/responses", json=body, headers={"x-api-key": key})).status_code

        assert await status(alice) == 200
        for more in ({"previous_response_id": "resp_0"}, {"input": [{"type": "item_reference", "id": "msg_1"}]}):
            assert (await status(bob, **more), await status(alice, **more)) == (400, 200)
        assert len(upstream.asked) == 3


async def test_a_restricted_key_cannot_name_fallback_models_to_the_provider(tmp_path: Path) -> None:
    async with open_recorded() as upstream, open_house(tmp_path, **section(upstream)) as house:
        upstream.answer = 200, JSON, COMPLETION
        for name, limits, status in (("a", {"models": ["mine/*"]}, 403), ("b", {"budget_usd": 1}, 403), ("c", {}, 200)):
            headers = {"x-api-key": await make(house, name, **limits)}
            answer = await house.http.post("/v1/chat/completions", json=CHAT | {"models": ["dear"]}, headers=headers)
            assert answer.status_code == status


async def test_visitors_see_neither_the_model_nor_the_cost_of_a_request(tmp_path: Path) -> None:
    async with open_recorded() as upstream, open_house(tmp_path, **section(upstream)) as house:
        upstream.answer = 200, JSON, COMPLETION
        heard = ""
        with trio.CancelScope() as listening:
            async with house.http.stream("GET", "/api/gateway/events", headers=STRANGER) as events:
                async for line in events.aiter_lines():
                    heard += line
                    if "event: stats" in heard and not upstream.asked:
                        await house.http.post("/v1/chat/completions", json=CHAT)
                    if '"request_id"' in heard:
                        listening.cancel()
        stats, page = [await house.http.get(path, headers=STRANGER) for path in ("/api/gateway/stats", "/gateway")]
        assert '"tried"' in heard
        assert "private" not in heard + stats.text + page.text
        assert stats.json()["latest"][0]["cost_nano_usd"] == stats.json()["latest"][0]["output_tokens"] == 0
        assert stats.json()["cost_usd"] is stats.json()["saved_usd"] is stats.json()["tokens"] is None
        assert (await house.http.get("/api/gateway/stats")).json()["latest"][0]["model"] == "mine/private"


async def test_an_error_does_not_quote_the_password_of_the_base_url(tmp_path: Path) -> None:
    async with open_recorded() as upstream, open_house(tmp_path, **section(upstream, user="me:open-sesame@")) as house:
        upstream.answer = 400, JSON, b'{"error": {"message": "open-sesame has expired"}}'
        assert "<redacted> has expired" in (await house.http.post("/v1/chat/completions", json=CHAT)).text


async def test_visitors_cannot_store_large_requests(tmp_path: Path) -> None:
    body = {"model": "demo", "input": "Hi", "instructions": "word " * 20_000}
    async with open_house(tmp_path) as house:
        for more, headers, status in (({}, STRANGER, 413), ({"store": False}, STRANGER, 200), ({}, {}, 200)):
            assert (await house.http.post("/v1/responses", json=body | more, headers=headers)).status_code == status


async def test_an_uploaded_file_reaches_the_provider_in_the_requests_of_its_key_only(tmp_path: Path) -> None:
    async with (
        open_recorded() as upstream,
        open_house(tmp_path, body_bytes_max=4096, **section(upstream, "anthropic")) as house,
    ):
        upstream.answer = 200, JSON, b'{"content": [], "stop_reason": "end_turn"}'
        alice, bob = [{"x-api-key": await make(house, name)} for name in ("alice", "bob")]
        files = {"file": ("Report.PDF", b"PDF" * 1000)}
        uploaded = await house.http.post("/v1/files", files=files, data={"purpose": "user_data"}, headers=alice)
        reference = {"file_id": uploaded.json()["id"]}
        for path, member, part in (
            ("/v1/chat/completions", "messages", {"type": "file", "file": reference}),
            ("/v1/responses", "input", {"type": "input_file", **reference}),
            ("/v1/messages", "messages", {"type": "document", "source": {"type": "file", **reference}}),
        ):
            parts = [part]
            body = {"model": "mine/private", member: [{"role": "user", "content": parts}]}
            (await house.http.post(path, json=body, headers=alice)).raise_for_status()
            source = upstream.asked.pop().body["messages"][0]["content"][0]["source"]
            assert source == {"type": "base64", "media_type": "application/pdf", "data": "UERG" * 1000}
            await house.http.post(path, json=body, headers=bob)
            assert not any(b"UERG" in request.raw for request in upstream.asked)
            parts.append(part)
            assert (await house.http.post(path, json=body, headers=alice)).status_code == 413
