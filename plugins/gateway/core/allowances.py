"""What is left of a key's rate limits, in the forms of OpenAI's guide "Rate limits" and of its Realtime API."""

from collections.abc import Iterable
from typing import Any, Final, NamedTuple

HEADER_PREFIXES: Final = (b"x-ratelimit-", b"anthropic-ratelimit-")

_OPENAI_NAMES: Final = {
    name: tuple(f"x-ratelimit-{part}-{name}".encode() for part in ("limit", "remaining", "reset"))
    for name in ("requests", "tokens")
}


class Allowance(NamedTuple):
    """A limit on "requests" or "tokens" per minute. After `reset_s` without a request, all of it is available."""

    name: str
    limit: int
    remaining: int
    reset_s: float


def allowance_of(name: str, limit: int, level: float) -> Allowance:
    """The allowance of a token bucket. A debt makes its level negative."""
    return Allowance(name, limit, max(0, int(level + 1e-6)), (limit - level) * 60 / limit)


def openai_headers(allowances: Iterable[Allowance]) -> list[tuple[bytes, bytes]]:
    """The reset is a duration."""
    headers: list[tuple[bytes, bytes]] = []
    for name, limit, remaining, reset_s in allowances:
        of_limit, of_remaining, of_reset = _OPENAI_NAMES[name]
        headers += (of_limit, b"%d" % limit), (of_remaining, b"%d" % remaining), (of_reset, _duration(reset_s))
    return headers


def realtime_limits(allowances: Iterable[Allowance]) -> list[dict[str, Any]]:
    """The member `rate_limits` of the event `rate_limits.updated`."""
    return [
        {"name": name, "limit": limit, "remaining": remaining, "reset_seconds": round(reset_s, 3)}
        for name, limit, remaining, reset_s in allowances
    ]


def _duration(seconds: float) -> bytes:
    """As Go writes it: 0s, 12ms, 1.5s, 6m0s, 1h0m2s."""
    total_ms = round(seconds * 1000)
    if total_ms < 1000:
        return b"%dms" % total_ms if total_ms > 0 else b"0s"
    minutes, rest_ms = divmod(total_ms, 60_000)
    text = b"%gs" % (rest_ms / 1000)
    if minutes >= 60:
        return b"%dh%dm%b" % (*divmod(minutes, 60), text)
    return b"%dm%b" % (minutes, text) if minutes else text
