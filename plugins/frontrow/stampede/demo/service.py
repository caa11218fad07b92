"""Runs visitors' stampedes and comparisons, and everybody's demo faults: in turns, each on a `Stand` of its own.

They use none of the slots for administrators' runs. The work belongs to the plugin, and keeps its turn to the end.
"""

from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from dataclasses import replace
from typing import Final, TypeVar, cast

import structlog
import trio

from host.api import HttpProblem, PluginContext, Scope, ServiceError, Turns, first_error, is_redis_installed
from plugins.frontrow.seats.box_office import BoxOffice
from plugins.frontrow.seats.claims import BatchedClaims
from plugins.frontrow.seats.holds import SeatHolds
from plugins.frontrow.stampede.chaos.faults import ALL_FAULTS, REDIS_DEAD, EndSessions, Record
from plugins.frontrow.stampede.chaos.trials import STRIKE_AT
from plugins.frontrow.stampede.demo.faults import note_fault, strike_stand
from plugins.frontrow.stampede.demo.limits import COMPARISON_MAX, STAMPEDE_MAX, check_size
from plugins.frontrow.stampede.demo.stand import open_stand
from plugins.frontrow.stampede.models import ComparisonRequest, StampedeRequest
from plugins.frontrow.stampede.runs import Apart, LiveRun, RunService
from plugins.frontrow.stampede.strategies.comparison import Comparisons, LiveComparison, Terms
from plugins.frontrow.visitors import Visitors

RUN_TIMEOUT_S: Final = 20.0
"""The longest that a visitor's stampede may take, on a machine that is far too busy."""
CLOSING_S: Final = 5.0
"""How long a press waits for the end of work whose result is out."""

Live = TypeVar("Live", LiveRun, LiveComparison)


class Demos:
    """The methods wait for a turn and return when the work has begun. They raise `HttpProblem` 403 or 429."""

    def __init__(
        self,
        nursery: trio.Nursery,
        ctx: PluginContext,
        visitors: Visitors,
        namespace: str,
        runs: RunService,
        comparisons: Comparisons,
    ) -> None:
        self.is_admin = ctx.is_admin
        self._ctx = ctx
        self._visitors = visitors
        self._namespace = namespace
        self._runs = runs
        self._comparisons = comparisons
        self._run_line = _Line(nursery, Turns("stampedes", ctx.is_admin), ctx.log)
        self._comparison_line = _Line(nursery, Turns("comparisons", ctx.is_admin), ctx.log)
        has_program = is_redis_installed()
        self.faults = {
            each.name: replace(each, sentence=each.demo_sentence)
            for each in ALL_FAULTS
            if each.demo_sentence and (has_program or not each.has_own_redis)
        }
        """The faults that this host can strike."""

    def fault_documents(self) -> list[dict[str, str]]:
        """`faults` for the API and the page."""
        return [{"name": each.name, "title": each.title, "sentence": each.sentence} for each in self.faults.values()]

    async def stampede(self, scope: Scope, wanted: StampedeRequest) -> LiveRun:
        """Start a stampede. An administrator's runs on the plugin's own connections, unless it has a fault."""
        visitor = self._visitors.name(scope)
        if not visitor and wanted.fault is None:
            return await self._runs.start(wanted.buyers, wanted.seats, wanted.seed)
        if wanted.fault is not None and wanted.fault not in self.faults:
            raise HttpProblem(422, f"this host has no fault {wanted.fault!r}; it has {', '.join(self.faults)}")
        if visitor:
            check_size(wanted, STAMPEDE_MAX)
        return await self._run_line.start(scope, self._open_run(wanted, visitor))

    async def compare(self, scope: Scope, wanted: ComparisonRequest, terms: Terms) -> LiveComparison:
        """Start a comparison. An administrator's waits for a visitor's, and is refused beside another one."""
        if visitor := self._visitors.name(scope):
            check_size(wanted, COMPARISON_MAX)
        elif not self._comparison_line.is_busy:
            return await self._comparisons.start(terms)
        return await self._comparison_line.start(scope, self._open_comparison(terms, visitor))

    @asynccontextmanager
    async def _open_run(self, wanted: StampedeRequest, visitor: str) -> AsyncIterator[LiveRun]:
        settings, fault = self._ctx.config, self.faults.get(wanted.fault or "")

        def note() -> Record:
            assert fault is not None
            return note_fault(live, fault.name, fault.sentence)

        async def midway() -> None:
            if fault and not isinstance(fault.strike, EndSessions):
                # The connection answers in order, so the buyers before this have their holds.
                with suppress(ServiceError):
                    await stand.redis.ping()
                await strike_stand(fault, stand, live, note())

        async with open_stand(self._ctx, has_own_redis=bool(fault and fault.has_own_redis)) as stand:
            holds, claims = SeatHolds(stand.redis, self._namespace, settings), BatchedClaims(stand.postgres)
            stand.nursery.start_soon(holds.run)
            stand.nursery.start_soon(claims.run)
            if fault and isinstance(fault.strike, EndSessions):
                spared = min(wanted.buyers, wanted.seats) // STRIKE_AT
                claims.send = fault.strike.around(claims.send, stand.postgres, spared, note)
            timeout_s = min(RUN_TIMEOUT_S, settings.run_timeout) if visitor else settings.run_timeout
            office, strikes_first = BoxOffice(holds, claims, settings), wanted.fault == REDIS_DEAD
            apart = Apart(office, visitor, timeout_s, midway if fault else None, strikes_first)
            leaving = fault.leaving if fault else 0
            live = await self._runs.start(wanted.buyers, wanted.seats, wanted.seed, leaving=leaving, apart=apart)
            yield live
            # A run that is undecided asks Postgres again, for as long as that is away.
            await live.decided.wait()

    @asynccontextmanager
    async def _open_comparison(self, terms: Terms, visitor: str) -> AsyncIterator[LiveComparison]:
        while (other := self._comparisons.live) is not None and not other.is_over:
            await other.finished()
        async with open_stand(self._ctx) as stand:
            live = await self._comparisons.start(terms, visitor=visitor, servers=(stand.postgres, stand.redis))
            yield live
            await live.finished()


class _Line:
    """Keeps a turn for work that outlives its request."""

    def __init__(self, nursery: trio.Nursery, turns: Turns, log: "structlog.stdlib.BoundLogger") -> None:
        self._nursery = nursery
        self._turns = turns
        self._log = log
        self._live: LiveRun | LiveComparison | None = None
        self._closed = trio.Event()

    @property
    def is_busy(self) -> bool:
        return self._live is not None

    async def start(self, scope: Scope, work: AbstractAsyncContextManager[Live]) -> Live:
        """Enter `work` in the request's turn. A task of the plugin leaves it, which waits for the work's end."""
        # Whoever has just got a result may press again, although that work still has its turn while it closes.
        if self._live is not None and self._live.is_over:
            with trio.move_on_after(CLOSING_S):
                await self._closed.wait()
        return cast(Live, await self._nursery.start(self._keep_turn, scope, work))

    async def _keep_turn(
        self, scope: Scope, work: AbstractAsyncContextManager[Live], *, task_status: trio.TaskStatus[Live]
    ) -> None:
        has_begun = False
        # The lines that a demo's connections and its Redis log must not look like trouble of the real ones.
        structlog.contextvars.bind_contextvars(demo=True)
        try:
            async with self._turns.take(scope), work as live:
                has_begun, self._live, self._closed = True, live, trio.Event()
                task_status.started(live)
        except Exception as error:
            if not has_begun:
                raise first_error(error) from None
            # One demo's fault must not end the plugin.
            self._log.exception("a demo failed")
        finally:
            if has_begun:
                self._live = None
                self._closed.set()
