"""How long a provider may stay silent in a stream before the gateway hangs up.

Keep-alive comments stop the client's own read timeout from expiring, so the gateway applies that timeout too.
"""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.config.settings import ClockSettings
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import RELAYED, Call

FIRST_TOKEN_CLOCKS: Final = 6
"""A stream ends after a silence of so many `clocks.first_token`. By default, five silent minutes still pass."""


def silences_of(call: Call, target: Target, clocks: ClockSettings) -> tuple[float, float]:
    """The longest silences of a stream in seconds: before its first token, and after it."""
    before_s, after_s = clocks.first_token * FIRST_TOKEN_CLOCKS, clocks.between_chunks
    if timeout_s := attempt_timeout_s(call, target, clocks):
        before_s = after_s = timeout_s
    elif works_silently(call, target):
        before_s, after_s = max(before_s, clocks.thinking), max(after_s, clocks.thinking)
    return min(before_s, call.client_timeout_s), min(after_s, call.client_timeout_s)


def attempt_timeout_s(call: Call, target: Target, clocks: ClockSettings) -> float | None:
    """The silence that ends an attempt in place of the other clocks, if the configuration names one."""
    return call.route.timeouts_s.get(target.name, (0, 0))[call.stream] or clocks.attempt or None


def works_silently(call: Call, target: Target) -> bool:
    """Whether the target makes images or audio, or is known or asked to think."""
    if call.endpoint in RELAYED:
        return True
    asked = _asks_for_thought(call.body)
    return (target.accepted is not None and target.accepted.thinks) if asked is None else asked


def _asks_for_thought(body: Mapping[str, Any]) -> bool | None:
    """Whether the request switches thinking on or off. None leaves it to the model."""
    if effort := body.get("reasoning_effort"):
        return bool(effort != "none")
    options = body.get("reasoning") or body.get("thinking")
    if not isinstance(options, dict):
        return True if options else None
    return not (options.get("effort") == "none" or options.get("type") == "disabled" or options.get("enabled") is False)
