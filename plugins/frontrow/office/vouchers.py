"""Creates, lists and switches off vouchers. `orders/vouchers.py` redeems them."""

import secrets
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import date
from typing import Final

from psycopg import errors as sql_error

from host.api import HostError, Postgres
from plugins.frontrow.orders.purchases import ORDERS_OF
from plugins.frontrow.trail import log_action

PAGE: Final = 200
_ALPHABET: Final = "ABCDEFGHJKLMNPQRSTUVWXYZ23456789"
"""Without I, O, 0 and 1, which people confuse."""
_RANDOM_CHARS: Final = 10

_CREATE: Final = """
INSERT INTO frontrow.vouchers (code, percent, amount, currency, uses_max, last_day, event_id, series_id, note)
SELECT unnest(%(codes)s::text[]), %(percent)s, %(amount)s, %(currency)s, %(uses_max)s, %(last_day)s, %(event_id)s,
       %(series_id)s, %(note)s
"""
_PAGE: Final = f"""
SELECT voucher.id, code, is_active, coalesce(event.name, series.name, ''),
       (SELECT count(DISTINCT order_id)
          FROM frontrow.voucher_uses AS used JOIN frontrow.orders ON orders.id = {ORDERS_OF.format("used.order_id")}
         WHERE voucher_id = voucher.id AND orders.state = 'confirmed'),
       percent, amount, voucher.currency, uses_max, last_day, event_id, series_id, note
  FROM frontrow.vouchers AS voucher LEFT JOIN frontrow.events AS event ON event.id = event_id
  LEFT JOIN frontrow.series AS series ON series.id = series_id
 ORDER BY voucher.id DESC LIMIT %s OFFSET %s
"""
_SET_ACTIVE: Final = "UPDATE frontrow.vouchers SET is_active = %s WHERE id = %s"


class CodeExists(HostError):
    """Another voucher has this code."""


@dataclass(frozen=True, slots=True)
class Terms:
    """Either `percent`, or `amount` with `currency`. None in the other fields means no limit."""

    percent: int | None = None
    amount: int | None = None
    currency: str | None = None
    uses_max: int | None = None
    last_day: date | None = None
    event_id: int | None = None
    series_id: int | None = None
    note: str = ""


@dataclass(frozen=True, slots=True)
class Voucher:
    """`scope` names its performance or series. `uses` counts confirmed orders."""

    id: int
    code: str
    is_active: bool
    scope: str
    uses: int
    terms: Terms


def random_code() -> str:
    """A code of 50 random bits."""
    return "".join(secrets.choice(_ALPHABET) for _ in range(_RANDOM_CHARS))


async def create_vouchers(postgres: Postgres, codes: Sequence[str], terms: Terms, actor: str) -> None:
    """Create one voucher per code, all or none. Raises `CodeExists`."""
    try:
        async with postgres.transaction() as connection:
            await connection.execute(_CREATE, asdict(terms) | {"codes": list(codes)})
            detail = {"count": len(codes), "percent": terms.percent, "amount": terms.amount}
            await log_action(connection, actor, "create vouchers", None, detail)
    except sql_error.UniqueViolation:
        raise CodeExists("another voucher has this code") from None


async def list_vouchers(postgres: Postgres, page: int) -> tuple[list[Voucher], bool]:
    """One page of vouchers, newest first, and whether there are more."""
    rows = await postgres.fetch_all(_PAGE, [PAGE + 1, page * PAGE])
    found = [
        Voucher(id_, code, is_active, scope, uses, Terms(*terms)) for id_, code, is_active, scope, uses, *terms in rows
    ]
    return found[:PAGE], len(found) > PAGE


async def set_active(postgres: Postgres, voucher_id: int, actor: str, *, is_active: bool) -> None:
    """Switch a voucher on or off. Existing orders keep their price."""
    async with postgres.transaction() as connection:
        if (await connection.execute(_SET_ACTIVE, [is_active, voucher_id])).rowcount:
            await log_action(connection, actor, "switch voucher", None, {"id": voucher_id, "active": is_active})
