"""The prices of a performance: its categories, their reductions, and which rows and areas belong to which.

A correction counts for new orders. What was ordered keeps the price that it was ordered at.
"""

import re
import unicodedata
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final

from host.api import HostError, Postgres
from plugins.frontrow.core.money import decimals_of
from plugins.frontrow.office.repeats import COPY
from plugins.frontrow.orders.checks import LACKS_RATE
from plugins.frontrow.sale.venues import REDUCTION_CODES, REDUCTION_LIMITS, Venues
from plugins.frontrow.trail import log_action

TIERS_MAX: Final = 100
REDUCTIONS_MAX: Final = 20
_CODE_CHARS: Final = 30

# Locks the event: whoever changes its prices at the same time waits.
_REVISE: Final = """
UPDATE frontrow.events SET revision = revision + 1, currency = coalesce(%s, currency) WHERE id = %s AND is_public
"""
_TIERS: Final = f"""
SELECT code, name, price, tax_rate,
       (SELECT count(*) FROM frontrow.seats JOIN frontrow.places ON seat_id = seats.id
         WHERE seats.event_id = tier.event_id AND places.tier = tier.code)
     + (SELECT coalesce(sum(capacity), 0) FROM frontrow.areas
         WHERE areas.event_id = tier.event_id AND areas.tier = tier.code), NOT {LACKS_RATE}
  FROM frontrow.tiers AS tier WHERE event_id = %s ORDER BY price DESC, code
"""
_ENTERED: Final = "name, price, tax_rate, has_tax_rate"
_SAVE: Final = f"UPDATE frontrow.tiers SET ({_ENTERED}) = (%s, %s, %s, %s) WHERE event_id = %s AND code = %s"
_ADD: Final = f"INSERT INTO frontrow.tiers (event_id, code, {_ENTERED}) VALUES (%s, %s, %s, %s, %s, %s)"
_REMOVE: Final = """
DELETE FROM frontrow.tiers AS tier WHERE event_id = %(event)s AND code = %(code)s
   AND NOT EXISTS (SELECT FROM frontrow.areas WHERE event_id = tier.event_id AND areas.tier = tier.code)
   AND NOT EXISTS (SELECT FROM frontrow.seats JOIN frontrow.places ON seat_id = seats.id
                    WHERE seats.event_id = tier.event_id AND places.tier = tier.code)
"""
_REDUCTIONS: Final = "SELECT name, tier, price FROM frontrow.reductions WHERE event_id = %s ORDER BY name"
_REMOVE_REDUCTIONS: Final = "DELETE FROM frontrow.reductions WHERE event_id = %s AND name = ANY(%s)"
_ADD_REDUCTION: Final = """
INSERT INTO frontrow.reductions (event_id, tier, name, code, price, per_order_max)
SELECT event_id, code, %s, %s, reduced.price, %s::int
  FROM frontrow.tiers JOIN unnest(%s::text[], %s::bigint[]) AS reduced (code, price) USING (code) WHERE event_id = %s
"""
_CURRENCY: Final = "SELECT coalesce(currency, 'EUR') FROM frontrow.events WHERE id = %s FOR NO KEY UPDATE"
_SHIFT_DECIMALS: Final = "UPDATE frontrow.reductions SET price = trunc(price * 10.0 ^ %s) WHERE event_id = %s"
_HAS_ORDERS: Final = "SELECT EXISTS (SELECT FROM frontrow.orders WHERE event_id = %s)"
_SECTIONS: Final = """
SELECT section, array_agg(DISTINCT row_label) FROM frontrow.seats JOIN frontrow.places ON seat_id = seats.id
 WHERE event_id = %s GROUP BY section ORDER BY min(position)
"""
_ROW_CATEGORIES: Final = """
SELECT 'section', section, row_label, array_agg(DISTINCT tier ORDER BY tier)
  FROM frontrow.seats JOIN frontrow.places ON seat_id = seats.id WHERE event_id = %(event)s GROUP BY section, row_label
UNION ALL SELECT 'area', name, '', ARRAY[tier] FROM frontrow.areas WHERE event_id = %(event)s
"""
_AREAS: Final = "SELECT name FROM frontrow.areas WHERE event_id = %s ORDER BY id"
_MOVE_SEATS: Final = """
UPDATE frontrow.places SET tier = %(tier)s FROM frontrow.seats
 WHERE seats.id = seat_id AND event_id = %(event)s AND section = %(section)s
   AND (%(rows)s::text[] = '{}' OR row_label = ANY(%(rows)s::text[])) AND tier <> %(tier)s
"""
_MOVE_AREA: Final = "UPDATE frontrow.areas SET tier = %s WHERE event_id = %s AND name = %s AND tier <> %s"


class InvalidPrices(HostError):
    """This cannot be done to the prices."""


@dataclass(frozen=True, slots=True)
class Tier:
    """A category. `price` is in the currency's smallest unit; `tax_rate` in per cent, and contained in the price."""

    code: str
    name: str
    price: int
    tax_rate: Decimal
    places: int = 0
    has_tax_rate: bool = True


@dataclass(frozen=True, slots=True)
class RowCategories:
    """The codes of a row's categories. `kind` is "section", or "area" for a standing area, which has no `label`."""

    kind: str
    place: str
    label: str
    codes: list[str]

    @property
    def key(self) -> str:
        return f"{self.kind}:{self.place}/{self.label}"


class Prices:
    """Any number of organisers may work at once. The last correction counts, so forms use `Programme.editing`."""

    def __init__(self, postgres: Postgres, venues: Venues) -> None:
        self._postgres = postgres
        self._venues = venues

    async def tiers(self, event_id: int) -> list[Tier]:
        """The categories of a performance, the highest price first."""
        return [Tier(*row) for row in await self._postgres.fetch_all(_TIERS, [event_id])]

    async def has_orders(self, event_id: int) -> bool:
        """Whether anybody has ordered anything: then the currency stays."""
        return bool(await self._postgres.fetch_value(_HAS_ORDERS, [event_id]))

    async def sections(self, event_id: int) -> list[tuple[str, list[str]]]:
        """The sections with the labels of their rows, in the order of the plan."""
        rows = await self._postgres.fetch_all(_SECTIONS, [event_id])
        return [(section, sorted(labels, key=lambda label: (len(label), label))) for section, labels in rows]

    async def row_categories(self, event_id: int) -> list[RowCategories]:
        return [RowCategories(*row) for row in await self._postgres.fetch_all(_ROW_CATEGORIES, {"event": event_id})]

    async def areas(self, event_id: int) -> list[str]:
        """The names of the standing areas."""
        return [row[0] for row in await self._postgres.fetch_all(_AREAS, [event_id])]

    async def save(self, event_id: int, currency: str, tiers: Sequence[Tier], actor: str) -> None:
        """Save names, prices and taxes of categories. The currency stays once anything was ordered."""
        kept = None if await self.has_orders(event_id) else currency
        async with self._postgres.transaction() as connection:
            # Reduced prices keep their number in another currency, as the typed prices do.
            (before,) = await (await connection.execute(_CURRENCY, [event_id])).fetchone() or (currency,)
            if shift := decimals_of(kept or before) - decimals_of(before):
                await connection.execute(_SHIFT_DECIMALS, [shift, event_id])
            await connection.execute(_REVISE, [kept, event_id])
            for tier in tiers:
                entered = tier.name, tier.price, tier.tax_rate, tier.has_tax_rate
                await connection.execute(_SAVE, [*entered, event_id, tier.code])
            prices = {tier.code: tier.price for tier in tiers}
            await log_action(connection, actor, "prices", event_id, {"prices": prices, "currency": currency})
        self._venues.forget(event_id)

    async def add(self, event_id: int, tier: Tier, actor: str) -> str:
        """Add a category without seats; its code, which is made from its name.

        Raises:
            InvalidPrices: there are `TIERS_MAX` already.
        """
        async with self._postgres.transaction() as connection:
            await connection.execute(_REVISE, [None, event_id])
            codes = {row[0] for row in await (await connection.execute(_TIERS, [event_id])).fetchall()}
            if len(codes) >= TIERS_MAX:
                raise InvalidPrices(f"a performance has at most {TIERS_MAX} categories")
            code = code_of(tier.name, codes)
            await connection.execute(_ADD, [event_id, code, tier.name, tier.price, tier.tax_rate, tier.has_tax_rate])
            await log_action(connection, actor, "prices", event_id, {"added": code, "price": tier.price})
        self._venues.forget(event_id)
        return code

    async def remove(self, event_id: int, code: str, actor: str) -> bool:
        """Remove a category that has no places; whether it is gone."""
        async with self._postgres.transaction() as connection:
            await connection.execute(_REVISE, [None, event_id])
            removed = (await connection.execute(_REMOVE, {"event": event_id, "code": code})).rowcount
            if removed:
                await log_action(connection, actor, "prices", event_id, {"removed": code})
        self._venues.forget(event_id)
        return removed == 1

    async def reductions(self, event_id: int) -> dict[str, dict[str, int]]:
        """The reduced prices by name, then by the code of each category that offers them."""
        found: dict[str, dict[str, int]] = {}
        for name, code, price in await self._postgres.fetch_all(_REDUCTIONS, [event_id]):
            found.setdefault(name, {})[code] = price
        return found

    async def reduction_limits(self, event_id: int) -> dict[str, int]:
        """The `per_order_max` of the reductions that have one, by name."""
        return dict(await self._postgres.fetch_all(REDUCTION_LIMITS, [event_id]))

    async def set_reduction(
        self,
        event_id: int,
        name: str,
        prices: Mapping[str, int],
        actor: str,
        *,
        replaces: str = "",
        per_order_max: int | None = None,
    ) -> None:
        """Set a reduction's prices by category code. No prices remove it. `replaces` is its name before a renaming.

        Names that differ only in case are the same reduction. `per_order_max` limits the places of an online
        order that have it; with 0, only the desk sells it.

        Raises:
            InvalidPrices: there are `REDUCTIONS_MAX` others.
        """
        async with self._postgres.transaction() as connection:
            await connection.execute(_REVISE, [None, event_id])
            known = dict(await (await connection.execute(REDUCTION_CODES, [event_id])).fetchall())
            replaced = [each for each in known if each == replaces or each.casefold() == name.casefold()]
            if prices and len(known) - len(replaced) >= REDUCTIONS_MAX:
                raise InvalidPrices(f"a performance has at most {REDUCTIONS_MAX} reductions")
            kept = [known[each] for each in (replaces, *replaced) if each in known]
            code = kept[0] if kept else _unused(name, known.values())
            await connection.execute(_REMOVE_REDUCTIONS, [event_id, replaced])
            await connection.execute(
                _ADD_REDUCTION, [name, code, per_order_max, list(prices), list(prices.values()), event_id]
            )
            detail = {"reduction": name, "prices": dict(prices), "per_order_max": per_order_max}
            await log_action(connection, actor, "prices", event_id, detail)
        self._venues.forget(event_id)

    async def assign(self, event_id: int, section: str, rows: Sequence[str], code: str, actor: str) -> int:
        """Put rows of a section into a category, all of them when none is named; how many seats changed."""
        values = {"event": event_id, "section": section, "rows": list(rows), "tier": code}
        return await self._assign(event_id, code, _MOVE_SEATS, values, {"section": section, "rows": list(rows)}, actor)

    async def assign_area(self, event_id: int, area: str, code: str, actor: str) -> int:
        """Put a standing area into a category; 1 when it was in another one."""
        return await self._assign(event_id, code, _MOVE_AREA, [code, event_id, area, code], {"area": area}, actor)

    async def _assign(self, event_id: int, code: str, sql: str, values: Any, what: dict[str, Any], actor: str) -> int:
        async with self._postgres.transaction() as connection:
            await connection.execute(_REVISE, [None, event_id])
            rows = await (await connection.execute(_TIERS, [event_id])).fetchall()
            if code not in {row[0] for row in rows}:
                raise InvalidPrices("there is no such category")
            changed = (await connection.execute(sql, values)).rowcount
            await log_action(connection, actor, "prices", event_id, what | {"category": code})
        self._venues.forget(event_id)
        return changed

    async def copy(self, from_event: int, to_event: int) -> None:
        """Give a performance in the same venue the categories, prices and kept-back seats of another one."""
        async with self._postgres.transaction() as connection:
            for sql in COPY:
                await connection.execute(sql, {"from": from_event, "to": to_event})
        self._venues.forget(to_event)


def code_of(name: str, taken: set[str]) -> str:
    """A code for a category's name that no other has: "1ʳᵉ catégorie" is "1re-categorie"."""
    ascii_name = unicodedata.normalize("NFKD", name).encode("ascii", "ignore").decode().lower()
    base = re.sub(r"[^a-z0-9]+", "-", ascii_name).strip("-")[:_CODE_CHARS].strip("-") or "category"
    return _unused(base, taken)


def _unused(base: str, taken: Collection[str]) -> str:
    return next(code for code in (base, *(f"{base}-{n}" for n in range(2, len(taken) + 3))) if code not in taken)
