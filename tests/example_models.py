"""The real models that the manual, the pages and `config.toml` use as examples. `make lock` flags the retired ones.

`genai-prices` keeps most retired models without a mark. So LiteLLM's price list judges too, which has their last days.
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from zipfile import ZipFile

from plugins.gateway.providers.price_list import INSTALLED

MODELS = (
    "openai/gpt-5.4-mini",
    "openai/gpt-6-astra",
    "anthropic/claude-sonnet-5-5",
    "bedrock/eu.anthropic.claude-sonnet-5-5",
    "gemini/gemini-3.5-flash",
    "groq/openai/gpt-oss-120b",
)


def stale(models: tuple[str, ...], dated: Mapping[str, Any]) -> Iterator[str]:
    """A line for each model that is no good example any more. `dated` is LiteLLM's price list."""
    for name in models:
        provider, _, model = name.partition("/")
        ours, theirs = INSTALLED.find(provider, model), dated.get(name, dated.get(model))
        if ours is None or theirs is None:
            yield f"{name} is missing from a price list."
        elif last_day := theirs.get("deprecation_date"):
            yield f"{name} is retired on {last_day}."
        elif ours.deprecated:
            yield f"{name} is retired."


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        wheel_only = ("--quiet", "--no-deps", "--only-binary", ":all:", "--dest", folder)
        subprocess.run([sys.executable, "-m", "pip", "download", *wheel_only, "litellm"], check=True)
        with ZipFile(next(Path(folder).glob("*.whl"))) as wheel:
            dated = json.loads(wheel.read("litellm/model_prices_and_context_window_backup.json"))
    if lines := list(stale(MODELS, dated)):
        advice = "Replace each in tests/example_models.py. tests/test_example_models.py then names the files to change."
        sys.exit("\n".join((*lines, advice)))


if __name__ == "__main__":
    main()
