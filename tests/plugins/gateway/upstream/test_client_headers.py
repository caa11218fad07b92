"""A provider's configured betas and the client's both arrive, or the client is told which of its own did not."""

import pytest

from plugins.gateway.core.list_headers import merged
from tests.plugins.gateway.scripted import HELLO, bedrock, open_scripted

CLAUDE = "claude-sonnet-4-6"
VERTEX = {"kind": "vertex", "google": {"project": "example"}}
CONFIGURED = {"Anthropic-Beta": "long-2025, both-2025", "authorization": "Bearer a-token"}
ASKED = {"anthropic-beta": "both-2025,own-2025"}


async def ask(house, api, model, headers, **members):
    body = {"model": f"a/{model}", "messages": HELLO, "max_tokens": 9} | members
    return await house.http.post(f"/v1/{api}", json=body, headers=headers)


async def refuse(asked):
    await asked.error(400, "The test needs no answer.")


def test_a_list_has_each_item_once_and_any_other_header_its_first_value():
    lines = [(b"openai-beta", b"a, b"), (b"x-user", b"one"), (b"openai-beta", b"b,,c"), (b"x-user", b"other")]
    assert merged(lines) == {b"openai-beta": b"a,b,c", b"x-user": b"one"}


@pytest.mark.parametrize(
    ("provider", "apis"),
    [
        ({"kind": "anthropic"}, ["messages", "messages/count_tokens", "chat/completions"]),
        (VERTEX, ["messages", "messages/count_tokens", "chat/completions"]),
        ({"like": "openrouter"}, ["messages", "chat/completions"]),
    ],
)
async def test_configured_betas_are_merged_with_the_clients(tmp_path, provider, apis):
    providers = {"a": provider | {"headers": CONFIGURED, "responses": "auto"}}
    async with open_scripted(tmp_path, providers) as (house, scripted):
        scripted.scripts["a"] = refuse
        for api in apis:
            await ask(house, api, CLAUDE, ASKED)
            assert scripted.asked.pop().headers["anthropic-beta"] == "long-2025,both-2025,own-2025"
            await ask(house, api, CLAUDE, {})
            assert scripted.asked.pop().headers["anthropic-beta"] == "long-2025, both-2025"


async def test_openais_betas_are_merged_too(tmp_path):
    async with open_scripted(tmp_path, {"a": {"headers": {"OpenAI-Beta": "one=v1"}}}) as (house, scripted):
        await ask(house, "chat/completions", "m", {"openai-beta": "other=v2"})
        assert scripted.asked[0].headers["openai-beta"] == "one=v1,other=v2"


async def test_a_configured_version_replaces_the_gateways(tmp_path):
    providers = {"a": {"kind": "anthropic", "headers": {"anthropic-version": "2030-01-01"}}}
    async with open_scripted(tmp_path, providers) as (house, scripted):
        scripted.scripts["a"] = refuse
        await ask(house, "messages", CLAUDE, {})
        assert scripted.asked[0].headers["anthropic-version"] == "2030-01-01"


async def test_vertex_keeps_the_configured_betas_after_it_refused_the_clients(tmp_path):
    async def answer(asked):
        await asked.error(400, "Unexpected value(s) `own-2025` for the `anthropic-beta` header")

    async with open_scripted(tmp_path, {"a": VERTEX | {"headers": CONFIGURED}}) as (house, scripted):
        scripted.scripts["a"] = answer
        await ask(house, "messages", CLAUDE, ASKED)
        assert scripted.asked[1].headers["anthropic-beta"] == "long-2025,both-2025"


async def test_bedrock_gets_the_configured_betas_in_its_body_and_the_rest_is_named(tmp_path):
    async def answer(asked):
        message = {"type": "message", "role": "assistant", "content": [], "stop_reason": "end_turn"}
        await (asked.whole(200, message) if asked.path.endswith("invoke") else refuse(asked))

    model = f"anthropic.{CLAUDE}"
    providers = {"a": bedrock(tmp_path) | {"headers": {"anthropic-beta": "long-2025, both-2025"}}}
    async with open_scripted(tmp_path, providers) as (house, scripted):
        scripted.scripts["a"] = answer
        told = await ask(house, "messages", model, ASKED | {"openai-beta": "x"}, anthropic_beta=["body", "long-2025"])
        assert scripted.asked[-1].body["anthropic_beta"] == ["long-2025", "both-2025", "body"]
        assert told.headers["x-quartet-left-out"] == "openai-beta, anthropic-beta.own-2025"
        fields = {"anthropic_beta": ["long-2025", "both-2025"]}
        await ask(house, "chat/completions", model, {})
        assert scripted.asked[-1].body["additionalModelRequestFields"] == fields
        await ask(house, "messages/count_tokens", model, {})
        assert scripted.asked[-1].body["input"]["converse"]["additionalModelRequestFields"] == fields
        await ask(house, "chat/completions", "amazon.nova-pro-v1:0", {})
        assert "additionalModelRequestFields" not in scripted.asked[-1].body
