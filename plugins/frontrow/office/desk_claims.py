"""Holds and claims places for the box office, inside a transaction that changes more than the claim."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any, Final

from host.api import ServiceError
from plugins.frontrow import problems
from plugins.frontrow.core.desk import desk_payment
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.orders.store import Order
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.seats.claim_statement import CLAIM_MANY
from plugins.frontrow.seats.claims import Claim, parameters_of

_LOCK_SEATS: Final = "SELECT FROM frontrow.seats WHERE id = ANY(%s::bigint[]) ORDER BY id FOR UPDATE"
_LOCK_AREAS: Final = "SELECT FROM frontrow.areas WHERE id = ANY(%s::bigint[]) ORDER BY id FOR UPDATE"
_LEND: Final = "UPDATE frontrow.seats SET is_blocked = false, is_lent = true WHERE id = ANY(%s) AND is_blocked"
_IS_CANCELLED: Final = "SELECT event_id FROM frontrow.sales WHERE event_id = %s AND is_cancelled"


@asynccontextmanager
async def holding(hold_service: HoldService, selection: SeatSelection) -> AsyncIterator[Hold]:
    """Hold places for a block that sells them. An error releases them. Raises as `hold_at_desk` does."""
    hold = (await hold_service.hold_at_desk(selection)).hold
    try:
        yield hold
    except Exception:
        with suppress(ServiceError):
            await hold_service.release(hold)
        raise
    except BaseException:
        hold_service.holds.release_later(hold)
        raise
    hold_service.office.announce_sale(hold.event_id, hold.seats)
    await hold_service.finish_sale(hold)


async def lock_places(connection: Any, *holds: Hold) -> None:
    """Lock places of any performances in the order of a claim."""
    await connection.execute(_LOCK_SEATS, [[seat for hold in holds for seat in hold.seats]])
    await connection.execute(_LOCK_AREAS, [[hold.area for hold in holds]])


async def claim_in(connection: Any, *orders: Order) -> None:
    """Claim the locked places of held orders, with the statement of every purchase. Raises `HttpProblem` 409."""
    await connection.execute(_LEND, [[seat for order in orders for seat in order.seats]])
    # Two claims for one area cannot share a statement.
    statements = [[order for order in orders if not order.area], *([order] for order in orders if order.area)]
    for some in filter(None, statements):
        cursor = await connection.execute(CLAIM_MANY, parameters_of(list(map(_claim_of, some))))
        if any(row[1] != "won" for row in await cursor.fetchall()):
            await refuse_cancelled(connection, some[0].event_id)
            raise problems.sold(())


def _claim_of(order: Order) -> Claim:
    places = order.event_id, order.seats, order.buyer, order.area, order.quantity
    return Claim(order.id, *places, is_order=True, money=desk_payment(order.id, 0))


async def refuse_cancelled(connection: Any, event_id: int) -> None:
    """Raise `HttpProblem` 409 if the performance is cancelled."""
    if await (await connection.execute(_IS_CANCELLED, [event_id])).fetchone():
        raise problems.not_on_sale("cancelled")
