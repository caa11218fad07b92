"""Builds the services for runs, faults and strategy comparisons."""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import trio

from host.api import Figure, Operation, PluginContext, Request, Response, Router, operations_of
from plugins.frontrow import problems
from plugins.frontrow.office.service import Office
from plugins.frontrow.seats.service import Seats
from plugins.frontrow.settings import Settings
from plugins.frontrow.stampede.chaos.faults import Targets
from plugins.frontrow.stampede.chaos.routes import ChaosRoutes
from plugins.frontrow.stampede.chaos.trials import Chaos
from plugins.frontrow.stampede.demo.service import Demos
from plugins.frontrow.stampede.run_routes import RunRoutes
from plugins.frontrow.stampede.run_store import RunStore
from plugins.frontrow.stampede.runs import RunService, document_of
from plugins.frontrow.stampede.strategies.comparison import Comparisons
from plugins.frontrow.stampede.strategies.routes import ComparisonRoutes
from plugins.frontrow.visitors import Visitors

OPERATIONS: Final = operations_of(RunRoutes, ComparisonRoutes, ChaosRoutes)
"""With `demo = false` they answer 404."""


@dataclass(frozen=True, slots=True)
class Stampedes:
    """The services, and the routes that also fill the pages."""

    store: RunStore
    runs: RunService
    run_routes: RunRoutes
    comparisons: Comparisons
    comparison_routes: ComparisonRoutes
    demos: Demos | None = None

    async def figures(self) -> Sequence[Figure]:
        """The newest run in four numbers."""
        run = self.runs.newest
        if run is None:
            stored = await self.store.latest(1)
            run = document_of(stored[0]) if stored else {}
        at = run.get("started_at")
        source = "The latest demo stampede on this site."
        if run:
            source += f" Buyers: {run['buyers']:,}. Seats: {run['seats']:,}."
        return [
            Figure("booked", run.get("booked"), "", at, source=source),
            Figure("rejected", run.get("rejected"), "", at, source=source),
            Figure("oversold", run.get("oversold"), "", at, source=source),
            Figure("start to last verdict", run.get("elapsed_ms"), "ms", at, source=source),
        ]


async def open_stampedes(
    nursery: trio.Nursery, ctx: PluginContext, router: Router, seats: Seats, office: Office
) -> Stampedes:
    """Start what carries out runs and comparisons, and add the routes."""
    settings: Settings = ctx.config

    def count(document: dict[str, Any]) -> None:
        ctx.metrics["runs_total"].labels(verdict=document["verdict"]).inc()
        ctx.metrics["oversold_total"].inc(document["oversold"] or 0)
        ctx.metrics["undersold_total"].inc(document["undersold"] or 0)
        ctx.metrics["stampede_seconds"].observe(document["elapsed_ms"] / 1000)

    store = RunStore(ctx.postgres, host_id(ctx.data_dir))
    runs = RunService(seats.box_office, ctx.postgres, store, settings, ctx.threads, ctx.log, seats.clock, count)
    await nursery.start(runs.run)
    comparisons = Comparisons(ctx.postgres, ctx.redis, seats.installation.namespace, settings, ctx.log)
    await nursery.start(comparisons.run)
    installation = seats.installation
    demos = Demos(nursery, ctx, Visitors(ctx, installation.secret), installation.namespace, runs, comparisons)
    run_routes = RunRoutes(runs, store, ctx.draining, settings.progress_interval, demos)
    comparison_routes = ComparisonRoutes(comparisons, ctx.draining, demos.compare)
    chaos = Chaos(Targets(ctx.postgres, ctx.redis, seats.clock), runs, store, office.auditor)
    if settings.demo:
        router.include(run_routes, comparison_routes, ChaosRoutes(ctx, chaos))
    else:
        turn_off(router, OPERATIONS)
    return Stampedes(store, runs, run_routes, comparisons, comparison_routes, demos)


def turn_off(router: Router, operations: Sequence[Operation]) -> None:
    """Let these routes of the demo answer 404 with the name of the setting."""
    for operation in operations:
        router.add(operation.method, operation.path, _refuse)


async def _refuse(request: Request) -> Response:
    raise problems.no_demo()


def host_id(data_dir: Path) -> str:
    """The name by which this data folder's host knows its own runs again; made on the first start."""
    path = data_dir / "host-id"
    try:
        return path.read_text().strip()
    except FileNotFoundError:
        name = uuid.uuid4().hex
        path.write_text(name + "\n")
        return name
