"""Pydantic AI's model profiles judge the gateway's rules. Its makers have tried the models at their providers."""

import json
import subprocess
from pathlib import Path

import pytest

from plugins.gateway.core.accepted import accepted_by, traits_of
from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.families import claude
from plugins.gateway.core.fitting import fit
from tests.plugins.gateway.clients.installed import FOLDER, NOT_INSTALLED
from tests.plugins.gateway.lessons.wordings import hints_of

PYTHON = FOLDER / "pydantic-ai" / "bin" / "python"
pytestmark = pytest.mark.skipif(not PYTHON.exists(), reason=NOT_INSTALLED)
SELLERS = {"anthropic": "anthropic", "google": "gemini", "openai": "openai", "xai": "xai"}


@pytest.fixture(scope="module")
def profiles():
    script = Path(__file__).with_name("model_profiles.py")
    # `-P` keeps the folder's own modules from hiding the judge's packages.
    found = json.loads(subprocess.run([PYTHON, "-P", script], capture_output=True, check=True).stdout)
    assert all(len(found[name]) >= 8 for name in SELLERS)
    return found


def sent(seller, model, **members):
    """The hints that a model gets for a request of Chat Completions."""
    body = {"messages": [{"role": "user", "content": "Hello"}], **members}
    outgoing = codec_of("openai" if seller == "xai" else seller, "chat").request(body, b"", model, stream=False)
    if accepted := accepted_by(seller, model):
        fit(outgoing, accepted)
    return hints_of(json.loads(outgoing.content))


def test_claudes_versions(profiles):
    for model, profile in profiles["anthropic"].items():
        version = claude.claude_of(model)
        stops = "between_tools" if profile["anthropic_disables_thinking_with_between_tools"] else "disabled"
        assert (
            version.tokens_max,
            version.thinks_unasked,
            version.stop_modes,
            version.is_adaptive,
            version.takes_effort,
            version.takes_budget,
            not claude.UNFORCED.search(model),
            bool(claude.BINDS_THOUGHTS.search(model)),
        ) == (
            profile["anthropic_max_output_tokens"],
            profile["thinking_enabled_by_default"],
            () if profile["thinking_always_enabled"] else (stops,),
            profile["anthropic_supports_adaptive_thinking"],
            profile["anthropic_supports_effort"],
            not profile["anthropic_disallows_budget_thinking"],
            profile["supports_forced_tool_choice"],
            profile["anthropic_binds_thinking_blocks"],
        ), model


def test_gemini(profiles):
    for model, profile in profiles["google"].items():
        hints = sent("gemini", model, temperature=0.3, reasoning_effort="high")
        assert ("temperature" not in hints) == profile.get("google_ignores_sampling_params", False), model
        assert ("effort" in hints) == profile["google_supports_thinking_level"], model
        assert ("demands_signatures" in traits_of(model)) == profile["google_supports_tool_combination"], model


def test_each_effort_that_a_model_takes_reaches_it(profiles):
    for provider, member in (("google", "google_thinking_levels"), ("xai", "grok_reasoning_efforts")):
        for model, profile in profiles[provider].items():
            for effort in map(str.lower, profile.get(member, ())):
                assert sent(SELLERS[provider], model, reasoning_effort=effort) == {"effort": effort}, model


def test_a_model_that_thinks_by_default_may_be_silent_for_long(profiles):
    for provider, seller in SELLERS.items():
        for model, profile in profiles[provider].items():
            if profile.get("thinking_enabled_by_default") or profile.get("thinking_always_enabled"):
                assert accepted_by(seller, model).thinks, model
