"""Claude gets the same limit and thinking at every provider and from every client API, and accepts them."""

import json
from itertools import product
from typing import Any, NamedTuple

import pytest

from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.cost_bounds import output_max
from tests.plugins.gateway.sdk_types.gateway import CLIENTS, Target, sent

FIELDS = "additionalModelRequestFields"
ARN = "arn:aws:bedrock:eu-west-1:123456789012:inference-profile/eu."
HI = {"role": "user", "content": "hi"}
SCHEMA = {"type": "object", "properties": {}}
BUDGET = {"type": "enabled", "budget_tokens": 5000}


class Model(NamedTuple):
    """What Anthropic's documentation says about a model."""

    name: str
    date: str
    tokens_max: int
    modes: str
    efforts: str = ""

    def places(self) -> list[Target]:
        dated = f"{self.name}-{self.date}" if self.date else self.name
        of_vertex = f"{self.name}@{self.date}" if self.date else self.name
        of_bedrock = f"anthropic.{dated}-v1:0"
        return [
            Target("anthropic", dated),
            Target("anthropic", of_vertex),
            Target("bedrock", f"us.{of_bedrock}"),
            Target("bedrock", ARN + of_bedrock),
        ]


SONNET = Model("claude-sonnet-4-5", "20250929", 64_000, "enabled disabled")
OPUS = Model("claude-opus-4-6", "", 128_000, "enabled adaptive disabled", "low medium high max")
NEWEST = Model("claude-opus-5-5", "", 128_000, "adaptive", "low medium high xhigh max")
FIFTH = NEWEST._replace(name="claude-sonnet-5-5")
MODELS = [
    Model("claude-3-haiku", "20240307", 4096, "disabled"),
    Model("claude-sonnet-4", "20250514", 64_000, "enabled disabled"),
    Model("claude-opus-4-1", "20250805", 32_000, "enabled disabled"),
    Model("claude-opus-4-7", "", 128_000, "adaptive disabled", NEWEST.efforts),
    SONNET,
    OPUS,
    NEWEST,
]
THINKING = [
    {},
    *({"effort": effort} for effort in ("minimal", "medium", "xhigh")),
    *({"thinking": thinking} for thinking in (BUDGET, {"type": "adaptive"}, {"type": "disabled"})),
]
LIMITS = [None, 100, 3000, 200_000]
CALLS = {
    "chat": [
        {"role": "assistant", "tool_calls": [{"id": "c", "function": {"name": "f", "arguments": "{}"}}]},
        {"role": "tool", "tool_call_id": "c", "content": "1"},
    ],
    "responses": [
        {"type": "function_call", "call_id": "c", "name": "f", "arguments": "{}"},
        {"type": "function_call_output", "call_id": "c", "output": "1"},
    ],
    "messages": [
        {"role": "assistant", "content": [{"type": "tool_use", "id": "c", "name": "f", "input": {}}]},
        {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c", "content": "1"}]},
    ],
}


def request(api: str, state: str = "", limit: int | None = None, effort: str = "", **more: Any) -> dict[str, Any]:
    """One request in the words of each API."""
    turns = [HI, *{"loop": CALLS[api], "prefill": [{"role": "assistant", "content": "Well"}]}.get(state, [])]
    body: dict[str, Any] = {"tool_choice": "required" if state == "forced" else None}
    if api == "chat":
        body |= {"messages": turns, "max_tokens": limit, "reasoning_effort": effort}
        body["tools"] = [{"type": "function", "function": {"name": "f", "parameters": SCHEMA}}]
    elif api == "responses":
        body |= {"input": turns, "max_output_tokens": limit, "reasoning": effort and {"effort": effort}}
        body["tools"] = [{"type": "function", "name": "f", "parameters": SCHEMA}]
    else:
        body |= {"messages": turns, "max_tokens": limit, "tools": [{"name": "f", "input_schema": SCHEMA}]}
        body["tool_choice"] = body["tool_choice"] and {"type": "any"}
        if effort:
            body |= {"thinking": {"type": "adaptive"}, "output_config": {"effort": effort}}
    return {name: value for name, value in body.items() if value} | more


def seen(target: Target, api: str, body: dict[str, Any]) -> dict[str, Any]:
    """The parameters that reach the model."""
    got = json.loads(sent(target, api, body).content)
    for holder in ("inferenceConfig", FIELDS, "outputConfig", "output_config"):
        got |= got.get(holder, {})
    got = {{"maxTokens": "max_tokens", "topP": "top_p"}.get(name, name): value for name, value in got.items()}
    names = ("max_tokens", "thinking", "effort", "temperature", "top_p", "top_k")
    return {name: got[name] for name in names if name in got}


@pytest.mark.parametrize("model", MODELS, ids=lambda model: model.name)
def test_claude_gets_the_same_acceptable_parameters_everywhere(model: Model) -> None:
    # From 4.6 on, a translated request gets a further turn after a prefill.
    states = ["", "forced", "loop"] + ([] if model.efforts else ["prefill"])
    for thinking, limit, state in product(THINKING, LIMITS, states):
        bodies = {api: request(api, state, limit, temperature=0.3, top_k=5, **thinking) for api in CLIENTS}
        got = seen(model.places()[0], "chat", bodies["chat"])
        for target, api in product(model.places(), CLIENTS):
            if (target.provider, api, state) == ("anthropic", "messages", "forced") and model.efforts:
                continue  # The next test has this exception.
            assert seen(target, api, bodies[api]) == got, (target, bodies[api])
        mode = got.get("thinking", {}).get("type")
        assert got["max_tokens"] <= min(model.tokens_max, limit or model.tokens_max)
        assert mode in (None, *model.modes.split())
        assert got.get("effort") in (None, *(NEWEST.efforts.split() if model.efforts else ()))
        if mode == "enabled":
            assert 1024 <= got["thinking"]["budget_tokens"] < got["max_tokens"]
            assert not state


def test_a_client_of_messages_keeps_adaptive_thinking_beside_a_forced_tool_at_anthropic() -> None:
    body = request("messages", "forced", 4096, "high")
    assert json.loads(sent(OPUS.places()[0], "messages", body).content) == body | {"model": OPUS.name}
    assert seen(OPUS.places()[-1], "messages", body) == {"max_tokens": 4096, "effort": "high"}


@pytest.mark.parametrize(
    ("model", "asked", "expected", "left_out"),
    [
        (SONNET, {"temperature": 0.3}, {"max_tokens": 16_384, "temperature": 0.3}, ()),
        (SONNET, {"thinking": BUDGET, "top_p": 0.97}, {"max_tokens": 21_384, "thinking": BUDGET, "top_p": 0.97}, ()),
        (SONNET, {"thinking": BUDGET, "limit": 9, "top_k": 5}, {"thinking": None, "top_k": 5}, ("thinking",)),
        (SONNET, {"effort": "medium"}, {"thinking": BUDGET | {"budget_tokens": 4096}}, ()),
        (
            OPUS,
            {"effort": "minimal", "state": "loop"},
            {"thinking": {"type": "adaptive"}, "effort": "low"},
            ("effort",),
        ),
        (
            NEWEST._replace(name="claude-opus-5"),
            {"effort": "high", "state": "forced"},
            {"thinking": {"type": "adaptive"}, "effort": "high"},
            (),
        ),
        (OPUS, {"thinking": BUDGET}, {"thinking": BUDGET}, ()),
        (NEWEST, {"thinking": BUDGET}, {"thinking": {"type": "adaptive"}, "effort": "high"}, ("thinking",)),
        (NEWEST, {"thinking": {"type": "disabled"}}, {"thinking": None, "effort": "low"}, ("thinking",)),
        (FIFTH, {"thinking": {"type": "disabled"}}, {"thinking": {"type": "between_tools"}}, ("thinking",)),
        (OPUS, {"thinking": {"type": "between_tools"}}, {"thinking": {"type": "disabled"}}, ("thinking",)),
        (FIFTH._replace(name="claude-sonnet-5-7"), {"thinking": BUDGET}, {"thinking": BUDGET}, ()),
    ],
)
def test_claude_keeps_what_it_accepts_and_the_rest_is_named(model, asked, expected, left_out) -> None:
    for target, api in product(model.places(), CLIENTS):
        got = seen(target, api, request(api, **asked))
        assert {name: got.get(name) for name in expected} == expected
        effort = {"chat": "reasoning_effort", "responses": "reasoning", "messages": "output_config.effort"}[api]
        named = tuple(effort if name == "effort" else name for name in left_out)
        assert sent(target, api, request(api, **asked)).left_out == named


@pytest.mark.parametrize(
    ("name", "expected", "is_named"),
    [
        ("claude-opus-4-8", {}, False),
        ("claude-haiku-5-5", {"thinking": {"type": "disabled"}}, False),
        ("claude-sonnet-5", {"thinking": {"type": "disabled"}}, False),
        ("claude-sonnet-5-5", {"thinking": {"type": "between_tools"}}, False),
        ("claude-sonnet-5-6", {"effort": "low"}, True),
        ("claude-sonnet-9", {"thinking": {"type": "disabled"}}, False),
    ],
)
def test_the_effort_none_stops_a_claude_that_thinks_by_default(name, expected, is_named) -> None:
    for target, api in product(NEWEST._replace(name=name).places(), ("chat", "responses")):
        body = request(api, limit=20, effort="none")
        assert seen(target, api, body) == {"max_tokens": 20, **expected}
        assert bool(sent(target, api, body).left_out) == is_named


def test_a_budget_in_the_model_fields_of_converse_follows_the_same_rules() -> None:
    body = {"messages": [HI], FIELDS: {"thinking": BUDGET, "top_k": 5}}
    assert seen(SONNET.places()[-1], "chat", body) == {"max_tokens": 21_384, "thinking": BUDGET, "top_k": 5}


def test_only_the_first_call_of_a_loop_needs_thoughts() -> None:
    thought = {"type": "thinking", "thinking": "Hm", "signature": "signed"}
    of_messages = request("messages", thinking=BUDGET)
    of_messages["messages"] += [{"role": "assistant", "content": [thought]}, *CALLS["messages"] * 2]
    of_responses = request("responses", thinking=BUDGET)
    of_responses["input"] += [{"type": "reasoning", "encrypted_content": "anthropic:signed"}, *CALLS["responses"] * 2]
    assert seen(SONNET.places()[0], "messages", of_messages)["thinking"] == BUDGET
    assert seen(SONNET.places()[0], "responses", of_responses)["thinking"] == BUDGET


def test_claude_4_gives_json_through_a_tool_everywhere() -> None:
    body = {"messages": [HI], "response_format": {"type": "json_schema", "json_schema": {"schema": SCHEMA}}}
    assert all(sent(target, "chat", body).aliases for target in MODELS[1].places())
    assert not any(sent(target, "chat", body).aliases for target in SONNET.places())


def test_a_budget_reserves_for_the_limit_that_is_sent(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_BEARER_TOKEN_BEDROCK", "unused")
    providers = {
        "anthropic": {},
        "bedrock": {"api_key": {"env": "AWS_BEARER_TOKEN_BEDROCK"}, "aws": {"region": "eu-west-1"}},
    }
    targets = Targets(Settings.model_validate({"providers_from_environment": False, "providers": providers}), ())
    further = [{FIELDS: {"thinking": BUDGET}}, {FIELDS: {"max_tokens": 30_000}}, {"max_tokens": 31_000}]
    for model, api, asked, limit in product(MODELS, ("chat", "responses"), THINKING + further, LIMITS):
        for target in model.places()[::2]:
            route = targets.resolve(str(target))
            body = request(api, limit=limit, **asked)
            call = Call("id", api, route, body, b"", False, "key", 0)
            assert output_max(call, route.members[0].target, body) == seen(target, api, body)["max_tokens"], body
