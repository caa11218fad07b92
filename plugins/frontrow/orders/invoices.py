"""Issues and stores invoices and credit notes. A stored document never changes, and its numbers have no gaps.

A transaction takes the next number under a lock on the organiser's row, so a rollback leaves no gap. The lock comes
after the order's and before those of seats. A purchase only notes that its invoice is due. `run` issues the invoice a
moment later, and so does everything that reads or changes the order first. Rehearsals have a series of their own.
Only a restore leaves gaps, or begins a new series: see `restoring.numbers`.
"""

from collections.abc import AsyncGenerator, Iterable, Mapping, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from datetime import date, datetime
from itertools import batched
from typing import Any, Final, Literal

from host.api import Postgres, ServiceError
from plugins.frontrow.core.items import Item, items_from_json, items_to_json, total_of
from plugins.frontrow.orders.checks import LACKS_RATE
from plugins.frontrow.orders.details import MARK_CHANGED
from plugins.frontrow.orders.purchases import ORDERS_OF
from plugins.frontrow.orders.store import lock_order
from plugins.frontrow.pacing import in_date_order
from plugins.frontrow.queue_watch import try_each
from plugins.frontrow.sale.order_lines import Line, lines_in, lines_of, lines_of_many_in
from plugins.frontrow.sale.performances import Organiser, zone_of
from plugins.frontrow.sale.sold_places import read_places, save_places
from plugins.frontrow.seats.batcher import records
from plugins.frontrow.trail import log_action

Kind = Literal["invoice", "credit_note"]
AT_ONCE_MAX: Final = 200
_PAGE: Final = 100

_PREFIX: Final = {"invoice": "", "credit_note": "C-"}
_REHEARSAL_PREFIX: Final = "TEST-"
_LOCK: Final = "SELECT FROM frontrow.organiser FOR NO KEY UPDATE"
_LOCK_FIRST: Final = """
SELECT FROM frontrow.orders WHERE id = (SELECT first_id FROM frontrow.exchanges WHERE order_id = %s) FOR NO KEY UPDATE
"""
_DUE: Final = """
SELECT order_id::text FROM frontrow.invoices_due WHERE order_id = coalesce(%s::uuid, order_id)
 ORDER BY position LIMIT %s
"""
_TAKE_DUE: Final = "DELETE FROM frontrow.invoices_due WHERE order_id = ANY(%s::uuid[]) RETURNING order_id::text"
# With NOT EXISTS in place of the count, the planner may read all invoices for each batch.
_DETAILS: Final = f"""
SELECT known.id::text, jsonb_build_object(
       'seller', jsonb_build_object('name', seller.name, 'address', seller.address, 'email', seller.email,
                                    'tax_number', seller.tax_number),
       'buyer_name', known.buyer_name, 'buyer_address', known.buyer_address, 'language', known.language,
       'event', event.name, 'starts_at', performance.starts_at, 'time_zone', coalesce(performance.time_zone, 'UTC'),
       'is_rehearsal', known.is_rehearsal
                       AND 0 = (SELECT count(*) FROM frontrow.real_invoices WHERE order_id = known.id),
       'currency', known.currency, 'voucher', coalesce(
           CASE WHEN (SELECT bool_or(has_voucher) FROM frontrow.current_places WHERE order_id = known.id) THEN (
               SELECT code FROM frontrow.voucher_uses JOIN frontrow.vouchers ON vouchers.id = voucher_id
                WHERE order_id = {ORDERS_OF.format("known.id")}) END, ''))
  FROM frontrow.organiser AS seller, frontrow.orders AS known
  JOIN frontrow.events AS event ON event.id = known.event_id
  LEFT JOIN frontrow.performances AS performance ON performance.event_id = known.event_id
 WHERE known.id = ANY(%s::uuid[])
"""
_LAST: Final = """
SELECT present.series, greatest(0,
       (SELECT max(nth) FROM frontrow.invoices WHERE (kind, year, series) = (%(kind)s, %(year)s, present.series)),
       (SELECT max(nth) FROM frontrow.lost_numbers WHERE (kind, year, series) = (%(kind)s, %(year)s, present.series)))
  FROM coalesce((SELECT name FROM frontrow.invoice_series WHERE %(year)s BETWEEN 1 AND last_year
                  ORDER BY began_at DESC LIMIT 1), '') AS present (series)
"""
_LOST: Final = """
SELECT concat_ws('-', CASE kind WHEN 'credit_note' THEN 'C' END, year, nullif(series, ''), nth)
  FROM frontrow.lost_numbers ORDER BY kind DESC, year, series, nth
"""
_INSERT: Final = """
INSERT INTO frontrow.invoices (number, kind, year, series, nth, order_id, issued_at, total, content)
SELECT number, %s, year, series, nth, order_id, %s, total, content
  FROM jsonb_to_recordset(%s::jsonb)
       AS new (number text, year int, series text, nth bigint, order_id uuid, total bigint, content jsonb)
"""
_SELECT: Final = "SELECT number, kind, order_id::text, issued_at, content FROM frontrow.invoices"
_OF_ORDER: Final = f"{_SELECT} WHERE order_id = %s ORDER BY position"
_NEWEST: Final = f"""
SELECT newest.* FROM unnest(%s::uuid[]) AS asked (id),
       LATERAL ({_SELECT} WHERE order_id = asked.id AND kind = 'invoice' ORDER BY position DESC LIMIT 1) AS newest
"""
_NUMBERED: Final = f"{_SELECT} WHERE number = ANY(%s) ORDER BY issued_at, position"
# A day more on both sides: the date depends on the time zone of the place.
_OF_PERIOD: Final = """
SELECT issued_at AS at, position AS key, number FROM frontrow.invoices AS document
 WHERE EXISTS (SELECT FROM frontrow.real_invoices WHERE number = document.number OFFSET 0)
   AND issued_at > coalesce(%(first)s::date - 1, '-infinity') AND issued_at < coalesce(%(last)s::date + 2, 'infinity')
"""
_OF_EVENT: Final = f"{_OF_PERIOD} AND order_id = ANY(ARRAY(SELECT id FROM frontrow.orders WHERE event_id = %(event)s))"
_IS_BILLED: Final = "known.price > 0 AND (known.state = 'confirmed' OR (known.state, method) = ('unpaid', 'reserved'))"
_LOCK_ORDER: Final = f"""
SELECT erased_at IS NOT NULL, event_id FROM frontrow.orders AS known
 WHERE id = %s AND {_IS_BILLED} FOR NO KEY UPDATE
"""
# A place has the category that it was sold in. If that one was removed, the place's present category counts.
_RATES_TODAY: Final = """
SELECT sold.order_id, sold.seat_id, sold.nth, today.tax_rate
  FROM frontrow.orders AS known JOIN frontrow.current_places AS sold ON sold.order_id = known.id
  LEFT JOIN frontrow.places AS place ON place.seat_id = sold.seat_id
  LEFT JOIN frontrow.areas AS area ON area.id = known.area_id,
       LATERAL (SELECT tier.tax_rate FROM frontrow.tiers AS tier
                 WHERE tier.event_id = known.event_id AND tier.code IN (sold.tier, place.tier, area.tier)
                 ORDER BY tier.code <> sold.tier LIMIT 1) AS today
 WHERE sold.tax_rate <> today.tax_rate"""
_OTHER_RATES: Final = f"{_RATES_TODAY} AND {_IS_BILLED} AND NOT frontrow.is_demo(known.id)"
_WITH_OTHER_RATES: Final = f"""
SELECT DISTINCT order_id::text
  FROM ({_OTHER_RATES} AND known.event_id = %s AND known.id = coalesce(%s::uuid, known.id)) AS other
 WHERE EXISTS (SELECT FROM frontrow.invoices WHERE order_id = other.order_id UNION ALL
               SELECT FROM frontrow.invoices_due WHERE order_id = other.order_id OFFSET 0)
"""
_DOUBTFUL: Final = f"""
SELECT event_id, array_agg(number ORDER BY position) FROM frontrow.real_orders AS known,
       LATERAL (SELECT * FROM frontrow.invoices WHERE order_id = known.id AND kind = 'invoice'
                 ORDER BY position DESC LIMIT 1) AS newest
 WHERE known.id IN (SELECT order_id FROM ({_OTHER_RATES}) AS other)
    OR {_IS_BILLED} AND content @? '$.items[*] ? (@.amount > 0 && @.tax_rate.double() == 0)'
       AND event_id IN (SELECT event_id FROM frontrow.tiers AS tier WHERE price > 0 AND {LACKS_RATE})
 GROUP BY event_id ORDER BY event_id
"""
_UNEVEN: Final = """
SELECT order_id::text, tax_rate::float8, places, invoices, journal FROM frontrow.uneven_orders ORDER BY 1, 2
"""
_RATE_CORRECTIONS: Final = f"""
{_SELECT}
 WHERE number IN (SELECT unnest(ARRAY[number, content ->> 'old_rates_in']) FROM frontrow.invoices
                   WHERE order_id = ANY(%s::uuid[]) AND kind = 'invoice' AND content ? 'old_rates_in')
 ORDER BY position
"""
_PARTIES: Final = ("seller", "buyer_name", "buyer_address", "language")


@dataclass(frozen=True, slots=True)
class Invoice:
    """An invoice or a credit note as it was issued. Times are those of the place; amounts are positive in both.

    In `content`, "corrects" is the invoice of a credit note, and "refunded" is a remark on invoices of format 2.
    An invoice that corrects tax rates names its credit note in "old_rates_in". Documents up to format 3 lack
    "has_local_numbers", and keep their decimal point in every language. That of a reservation has "due_by" and "terms".
    """

    number: str
    kind: Kind
    order_id: str
    issued_at: datetime
    content: Mapping[str, Any]

    @property
    def items(self) -> tuple[Item, ...]:
        return items_from_json(self.content["items"])

    @property
    def total(self) -> int:
        return total_of(self.items)

    @property
    def currency(self) -> str:
        return str(self.content["currency"])

    @property
    def organiser(self) -> Organiser:
        return Organiser(**self.content["seller"])

    @property
    def starts_at(self) -> datetime | None:
        text = self.content["starts_at"]
        return datetime.fromisoformat(text).astimezone(self.issued_at.tzinfo) if text else None


class Invoices:
    """Any number of tasks and hosts may use it at once."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def issue_due(self, order_id: str | None = None) -> int:
        """Issue the next invoices that are due, or that of one order. Returns how many were due."""
        due = [row[0] for row in await self._postgres.fetch_all(_DUE, [order_id, AT_ONCE_MAX])]
        try:
            if due:
                # An order's lines cannot change while its invoice is due.
                lines = await lines_of(self._postgres, due)
                async with self._postgres.transaction() as connection:
                    await _issue_due(connection, {each: lines.get(each, []) for each in due})
        except Exception as error:
            if order_id or isinstance(error, ServiceError):
                raise
            await try_each(self.issue_due, ([each] for each in due))
        return len(due)

    async def of_order(self, order_id: str) -> list[Invoice]:
        """The invoices and credit notes of an order, the oldest first."""
        await self.issue_due(order_id)
        return [_invoice(row) for row in await self._postgres.fetch_all(_OF_ORDER, [order_id])]

    async def pages(self, event_id: int | None, first: date | None, last: date | None) -> AsyncGenerator[list[Invoice]]:
        """The real documents of an event, or of the days from `first` to `last`, by date and some at a time."""
        while await self.issue_due() == AT_ONCE_MAX:
            pass
        sql = _OF_PERIOD if event_id is None else _OF_EVENT
        values = {"event": event_id, "first": first, "last": last}
        async with aclosing(in_date_order(self._postgres, sql, values, first_key=0)) as looks:
            async for rows in looks:
                for numbers in batched((number for *_, number in rows), _PAGE, strict=False):
                    found = map(_invoice, await self._postgres.fetch_all(_NUMBERED, [list(numbers)]))
                    yield [each for each in found if (first or date.min) <= each.issued_at.date() <= (last or date.max)]

    async def is_outdated(self, invoice: Invoice) -> bool:
        """Whether the seller's or the buyer's details have changed since the invoice was issued."""
        row = await self._postgres.fetch_one(f"{_DETAILS} AND known.erased_at IS NULL", [[invoice.order_id]])
        return row is not None and _differ(invoice.content, row[1])

    async def with_other_rates(self, event_id: int, order_id: str | None = None) -> list[str]:
        """The invoiced orders of an event, or the one given, whose tax rates differ from those of their categories."""
        return [row[0] for row in await self._postgres.fetch_all(_WITH_OTHER_RATES, [event_id, order_id])]

    async def doubtful(self) -> list[dict[str, Any]]:
        """The valid invoices, by event, whose tax rate nobody has entered or differs from that of their category."""
        return [{"event": event, "invoices": numbers} for event, numbers in await self._postgres.fetch_all(_DOUBTFUL)]

    async def uneven(self) -> list[dict[str, Any]]:
        """Each tax rate of an order for which its places, its invoices and the journal have different sums."""
        names = ("order", "tax_rate", "places", "invoices", "journal")
        return [dict(zip(names, row, strict=True)) for row in await self._postgres.fetch_all(_UNEVEN)]

    async def lost_numbers(self) -> list[str]:
        """The numbers of the documents that a restore has dropped."""
        return [number for (number,) in await self._postgres.fetch_all(_LOST)]

    async def rate_corrections(self, order_ids: Sequence[str]) -> list[Invoice]:
        """The credit notes and invoices that have changed the tax rates of these orders, the oldest first."""
        return [_invoice(row) for row in await self._postgres.fetch_all(_RATE_CORRECTIONS, [list(order_ids)])]

    async def correct(self, order_id: str, *, with_rates: bool = False, actor: str = "office") -> bool:
        """Cancel an outdated invoice with a credit note, and issue a new one. Returns whether it was outdated.

        `with_rates` also gives the order today's tax rates. What the buyer pays stays the same.
        """
        async with self._postgres.transaction() as connection:
            if (locked := await (await connection.execute(_LOCK_ORDER, [order_id])).fetchone()) is None:
                return False
            is_erased, event_id = locked
            await prepare_change(connection, order_id)
            if (old := await _newest_invoice(connection, order_id)) is None:
                return False
            ((_, details),) = await (await connection.execute(_DETAILS, [[order_id]])).fetchall()
            before = items_of(await lines_in(connection, order_id))
            if with_rates:
                await _take_rates(connection, order_id)
            after = items_of(await lines_in(connection, order_id))
            if before == after and (is_erased or not _differ(old.content, details)):
                return False
            await replace_invoice(connection, order_id, before, has_new_rates=before != after)
            await log_action(connection, actor, "correct invoice", event_id, {"order": order_id})
        return True


def items_of(lines: Iterable[Line]) -> tuple[Item, ...]:
    """The lines of an order as items."""
    return tuple(Item(line.places, line.category, line.price, line.tax_rate) for line in lines)


async def lock_numbers(connection: Any) -> None:
    """Lock the numbers of documents until the transaction ends."""
    await connection.execute(_LOCK)


async def prepare_change(connection: Any, order_id: str) -> None:
    """Lock the numbers, and issue the order's invoice if it is due. Call it between locking and changing an order."""
    await connection.execute(_LOCK_FIRST, [order_id])
    await prepare_changes(connection, [order_id])


async def prepare_changes(connection: Any, order_ids: Sequence[str]) -> dict[str, list[Line]]:
    """Like `prepare_change`, for locked orders whose first orders are locked too. Returns their lines."""
    lines = await lines_of_many_in(connection, order_ids)
    await _issue_due(connection, lines)
    return lines


async def replace_invoice(connection: Any, order_id: str, billed: Sequence[Item], *, has_new_rates: bool) -> None:
    """Credit all that is still `billed`, and invoice the order's present places. Call `prepare_change` first."""
    if (old := await _newest_invoice(connection, order_id)) is None:
        return
    credit_note = await issue_credit_note(connection, order_id, billed)
    mark = {"old_rates_in": credit_note} if has_new_rates else {}
    if (await lock_order(connection, order_id)).state == "unpaid":
        # The journal has no payment to correct yet.
        mark = {name: old.content[name] for name in ("due_by", "terms")}
    await _issue_invoice(connection, order_id, mark)


async def refresh_rates(connection: Any, order_id: str, *, is_credited: bool = False) -> None:
    """Give a locked reservation today's tax rates before its payment, unless it has a valid invoice."""
    if is_credited or await _newest_invoice(connection, order_id) is None:
        await _take_rates(connection, order_id)


async def _take_rates(connection: Any, order_id: str) -> None:
    cursor = await connection.execute(f"{_RATES_TODAY} AND known.id = %s", [order_id])
    rates = {(seat_id, nth): rate for _, seat_id, nth, rate in await cursor.fetchall()}
    if rates:
        places = await read_places(connection, order_id)
        taxed = [place._replace(tax_rate=rates.get((place.seat_id, place.nth), place.tax_rate)) for place in places]
        await save_places(connection, order_id, taxed)
        await connection.execute(MARK_CHANGED, [order_id])


async def issue_unpaid(connection: Any, order_id: str, due_by: datetime, terms: str) -> None:
    """Invoice a reservation at today's tax rates, after `prepare_change`. A credit note cancels an earlier invoice."""
    await issue_credit_note(connection, order_id, items_of(await lines_in(connection, order_id)))
    await _take_rates(connection, order_id)
    await _issue_invoice(connection, order_id, {"due_by": due_by.isoformat(), "terms": terms})


async def _issue_invoice(connection: Any, order_id: str, more: Mapping[str, Any]) -> None:
    items = items_of(await lines_in(connection, order_id))
    ((_, details),) = await (await connection.execute(_DETAILS, [[order_id]])).fetchall()
    await _insert(connection, "invoice", {order_id: {**details, "items": items_to_json(items), **more}})


async def issue_credit_note(connection: Any, order_id: str, items: Sequence[Item]) -> str:
    """Credit items of an order, after `prepare_change`. Returns the number, or "" if the order has no invoice."""
    numbers = await issue_credit_notes(connection, {order_id: items})
    return numbers.get(order_id, "")


async def issue_credit_notes(connection: Any, credited: Mapping[str, Sequence[Item]]) -> dict[str, str]:
    """Like `issue_credit_note`, for several orders. Returns the numbers by order, of those that get one."""
    order_ids = [order_id for order_id, items in credited.items() if total_of(items)]
    contents = {}
    for invoice in map(_invoice, await (await connection.execute(_NEWEST, [order_ids])).fetchall()):
        items = items_to_json(credited[invoice.order_id])
        contents[invoice.order_id] = {**invoice.content, "items": items, "corrects": invoice.number, "refunded": 0}
    numbers = await _insert(connection, "credit_note", contents) if contents else []
    return dict(zip(contents, numbers, strict=True))


async def _issue_due(connection: Any, lines: Mapping[str, Sequence[Line]]) -> None:
    await lock_numbers(connection)
    due = [row[0] for row in await (await connection.execute(_TAKE_DUE, [list(lines)])).fetchall()]
    if due:
        details = dict(await (await connection.execute(_DETAILS, [due])).fetchall())
        items = {each: items_to_json(items_of(lines[each])) for each in lines if each in details}
        await _insert(connection, "invoice", {each: details[each] | {"items": items[each]} for each in items})


async def _insert(connection: Any, kind: Kind, contents: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Store one document per order under the next numbers. The caller holds the lock."""
    (now,) = await (await connection.execute("SELECT clock_timestamp()")).fetchone()
    last: dict[int, tuple[str, int]] = {}
    rows: list[dict[str, Any]] = []
    for order_id, content in contents.items():
        year = now.astimezone(zone_of(content["time_zone"])).year
        prefix = f"{_PREFIX[kind]}{year}"
        if content.get("is_rehearsal"):
            # The view `real_invoices` leaves negative years out.
            year = -year
            prefix = _REHEARSAL_PREFIX + prefix
        if year not in last:
            last[year] = await (await connection.execute(_LAST, {"kind": kind, "year": year})).fetchone()
        series, nth = last[year]
        nth += 1
        last[year] = series, nth
        number = f"{prefix}-{series}-{nth}" if series else f"{prefix}-{nth}"
        numbered = {"number": number, "year": year, "series": series, "nth": nth}
        total = sum(item["amount"] for item in content["items"])
        stored = {**content, "has_local_numbers": True}
        rows.append(numbered | {"order_id": order_id, "total": total, "content": stored})
    await connection.execute(_INSERT, [kind, now, records(rows)])
    return [row["number"] for row in rows]


async def _newest_invoice(connection: Any, order_id: str) -> Invoice | None:
    return newest_invoice(map(_invoice, await (await connection.execute(_OF_ORDER, [order_id])).fetchall()))


def newest_invoice(documents: Iterable[Invoice]) -> Invoice | None:
    """The invoice that counts among an order's documents."""
    return next((each for each in reversed(list(documents)) if each.kind == "invoice"), None)


def _differ(one: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    return any(one[name] != other[name] for name in _PARTIES)


def _invoice(row: Sequence[Any]) -> Invoice:
    number, kind, order_id, issued_at, content = row
    return Invoice(number, kind, order_id, issued_at.astimezone(zone_of(content["time_zone"])), content)
