"""What the request log keeps of each attempt, and how the gateway finds a provider's own id of a request."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache
from typing import Final

from plugins.gateway.core.providers import descriptions

ANSWERED: Final = "answered"
CANCELLED: Final = "cancelled"
"""The client left, or another target was first."""
ID_BYTES_MAX: Final = 256


@dataclass(slots=True)
class Trace:
    """One attempt. The times are those of `time.perf_counter_ns`, and `status` is 0 if the provider sent none.

    `outcome` is `ANSWERED`, `CANCELLED` or the cause of a failure.
    """

    target: str
    began_ns: int
    ended_ns: int = 0
    outcome: str = CANCELLED
    status: int = 0
    provider_request_id: str = ""


def provider_request_id_in(headers: Iterable[tuple[bytes, bytes]], usual_name: bytes) -> str:
    """The id in a provider's answer, or "". It may be a proxy's answer, so the names of other providers count too."""
    names = _id_headers()
    found = b""
    for name, value in headers:
        lower = name.lower()
        if lower == usual_name:
            found = value
            break
        if lower in names and not found:
            found = value
    return found[:ID_BYTES_MAX].decode("latin-1")


@cache
def _id_headers() -> frozenset[bytes]:
    return frozenset(each.request_id_header for each in descriptions().values())
