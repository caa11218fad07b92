"""The tokens and the cost of a Realtime response. Audio has its own price."""

import time
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.usage import Usage
from plugins.gateway.providers.targets import Target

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


def response_cost_max(target: Target) -> int:
    """The most that one response can cost, in nano-dollars: a full window and a longest answer, all of it sound."""
    given = target.window or WINDOW_UNKNOWN
    sound = {"input_token_details": {"audio_tokens": given}, "output_token_details": {"audio_tokens": OUTPUT_MAX}}
    return billed(target, {"input_tokens": given, "output_tokens": OUTPUT_MAX, **sound})[1]


def _count(holder: Mapping[str, Any], name: str) -> int:
    count = holder.get(name)
    return count if isinstance(count, int) and count > 0 else 0
