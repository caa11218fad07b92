"""Creates, lists and switches off vouchers. `orders/vouchers.py` redeems them."""

import secrets
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import date
from typing import Any, Final

from psycopg import errors as sql_error

from host.api import HostError, Postgres
from plugins.frontrow.orders.purchases import ORDERS_OF
from plugins.frontrow.orders.vouchers import LAST_DAY
from plugins.frontrow.trail import log_action

PAGE: Final = 200
_ALPHABET: Final = "ABCDEFGHJKLMNPQRSTUVWXYZ23456789"
"""Without I, O, 0 and 1, which people confuse."""
_RANDOM_CHARS: Final = 10

# A last day that is the day of the voucher's performance is not stored, so that it moves with the performance.
_CREATE: Final = """
WITH performance AS (
    SELECT (SELECT (starts_at AT TIME ZONE time_zone)::date
              FROM frontrow.performances WHERE event_id = %(event_id)s) AS day
)
INSERT INTO frontrow.vouchers (code, percent, amount, currency, uses_max, event_id, series_id, note,
                               last_day, is_until_performance)
SELECT unnest(%(codes)s::text[]), %(percent)s, %(amount)s, %(currency)s, %(uses_max)s, %(event_id)s, %(series_id)s,
       %(note)s, nullif(%(last_day)s::date, day), coalesce(%(last_day)s::date = day, false)
  FROM performance
"""
_PAGE: Final = f"""
SELECT voucher.id, code, is_active, coalesce(event.name, series.name, ''),
       (SELECT count(DISTINCT order_id)
          FROM frontrow.voucher_uses AS used JOIN frontrow.orders ON orders.id = {ORDERS_OF.format("used.order_id")}
         WHERE voucher_id = voucher.id AND orders.state = 'confirmed'),
       is_until_performance,
       series.id IS NOT NULL AND NOT EXISTS (SELECT FROM frontrow.performances WHERE series_id = series.id),
       percent, amount, voucher.currency, uses_max, {LAST_DAY}, voucher.event_id, voucher.series_id, note
  FROM frontrow.vouchers AS voucher LEFT JOIN frontrow.events AS event ON event.id = voucher.event_id
  LEFT JOIN frontrow.performances AS performance ON performance.event_id = voucher.event_id
  LEFT JOIN frontrow.series AS series ON series.id = voucher.series_id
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
    is_until_performance: bool = False
    has_empty_series: bool = False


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
    return [_voucher(row) for row in rows[:PAGE]], len(rows) > PAGE


def _voucher(row: Sequence[Any]) -> Voucher:
    voucher_id, code, is_active, scope, uses, is_until_performance, has_empty_series, *terms = row
    return Voucher(voucher_id, code, is_active, scope, uses, Terms(*terms), is_until_performance, has_empty_series)


async def set_active(postgres: Postgres, voucher_id: int, actor: str, *, is_active: bool) -> None:
    """Switch a voucher on or off. Existing orders keep their price."""
    async with postgres.transaction() as connection:
        if (await connection.execute(_SET_ACTIVE, [is_active, voucher_id])).rowcount:
            await log_action(connection, actor, "switch voucher", None, {"id": voucher_id, "active": is_active})
