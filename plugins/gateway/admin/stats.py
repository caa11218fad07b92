"""Builds one worker's document for the dashboard."""

import time
from collections.abc import Callable, Mapping
from typing import Any, Final

import trio

from plugins.gateway.admin.groups import groups_of
from plugins.gateway.api.generation import Generation
from plugins.gateway.cache.store import Store
from plugins.gateway.clock import now_ms
from plugins.gateway.core.usage import NANO
from plugins.gateway.providers.targets import Target
from plugins.gateway.simulated.faults import DESCRIPTIONS
from plugins.gateway.simulated.server import SimulatedProvider
from plugins.gateway.telemetry.counters import SECONDS_KEPT, Record, Telemetry

TARGETS_SHOWN: Final = 32
LATEST_SHOWN: Final = 50
MODELS_SHOWN: Final = 200
"""Some providers have many hundreds; all are in `/v1/models`."""
_SHOWN_FIELDS: Final = Record._fields[: Record._fields.index("labels")]
"""Strangers see the dashboard too. Customers, tags and attempts are only for the request log."""


class Stats:
    """Makes the document. Costs a fraction of a millisecond."""

    def __init__(
        self,
        telemetry: Telemetry,
        store: Store,
        simulated: Mapping[str, SimulatedProvider],
        current: Callable[[], Generation],
        demos: Telemetry | None = None,
        tool_servers: Callable[[], list[dict[str, Any]]] = list,
    ) -> None:
        self.telemetry = telemetry
        self._demos = demos
        self._tool_servers = tool_servers
        self._store = store
        self._simulated = simulated
        self._current = current
        self._began = time.time()
        self._unix_offset_s = round(self._began - trio.current_time())

    def document(self, *, with_latest: bool = True, with_real_models: bool = False) -> dict[str, Any]:
        """The current figures of this worker."""
        telemetry, memory = self.telemetry, self._store.memory
        now, current = now_ms(), self._current()
        retry_budget = current.pipeline.retry_budget
        tokens = {"input": 0, "output": 0}
        for (_, kind), count in telemetry.tokens.items():
            tokens[kind] += count
        document = {
            "at": time.time(),
            "started_at": self._began,
            "offers_simulated": current.targets.offers_simulated,
            "in_flight": telemetry.in_flight,
            "flights": current.api.flights,
            **_totals(telemetry),
            "all_demos": self._demos and _totals(self._demos),
            "latency_ms": telemetry.percentiles_ms(),
            "tokens": tokens,
            "cost_usd": sum(telemetry.cost.values()) / NANO,
            "fallbacks": telemetry.totals["fallbacks_total"],
            "hedges": telemetry.totals["hedges_total"],
            "retries": retry_budget.spent_count,
            "retries_refused": retry_budget.refused_count,
            "cache": {
                "entries": len(memory),
                "bytes": memory.bytes_used,
                "bytes_max": memory.bytes_max,
                "evicted": memory.evicted_count,
                "expired": memory.expired_count,
            },
            "seconds": [
                {"second": second + self._unix_offset_s, "requests": requests, "hits": hits, "errors": errors}
                for second, requests, hits, errors in telemetry.seconds
                if now // 1000 - second < SECONDS_KEPT
            ],
            "targets": [_target(target, now) for target in current.targets.known()[-TARGETS_SHOWN:]],
            "simulated": [_simulated(provider) for provider in self._simulated.values()],
            "faults": DESCRIPTIONS,
            "models": [
                {"id": offer.name, "owned_by": offer.owner, "simulated": offer.is_simulated}
                for offer in current.targets.offers(current.api.found_models)
                if with_real_models or offer.is_simulated
            ][:MODELS_SHOWN],
        }
        if with_latest:
            document["latest"] = self._latest(LATEST_SHOWN)
            if with_real_models:
                document |= {"groups": groups_of(current), "tool_servers": self._tool_servers()}
        return document

    def since(self, sequence: int) -> tuple[list[dict[str, Any]], int]:
        """The requests that finished after that number, the newest at most, and the number to ask with next."""
        count = min(self.telemetry.sequence - sequence, LATEST_SHOWN)
        return self._latest(count) if count > 0 else [], self.telemetry.sequence

    def _latest(self, count: int) -> list[dict[str, Any]]:
        records = list(self.telemetry.latest)[-count:]
        return [dict(zip(_SHOWN_FIELDS, record, strict=False)) for record in records]


def _totals(telemetry: Telemetry) -> dict[str, Any]:
    """The members of the document that describe all requests since the start."""
    return {
        "requests": requests_of(telemetry),
        "latency_since_start_ms": telemetry.percentiles_ms(since_start=True),
        "saved_tokens": telemetry.totals["saved_tokens_total"],
        "saved_usd": telemetry.totals["saved_nano_usd"] / NANO,
    }


def requests_of(telemetry: Telemetry) -> dict[str, Any]:
    """The requests since the start, by their outcome."""
    by_cache = dict.fromkeys(("hit", "miss", "coalesced", "bypass"), 0)
    errors = total = answered = 0
    for (_, cache, status), count in telemetry.requests.items():
        total += count
        if status == 200:
            answered += count
            by_cache[cache] += count
        elif status >= 500:
            errors += count
    return {
        "total": total,
        "answered": answered,
        "errors": errors,
        "disconnects": telemetry.totals["client_disconnects_total"],
        "by_cache": by_cache,
        "hit_rate": hit_rate(by_cache),
    }


def hit_rate(by_cache: Mapping[str, int]) -> float | None:
    """The share of cacheable requests that needed no upstream call of their own. None before the first one."""
    served = by_cache["hit"] + by_cache["coalesced"]
    return served / (served + by_cache["miss"]) if served + by_cache["miss"] else None


def _target(target: Target, now: int) -> dict[str, Any]:
    p50, p95 = target.first_token.percentiles([0.5, 0.95], now)
    return {
        "name": target.name,
        "provider": target.provider.name,
        "model": target.model,
        "dialect": target.provider.dialect,
        "simulated": target.provider.is_simulated,
        "state": target.breaker.state,
        "opened": target.breaker.opened_count,
        "closed_for_ms": target.wait_ms(now),
        "in_flight": target.in_flight,
        "requests": target.requests,
        "failures": target.failures,
        "last_failure": target.last_failure,
        "latency_ms": round(target.latency.value_ms, 2),
        "first_token_p50_ms": None if p50 is None else round(p50 / 1000, 2),
        "first_token_p95_ms": None if p95 is None else round(p95 / 1000, 2),
    }


def _simulated(provider: SimulatedProvider) -> dict[str, Any]:
    fault = provider.present_fault()
    return {
        "name": provider.name,
        "dialect": provider.dialect,
        "fault": fault.kind,
        "fault_left_s": max(0.0, round(provider.fault_until - trio.current_time(), 1)) if fault.kind != "none" else 0,
        "requests": provider.tally.requests,
        "open_requests": provider.tally.open_requests,
    }
