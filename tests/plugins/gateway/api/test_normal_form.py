"""A request is parsed once and written in normal form, and no member hides a file from the gateway's checks."""

from pathlib import Path
from typing import Any

import pytest
from pydantic_core import to_json

from plugins.gateway.api import endpoints
from plugins.gateway.core.cache_key import digest_of_body
from plugins.gateway.core.estimate import has_unseen_input
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.responses_provider import Caller, open_provider

FILE = {"type": "input_file", "file_id": "cfile_1"}
IMAGE = {"type": "image", "source": {"type": "file", "file_id": "cfile_1"}}
JSON = {"content-type": "application/json"}


def said(*parts: Any) -> list[dict[str, Any]]:
    return [{"role": "user", "content": list(parts)}]


@pytest.mark.parametrize(
    ("provider_name", "path", "body"),
    [
        ("openai", "/responses", {"input": "?", "prompt": {"id": "pmpt_1", "variables": {"report": FILE}}}),
        ("openai", "/images/edits", {"prompt": "?", "images": [{"file_id": "cfile_1"}]}),
        ("openai", "/images/edits", {"prompt": "?", "mask": {"file_id": "cfile_1"}}),
        ("openai", "/chat/completions", {"messages": said({"type": "file", "file_id": "cfile_1"})}),
        ("openai", "/chat/completions", {"messages": said(), "tools": [{"file_ids": ["cfile_1"]}]}),
        (
            "anthropic",
            "/messages",
            {"messages": said({"type": "document", "source": {"type": "content", "content": [IMAGE]}})},
        ),
    ],
)
async def test_another_keys_file_is_refused_wherever_a_request_names_it(
    tmp_path: Path, provider_name: str, path: str, body: dict[str, Any]
) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section(provider_name)) as house:
        alice, bob = [await Caller.named(house, name, provider_objects=["*"]) for name in ("alice", "bob")]
        await house.gateway._responses.store.owners.record("alice", ["cfile_1"])
        provider.refusals[path] = 400, {"error": {"message": "The provider was asked."}}
        plain = to_json({"model": "m", **body})
        for content in (plain, plain.replace(b"file_id", b"file\\u005fid")):
            for who, count in ((bob, 0), (alice, 1)):
                provider.asked.clear()
                answer = await house.http.post(f"/v1{path}", content=content, headers=JSON | {"x-api-key": who.key})
                assert len(provider.asked) == count, answer.text
                assert ("was not found" in answer.text) == (who is bob)


async def test_the_arguments_of_a_tool_call_name_no_file_of_the_provider(tmp_path: Path) -> None:
    call = {"type": "tool_use", "id": "toolu_1", "name": "open", "input": {"file_id": "cfile_1"}}
    async with open_provider() as provider, open_house(tmp_path, **provider.section("anthropic")) as house:
        bob = await Caller.named(house, "bob")
        await house.gateway._responses.store.owners.record("alice", ["cfile_1"])
        provider.refusals["/messages"] = 400, {"error": {"message": "The provider was asked."}}
        await bob.send("POST", "/v1/messages", {"model": "m", "messages": [{"role": "assistant", "content": [call]}]})
        assert len(provider.asked) == 1


@pytest.mark.parametrize(
    "body",
    [
        {"messages": said(), "input": said(FILE)},
        {"input": [{"type": "function_call_output", "content": "stray", "output": [FILE]}]},
    ],
)
def test_a_stray_member_hides_no_file_from_the_reservation(body: dict[str, Any]) -> None:
    assert has_unseen_input(body)


async def test_an_integer_beyond_64_bits_is_sent_and_cached_with_all_its_digits(tmp_path: Path) -> None:
    async with open_provider() as provider, open_house(tmp_path, **provider.section()) as house:
        for number in (10**23, 10**23 + 1):
            body = {"model": "m", "temperature": 0, "messages": [{"role": "user", "content": "?"}], "x": number}
            (await Caller(house).send("POST", "/v1/chat/completions", body)).raise_for_status()
            assert provider.asked[-1][1]["x"] == number


async def test_a_body_that_is_nested_too_deeply_is_a_bad_request(tmp_path: Path) -> None:
    content = b'{"model":"simulated/echo","temperature":0,"messages":[],"x":%b}' % (b"[" * 500 + b"]" * 500)
    async with open_house(tmp_path) as house:
        answer = await house.http.post("/v1/chat/completions", content=content, headers=JSON)
        assert answer.status_code == 400
        assert "nested too deeply" in answer.text


async def test_only_a_cacheable_request_is_hashed_and_its_repeat_is_not_parsed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hashed: list[bytes] = []

    def counted(tenant: str, endpoint: str, variant: bytes, body: bytes) -> bytes:
        hashed.append(body)
        return digest_of_body(tenant, endpoint, variant, body)

    monkeypatch.setattr(endpoints, "digest_of_body", counted)
    sampled = {"model": "simulated/echo", "messages": [{"role": "user", "content": "?"}]}
    async with open_house(tmp_path) as house:
        for body, cache, count in ((sampled, "bypass", 0), (sampled | {"temperature": 0}, "miss", 1)):
            answer = await house.http.post("/v1/chat/completions", json=body)
            assert (answer.headers["x-quartet-cache"], len(hashed)) == (cache, count)
        monkeypatch.delattr(endpoints, "parse_json")
        assert (await house.http.post("/v1/chat/completions", json=body)).headers["x-quartet-cache"] == "hit"
