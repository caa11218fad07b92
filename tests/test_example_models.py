"""Examples name only the models that `make lock` watches."""

import re
from pathlib import Path

from tests.example_models import MODELS, stale

ROOT = Path(__file__).parents[1]
MODEL = re.compile(r"\b(?:gpt|claude|gemini|llama|grok|deepseek|mistral)-[a-z-]*\d[\w.-]*(?<![.-])")
RECORDS = ("model-rules.md", "clients.md")
"""Their tables say how the gateway treats a model, also an old one."""


def test_every_example_names_a_watched_model():
    files = [ROOT / "README.md", ROOT / "config.toml", *ROOT.glob("docs/**/*.md"), *ROOT.glob("web/**/*.html")]
    found = {(file, name) for file in files if file.name not in RECORDS for name in MODEL.findall(file.read_text())}
    assert found
    assert not {(file, name) for file, name in found if not any(each.endswith(name) for each in MODELS)}


def test_unknown_and_retired_models_are_flagged():
    dated = {"gpt-4o": {"deprecation_date": "2027-01-14"}, "gpt-4.1": {}, "xai/grok-2-1212": {}, "made-up": {}}
    bad = ("openai/gpt-4o", "xai/grok-2-1212", "groq/llama-3.3-70b-versatile", "openai/made-up")
    assert tuple(line.split()[0] for line in stale(("openai/gpt-4.1", *bad), dated)) == bad
