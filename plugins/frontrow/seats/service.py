"""Builds the holds and the claims, which all other folders use."""

from dataclasses import dataclass, field

import trio

from host.api import PluginContext, SideJob
from plugins.frontrow.queue_watch import QueueWatch
from plugins.frontrow.seats.box_office import BoxOffice
from plugins.frontrow.seats.claims import BatchedClaims
from plugins.frontrow.seats.holds import SeatHolds
from plugins.frontrow.seats.idempotency import IdempotencyKeys
from plugins.frontrow.seats.inventory import Installation, Inventory
from plugins.frontrow.seats.sold_marks import SoldMarks
from plugins.frontrow.seats.wall_clock import WallClock
from plugins.frontrow.settings import Settings


@dataclass(frozen=True, slots=True)
class Seats:
    """`box_office` serves administrators' stampedes. The public sale has a copy with its own queue."""

    installation: Installation
    inventory: Inventory
    box_office: BoxOffice
    sold_marks: SoldMarks
    keys: IdempotencyKeys
    clock: WallClock
    queues: QueueWatch = field(default_factory=QueueWatch)


async def open_seats(
    nursery: trio.Nursery, ctx: PluginContext, inventory: Inventory, installation: Installation
) -> Seats:
    """Start the tasks of the holds, the claims and the idempotency keys."""
    settings: Settings = ctx.config
    holds = SeatHolds(ctx.redis, installation.namespace, settings)
    sold_marks = SoldMarks(holds, ctx.metrics["sales_untold_total"].inc)
    claims = BatchedClaims(ctx.postgres)
    box_office = BoxOffice(holds, claims, settings, announce_sale=sold_marks.add_seats)
    keys = IdempotencyKeys(ctx.postgres, round((settings.claim_patience + settings.claim_timeout) * 2000))
    nursery.start_soon(holds.run)
    await nursery.start(claims.run)
    await nursery.start(keys.run)
    nursery.start_soon(keys.run_expiry, settings.idempotency_ttl, SideJob(ctx.log, "old keys are not deleted now"))
    return Seats(installation, inventory, box_office, sold_marks, keys, WallClock())
