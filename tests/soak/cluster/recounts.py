"""Compares the database with what clients were told and with what the two providers recorded. Calls block."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final

import psycopg

from plugins.liveboard.core.operations import OpId
from tests.plugins.frontrow.stripe_mock import StripeMock
from tests.plugins.gateway.budgets.meter import TOKENS_PER_USD
from tests.soak.buyers import Sold
from tests.soak.recount import findings
from tests.soak.spenders import Accounts

NANO_USD_PER_TOKEN: Final = 10**9 // TOKENS_PER_USD
LOSSES: Final = {
    "seats": """
        UPDATE frontrow.seats SET booking_id = NULL
         WHERE id = (SELECT min(seats[1]) FROM frontrow.orders WHERE state = 'confirmed' AND buyer LIKE 'probe-%')""",
    "money": """
        UPDATE frontrow.orders SET price = price + 1
         WHERE id = (SELECT id FROM frontrow.orders WHERE state = 'confirmed' AND buyer LIKE 'probe-%' LIMIT 1)""",
    "budgets": "DELETE FROM gateway.ledger WHERE tenant = 'probe'",
    "strokes": "DELETE FROM liveboard.operations WHERE room = 'probe'",
}
"""For each recount, a change that it must find."""
_BOOKS: Final = """
    CREATE TEMPORARY TABLE stripe AS
    SELECT order_id, CASE WHEN bool_or(is_reserved) THEN 'authorised' END AS state,
           sum(captured) AS captured, sum(refunded) AS refunded
      FROM unnest(%s::uuid[], %s::boolean[], %s::bigint[], %s::bigint[])
           AS intent (order_id, is_reserved, captured, refunded)
     GROUP BY order_id"""
_SPEND: Final = """
    SELECT (SELECT coalesce(sum(nano_usd), 0) FROM gateway.ledger WHERE tenant = %(key)s),
           (SELECT coalesce(sum(estimated_requests), 0) FROM gateway.ledger WHERE tenant = %(key)s),
           (SELECT coalesce(sum(nano_usd), 0) FROM gateway.spent WHERE tenant = %(key)s AND kind = 'total'),
           (SELECT coalesce(sum(nano_usd), 0) FROM gateway.holds WHERE tenant = %(key)s),
           EXISTS (SELECT FROM gateway.keys WHERE name = %(key)s)"""


@dataclass(frozen=True)
class Records:
    """What the soak knows without the database. `strokes` are the acknowledged ones of each room."""

    sold: Sold
    stripe: StripeMock
    accounts: Accounts
    strokes: dict[str, set[OpId]]


def recount(conninfo: str, records: Records) -> dict[str, list[str]]:
    """What each recount finds. Call it after the hosts have stopped, which makes them write their last bills."""
    with psycopg.connect(conninfo, autocommit=True) as connection:
        return {name: list(count(connection, records)) for name, count in _RECOUNTS.items()}


def blind_recounts(conninfo: str, records: Records) -> list[str]:
    """The recounts that overlook their change in `LOSSES`. Each change is rolled back."""
    blind = []
    with psycopg.connect(conninfo, autocommit=True) as connection:
        for name, count in _RECOUNTS.items():
            before = list(count(connection, records))
            with connection.transaction(force_rollback=True):
                connection.execute(LOSSES[name])
                if list(count(connection, records)) == before:
                    blind.append(name)
    return blind


def unsettled_money(conninfo: str, records: Records) -> list[str]:
    """The recount of money alone. It finds orders that have yet to end while the hosts still run."""
    with psycopg.connect(conninfo, autocommit=True) as connection:
        return list(_money(connection, records))


def lost_strokes(conninfo: str, records: Records) -> list[str]:
    """The recount of strokes alone."""
    with psycopg.connect(conninfo, autocommit=True) as connection:
        return list(_strokes(connection, records))


def _seats(connection: psycopg.Connection, records: Records) -> Iterator[str]:
    """Each order that a buyer saw confirmed owns its seats, unless the buyer asked for a refund."""
    owners = dict(connection.execute("SELECT id, booking_id::text FROM frontrow.seats WHERE booking_id IS NOT NULL"))
    for order_id, (_, seats) in records.sold.confirmed.items():
        if order_id not in records.sold.refunds:
            lost = [seat for seat in seats if owners.get(seat) != order_id]
            if lost:
                yield f"order {order_id} was confirmed, and does not own the seats {lost}"


def _money(connection: psycopg.Connection, records: Records) -> Iterator[str]:
    """Stripe has the price of each confirmed order and no other money, and the sale's tables agree with each other."""
    with records.stripe.lock:
        rows = [
            (each["metadata"]["order_id"], bool(each["amount_capturable"]), each["amount_received"], each["refunded"])
            for each in records.stripe.intents.values()
        ]
    with connection.transaction(force_rollback=True):
        connection.execute(_BOOKS, [[row[column] for row in rows] for column in range(4)])
        found = findings(connection, "TABLE stripe")
        lost = connection.execute("SELECT order_id FROM stripe EXCEPT SELECT id FROM frontrow.orders").fetchall()
    yield from found
    yield from (f"Stripe has a payment for order {order_id}, which the database lacks" for (order_id,) in lost)
    yield from (f"a request broke a rule of Stripe: {mistake}" for mistake in records.stripe.mistakes)


def _budgets(connection: psycopg.Connection, records: Records) -> Iterator[str]:
    """All that the provider charged is billed or still reserved, and nothing is billed twice."""
    for key in sorted(records.accounts.issued):
        charged = records.accounts.meter.tokens[key] * NANO_USD_PER_TOKEN
        ((billed, estimates, spent, reserved, exists),) = connection.execute(_SPEND, {"key": key})
        amounts = f"charged {charged}, billed {billed}, spent {spent}, reserved {reserved} nano-dollars"
        if not exists:
            yield f"the key {key} was issued, and the database lacks it"
        elif billed != spent:
            yield f"the ledger of {key} differs from its budget's count: {amounts}"
        elif spent + reserved < charged:
            yield f"the provider charged {key} more than the database knows: {amounts}"
        elif billed > charged and not estimates:
            yield f"{key} was billed more than the provider charged: {amounts}"


def _strokes(connection: psycopg.Connection, records: Records) -> Iterator[str]:
    """Each acknowledged stroke has its row."""
    for room, acknowledged in records.strokes.items():
        saved = connection.execute("SELECT site, seq FROM liveboard.operations WHERE room = %s", [room])
        if lost := acknowledged - set(saved):
            yield f"{len(lost)} acknowledged strokes of {room} are not in the database"


_RECOUNTS: Final[dict[str, Callable[[psycopg.Connection, Records], Iterator[str]]]] = {
    "seats": _seats,
    "money": _money,
    "budgets": _budgets,
    "strokes": _strokes,
}
