"""The page that says what the import makes of each of LiteLLM's settings and database columns."""

import tomllib
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Final

from plugins.gateway.core.providers import descriptions
from plugins.gateway.litellm import modes, undescribed
from plugins.gateway.litellm.database import TABLES
from plugins.gateway.litellm.fates import Fate
from tests.manual.generated.tools.markdown import from_plain, sentence, table
from tests.manual.pages import DOCS
from tests.manual.regenerate import Page

_FATES: Final = "plugins/gateway/litellm/fates.toml"
_INTRODUCTION: Final = """\
This page says what [the import from LiteLLM](litellm.md) makes of each setting and each database column.
Each name has one of three fates:

- **Carried over:** the import converts it. A value that the import cannot convert blocks.
- **Harmless:** the import leaves it out, and prints the reason.
- **Blocks:** it [stops the whole import](litellm.md#what-stops-an-import), until you change it or add its option
  `--without`. A value that is false or empty does not block. If this page writes `name=value`, only that value and
  `null` do not block.

A name that this page lacks blocks too. A star in a name stands for any text."""
_ABOUT_SETTINGS: Final = """\
What LiteLLM calls a deployment becomes a *target*, which is one model at one [provider](providers.md).
Deployments with the same `model_name` become a [group](routing.md), and their parameters become
[overrides](overrides.md).

The new file also sets `litellm_requests`. With it, `cache`, `fallbacks`, `disable_fallbacks` and `extra_body` work in a
client's request. The gateway removes LiteLLM's other fields, such as `metadata` and `tags`, before it asks a
provider."""
_SETTINGS: Final = {
    "file": "The top of `config.yaml`",
    "model_list": "`model_list`",
    "litellm_params": "`litellm_params`",
    "model_info": "`model_info`",
    "credential_list": "`credential_list`",
    "router_settings": "`router_settings`",
    "model_group_alias": "`model_group_alias`",
    "litellm_settings": "`litellm_settings`",
    "cache_params": "`cache_params`",
    "callbacks": "Callbacks",
    "general_settings": "`general_settings`",
    "environment_variables": "`environment_variables`",
}
"""The headings of the sections of `fates.toml` that concern the file."""
_DATABASE: Final = {
    "table": "Tables",
    **{kind: f"Columns of `{each.name}`" for kind, each in TABLES.items()},
    "stored": "Rows of `Config`",
    "metadata": "Members of the column `metadata`",
}
_ABOUT_DATABASE: Final = """\
`import-litellm-keys` reads LiteLLM's database. The names of the tables below lack their prefix `LiteLLM_`.
A table blocks only if it has a row."""
_ABOUT_PROVIDERS: Final = """\
The import knows these prefixes of models: {prefixes}.

Any other provider blocks. For example, `--without provider.watsonx` leaves out all deployments at watsonx.
At [Vertex AI](vertex.md), a model that is neither Google's nor Claude blocks too.

A deployment also blocks if the gateway lacks its API at that provider. The import goes by `model_info.mode`, and by
names such as `imagen-…` or `…-tts`. For example, `--without mode.image_generation` leaves out the deployments for
pictures at Gemini and Bedrock, and keeps those at OpenAI. Of Bedrock's embeddings, only Titan's and Cohere's work."""
_LABELS: Final = {Fate.CARRIED: "Carried over", Fate.BLOCKING: "Blocks", Fate.HARMLESS: "Harmless"}


def pages() -> list[Page]:
    fates = tomllib.loads((DOCS.parent / _FATES).read_text(encoding="utf-8"))
    assert set(fates) == {"reasons", "results", *_SETTINGS, *_DATABASE}, "give each section a heading"
    blocks = [
        _INTRODUCTION,
        "## Providers that the import knows",
        _ABOUT_PROVIDERS.format(prefixes=_listed(_prefixes())),
        _modes(),
        "## Settings",
        _ABOUT_SETTINGS,
        *_sections(fates, _SETTINGS),
        "## Keys and teams",
        _ABOUT_DATABASE,
        *_sections(fates, _DATABASE),
    ]
    source = f"`{_FATES}` and the import's code"
    return [Page("gateway/litellm-settings.md", "LiteLLM's settings", source, "\n\n".join(blocks))]


def _sections(fates: dict[str, Any], headings: dict[str, str]) -> Iterator[str]:
    for section, heading in headings.items():
        rows = []
        for fate, label in _LABELS.items():
            texts = fates["results" if fate is Fate.CARRIED else "reasons"]
            for key, names in fates[section].get(fate.value, {}).items():
                rows.append((_listed(names.split()), f"**{label}.** {sentence(from_plain(texts[key]))}"))
        yield f"### {heading}"
        yield table(("in LiteLLM", "in the gateway"), rows)


def _prefixes() -> list[str]:
    other_names = [name for provider in descriptions().values() for name in provider.litellm.names]
    return sorted([*descriptions(), *other_names, *undescribed.ADDRESSES])


def _modes() -> str:
    modes_by_providers = defaultdict(list)
    for mode in modes.ENDPOINTS:
        lacking = [name for name, each in descriptions().items() if not modes.is_served(mode, each.dialect, "*")]
        modes_by_providers[_listed(sorted(lacking)) or "no provider"].append(mode)
    rows = [(_listed(names), providers) for providers, names in modes_by_providers.items()]
    return table(("`mode`", "blocks at"), [*rows, ("any other, such as `ocr` or `video_generation`", "every provider")])


def _listed(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)
