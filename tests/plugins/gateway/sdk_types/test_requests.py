"""Every request that the gateway sends fits the types of its provider's SDK, or is refused by name."""

import json
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from openai.types import EmbeddingCreateParams

from plugins.gateway.core.errors import ApiError
from tests.examples import examples
from tests.plugins.gateway.sdk_types.answers import Answer
from tests.plugins.gateway.sdk_types.conversations import (
    MEDIA,
    PARAMETERS,
    QUESTION,
    RESULT,
    SETTINGS,
    SPEAKERS,
    exchange,
    question,
    request_of,
    requests,
)
from tests.plugins.gateway.sdk_types.gateway import CLIENTS, Target, sent
from tests.plugins.gateway.sdk_types.request_types import TYPES, faults_of
from tests.plugins.gateway.sdk_types.shapes import members, problems, sample

TARGETS = (
    *SPEAKERS,
    Target("openai", "gpt-4o"),
    Target("azure", "gpt-5-mini"),
    Target("anthropic", "claude-sonnet-4-5"),
    Target("gemini", "gemini-2.5-flash"),
    Target("bedrock", "eu.anthropic.claude-sonnet-4-5-20250929-v1:0"),
    Target("groq", "llama-3.3-70b-versatile"),
    Target("groq", "meta-llama/llama-4-scout-17b-16e-instruct"),
    Target("groq", "qwen/qwen3-32b"),
    Target("groq", "qwen/qwen3.8-27b"),
    Target("mistral", "mistral-small-latest"),
)
COUNTS = {"messages": "messages/count_tokens", "responses": "responses/input_tokens"}
SEEDED = settings(
    derandomize=True,
    database=None,
    deadline=None,
    suppress_health_check=list(HealthCheck),
    phases=[Phase.generate, Phase.shrink],
)


def faults(client: str, body: dict[str, Any], *, stream: bool = False, may_refuse: bool = True) -> list[str]:
    """The faults of a request at all targets."""
    found = []
    for target in TARGETS:
        if target.codec(client) is None:
            continue
        try:
            outgoing = sent(target, client, body, stream=stream)
        except ApiError as error:
            is_named = str(error.code).startswith("unsupported_") and error.param
            found += [] if may_refuse and is_named else [f"{target} is refused: {error.message}"]
            continue
        lost = [
            text for text in (QUESTION, RESULT) if text in json.dumps(body) and text.encode() not in outgoing.content
        ]
        found += [f"{target} {fault}" for fault in (*faults_of(target, outgoing), *(f"lacks {text}" for text in lost))]
    return sorted(set(found))


def judge_conversation(data: st.DataObject, client: str) -> None:
    body = data.draw(requests(client))
    assert not faults(client, body, stream=data.draw(st.booleans()))
    if client in COUNTS:
        assert not faults(COUNTS[client], body)


@pytest.mark.parametrize("client", CLIENTS)
@settings(SEEDED, max_examples=examples(15))
@given(st.data())
def test_generated_conversations_fit_every_provider(client: str, data: st.DataObject) -> None:
    judge_conversation(data, client)


@pytest.mark.slow
@pytest.mark.parametrize("client", CLIENTS)
@settings(SEEDED, max_examples=examples(200))
@given(st.data())
@pytest.mark.long
def test_many_generated_conversations_fit_every_provider(client: str, data: st.DataObject) -> None:
    judge_conversation(data, client)


@pytest.mark.parametrize("client", CLIENTS)
def test_an_agents_turn_can_be_continued_at_every_provider(client: str) -> None:
    answer = Answer("\n\n", "I need to look.", ("call_1", "functions.look:0"))
    bodies = [request_of(client, [question(client), *exchange(client, each, answer)], {}) for each in SPEAKERS]
    assert not {fault for body in bodies for fault in faults(client, body, stream=True, may_refuse=False)}


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.slow
def test_every_setting_and_part_fits_every_provider(client: str) -> None:
    """Also each parameter of the client's SDK that the conversations lack."""
    listed = [{name: value} for name, options in SETTINGS[client].items() for value in options]
    others = members(PARAMETERS[client]).keys() - {*SETTINGS[client], "model", "messages", "input"}
    listed += [{name: sample(members(PARAMETERS[client])[name][0]) or _something(client, name)} for name in others]
    bodies = [request_of(client, [question(client)], each) for each in listed]
    bodies += [request_of(client, [question(client, part)], {}) for part in MEDIA[client]]
    assert not {fault for body in bodies for fault in faults(client, body)}


def _something(client: str, name: str) -> Any:
    """A value that is not the default, for a parameter whose sample is empty or zero."""
    shape = members(PARAMETERS[client])[name][0]
    return next(each for each in (True, 1, {"1": 1}, {"a": "b"}, {}) if not problems(each, shape))


@pytest.mark.parametrize("provider", [name for name in TYPES if name != "anthropic"])
def test_requests_for_embeddings_fit_their_provider(provider: str) -> None:
    target = Target(provider, "embed")
    given = {"input": ["a", "b"], "dimensions": 8, "encoding_format": "base64", "user": "me", "model": "any"}
    assert given.keys() == members(EmbeddingCreateParams).keys()
    usual = {name: value for name, value in given.items() if name != "dimensions"}
    assert not faults_of(target, sent(target, "embeddings", usual))
    try:
        outgoing = sent(target, "embeddings", given)
    except ApiError as error:
        refused = error.param
    else:
        refused = None
        assert not faults_of(target, outgoing)
        assert b":8" in outgoing.content.replace(b" ", b"")
    assert refused in (None, "dimensions")


def test_the_judge_finds_unknown_members_and_values_at_any_depth() -> None:
    call = {"id": "a", "type": "function", "function": {"name": "a", "arguments": "{}", "more": 1}}
    body = {
        "model": "m",
        "reasoning_effort": "max",
        "messages": [{"role": "assistant", "tool_calls": [call]}, {"role": "user"}],
    }
    assert problems(body, TYPES["groq"]["completions"]) == [
        ".reasoning_effort: 'max' is not allowed",
        ".messages[].tool_calls[].function.more: unknown",
        ".messages[].content: missing",
    ]
