"""The tokens and the cost of a Realtime response or transcript. Audio has its own price."""

import time
from collections.abc import Mapping
from dataclasses import replace
from decimal import Decimal
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.usage import NANO, Price, Usage
from plugins.gateway.providers.targets import Target, Targets
from plugins.gateway.providers.tariffs import ListedTariff, Tariff
from plugins.gateway.upstream.cost_bounds import COST_MAX

WINDOW_UNKNOWN: Final = 32_000
OUTPUT_MAX: Final = 4096
"""The window and the longest response of OpenAI's Realtime models, in tokens."""


def billed(target: Target, reported: Mapping[str, Any]) -> tuple[Usage, int]:
    """The tokens of a `response.done` and their price in nano-dollars.

    The published prices of the model have one for sound. A price of the configuration is for all tokens alike.
    """
    given, made = reported.get("input_token_details") or {}, reported.get("output_token_details") or {}
    usage = Usage(
        input_tokens=_count(reported, "input_tokens"),
        output_tokens=_count(reported, "output_tokens"),
        cached_tokens=_count(given, "cached_tokens"),
    )
    sound = {
        "input_audio_tokens": _count(given, "audio_tokens"),
        "cache_audio_read_tokens": _count(given.get("cached_tokens_details") or {}, "audio_tokens"),
        "output_audio_tokens": _count(made, "audio_tokens"),
    }
    priced = usage._replace(kinds=tuple(sound.items())) if any(sound.values()) else usage
    return usage, target.tariff.cost(priced, (), time.time())


def transcript_billed(targets: Targets, session: Target, model: str, reported: object) -> tuple[Target, Usage, int]:
    """The target that transcribed a session's input, its usage, and the cost by tokens or by seconds."""
    try:
        target = targets.target(f"{session.provider.name}/{model}")
    except ApiError:
        target = replace(session, model="(transcription)", price=Price(is_known=False), tariff=Tariff())
    if not isinstance(reported, dict):
        return target, Usage(is_estimated=True), 0
    if not isinstance(seconds := reported.get("seconds"), int | float) or target.price.is_free:
        return target, *billed(target, reported)
    listed = targets.price_list.find(target.provider.known_as, model)
    prices = {} if listed is None else vars(ListedTariff(model=listed).prices((), time.time()))
    usd_per_hour = prices.get("input_audio_hours", prices.get("audio_hours"))
    if not isinstance(usd_per_hour, Decimal):
        return target, Usage(is_unpriced=True), 0
    return target, Usage(), round(min(max(0, seconds) * float(usd_per_hour) * NANO / 3600, COST_MAX))


def response_cost_max(target: Target) -> int:
    """The most that one response can cost, in nano-dollars: a full window and a longest answer, all of it sound."""
    given = target.window or WINDOW_UNKNOWN
    sound = {"input_token_details": {"audio_tokens": given}, "output_token_details": {"audio_tokens": OUTPUT_MAX}}
    return billed(target, {"input_tokens": given, "output_tokens": OUTPUT_MAX, **sound})[1]


def _count(holder: Mapping[str, Any], name: str) -> int:
    count = holder.get(name)
    return count if isinstance(count, int) and count > 0 else 0
