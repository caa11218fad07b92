"""An override gives the request that a client's own member gives, and a provider's own form arrives as written."""

import json
from itertools import product
from typing import Any

import pytest

from plugins.gateway.config.settings import Settings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.core.tables import without_member
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.attempt import _outgoing
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.cost_bounds import cost_max
from plugins.gateway.upstream.overriding import overridden_body
from tests.plugins.gateway.scripted import HELLO
from tests.plugins.gateway.sdk_types.gateway import CLIENTS, Target
from tests.plugins.gateway.sdk_types.request_types import faults_of

FIELDS = "additionalModelRequestFields"
CLAUDE = "anthropic/claude-sonnet-4-5"
BEDROCK = "bedrock/us.anthropic.claude-sonnet-4-5-20250929-v1:0"
GEMINI = "gemini/gemini-2.5-flash"
GPT = "openai/gpt-5.4"
MISTRAL = "mistral/mistral-large-latest"
NOVA = "bedrock/amazon.nova-2-lite-v1:0"
JUDGED = [CLAUDE, BEDROCK, GEMINI, GPT, MISTRAL, NOVA, "anthropic/claude-opus-4-7", "groq/openai/gpt-oss-120b"]
BUDGET = {"type": "enabled", "budget_tokens": 2048}
OFF = {"type": "disabled"}
SCHEMA = {"type": "object", "properties": {"a": {"type": "string"}}, "required": ["a"], "additionalProperties": False}
FORMAT = {"type": "json_schema", "schema": SCHEMA}
TOOLS = {
    "chat": {"tools": [{"type": "function", "function": {"name": "f", "parameters": SCHEMA, "strict": True}}]},
    "responses": {"tools": [{"type": "function", "name": "f", "parameters": SCHEMA, "strict": True}]},
    "messages": {"tools": [{"name": "f", "input_schema": SCHEMA, "strict": True}]},
}
BODIES: dict[str, dict[str, Any]] = {
    "chat": {"messages": HELLO},
    "responses": {"input": HELLO},
    "responses/compact": {"input": HELLO},
    "messages": {"messages": HELLO, "max_tokens": 9000},
    "embeddings": {"input": "hello"},
}


def of_openai(**members: Any) -> dict[str, Any]:
    return {"chat": members, "responses": members}


SPELLINGS: dict[str, dict[str, Any]] = {
    "stop": {"chat": {"stop": "END"}, "messages": {"stop_sequences": ["END"]}},
    "seed": {"chat": {"seed": 7}},
    "penalties": {"chat": {"presence_penalty": 0.5, "frequency_penalty": 0.5}},
    "logit_bias": {"chat": {"logit_bias": {"1": 1}}},
    "top_k": {"messages": {"top_k": 5}},
    "thinking": {"messages": {"thinking": BUDGET}},
    "inference_geo": {"messages": {"inference_geo": "us"}},
    "truncation": {"responses": {"truncation": "auto"}},
    "reasoning_effort": {"chat": {"reasoning_effort": "low"}, "responses": {"reasoning": {"effort": "low"}}},
    "verbosity": {"chat": {"verbosity": "low"}, "responses": {"text": {"verbosity": "low"}}},
    "user": of_openai(user="ann"),
    "safety_identifier": of_openai(safety_identifier="ann"),
    "flex": of_openai(service_tier="flex"),
    "service_tier": of_openai(service_tier="default") | {"messages": {"service_tier": "standard_only"}},
    "instructions": {"responses": {"instructions": "Be brief."}},
    "system": {"messages": {"system": "Be brief."}},
    "tools": TOOLS,
    "tool_choice": {
        "chat": {"tool_choice": {"type": "function", "function": {"name": "f"}}},
        "responses": {"tool_choice": {"type": "function", "name": "f"}},
        "messages": {"tool_choice": {"type": "tool", "name": "f"}},
    },
    "serial_tool_calls": of_openai(tool_choice="required", parallel_tool_calls=False)
    | {"messages": {"tool_choice": {"type": "any", "disable_parallel_tool_use": True}}},
    "response_format": {
        "chat": {"response_format": {"type": "json_schema", "json_schema": {"name": "answer", "schema": SCHEMA}}},
        "responses": {"text": {"format": FORMAT | {"name": "answer"}}},
        "messages": {"output_config": {"format": FORMAT}},
    },
}
"""One wish in the words of each API that has words for it."""


@pytest.fixture(autouse=True)
def _key(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("UNUSED_KEY", "unused")


class Configured:
    """A target with these overrides. Nothing is sent."""

    def __init__(self, name: str, of_group: Any = None, **overrides: Any) -> None:
        seller = name.partition("/")[0]
        provider = {"api_key": {"env": "UNUSED_KEY"}, "base_url": "http://127.0.0.1:9/v1"}
        provider |= {"aws": {"region": "us-east-1"}} if seller == "bedrock" else {}
        group = {"targets": [{"model": name, "overrides": overrides}], "overrides": of_group or {}}
        given = {"providers_from_environment": False, "providers": {seller: provider}, "models": {"m": group}}
        self._route = Targets(Settings.model_validate(given), ()).resolve("m")

    def call(self, api: str, **members: Any) -> Call:
        return Call("id", api, self._route, BODIES[api] | members, b"", False, "key", 0)

    def outgoing(self, api: str, **members: Any) -> Outgoing:
        call = self.call(api, **members)
        before = json.dumps(call.body)
        target = self._route.members[0].target
        body = overridden_body(call, target)
        codec = target.codec(api, body)
        assert codec is not None
        outgoing = _outgoing(call, target, codec, body, None)
        assert json.dumps(call.body) == before, "the next target needs the client's request"
        return outgoing

    def sent(self, api: str, **members: Any) -> Any:
        return json.loads(self.outgoing(api, **members).content)

    def outcome(self, api: str, **members: Any) -> dict[str, Any]:
        try:
            outgoing = self.outgoing(api, **members)
        except ApiError as error:
            return {"refused": error.param}
        body = json.loads(outgoing.content.replace(b'"END"', b'["END"]').replace(b'[["END"]]', b'["END"]'))
        # Converse also gets the name of a schema, which a client of Messages cannot give.
        body = without_member(body, ("outputConfig", "textFormat", "structure", "jsonSchema", "name"))
        return {"body": body, "left_out": set(outgoing.left_out) - {"output_config.name"}}


@pytest.mark.parametrize("name", JUDGED)
def test_an_override_in_any_spelling_equals_the_clients_member(name: str) -> None:
    plain = Configured(name)
    for (wish, spellings), how in product(SPELLINGS.items(), ("set", "default")):
        for spelling in spellings.values():
            configured = Configured(name, **{how: spelling})
            for api in CLIENTS:
                tools = TOOLS[api] if "tool_" in wish else {}
                got = configured.outcome(api, **tools)
                if api in spellings:
                    assert got == plain.outcome(api, **tools, **spellings[api]), (api, spelling)
                if wish != "service_tier":
                    assert got != plain.outcome(api, **tools), f"{spelling} is lost in silence for {api}"
                if "body" in got and how == "set":
                    assert not faults_of(Target(*name.split("/", 1)), configured.outgoing(api, **tools)), (api, wish)


@pytest.mark.parametrize("name", [CLAUDE, BEDROCK, GEMINI, MISTRAL])
def test_a_removed_parameter_is_gone_in_every_spelling(name: str) -> None:
    plain = Configured(name)
    for wish in SPELLINGS.keys() - {"penalties", "flex", "serial_tool_calls"}:
        configured = Configured(name, remove=[wish])
        for api, spelling in SPELLINGS[wish].items():
            tools = TOOLS[api] if "tool_" in wish else {}
            assert configured.outcome(api, **tools, **spelling) == plain.outcome(api, **tools), (api, wish)


@pytest.mark.parametrize(
    ("name", "given", "part"),
    [
        (GEMINI, {"seed": 7}, '"seed":7'),
        (GEMINI, {"top_k": 5}, '"topK":5'),
        (GEMINI, {"thinking": BUDGET}, '"thinkingBudget":2048'),
        (GEMINI, {"response_format": {"type": "json_object"}}, "application/json"),
        (MISTRAL, {"seed": 7}, '"random_seed":7'),
        (GPT, {"thinking": BUDGET}, 'effort":"medium"'),
        (CLAUDE, {"reasoning_effort": "low"}, '"budget_tokens":1024'),
        (CLAUDE, {"user": "ann"}, '"user_id":"ann"'),
        (BEDROCK, {"top_k": 5}, '"top_k":5'),
        (BEDROCK, {FIELDS: {"thinking": BUDGET}}, '"budget_tokens":2048'),
        (BEDROCK, {FIELDS: {"anthropic_beta": ["b"]}}, '"anthropic_beta":["b"]'),
        ("anthropic/claude-opus-4-7", {"reasoning_effort": "low"}, '"adaptive"'),
    ],
)
def test_an_override_arrives_from_apis_that_lack_it(name: str, given: Any, part: str) -> None:
    configured = Configured(name, default=given)
    for api in CLIENTS:
        assert part in configured.outgoing(api).content.decode()
        is_converted = name == GPT and "thinking" in given
        assert set(configured.outgoing(api).left_out) <= ({"thinking.budget_tokens"} if is_converted else set())


@pytest.mark.parametrize(
    ("name", "own"),
    [
        (GEMINI, {"generationConfig": {"seed": 1, "maxOutputTokens": 5}, "safetySettings": [{"category": "c"}]}),
        (GEMINI, {"tools": [{"googleSearch": {}}]}),
        (NOVA, {FIELDS: {"inferenceConfig": {"topK": 5}}, "guardrailConfig": {"guardrailVersion": "1"}}),
        (CLAUDE, {"tools": [{"type": "web_search_20250305", "name": "web_search"}], "tool_choice": {"type": "any"}}),
        (CLAUDE, {"inference_geo": "us", "metadata": {"user_id": "ann"}, "system": "Be brief."}),
        ("anthropic/claude-opus-4-7", {"output_config": {"effort": "low"}}),
        ("anthropic/minimax-m2", {"thinking": BUDGET, "max_tokens": 9000}),
        ("vllm/qwen3", {"top_k": 5, "seed": 1, "stop": ["END"], "chat_template_kwargs": {"enable_thinking": False}}),
        ("openai/qwen3", {"top_k": 5}),
        ("deepseek/deepseek-chat", {"thinking": OFF}),
        ("zai/glm-5", {"thinking": {"type": "enabled", "clear_thinking": False}}),
        ("together/a/b", {"top_k": 5, "reasoning": {"enabled": False}}),
        ("openrouter/a/b", {"reasoning": {"effort": "low", "exclude": True}, "provider": {"zdr": True}}),
    ],
)
def test_a_providers_own_form_arrives_as_written(name: str, own: dict[str, Any]) -> None:
    for api in CLIENTS:
        assert Configured(name, set=own).sent(api) == Configured(name).sent(api) | own


@pytest.mark.parametrize(
    ("name", "default"),
    [(CLAUDE, {"thinking": BUDGET}), (BEDROCK, {"thinking": BUDGET}), (BEDROCK, {FIELDS: {"thinking": BUDGET}})],
)
def test_default_thinking_yields_to_the_client(name: str, default: Any) -> None:
    configured = Configured(name, default=default)
    for api, members in (
        ("chat", {"max_tokens": 100}),
        ("chat", {"reasoning_effort": "none"}),
        ("chat", {"reasoning_effort": "high"}),
        ("responses", {"reasoning": {"effort": "none"}}),
        ("messages", {"max_tokens": 100}),
        ("messages", {"thinking": OFF}),
        *((api, TOOLS[api] | SPELLINGS["tool_choice"][api]) for api in CLIENTS),
    ):
        asked = {"max_output_tokens" if api == "responses" else "max_tokens": 30_000, **members}
        assert configured.sent(api, **asked) == Configured(name).sent(api, **asked)


def test_other_defaults_yield_to_the_client() -> None:
    assert Configured("vllm/m", default={"top_k": 20}).sent("messages", top_k=5)["top_k"] == 5
    assert Configured(CLAUDE, default={"stop": "A"}).sent("messages", stop_sequences=["B"])["stop_sequences"] == ["B"]
    deepseek = Configured("deepseek/deepseek-chat", default={"thinking": {"type": "enabled"}})
    assert deepseek.sent("chat", reasoning_effort="none")["thinking"] == OFF


def test_no_spelling_of_the_client_escapes_a_set_reasoning() -> None:
    asked: list[Any] = [{"reasoning_effort": "high"}, {"thinking": BUDGET}, {FIELDS: {"thinking": BUDGET}}]
    for forced in ({"reasoning_effort": "low"}, {"reasoning_effort": "none"}, {"thinking": OFF}):
        configured = Configured(BEDROCK, set=forced)
        assert all(configured.sent("chat", **members) == configured.sent("chat") for members in asked)


def test_a_target_decides_over_its_group_in_any_spelling() -> None:
    of_group = {"set": {"stop_sequences": ["A"], "text": {"verbosity": "low"}}}
    assert Configured(GPT, of_group, remove=["stop", "verbosity"]).sent("chat").keys() == {"model", "messages"}


def test_a_request_without_tools_gets_no_tool_choice() -> None:
    configured = Configured(GPT, set=SPELLINGS["serial_tool_calls"]["chat"])
    assert configured.sent("chat").keys() == {"model", "messages"}


def test_embeddings_and_summaries_get_only_what_concerns_them() -> None:
    given = {"seed": 7, "dimensions": 8, "stop": "END", "instructions": "Rhyme."}
    embedding = Configured("gemini/gemini-embedding-001", set=given).outcome("embeddings")
    assert embedding["body"] == Configured("gemini/gemini-embedding-001").sent("embeddings", dimensions=8)
    assert embedding["left_out"] == {"seed", "stop", "instructions"}
    summary = Configured(GEMINI, set=given).sent("responses/compact")
    assert summary == Configured(GEMINI).sent("responses/compact") | {"generationConfig": {"seed": 7}}


def test_a_budget_reserves_for_the_overridden_request() -> None:
    def reserved(default: Any, api: str = "chat", **members: Any) -> int:
        return cost_max(Configured(BEDROCK, default=default).call(api, store=False, **members))

    own_limit = {"inferenceConfig": {"maxTokens": 50_000}}
    assert Configured(BEDROCK, default=own_limit).sent("chat")["inferenceConfig"] == {"maxTokens": 50_000}
    assert reserved(own_limit) == reserved({}, max_tokens=50_000)
    assert reserved({"thinking": BUDGET}) == reserved({}, thinking=BUDGET) > reserved({})
    assert reserved({"thinking": BUDGET}, reasoning_effort="high") == reserved({}, reasoning_effort="high")
    assert reserved({"system": "Be brief."}) > reserved({})
    assert reserved({}, "responses/compact", max_tokens=1) == reserved({}, "responses/compact")
