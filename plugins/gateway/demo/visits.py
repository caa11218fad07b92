"""Gives each visitor a demo gateway with its own providers, so that nobody's fault reaches anybody else."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any, Final

import structlog
import trio

from host.api import HttpProblem
from plugins.gateway.admin.dashboard import Dashboard
from plugins.gateway.admin.proof import Proof
from plugins.gateway.admin.public_view import PublicView
from plugins.gateway.admin.stats import Stats
from plugins.gateway.api.endpoints import Api
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.config.settings import SimulatedSettings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.demo.sandbox import Sandbox, demo_settings, simulated_providers
from plugins.gateway.demo.shares import BODY_BYTES_MAX, REQUEST_S_MAX, Shares
from plugins.gateway.telemetry.counters import Telemetry
from plugins.gateway.upstream.attempt import Upstreams
from plugins.gateway.upstream.pipeline import Pipeline
from plugins.gateway.workers import Workers

VISITS_MAX: Final = 64
"""At the limit, a newcomer replaces the visit that has been idle longest, and a watched one last."""
IDLE_MIN_S: Final = 5.0
"""A visit that was used this recently is not replaced."""
KEPT_S: Final = 300.0
"""A visit ends when nobody has used or watched it for this long."""
CACHE_BYTES_MAX: Final = 2**20

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Visit:
    """One visitor's demo gateway. `run` serves it until `ended` is set."""

    def __init__(
        self, simulated: SimulatedSettings, shares: Shares, draining: trio.Event, total: Telemetry | None = None
    ) -> None:
        settings = demo_settings(
            simulated=simulated,
            cache={"bytes_max": CACHE_BYTES_MAX},
            clocks={"total": REQUEST_S_MAX},
            body_bytes_max=BODY_BYTES_MAX,
        )
        self._providers = providers = simulated_providers(simulated)
        self._shares = shares
        self._sandbox = sandbox = Sandbox(
            settings, tuple(providers.values()), draining, total, check_body=self._check_body
        )
        self._models = [offer.name for offer in sandbox.current.targets.offers({})]
        self.api = sandbox.current.api
        self.breakable = {name: provider for name, provider in providers.items() if not name.startswith("proof")}
        stats = Stats(sandbox.shared.telemetry, sandbox.shared.store, providers, lambda: sandbox.current)
        self.dashboard = Dashboard(stats, PublicView(providers, is_demo=True), Workers())
        self.users = self.viewers = 0
        self.used_at = trio.current_time()
        self.ended = trio.Event()

    def proof(self) -> Proof:
        """A failover proof that shows in this visit's figures."""
        return Proof(self.api_for_proofs(), self._providers["proof-primary"])

    def api_for_proofs(self) -> Api:
        """This gateway without the visitor's shares, and with a retry budget of its own."""
        current, shared = self._sandbox.current, replace(self._sandbox.shared, check_body=None)
        upstreams = Upstreams(shared.transport, current.settings.clocks, current.targets, shared.lessons)
        pipeline = Pipeline(current.settings, upstreams, shared.telemetry)
        api = Api(current.settings, current.targets, pipeline, shared)
        api.delivery.nursery = self.api.delivery.nursery
        return api

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until the visit is replaced or abandoned."""
        async with trio.open_nursery() as nursery:
            for provider in self._providers.values():
                await nursery.start(provider.run)
            await nursery.start(self._sandbox.run)
            task_status.started()
            while not self.ended.is_set():
                with trio.move_on_after(KEPT_S):
                    await self.ended.wait()
                if not self.users and not self.viewers and trio.current_time() - self.used_at >= KEPT_S:
                    self.ended.set()
            nursery.cancel_scope.cancel("the visit is over")

    def _check_body(self, exchange: Exchange, body: dict[str, Any]) -> None:
        if exchange.model not in self._models:
            message = f"The model {exchange.model[:200]!r} does not exist in the demo. Try demo or simulated/story."
            raise ApiError(400, "model_not_found", message, param="model")
        self._shares.charge(exchange, body)


class Visits:
    """The visits by their visitors' addresses. `run` must run."""

    def __init__(self, new_visit: Callable[[], Visit]) -> None:
        self._new_visit = new_visit
        self._visits: dict[str, Visit] = {}
        self._opening = trio.Lock()
        self._nursery: trio.Nursery | None = None

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Carry the visits until cancelled."""
        async with trio.open_nursery() as self._nursery:
            task_status.started()
            await trio.sleep_forever()

    @asynccontextmanager
    async def using(self, visitor: str) -> AsyncIterator[Visit]:
        """The visitor's demo gateway, which stays for the block. Raises like `of`."""
        visit = await self.of(visitor)
        visit.users += 1
        try:
            yield visit
        finally:
            visit.users -= 1
            visit.used_at = trio.current_time()

    async def of(self, visitor: str) -> Visit:
        """The visitor's demo gateway, a new one if necessary.

        Raises:
            HttpProblem: 429, all places are in use.
        """
        visit = self._visits.get(visitor)
        if visit is not None and not visit.ended.is_set():
            return visit
        async with self._opening:
            self._visits = {name: each for name, each in self._visits.items() if not each.ended.is_set()}
            if visitor not in self._visits:
                if len(self._visits) >= VISITS_MAX:
                    self._end_idlest()
                assert self._nursery is not None, "the plugin's task is running"
                await self._nursery.start(self._serve, visitor, self._new_visit())
            return self._visits[visitor]

    async def _serve(
        self, visitor: str, visit: Visit, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
    ) -> None:
        has_started = False
        try:
            async with trio.open_nursery() as nursery:
                await nursery.start(visit.run)
                self._visits[visitor] = visit
                has_started = True
                task_status.started()
        except Exception:
            if not has_started:
                raise
            # A provider may find its port taken after a fault. That must not restart the real gateway.
            log.exception("a demo gateway has failed, and its visitor gets a new one")
        finally:
            visit.ended.set()
            if self._visits.get(visitor) is visit:
                del self._visits[visitor]

    def _end_idlest(self) -> None:
        latest = trio.current_time() - IDLE_MIN_S
        idle = [visit for visit in self._visits.values() if not visit.users and visit.used_at <= latest]
        if not idle:
            detail = f"{VISITS_MAX} other visitors are using the demo; try again in 5 s"
            raise HttpProblem(429, detail, headers={"Retry-After": "5"})
        min(idle, key=lambda visit: (visit.viewers > 0, visit.used_at)).ended.set()
