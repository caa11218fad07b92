"""The examples in docs/gateway/ work as they are written. `tests/manual/` runs those for the shell."""

import os
import re
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest

from host.base.secret import Secret
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.catalog import KNOWN
from tests.admin import TOKEN
from tests.manual.pages import blocks, read
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.recorded import open_recorded
from tests.waiting import wait_until
from tests.web.kit import ROOT, find_node

PAGES = "".join(page.read_text() for page in sorted((ROOT / "docs/gateway").glob("*.md")))
GUIDE = (ROOT / "docs/gateway/guide.md").read_text()
HOST = "http://127.0.0.1:8000"
TIMEOUT_S = 100


PYTHON = blocks("python", GUIDE)
CURL = [block for block in blocks("sh", GUIDE) if block.startswith("curl ")]
NODE = blocks("js", GUIDE)
CODEX = "# ~/.codex/config.toml\n"
"""The start of the one TOML example that is not a configuration of Quartet."""


def test_there_are_five_clients_to_copy() -> None:
    assert (len(CURL), len(PYTHON), len(NODE)) == (1, 3, 1)


@pytest.mark.parametrize("block", PYTHON, ids=lambda block: block.split()[1])
def test_the_start_in_python(url: str, block: str, capsys: pytest.CaptureFixture[str]) -> None:
    exec(compile(block.replace(HOST, url), "docs/gateway/guide.md", "exec"), {})
    assert capsys.readouterr().out == "Hello\n"


def test_the_batch_in_python(url: str) -> None:
    names: dict[str, Any] = {}
    [block] = blocks("python", read("gateway/batches.md"))
    exec(compile(block.replace(HOST, url).replace("KEY", TOKEN), "docs/gateway/batches.md", "exec"), names)
    with names["client"] as client:
        wait_until(lambda: client.batches.retrieve(names["batch"].id).request_counts.completed == 1, "the batch")


@pytest.mark.usefixtures("client_of_node")
def test_the_start_with_node(url: str) -> None:
    command = [find_node(), "--input-type=module", "--eval", NODE[0].replace(HOST, url)]
    shown = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, cwd=ROOT, check=True).stdout
    assert shown == "Hello\n"


def test_the_configuration_of_codex_names_the_gateway() -> None:
    [block] = [block for block in blocks("toml", PAGES) if block.startswith(CODEX)]
    settings = tomllib.loads(block)
    provider = settings["model_providers"][settings["model_provider"]]
    assert provider == {"name": "quartet", "base_url": f"{HOST}/v1", "env_key": "QUARTET_KEY", "wire_api": "responses"}


@pytest.mark.parametrize("block", [block for block in blocks("toml", PAGES) if not block.startswith(CODEX)])
def test_every_configuration_is_one(block: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in ("AWS_BEARER_TOKEN_BEDROCK", *re.findall(r'env = "(\w+)"', block)):
        monkeypatch.setenv(variable, "https://example.org" if variable.endswith("_URL") else "a-key")
    Settings.model_validate(tomllib.loads(block)["plugins"]["gateway"], context={"env": os.environ})


def test_all_known_providers_and_their_variables_are_named() -> None:
    for name, known in KNOWN.items():
        assert not known.key_variable or f"| `{name}` | `{known.key_variable}`" in PAGES
        assert f"`{known.other_variable}`" in PAGES or not known.other_variable


REAL: dict[str, tuple[str, str, str, tuple[str, str]]] = {
    "openai": ("OPENAI_API_KEY", "gpt-4o-mini", "/chat/completions", ("authorization", "Bearer a-real-key")),
    "anthropic": ("ANTHROPIC_API_KEY", "claude-sonnet-4-5", "/messages", ("x-api-key", "a-real-key")),
    "gemini": (
        "GEMINI_API_KEY",
        "gemini-2.5-flash",
        "/models/gemini-2.5-flash:generateContent",
        ("x-goog-api-key", "a-real-key"),
    ),
    "gemini as google": (
        "GOOGLE_API_KEY",
        "gemini-2.5-flash",
        "/models/gemini-2.5-flash:generateContent",
        ("x-goog-api-key", "a-real-key"),
    ),
    "groq": ("GROQ_API_KEY", "groq/llama-3.3-70b", "/chat/completions", ("authorization", "Bearer a-real-key")),
}


@pytest.mark.parametrize("name", REAL)
async def test_a_key_in_the_environment_is_all_that_a_known_provider_needs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    """Its address is another here: what would go over the wire to it is looked at."""
    variable, model, path, (header, value) = REAL[name]
    for known in KNOWN.values():
        for variable_set in (known.key_variable, known.other_variable):
            monkeypatch.delenv(variable_set or "UNSET", raising=False)
    monkeypatch.setenv(variable, "a-real-key")
    async with open_recorded() as upstream:
        upstream.answer = 400, "application/json", b'{"error": {"message": "recorded", "type": "x", "code": null}}'
        name = name.partition(" ")[0]
        given = {name: {"base_url": f"http://127.0.0.1:{upstream.port}"}}
        async with open_house(tmp_path, providers=given, providers_from_environment=True) as house:
            assert (await house.chat("hi", model)).status_code == 400
        [asked] = upstream.asked
        assert asked.target == path
        assert asked.headers[header] == value
    assert KNOWN[name].base_url.startswith("https://")


def test_a_configured_key_is_a_reference() -> None:
    block = next(block for block in blocks("toml", PAGES) if "azure" in block)
    section = tomllib.loads(block)["plugins"]["gateway"]
    settings = Settings.model_validate(section, context={"env": {"AZURE_OPENAI_KEY": "shh"}})
    assert settings.providers["work"].api_key == Secret("shh")
