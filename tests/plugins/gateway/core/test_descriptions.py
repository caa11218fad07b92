"""All that is particular to a provider or a family of models stands in a module with its name."""

import ast
import re
import shutil
import subprocess
import sys
from itertools import permutations
from pathlib import Path

import pytest

from plugins.gateway.core.accepted import accepted_by, traits_of
from plugins.gateway.core.families import families
from plugins.gateway.core.providers import descriptions

ROOT = Path(__file__).parents[4]
GATEWAY = ROOT / "plugins/gateway"
FORMATS = ("openai", "anthropic", "gemini")
"""These providers gave their names to wire formats. So the words are free, and only asking for the provider is not."""
SPELLINGS = {
    "together": r"(?-i:(?<=[\w,;] )Together)|together[_ .]?(ai|xyz)|[\"']together[\"']",
    "llamacpp": r"llama[._]?cpp",
    "xai": r"(?<![a-z])x[-_.]?ai(?![a-z])",
    "cohere": r"cohere(?!n)",
    "azure": r"azure(?!-blob)",
}
"""For names that are also ordinary words, or that people write differently."""
UNDESCRIBED = ("perplexity", "cerebras", "fireworks", "deepinfra", "sambanova", "lm.?studio")
OWN_FILES = {
    # Converse and InvokeModel are wire formats, and have no other name than Bedrock's.
    "bedrock": r"bedrock|converse|aws|core/(dialects|translation)/",
    "vertex": r"vertex|google",
    # They gave their formats to reranking, and to some of Bedrock's embeddings.
    "cohere": r"core/dialects/(rerank|bedrock_embeddings)",
    "jina": r"core/dialects/rerank",
}
"""Patterns in the paths of the files that belong to a provider. By default that is the provider's name."""
FORMAT_IMPORT = re.compile(r"^from plugins\.gateway\.core\.dialects\.\w+ import .*", re.MULTILINE)
MODEL = re.compile(r"claude-|gemini-|gemma|gpt-|grok|(?<![a-z])(nova|llama|qwen|titan)(?![a-z])|whisper|dall-e")
CLOUDS = {"azure", "bedrock", "vertex"}
EXCEPTIONS = {
    # A cloud's code for secrets and tokens cannot stand in the pure core. One file per layer hands over to that code.
    "config/connectors.py": CLOUDS,
    "providers/provider.py": {"bedrock", "vertex"},
    "upstream/attempt.py": {"vertex"},
    "litellm/clouds.py": CLOUDS,
    "review/__init__.py": {"bedrock", "vertex"},
    # The values of the setting `kind`, and the manual's texts for the settings.
    "core/dialects/table.py": {"azure", "vertex"},
    "config/providers.py": {*CLOUDS, "ollama"},
    # Lists of LiteLLM's own settings and providers.
    "litellm/fates.toml": {*CLOUDS, "cohere", "fireworks", "groq", "ollama", "openrouter", "together", "xai"},
    "litellm/undescribed.py": {*UNDESCRIBED},
    # The simulated providers judge the gateway, so they must not ask its descriptions.
    "simulated/strict.py": {"azure", "bedrock", "deepseek", "mistral"},
    "simulated/content_rules.py": {"azure", "bedrock"},
    "simulated/server.py": {"bedrock"},
    "demo/sandbox.py": {"bedrock"},
}
"""The shared files that name providers."""


def shared_files() -> dict[str, str]:
    """The texts of all source files but the descriptions, by their paths."""
    files = [file for file in GATEWAY.rglob("*") if file.suffix in (".py", ".lua", ".sql", ".toml")]
    texts = {file.relative_to(GATEWAY).as_posix(): file.read_text("utf-8") for file in files}
    return {path: text for path, text in texts.items() if not re.match(r"core/(providers|families)/[a-z]", path)}


def providers_in(path: str, text: str) -> set[str]:
    """The providers that a file names, except the one whose name it bears."""
    names = {*descriptions(), *UNDESCRIBED} - {*FORMATS}
    foreign = [name for name in names if not re.search(OWN_FILES.get(name, name), path)]
    text = FORMAT_IMPORT.sub("", text)
    return {name for name in foreign if re.search(SPELLINGS.get(name, name), text, re.IGNORECASE)}


def test_shared_code_names_no_provider():
    named = {path: providers_in(path, text) for path, text in shared_files().items()}
    assert {path: names for path, names in named.items() if names} == EXCEPTIONS


def test_shared_code_asks_for_no_provider_by_the_name_of_its_format():
    asking = re.compile(r"""(known_as|seller|KNOWN\[|described\()[^"'\n]{0,12}["'](openai|anthropic|gemini)["']""")
    assert [path for path, text in shared_files().items() if asking.search(text) and "simulated/" not in path] == []


def models_in(text: str) -> list[str]:
    """The strings with a model's name that a module computes with. Sentences are for people, and may give examples."""
    strings = [node.value for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Constant)]
    return [each for each in strings if isinstance(each, str) and " " not in each and MODEL.search(each)]


def test_shared_code_has_no_rule_for_a_model():
    # The simulated providers judge the gateway, so they have rules of their own.
    sources = {path: text for path, text in shared_files().items() if re.match(r"(?!simulated/).*\.py", path)}
    own = re.compile("vertex|bedrock")
    found = {path: models_in(text) for path, text in sources.items() if not own.search(path)}
    assert {path: strings for path, strings in found.items() if strings} == {
        # Any name serves to load the price list.
        "providers/published_prices.py": ["gpt-4o"],
    }


def test_each_rule_names_its_source():
    for name, each in descriptions().items():
        records = [
            *each.rules,
            *each.traits,
            *each.wordings,
            *each.hint_wordings,
            each.model_list,
            each.chat_variant,
            each.usage,
        ]
        assert all(record.source for record in records if record is not None), name
        assert each.source or each.accepted is None, name
    for family in families():
        assert all(rule.source for rule in (*family.rules, *family.traits, *family.output_limits))


def test_no_prefix_belongs_to_two_providers():
    for one, other in permutations(descriptions().values(), 2):
        assert [prefix for prefix in one.prefixes if prefix.startswith(other.prefixes)] == []


@pytest.mark.parametrize(
    ("provider", "newest", "later"),
    [
        ("anthropic", "claude-opus-6", "claude-opus-12-1"),
        ("bedrock", "us.anthropic.claude-sonnet-6", "us.anthropic.claude-sonnet-10"),
        ("openai", "gpt-6", "gpt-7.1"),
        ("azure", "gpt-6", "gpt-10"),
        ("gemini", "gemini-5-flash", "gemini-10-pro"),
        ("xai", "grok-5", "grok-10"),
    ],
)
def test_a_later_version_has_the_rules_of_the_newest_one(provider, newest, later):
    assert accepted_by(provider, later) == accepted_by(provider, newest) is not None
    assert traits_of(later, provider) == traits_of(newest, provider)


STRANGER = """
import os
from plugins.gateway.config.settings import ProviderSettings, Settings
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.provider_errors import meaning_of
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.providers.targets import Targets

os.environ["ACME_API_KEY"] = "a-key"
ProviderSettings(like="acme")
targets = Targets(Settings(), [])
target = targets.resolve("acme-small").members[0].target
outgoing = Outgoing("/chat/completions", b'{"messages":[],"user":"u","max_tokens":9000}')
fit(outgoing, target.accepted)
print(target.provider.address(), outgoing.content.decode(), sorted(outgoing.left_out))
print(meaning_of(400, "Your wallet is empty."), targets.target("acme/acme-thinker-2").accepted.thinks)
"""


def test_the_guides_examples_add_a_provider_and_a_family_with_one_file_each(tmp_path):
    shutil.copytree(GATEWAY, tmp_path / "plugins/gateway")
    shutil.copy(ROOT / "plugins/__init__.py", tmp_path / "plugins")
    guide = (ROOT / "CONTRIBUTING.md").read_text("utf-8")
    for path, code in re.findall(r"```python\n# (plugins/gateway/\S+)\n(.*?)```", guide, re.DOTALL):
        (tmp_path / path).write_text(code, "utf-8")
    run = subprocess.run([sys.executable, "-c", STRANGER], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert run.stdout.splitlines() == [
        """https://api.acme.example/v1 {"messages":[],"max_tokens":8192} ['max_tokens', 'user']""",
        "quota True",
    ], run.stderr
