"""The gateway's figures on the overview. Demo traffic and real traffic each have their own."""

import time
from collections import Counter
from collections.abc import Sequence
from typing import Any, Final

from host.api import Figure
from plugins.gateway.admin.stats import hit_rate, requests_of
from plugins.gateway.core.histogram import added, percentiles_of
from plugins.gateway.telemetry.counters import Telemetry, in_ms
from plugins.gateway.workers import Workers

DEMO: Final = "Demo traffic"
REAL: Final = "Traffic at /v1"


class CardFigures:
    """Adds up all workers, since their start. `demos` is None where the demo is off."""

    def __init__(self, real: Telemetry, demos: Telemetry | None, workers: Workers) -> None:
        self._sources = {REAL: real} if demos is None else {DEMO: demos, REAL: real}
        self._workers = workers
        workers.register("card", self._own_counts)

    async def figures(self, offers_simulated: bool) -> list[Figure]:
        """Beside a demo, real traffic appears with its first answer or error."""
        reports = await self._workers.call_all("card")
        figures = []
        for source in self._sources:
            counts = [report[source] for report in reports if source in report]
            if source == DEMO or DEMO not in self._sources or any(each["answered"] + each["errors"] for each in counts):
                note = ", also to simulated models," if source == REAL and offers_simulated else ""
                figures += _figures(source + note, counts)
        return figures

    async def _own_counts(self) -> dict[str, Any]:
        return {
            source: {
                **requests_of(telemetry),
                "saved_tokens": telemetry.totals["saved_tokens_total"],
                "durations": added(each.since_start() for each in telemetry.durations.values()),
            }
            for source, telemetry in self._sources.items()
        }


def _figures(source: str, counts: Sequence[dict[str, Any]]) -> list[Figure]:
    by_cache = sum((Counter(each["by_cache"]) for each in counts), Counter[str]())
    rate, at = hit_rate(by_cache), time.time()
    p50_us, p99_us = percentiles_of(added(each["durations"] for each in counts), (0.5, 0.99))
    # The proofs bypass the cache, so a hit rate beside all requests would mislead.
    source += f" since the start. Cache lookups: {by_cache.total() - by_cache['bypass']:,}. Latencies ±5%."
    return [
        Figure(label, value, unit, at, source=source)
        for label, value, unit in (
            ("requests", sum(each["total"] for each in counts), ""),
            ("cache hit rate", None if rate is None else round(100 * rate, 1), "%"),
            ("tokens saved", sum(each["saved_tokens"] for each in counts), ""),
            ("p50 latency", in_ms(p50_us), "ms"),
            ("p99 latency", in_ms(p99_us), "ms"),
        )
    ]
