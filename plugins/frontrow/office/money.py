"""Reports the revenue of an event or a period by payment method, tax rate and category.

It reads the records of the sold places, and the refunds. The view `journal_orders` says which orders count.
"""

import json
from collections import defaultdict
from collections.abc import AsyncGenerator, Iterable
from contextlib import aclosing
from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.core.desk import EXCHANGE, IMPORTED, WITHOUT_PROVIDER
from plugins.frontrow.core.items import Item, items_from_json
from plugins.frontrow.office.journal import Entry, Part, entries_of, parts_of
from plugins.frontrow.orders.invoices import Invoice, Invoices
from plugins.frontrow.orders.refund_ledger import refunds_of
from plugins.frontrow.pacing import in_date_order, paced
from plugins.frontrow.sale.order_lines import lines_of
from plugins.frontrow.sale.performances import zone_of

PAGE: Final = 500
"""About so many places are read at once."""

# Orders that were paid and never changed have equal sums if they agree in all of this. Near the ends of the period, the
# quarter of an hour decides the local date.
_PAID_S: Final = "split_part(split_part(steps, 'captured@', 2), ' ', 1)::bigint / 1000"
_LIKENESS: Final = f"""
CASE WHEN state = 'confirmed' AND refunded = 0 AND steps LIKE '%%captured@%%' AND changed IS NULL
THEN (event_id, method, currency, captured,
      CASE WHEN to_timestamp({_PAID_S}) NOT BETWEEN %(first)s::date + 2 AND %(last)s::date - 1 THEN {_PAID_S} / 900 END,
      ARRAY(SELECT (tax_rate, price) FROM frontrow.paid_places WHERE order_id = known.id))::text
ELSE id::text END"""
# A day more on both sides: the date depends on the zone.
_IS_LISTED: Final = """(known.captured > 0 OR known.state = 'confirmed')
       AND (known.steps LIKE '%%confirmed@%%' OR known.method NOT IN ('cash', 'terminal'))
       AND (%(first)s::date IS NULL OR known.changed_at > %(first)s::date - 1)
       AND known.created_at < coalesce(%(last)s::date + 2, 'infinity')"""
_OF_EVENT: Final = "AND known.event_id = %(event)s"
# Each page has its orders, and how many orders each stands for.
_FOLDED_PAGES: Final = f"""
SELECT json_object_agg(id, times)::text FROM (
    SELECT min(id::text) AS id, count(*) AS times,
           sum(max(cardinality(seats) + quantity)) OVER (ORDER BY min(id::text)) / {PAGE} AS page
      FROM frontrow.journal_orders AS known
      LEFT JOIN (SELECT order_id FROM frontrow.refunds UNION SELECT order_id FROM frontrow.exchanges
                 UNION SELECT order_id FROM frontrow.invoices WHERE kind = 'credit_note') AS changed ON order_id = id
     WHERE {_IS_LISTED} {{}} GROUP BY {_LIKENESS}
) AS alike GROUP BY page ORDER BY page
"""
_SIZES: Final = f"""
SELECT created_at AS at, id::text AS key, cardinality(seats) + quantity FROM frontrow.journal_orders AS known
 WHERE {_IS_LISTED} {{}}
"""
_ORDERS: Final = """
SELECT known.id::text, known.event_id, event.name, coalesce(performance.time_zone, 'UTC'), performance.starts_at,
       coalesce(nullif(known.buyer_name, ''), CASE WHEN known.buyer NOT LIKE '%% %%' THEN known.buyer END, ''),
       known.method, known.currency, known.captured, known.refunded, known.steps
  FROM frontrow.orders AS known JOIN frontrow.events AS event ON event.id = known.event_id
  LEFT JOIN frontrow.performances AS performance ON performance.event_id = known.event_id
 WHERE known.id = ANY(%s::uuid[]) ORDER BY known.id
"""
# A reservation may have had several invoices before it was paid. The last of them counts, unless it expired.
_FIRST_INVOICES: Final = """
SELECT DISTINCT ON (order_id) order_id::text, number, content -> 'items' FROM frontrow.invoices
 WHERE order_id = ANY(%s::uuid[]) AND kind = 'invoice'
   AND NOT (content ? 'due_by' AND (SELECT steps FROM frontrow.orders WHERE id = order_id) LIKE '%%expired@%%')
 ORDER BY order_id, CASE WHEN content ? 'due_by' THEN -position ELSE position END
"""
_SOLD: Final = """
SELECT order_id::text, sum(price)::bigint, tax_rate FROM frontrow.paid_places WHERE order_id = ANY(%s::uuid[])
 GROUP BY order_id, tax_rate
"""
_CATEGORIES: Final = f"""
SELECT concat_ws(', ', nullif(tier_name, ''), nullif(reduction, '')) AS name, place.price, count(*),
       sum(place.price)::bigint, method = '{IMPORTED}' AS is_imported
  FROM frontrow.journal_orders AS known JOIN frontrow.current_places AS place ON order_id = known.id
 WHERE event_id = %s AND state = 'confirmed' GROUP BY name, place.price, is_imported
"""
_CARRIED: Final = "SELECT order_id::text, carried FROM frontrow.exchanges WHERE order_id = ANY(%s::uuid[])"
BY_HAND: Final = "by_hand"
"""The method of a refund for an online payment that the office paid back itself."""


@dataclass(frozen=True, slots=True)
class JournalRow:
    """An entry with the words that an accountant needs. `at` and `starts_at` are times of the place."""

    at: datetime
    entry: Entry
    event_id: int
    event: str
    starts_at: datetime | None
    buyer: str
    places: str
    method: str
    currency: str
    document: str = ""
    times: int = 1


@dataclass(slots=True)
class Sums:
    """Sums of entries. `refunded` counts up from 0. Money that an exchange moves changes only `paid`."""

    paid: int = 0
    refunded: int = 0
    tax: int = 0

    @property
    def balance(self) -> int:
        return self.paid - self.refunded

    @property
    def net(self) -> int:
        return self.balance - self.tax

    def add(self, entry: Entry, times: int = 1) -> None:
        """Count an entry."""
        if entry.is_correction or entry.is_moved or (entry.gross > 0 and not entry.is_refund):
            self.paid += entry.gross * times
        else:
            self.refunded -= entry.gross * times
        self.tax += entry.tax * times


@dataclass(slots=True)
class Summary:
    """The sums of one currency. `categories` has the places that are sold now, and what they cost, by name."""

    currency: str
    total: Sums = field(default_factory=Sums)
    methods: dict[str, Sums] = field(default_factory=lambda: defaultdict(Sums))
    taxes: dict[Decimal, Sums] = field(default_factory=lambda: defaultdict(Sums))
    events: dict[tuple[int, str, datetime | None], Sums] = field(default_factory=lambda: defaultdict(Sums))


@dataclass(frozen=True, slots=True)
class Category:
    """The current sales of one category at one price."""

    name: str
    price: int
    places: int
    sum: int
    is_imported: bool = False


async def journal(
    postgres: Postgres,
    *,
    event_id: int | None = None,
    first: date | None = None,
    last: date | None = None,
    folded: bool = False,
) -> AsyncGenerator[list[JournalRow]]:
    """All entries of an event, or of the days from `first` to `last` as the calendars of the places have them.

    It reads one `PAGE` at a time. For sums, a `folded` journal has equal payments once, with their `times`.
    """
    values = {"event": event_id, "first": first, "last": last}
    pages = (_folded_pages if folded else _pages)(postgres, "" if event_id is None else _OF_EVENT, values)
    async with aclosing(pages):
        async for counts in pages:
            booked = await _rows_of(postgres, counts)
            yield [each for each in booked if (first or date.min) <= each.at.date() <= (last or date.max)]


async def _folded_pages(postgres: Postgres, condition: str, values: dict[str, Any]) -> AsyncGenerator[dict[str, int]]:
    for (page,) in await postgres.fetch_all(_FOLDED_PAGES.format(condition), values):
        yield json.loads(page)


async def _pages(postgres: Postgres, condition: str, values: dict[str, Any]) -> AsyncGenerator[dict[str, int]]:
    page: dict[str, int] = {}
    places = 0
    async with aclosing(in_date_order(postgres, _SIZES.format(condition), values)) as looks:
        async for rows in looks:
            for _, order_id, size in rows:
                page[order_id] = 1
                places += size or 1
                if places >= PAGE:
                    yield page
                    page = {}
                    places = 0
    if page:
        yield page


async def _rows_of(postgres: Postgres, counts: dict[str, int]) -> list[JournalRow]:
    """All entries of some orders. `counts` says how many orders each stands for."""
    rows = await postgres.fetch_all(_ORDERS, [ids := list(counts)])
    lines = await lines_of(postgres, ids)
    sold: dict[str, list[Part]] = defaultdict(list)
    for order_id, amount, tax_rate in await postgres.fetch_all(_SOLD, [ids]):
        sold[order_id].append(Part(amount, tax_rate))
    parts: dict[str, list[Part]] = defaultdict(list)
    for refund in await refunds_of(postgres, ids):
        parts[refund.order_id] += parts_of(refund)
    invoices: dict[str, str] = {}
    invoiced: dict[str, tuple[Item, ...]] = {}
    for order_id, number, items in await postgres.fetch_all(_FIRST_INVOICES, [ids]):
        invoices[order_id] = number
        invoiced[order_id] = items_from_json(items)
    carried: dict[str, int] = dict(await postgres.fetch_all(_CARRIED, [ids]))
    corrections: dict[str, list[Invoice]] = defaultdict(list)
    for document in await Invoices(postgres).rate_corrections(ids):
        corrections[document.order_id].append(document)

    def booked() -> Iterable[JournalRow]:
        for order_id, of_event, event, zone_name, starts_at, buyer, method, currency, *money in rows:
            zone, (captured, refunded, steps) = zone_of(zone_name), money
            kept = [Part(line.price, line.tax_rate, places=line.places) for line in lines.get(order_id, ())]
            changes = parts[order_id], corrections[order_id], carried.get(order_id, 0), invoiced.get(order_id, ())
            for entry in entries_of(order_id, captured, refunded, steps, sold[order_id], kept, *changes):
                at = entry.at.astimezone(zone)
                starts = starts_at and starts_at.astimezone(zone)
                way = BY_HAND if entry.by_hand and method not in WITHOUT_PROVIDER else entry.paid_by or method
                about = of_event, event, starts, buyer, entry.places, EXCHANGE if entry.is_moved else way, currency
                # An order that stands for others may have got a refund just now, which counts once.
                if entry.is_refund or entry.is_correction:
                    yield JournalRow(at, entry, *about, entry.document)
                else:
                    yield JournalRow(at, entry, *about, invoices.get(order_id, ""), counts[order_id])

    return await paced(booked())


def summaries(booked: Iterable[JournalRow]) -> dict[str, Summary]:
    """The sums by currency."""
    found: dict[str, Summary] = {}
    add_to(found, booked)
    return found


def add_to(found: dict[str, Summary], booked: Iterable[JournalRow]) -> None:
    """Count more entries."""
    for each in booked:
        summary = found.setdefault(each.currency, Summary(each.currency))
        event = (each.event_id, each.event, each.starts_at)
        sums = (summary.total, summary.methods[each.method], summary.taxes[each.entry.tax_rate], summary.events[event])
        for one in sums:
            one.add(each.entry, each.times)


async def categories(postgres: Postgres, event_id: int) -> list[Category]:
    """An event's current sales, including free tickets, highest price first."""
    found = [Category(*row) for row in await postgres.fetch_all(_CATEGORIES, [event_id])]
    return sorted(found, key=lambda each: (-each.price, each.is_imported, each.name))
