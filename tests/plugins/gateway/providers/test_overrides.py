"""The configuration sets, defaults and removes parameters per model."""

import json
from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError

from plugins.gateway.config.providers import OverrideSettings
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from tests.plugins.gateway.scripted import HELLO, Asked, open_scripted
from tests.plugins.gateway.sdk_types import gateway

OWN = {"set": {"max_tokens": 7, "options": {"think": False}}, "default": {"top_p": 0.5}, "remove": ["temperature"]}


async def test_overrides_reach_the_provider_from_every_client_api(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, providers={"a": {"overrides": {"m*": OWN}}}) as (house, providers):
        for path, body in (
            ("chat/completions", {"messages": HELLO, "max_completion_tokens": 99}),
            ("chat/completions", {"messages": HELLO, "stream": True}),
            ("messages", {"messages": HELLO, "max_tokens": 99}),
            ("responses", {"input": "hello", "max_output_tokens": 99}),
        ):
            answer = await house.http.post(f"/v1/{path}", json={"model": "a/m", "temperature": 1, **body})
            assert answer.status_code == 200
            sent = providers.asked[-1].body
            assert [sent[name] for name in sent if name.startswith("max_")] == [7]
            assert (sent["top_p"], sent["options"], "temperature" in sent) == (0.5, {"think": False}, False)
        await house.chat("hello", "a/m", top_p=1, options={"think": True, "seed": 1})
        sent = providers.asked[-1].body
        assert (sent["top_p"], sent["options"]) == (1, {"think": False, "seed": 1})
        await house.chat("hello", "a/other")
        assert providers.asked[-1].body.keys() == {"model", "messages"}


async def test_the_client_is_told_which_of_its_values_an_override_has_changed(tmp_path):
    async with open_scripted(tmp_path, providers={"a": {"overrides": {"m": OWN}}}) as (house, _):
        changed = await house.chat("hello", "a/m", temperature=1, max_tokens=99, top_p=1, options={"think": True})
        kept = await house.chat("hello", "a/m", max_tokens=7, options={"seed": 1})
    assert changed.headers["x-quartet-left-out"] == "temperature, max_tokens, options"
    assert "x-quartet-left-out" not in kept.headers


async def test_each_target_gets_its_own_overrides_and_they_decide_about_the_cache(tmp_path: Path) -> None:
    async def refuse(asked: Asked) -> None:
        await asked.error(400, "not here")

    first = {"model": "a/m", "overrides": {"set": {"max_tokens": 1}}}
    models = {
        "cold": {"targets": [first, "b/m"], "overrides": {"set": {"temperature": 0, "max_tokens": 2}}},
        "hot": {"targets": ["b/m"], "overrides": {"set": {"temperature": 1}}},
    }
    async with open_scripted(tmp_path, models=models) as (house, providers):
        providers.scripts["a"] = refuse
        cold = await house.chat("hello", "cold", store=True, temperature=1)
        assert [asked.body["max_tokens"] for asked in providers.asked] == [1, 2]
        assert cold.headers["x-quartet-cache"] == "miss"
        assert (await house.chat("hello", "hot", store=True)).headers["x-quartet-cache-reason"] == "sampled"


def overridden(given: dict[str, Any], target: str, endpoint: str, **more: Any) -> Any:
    """The request that the target gets."""
    body = {"input": "hello"} if endpoint == "responses" else {"messages": HELLO, "max_tokens": 30000}
    body = OverrideSettings.model_validate(given).compiled().of_client(endpoint, body | more)
    return json.loads(gateway.sent(gateway.Target(*target.split("/")), endpoint, body).content)


@pytest.mark.parametrize(
    ("thinking", "with_default"),
    [
        ({"type": "enabled", "budget_tokens": 20000}, "high"),
        ({"type": "disabled"}, "none"),
        ({"type": "adaptive"}, "low"),
        (None, "low"),
    ],
)
def test_thinking_counts_as_the_clients_effort(thinking: Any, with_default: str) -> None:
    low = {"reasoning_effort": "low"}
    for given, effort in (({"remove": [*low]}, None), ({"set": low}, "low"), ({"default": low}, with_default)):
        sent = overridden(given, "groq/qwen3.8-27b", "messages", thinking=thinking)
        assert sent.get("reasoning_effort") == effort


def test_an_overridden_effort_leaves_a_request_that_claude_accepts() -> None:
    claude, low = "anthropic/claude-opus-4-5", {"set": {"reasoning_effort": "low"}}
    asked = {
        "thinking": {"type": "enabled", "budget_tokens": 20000},
        "output_config": {"effort": "high"},
        "context_management": {"edits": [{"type": "clear_thinking_20251015"}]},
    }
    assert overridden(low, claude, "messages", **asked)["thinking"]["budget_tokens"] == 1024
    assert not overridden({"remove": ["reasoning_effort"]}, claude, "messages", **asked).keys() & asked.keys()
    off = overridden({"set": {"reasoning_effort": "none"}}, claude, "messages", **asked)
    assert {name: off[name] for name in asked if name in off} == {"thinking": {"type": "disabled"}}


def test_a_removed_effort_takes_the_summary_of_responses_with_it() -> None:
    given, reasoning = {"remove": ["reasoning_effort"]}, {"effort": "high", "summary": "auto"}
    assert "thinking" not in overridden(given, "anthropic/claude-opus-4-5", "responses", reasoning=reasoning)


def test_a_reload_that_changes_overrides_changes_the_cache_key() -> None:
    def targets_with(overrides: dict[str, Any], before: Targets | None = None) -> Targets:
        given = {"providers": {"ollama": {"overrides": {"*": overrides}}}, "providers_from_environment": False}
        return Targets(Settings.model_validate(given), (), before)

    before = targets_with({"set": {"top_p": 1}})
    meaning = before.resolve("ollama/m").meaning
    assert targets_with({"set": {"top_p": 0.5}}, before).resolve("ollama/m").meaning != meaning


@pytest.mark.parametrize("given", [{"set": {"model": "x"}}, {"remove": ["stream"]}, {"default": {"max_tokens": "9"}}])
def test_overrides_that_cannot_work_are_refused(given: dict[str, Any]) -> None:
    with pytest.raises(ValidationError):
        OverrideSettings.model_validate(given)
