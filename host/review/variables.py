"""Finds environment variables that look like settings, but that the host does not read."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from host.config.settings import SECTIONS, Settings
from host.config.sources import ENV_PREFIX

# The plugins' commands read it.
_READ_ELSEWHERE: Final = frozenset({"QUARTET_ADMIN_TOKEN"})


def misspelt_variables(settings: Settings) -> Iterator[str]:
    """A line for each variable that names a setting, but has one underscore where two are needed."""
    keys = {f"quartet_{section}_{key}": f"{section}__{key}" for section in SECTIONS for key in _keys_of(section)}
    used = {*_READ_ELSEWHERE, *_referenced(settings.raw.data)}
    for name in sorted(settings.env.keys() - used):
        if name.startswith(ENV_PREFIX):
            continue
        plain = re.sub("_+", "_", name.lower())
        if plain in keys:
            yield f"environment {name}: it is ignored — to set the key, name it {ENV_PREFIX}{keys[plain].upper()}"
        elif plain.startswith("quartet_plugins_"):
            yield f"environment {name}: it is ignored — to set a key, name it {ENV_PREFIX}PLUGINS__NAME__KEY"


def _keys_of(section: str) -> list[str]:
    return list(SECTIONS[section].model_fields)


def _referenced(value: object) -> Iterator[str]:
    """The variables that references to secrets name."""
    if isinstance(value, Mapping):
        if isinstance(value.get("env"), str):
            yield value["env"]
        value = list(value.values())
    if isinstance(value, list):
        for inner in value:
            yield from _referenced(inner)
