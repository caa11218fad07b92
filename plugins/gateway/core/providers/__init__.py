"""One module per provider, each with a `DESCRIPTION`. A new module here is a new known provider.

Shared code asks these descriptions, and names no provider. The modules import much of `core`, so code in `core` calls
the functions below only at run time, never while it is imported.
"""

from collections.abc import Mapping
from functools import cache
from typing import Final

from plugins.gateway.core.descriptions import Description, ModelChoices, records_in

UNDESCRIBED: Final = Description(dialect="openai", base_url="", key_variable="")
"""Stands for a server of which nothing is known."""


@cache
def descriptions() -> Mapping[str, Description]:
    """All descriptions by name, in the order of their `position`."""
    found: dict[str, Description] = records_in(__name__, "DESCRIPTION")
    names = sorted(found, key=lambda name: found[name].position)
    return {name: found[name] for name in names}


def described(name: str) -> Description:
    """The description of a known provider or of a kind of provider, or else `UNDESCRIBED`."""
    return descriptions().get(name, UNDESCRIBED)


def wire_format_of(dialect: str) -> str:
    """The API that a dialect stands for: "openai", "anthropic", "gemini" or "converse"."""
    return described(dialect).wire_format or dialect


@cache
def model_choices() -> ModelChoices:
    """The `model_choices` of all providers together."""
    choices = [each.model_choices for each in descriptions().values()]
    tools = tuple(name for each in choices for name in each.tools)
    prefixes = tuple(name for each in choices for name in each.tool_prefixes)
    plugins = tuple(name for each in choices for name in each.plain_plugins)
    return ModelChoices(tools=tools, tool_prefixes=prefixes, plain_plugins=plugins)
