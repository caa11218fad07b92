"""A filter for the gateway that hides e-mail addresses, card numbers and international phone numbers.

It replaces them in requests and in answers. Patterns find no names or postal addresses. In `config.toml`:

    [plugins.personal_data]
    file = "personal_data.py"

    [plugins.gateway.filters.personal_data]
"""

import re
from typing import Literal

import trio
from pydantic import BaseModel

from host.api import PluginContext, PluginInfo, hookimpl
from plugins.gateway.extension import Filter, ModelRequest, Refusal, Text

PERSONAL = re.compile(
    r"(?P<email>(?<![\w.+-])[\w.+-]++@[\w-]+(?:\.[\w-]+)*\.[^\W\d]{2,})"
    r"|(?P<phone>\+\d(?:[ -]?\d){7,14})"
    r"|(?P<card>\b[3-6]\d{3}(?:(?:[ -]?\d{4}){3}|[ -]?\d{6}[ -]?\d{5})\b)"
)
UNFINISHED = re.compile(r"(?:[\w.+@-]| (?=\d))*")
"""Reads a text backwards: its last word or number may continue in the next chunk."""


class Settings(BaseModel, extra="forbid"):
    action: Literal["replace", "refuse"] = "replace"


def passes_luhn(number: str) -> bool:
    digits = [int(each) for each in reversed(number) if each.isdecimal()]
    return sum(digits[::2] + [sum(divmod(2 * each, 10)) for each in digits[1::2]]) % 10 == 0


def label(found: re.Match[str]) -> str:
    return found[0] if found["card"] and not passes_luhn(found[0]) else f"[{found.lastgroup}]"


def hide(text: Text) -> bool:
    """Replace the personal data, and return whether there was any."""
    before = text.value
    # Providers sign their reasoning, and refuse the next turn if it has changed.
    if text.role != "reasoning":
        text.value = PERSONAL.sub(label, before)
    return text.value != before


class PersonalData(Filter):
    def __init__(self, settings: Settings) -> None:
        self.settings = settings

    async def request(self, request: ModelRequest) -> None:
        for text in request.texts:
            if hide(text) and self.settings.action == "refuse":
                raise Refusal("This request has personal data. Remove it and try again.")
            if len(text.value) > 1000:
                # Other requests get a turn.
                await trio.lowlevel.checkpoint()

    async def answer(self, request: ModelRequest, text: Text) -> None:
        hide(text)

    def hold(self, request: ModelRequest, text: Text) -> int:
        unfinished = UNFINISHED.match(text.value[::-1])
        return unfinished.end() if unfinished else 0


@hookimpl
def quartet_info() -> PluginInfo:
    return PluginInfo(
        summary="Hides personal data from models.",
        requires_api="1.5",
        config=Settings,
        extends=("gateway",),
        workers="every",
    )


@hookimpl
def quartet_gateway_filter(ctx: PluginContext) -> Filter:
    return PersonalData(ctx.config)
