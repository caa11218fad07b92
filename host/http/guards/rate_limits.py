"""Limits the state-changing requests of each client with a token bucket.

A client is an address, the one that a trusted proxy tells where one stands in between; of IPv6 the network of 64 bits,
for a site gets no less (RFC 6177). The memory is bounded by `clients_max`: beyond, who has been silent
longest is forgotten, and begins with a full burst again.
"""

import math
import time
from collections import OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import TYPE_CHECKING

from host.asgi import RawHeaders
from host.base.errors import HttpProblem
from host.base.token_bucket import TokenBucket
from host.descriptors import RateLimit, Scope

if TYPE_CHECKING:
    from host.http.mounts import Entry

SECOND_NS = 1_000_000_000
SITE_LIMIT = RateLimit(per_s=50, burst=1000)
SITE = "site"
"""The name that the limit of the whole site has in the header fields; that of a mount has its plugin's."""

_ADDRESSES_MAX = 1024
_HERE = "loopback"
_ROUNDING = 1e-9

type _Key = tuple[str, str, float, int]
"""A mount's path, a client, and the limit, which a restarted plugin may change."""


@dataclass(frozen=True, slots=True)
class RateLimits:
    """The settings from `[server.rate_limit]`.

    `site` holds for all mounts together that have no limit of their own; None switches every limit off.
    """

    site: RateLimit | None = SITE_LIMIT
    clients_max: int = 10_000


@dataclass(frozen=True, slots=True)
class RateLimiterStatistics:
    """`clients` are remembered, at most `clients_max`; `forgotten_total` were not, for want of room."""

    clients: int
    clients_max: int
    forgotten_total: int


def client_of(address: str) -> str:
    """The rate-limit key: an IPv4 address (plain or IPv6-mapped), an IPv6 /64, or loopback."""
    try:
        parsed = ip_address(address.partition("%")[0])
    except ValueError:
        return address
    if isinstance(parsed, IPv6Address):
        parsed = parsed.ipv4_mapped or parsed
    if parsed.is_loopback:
        return _HERE
    return str(parsed) if isinstance(parsed, IPv4Address) else f"{IPv6Address(int(parsed) >> 64 << 64)}/64"


IsExempt = Callable[[Scope, Mapping[bytes, bytes]], bool]
"""Whether no limit applies to a request with these headers."""


class RateLimiter:
    """The clients' buckets. Synchronous; belongs to one dispatcher."""

    __slots__ = ("_buckets", "_clients", "_forgotten", "_now_ns", "_rates", "is_exempt")

    def __init__(self, rates: RateLimits, now_ns: Callable[[], int] = time.monotonic_ns) -> None:
        self.is_exempt: IsExempt = lambda scope, headers: False
        self._rates = rates
        self._now_ns = now_ns
        self._buckets: OrderedDict[_Key, TokenBucket] = OrderedDict()
        self._forgotten = 0
        self._clients: dict[str, str] = {}

    def check(self, scope: Scope, headers: Mapping[bytes, bytes], entry: "Entry") -> RawHeaders:
        """Count a request that changes something, and say in header fields what its client has left.

        Empty where nothing limits the client.

        Raises:
            HttpProblem: 429, with Retry-After.
        """
        site = self._rates.site
        if site is None or entry.rate_limit == "none" or self.is_exempt(scope, headers):
            return []
        client = scope.get("client")
        # A unix socket's peer has no address.
        who = self._client(client[0]) if client else _HERE
        if entry.rate_limit == "site":
            limit, name, path = site, SITE, ""
        else:
            limit, name, path = entry.rate_limit, entry.owner.name, entry.path
        now = self._now_ns() / SECOND_NS
        bucket = self._bucket((path, who, limit.per_s, limit.burst), limit, now)
        wait_s = bucket.take_or_wait_s(1, now)
        fields = _fields(limit, name, bucket.level(now))
        if wait_s:
            entry.owner.rate_limited += 1
            raise _refused(limit, whole_seconds(wait_s), fields)
        return [(key.encode(), value.encode()) for key, value in fields.items()]

    def statistics(self) -> RateLimiterStatistics:
        """How full the memory is."""
        return RateLimiterStatistics(len(self._buckets), self._rates.clients_max, self._forgotten)

    def _client(self, address: str) -> str:
        known = self._clients
        if address not in known:
            if len(known) >= _ADDRESSES_MAX:
                known.clear()
            known[address] = client_of(address)
        return known[address]

    def _bucket(self, key: _Key, limit: RateLimit, now: float) -> TokenBucket:
        known = self._buckets
        bucket = known.get(key)
        if bucket is not None:
            known.move_to_end(key)
            return bucket
        bucket = known[key] = TokenBucket(limit.per_s, limit.burst, now)
        if len(known) > self._rates.clients_max:
            known.popitem(last=False)
            self._forgotten += 1
        return bucket


def _fields(limit: RateLimit, name: str, level: float) -> dict[str, str]:
    """The header fields of draft-ietf-httpapi-ratelimit-headers-10: quota and window, remainder and reset."""
    window_s = max(1, round(limit.burst / limit.per_s))
    reset_s = whole_seconds((limit.burst - level) / limit.per_s)
    return {
        "ratelimit-policy": f'"{name}";q={limit.burst};w={window_s}',
        "ratelimit": f'"{name}";r={int(level + _ROUNDING)};t={reset_s}',
    }


def _refused(limit: RateLimit, wait_s: int, fields: Mapping[str, str]) -> HttpProblem:
    often = f"{limit.per_s:g} a second, {limit.burst} at once"
    return HttpProblem(
        429,
        f"too many requests from your address, more than {often}; try again in {wait_s} s",
        headers={"retry-after": str(wait_s), **fields},
    )


def whole_seconds(span_s: float) -> int:
    """Round a wait up to whole seconds. An error of rounding adds no second."""
    return math.ceil(span_s - _ROUNDING)
