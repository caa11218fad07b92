"""Counters for Prometheus, the dashboard and the request log.

The hot path adds to plain integers. The host reads them at each scrape.
"""

import time
from collections import Counter, deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple, Protocol

import structlog
from cachetools import LRUCache, TTLCache

from host.api import Durations, Metric
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.errors import Failure
from plugins.gateway.core.histogram import RollingHistogram, percentiles_of
from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.core.traces import Trace
from plugins.gateway.core.usage import NANO, Usage
from plugins.gateway.providers.targets import Target
from plugins.gateway.telemetry.live import Live

log = structlog.get_logger("plugin.gateway")
_REFUSALS_KEPT: Final = 256
_REFUSAL_REPEAT_S: Final = 60.0
_REFUSAL_CHARS: Final = 80
"""Reasons that begin alike count as one, because the rest may have a request's id."""
UNPRICED_KEPT: Final = 100
MODEL_CHARS_MAX: Final = 256
"""Clients choose the names of models, so only so many are kept, and cut to this length."""
LATEST_KEPT: Final = 200
"""Requests shown on the dashboard."""
SECONDS_KEPT: Final = 60
_BUCKETS: Final = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300)
_STATES: Final = {200: "ok", 499: "cancelled"}
CACHE_STATES: Final = ("hit", "miss", "coalesced", "bypass")


def metrics() -> Iterable[Metric]:
    """The metrics, each exported with the prefix `gateway_`."""
    yield Metric("counter", "requests_total", "Requests of clients", ("endpoint", "cache", "status"))
    yield Metric("counted_histogram", "request_seconds", "From request to the end of its answer", ("cache",), _BUCKETS)
    yield Metric(
        "histogram", "first_token_seconds", "From request to the first token, not from the cache", (), _BUCKETS
    )
    yield Metric("gauge", "in_flight", "Requests of clients under way")
    yield Metric("counter", "client_disconnects_total", "Clients that left before their answer was complete")
    yield Metric("counter", "upstream_requests_total", "Attempts at upstreams", ("provider",))
    yield Metric("counter", "upstream_failures_total", "Attempts that failed, by cause", ("provider", "cause"))
    yield Metric("counter", "fallbacks_total", "Requests that needed more than one attempt")
    yield Metric("counter", "hedges_total", "Second requests sent because the first was slow to begin")
    yield Metric("counter", "tokens_total", "Tokens billed by upstreams, or estimated", ("provider", "kind"))
    yield Metric("counter", "cost_usd_total", "Cost of the billed tokens, in US dollars", ("provider",))
    yield Metric("counter", "unpriced_requests_total", "Billed requests whose cost is unknown")
    yield Metric("counter", "unknown_usage_total", "Billed requests whose usage had an unknown count")
    yield Metric("gauge", "budget_used_ratio", "The highest spent share of a budget that has room left", ("kind",))
    yield Metric("gauge", "budgets_used_up", "Keys or teams that have used up their budget", ("kind",))
    yield Metric("counter", "saved_tokens_total", "Tokens served from the cache")
    yield Metric("counter", "saved_usd_total", "Cost of the tokens served from the cache")
    yield Metric("gauge", "cache_bytes", "Size of the cache in memory")
    yield Metric("gauge", "cache_entries", "Answers in the cache")
    yield Metric("counter", "cache_evictions_total", "Answers evicted from the full cache")
    yield Metric("gauge", "breaker_state", "0 closed, 1 half open, 2 open: the worst of its models", ("provider",))
    member = ("group", "target", "provider")
    yield Metric("gauge", "standby_ratio", "The share of its group's recent requests that a target could take", member)
    yield Metric("gauge", "target_absent", "1 if a group names a target whose provider is missing or off", member)
    yield Metric("gauge", "flights", "Upstream calls that clients share or may share")
    yield Metric("counter", "semantic_hits_total", "Answers from the cache to questions that only mean the same")
    yield Metric("counter", "semantic_failures_total", "Embeddings that did not come in time, or not at all")
    yield Metric("counter", "limits_unavailable_total", "Requests whose shared limits Redis did not answer for in time")
    yield Metric("gauge", "redis_away", "1 while Redis does not serve, and cache and limits are this host's own")
    yield Metric("counter", "retries_refused_total", "Further attempts not made because their budget was spent")
    yield Metric("counter", "extension_failures_total", "Calls of other plugins that failed", ("extension", "hook"))


class Record(NamedTuple):
    """One finished request, as shown and logged. A tuple, because every hit makes one."""

    request_id: str
    endpoint: str
    model: str
    provider: str
    status: int
    cache: str
    stream: bool
    attempts: int
    duration_us: float
    first_token_us: float
    input_tokens: int
    output_tokens: int
    key: str
    error: str
    at: float
    team: str = ""
    target: str = ""
    cost_nano_usd: int = 0
    labels: Labels = NO_LABELS
    began_ns: int = 0
    traces: Sequence[Trace] = ()


class OpenCalls(Protocol):
    """Keeps the calls that providers work on. Each is a function that returns its bill after a kill."""

    def add(self, call: Callable[[], Bill], began_s: float = ...) -> None:
        """A call has begun, or its cost has changed."""

    def discard(self, call: Callable[[], Bill]) -> None:
        """A call was billed."""


class Telemetry:
    """Counts and recent figures of one run of the plugin. `now_ms` is the clock of the rolling figures."""

    def __init__(self, exported: Mapping[str, Any], now_ms: Callable[[], int]) -> None:
        self._exported = exported
        self._now_ms = now_ms
        self.requests: Counter[tuple[str, str, int]] = Counter()
        self.totals: Counter[str] = Counter()
        self.tokens: Counter[tuple[str, str]] = Counter()
        self.cost: Counter[str] = Counter()
        self.unpriced = LRUCache[str, float](UNPRICED_KEPT)
        """When each model without a price was last used, in Unix seconds."""
        self.unknown_counts = LRUCache[tuple[str, str], float](UNPRICED_KEPT)
        """When a provider last reported each unknown count."""
        self.free_counts: tuple[str, ...] = ()
        self.upstream_requests: Counter[str] = Counter()
        self.upstream_failures: Counter[tuple[str, str]] = Counter()
        self._logged_refusals = TTLCache[str, bool](_REFUSALS_KEPT, _REFUSAL_REPEAT_S)
        self.durations = {state: RollingHistogram() for state in CACHE_STATES}
        self.first_tokens = RollingHistogram()
        self.latest: deque[Record] = deque(maxlen=LATEST_KEPT)
        self.seconds: deque[list[int]] = deque(maxlen=SECONDS_KEPT)
        """One list a second: its number, requests, hits, errors."""
        self._slot = [-1, 0, 0, 0]
        self.in_flight = 0
        self.sequence = 0
        self.live = Live()
        self.bill: Callable[[Bill], None] = lambda bill: None
        self.open_calls: OpenCalls | None = None
        """None where no bill outlives the process."""
        self._durations = {state: Durations(_BUCKETS) for state in CACHE_STATES}

    def finished(self, record: Record) -> None:
        """A request has its answer, or will never get one (status 499: its client left)."""
        self.latest.append(record)
        self.sequence += 1
        status, cache, duration_us = record.status, record.cache, record.duration_us
        if self.live.is_watched:
            self.live.step(record.request_id, "ended", state=_STATES.get(status, "failed"))
        self.requests[record.endpoint, cache, status] += 1
        now = self._now_ms()
        if status == 200:
            self.durations[cache].observe(duration_us, now)
            seconds = duration_us / 1e6
            self._durations[cache].add(seconds)
            if record.first_token_us:
                self.first_tokens.observe(record.first_token_us, now)
                if self._exported:
                    self._exported["first_token_seconds"].observe(record.first_token_us / 1e6)
            if record.attempts > 1:
                self.totals["fallbacks_total"] += 1
        elif status == 499:
            self.totals["client_disconnects_total"] += 1
        second = now // 1000
        slot = self._slot
        if slot[0] != second:
            slot = self._slot = [second, 0, 0, 0]
            self.seconds.append(slot)
        slot[1] += 1
        if cache == "hit":
            slot[2] += 1
        if status >= 500:
            slot[3] += 1

    def billed(
        self,
        tenant: str,
        target: Target,
        usage: Usage,
        cost_nano_usd: int,
        team: str | None = None,
        request_id: str = "",
        group: str = "",
        labels: Labels = NO_LABELS,
    ) -> None:
        """Count the tokens and the cost of one upstream call, and bill the key and its team for them."""
        provider = target.provider.name
        self.upstream_requests[provider] += 1
        self.tokens[provider, "input"] += usage.input_tokens
        self.tokens[provider, "output"] += usage.output_tokens
        self.cost[provider] += cost_nano_usd
        if not target.price.is_known and usage.cost_nano_usd is None and usage.total_tokens:
            usage = usage._replace(is_unpriced=True)
            self.totals["unpriced_requests_total"] += 1
            self.lacks_price(target.name)
        if usage.unknown and self._note_unknown(target, usage):
            usage = usage._replace(is_estimated=True)
        self.bill(Bill(tenant, target.name, usage, cost_nano_usd, team, request_id, group, labels))

    def lacks_price(self, name: str) -> None:
        """The model `provider/model` has worked, and has no price."""
        self.unpriced[name[:MODEL_CHARS_MAX]] = time.time()

    def _note_unknown(self, target: Target, usage: Usage) -> bool:
        """Record the unknown counts that may make the bill wrong. Returns whether there are any."""
        names = [name for name in usage.unknown if name not in self.free_counts]
        if not names or target.price.is_free or (usage.cost_nano_usd is not None and target.tariff.takes_reported_cost):
            return False
        self.totals["unknown_usage_total"] += 1
        self.unknown_counts.update({(target.provider.name, name[:MODEL_CHARS_MAX]): time.time() for name in names})
        return True

    def saved(self, usage: Usage, cost_nano_usd: int) -> None:
        """An answer came from the cache instead of from an upstream."""
        self.totals["saved_tokens_total"] += usage.total_tokens
        self.totals["saved_nano_usd"] += cost_nano_usd

    def upstream_failed(self, target: Target, failure: Failure) -> None:
        """An attempt failed."""
        self.upstream_failures[target.provider.name, failure.cause] += 1
        if failure.cause == "auth":
            self._log_refusal(target, failure)

    def _log_refusal(self, target: Target, failure: Failure) -> None:
        """A wrong key fails every request, so the log gets each reason once a minute."""
        refusal = f"{target.provider.name} {failure.status} {failure.reason[:_REFUSAL_CHARS]}"
        if refusal not in self._logged_refusals:
            self._logged_refusals[refusal] = True
            log.warning(
                "a provider refused the gateway", target=target.name, status=failure.status, reason=failure.reason
            )

    def hedged(self) -> None:
        """A second request was sent beside a slow one."""
        self.totals["hedges_total"] += 1

    def counted(self) -> dict[str | tuple[str, ...], float]:
        """The totals of the counters, for `read_at_scrape`."""
        totals: Counter[Any] = Counter()
        for (endpoint, cache, status), count in self.requests.items():
            totals["requests_total", endpoint, cache, str(status)] = count
        for labels, count in self.tokens.items():
            totals["tokens_total", *labels] = count
        for provider, count in self.upstream_requests.items():
            totals["upstream_requests_total", provider] = count
        for (provider, cause), count in self.upstream_failures.items():
            totals["upstream_failures_total", provider, cause] = count
            totals["upstream_requests_total", provider] += count
        totals.update(self.totals)
        saved_usd = totals.pop("saved_nano_usd", 0) / NANO
        costs = {("cost_usd_total", provider): nano / NANO for provider, nano in self.cost.items() if nano}
        return {**+totals, **costs, "saved_usd_total": saved_usd}

    def publish(self, gauges: Mapping[str, float], breakers: Mapping[str, int]) -> None:
        """Update the gauges and the histogram. `gauges` has values by name, and `breakers` has states by provider."""
        exported = self._exported
        for cached, durations in self._durations.items():
            exported["request_seconds"].show(durations.counts, durations.sum_s, cache=cached)
        exported["in_flight"].set(self.in_flight)
        for name, value in gauges.items():
            exported[name].set(value)
        for provider, state in breakers.items():
            exported["breaker_state"].labels(provider=provider).set(state)

    def percentiles_ms(self, *, since_start: bool = False) -> dict[str, dict[str, float | None]]:
        """Median and 99th percentile in milliseconds, of the last minute or since the start."""
        shown, shares = {**self.durations, "first_token": self.first_tokens}, (0.5, 0.99)
        found = {
            name: percentiles_of(each.since_start(), shares)
            if since_start
            else each.percentiles(shares, self._now_ms())
            for name, each in shown.items()
        }
        return {name: {"p50": in_ms(p50), "p99": in_ms(p99)} for name, (p50, p99) in found.items()}


def in_ms(duration_us: float | None) -> float | None:
    """A duration as the dashboard and the card give it."""
    return None if duration_us is None else round(duration_us / 1000, 3)
