"""The state that Liveboard's routes, tasks, health checks and card share during one run."""

import time
from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Any, Final

import trio

from host.api import (
    Figure,
    OutcomeUnknown,
    PluginContext,
    Router,
    ServiceUnavailable,
    SideJob,
    next_tick,
    run_polling,
)
from plugins.liveboard.access.passwords import BoardPasswords
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.api.admin_routes import Administration
from plugins.liveboard.api.demo_routes import DemoRoutes
from plugins.liveboard.api.fault_routes import BoardFaults, Faults
from plugins.liveboard.api.pdf_routes import PdfRoutes
from plugins.liveboard.api.revival_routes import RevivalRoutes
from plugins.liveboard.api.room_routes import RoomRoutes
from plugins.liveboard.api.session import WebSocketHandler
from plugins.liveboard.rooms.expiry import Expiry
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.shared_demos import REPORT_INTERVAL_S, SharedDemos
from plugins.liveboard.storage.store import Store

COUNTS_INTERVAL_S: Final = 1.0
LAST_COUNTS_S: Final = 2.0
"""How long the last counts may take to be added when the plugin stops."""
TOTALS: Final = {
    "saved": "saved",
    "relayed": "relayed",
    "checks_passed": "checks_passed",
    "checks_failed": "checks_failed",
}
"""Counts that are kept in the database across restarts, and their names there."""
SIMULATED: Final = {
    "relayed": "messages relayed",
    "killed": "servers killed",
    "saved": "operations saved",
    "converged": "runs ended equal",
}
"""The proofs' counts on the card, with their labels."""
DEMO_SOURCE: Final = "Demo traffic on a simulated bad network, since the start."
BOARDS_SOURCE: Final = "All boards of this site."


class Liveboard:
    """One run of the plugin. `serve` makes it ready; before that its routes answer 503 by the host."""

    def __init__(self, ctx: PluginContext) -> None:
        self.ctx = ctx
        self.settings: Settings = ctx.config
        self.store = Store(ctx.postgres)
        self.rooms = Rooms(self.store, ctx.redis, self.settings, ctx.log, Visitors(ctx.is_admin))
        self.storage = self.rooms.storage
        self.expiry = Expiry(self.rooms, ctx.postgres, ctx.log)
        passwords = BoardPasswords(ctx.postgres, self.rooms.visitors)
        self.handler = WebSocketHandler(self.rooms, passwords)
        demos = SharedDemos(ctx.postgres, self.settings)
        self._demo_routes = DemoRoutes(self.rooms, demos)
        routes = RoomRoutes(self.rooms, passwords, ctx.threads, self.figures_document, demos)
        self._pdf_routes = PdfRoutes(routes)
        self._simulator = routes.simulator
        self._simulated = routes.simulated
        self.faults = Faults(self.settings, ctx.siblings, ctx.require_admin)
        ctx.siblings.answer(self._on_worker_message)
        self.totals: dict[str, int] = {}
        self._measured_at: float | None = None
        self._tallied: Counter[str] = Counter()
        # Counted, and not in the database yet.
        self._fresh: Counter[str] = Counter()
        ctx.metrics.read_at_scrape(self._metrics)
        self.router = Router(
            Administration(self.rooms, self.storage, ctx.require_admin),
            self.faults,
            self._demo_routes,
            self._pdf_routes,
            RevivalRoutes(routes),
            BoardFaults(self.rooms, routes.admit_editor),
        )
        routes.add_to(self.router)
        self.router.include(self.handler)

    async def serve(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve the rooms until cancelled; ask all clients to reconnect when the plugin drains."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self.rooms.run)
            await nursery.start(self.expiry.run)
            nursery.start_soon(self._leave_when_draining)
            nursery.start_soon(self._keep_counts)
            nursery.start_soon(self.faults.run)
            nursery.start_soon(self._simulator.run)
            nursery.start_soon(self._pdf_routes.renderer.run)
            if self.settings.shares_demo:
                unreported = SideJob(self.ctx.log, "the demo board's visitors could not be counted")
                nursery.start_soon(run_polling, self._demo_routes.report_presence, REPORT_INTERVAL_S, unreported)
            task_status.started()

    async def figures(self) -> Sequence[Figure]:
        """The proofs' sums, and the boards' totals across restarts. Beside a demo, a total appears once it counts."""
        totals = self.totals
        of_boards = partial(Figure, measured_at=self._measured_at, source=BOARDS_SOURCE)
        differed = of_boards("digests that differed", totals.get("checks_failed"))
        boards = [
            of_boards("messages relayed", totals.get("relayed")),
            of_boards("operations saved", totals.get("saved")),
            of_boards("digests compared", totals.get("checks_passed")),
            differed,
            of_boards("people drawing now", self._clients(), adds_up=True),
        ]
        if not self.settings.demo:
            return boards
        of_proofs = partial(Figure, measured_at=time.time(), adds_up=True, source=DEMO_SOURCE)
        return [
            *(
                of_proofs(label, self._simulated[name] if self._simulated else None)
                for name, label in SIMULATED.items()
            ),
            *(each for each in boards if each.value or (each is differed and totals.get("checks_passed"))),
        ]

    def figures_document(self) -> dict[str, Any]:
        """The totals in machine-readable form, plus this host's counters since startup."""
        return {
            "totals": self.totals,
            "here": dict(self.rooms.tally()),
            "rooms": len(self.rooms.open),
            "clients": self._clients(),
        }

    async def check_postgres(self) -> None:
        """The database answers, and no commit has been waiting for it."""
        await self.store.ping()

    async def check_redis(self) -> None:
        """Redis carries hints. Without them other hosts' operations come within `poll_interval`, and their presence
        not at all."""
        await self.rooms.check_hints()
        await self.ctx.redis.check_health()

    async def _on_worker_message(self, message: dict[str, Any]) -> None:
        """Another worker has new totals, or was asked to kill the service."""
        for name, value in message.get("totals", {}).items():
            self.totals[name] = max(value, self.totals.get(name, 0))
        if message.get("kill"):
            self.faults.kill()

    def _clients(self) -> int:
        return sum(len(room.fanout.subscribers) for room in self.rooms.open.values())

    def _metrics(self) -> dict[str, int]:
        return {
            **{f"{name}_total": value for name, value in self.rooms.tally().items()},
            "hints_dropped": self.rooms.hints_dropped,
            "rooms": len(self.rooms.open),
            "clients": self._clients(),
            "uncommitted": sum(len(room.committer.waiting) for room in self.rooms.open.values()),
        }

    async def _leave_when_draining(self) -> None:
        await self.ctx.draining.wait()
        self.rooms.leave()

    async def _keep_counts(self) -> None:
        """Add the rooms' counters to the totals in the database, every second and at shutdown."""
        job = SideJob(self.ctx.log, "the totals are not counted now")
        try:
            await run_polling(self._count, 0, job, wait_for_work=lambda: next_tick(COUNTS_INTERVAL_S))
        finally:
            with trio.move_on_after(LAST_COUNTS_S, shield=True), job:
                await self._count()

    async def _count(self) -> None:
        tally = self.rooms.tally()
        self._fresh.update({total: tally[name] - self._tallied[name] for name, total in TOTALS.items()})
        self._tallied = tally
        await self.storage.save()
        adding, self._fresh = self._fresh, Counter()
        try:
            if any(adding.values()) or not self.totals:
                # Also the zeros, so that what never happened is said to be 0.
                self.totals = await self.store.add_totals(dict.fromkeys(TOTALS.values(), 0) | adding)
                await self.ctx.siblings.ask({"totals": self.totals})
            self._measured_at = time.time()
        except ServiceUnavailable:
            self._fresh.update(adding)
        except OutcomeUnknown:
            # Added perhaps: a number to beat is rather too small than too large.
            pass
