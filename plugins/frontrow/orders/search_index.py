"""Keeps the index by which staff find orders. It needs no extension and no locale of the database.

Triggers note each new or changed order in `search_due`. A host makes its keys a moment later, and so does a search.
"""

import hashlib
from collections.abc import Sequence
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.core.name_search import Search, keys_of
from plugins.frontrow.core.ticket_code import ISSUE_SHIFT, NUMBER_DIGITS
from plugins.frontrow.orders import buyers
from plugins.frontrow.pacing import fetch_paced, paced
from plugins.frontrow.seats.batcher import records

AT_ONCE_MAX: Final = 200
INTERVAL_S: Final = 2.0
_RUSH_STATEMENTS: Final = 10
"""If others send so many statements during one batch, the next batch waits."""
_RECENT_ORDERS: Final = 1000

LOCK: Final = "SELECT pg_advisory_xact_lock(hashtextextended('frontrow search keys', 0))"
"""Whoever holds it knows that nobody is about to store keys of older names."""
ERASE: Final = "DELETE FROM frontrow.search_keys WHERE order_id = ANY(%s::uuid[])"
ADDRESS_DIGEST: Final = "sha256(convert_to(lower({0}), 'UTF8'))"
_ADDRESS_KEY: Final = "'@' || encode(substr({0}, 1, 8), 'hex')"
WITH_ADDRESS: Final = f"""ARRAY(
    SELECT order_id FROM unnest({{0}}) AS digest, LATERAL (
           SELECT order_id FROM frontrow.search_keys
            WHERE keys @@ quote_literal({_ADDRESS_KEY.format("digest")})::tsquery OFFSET 0) AS found
    UNION ALL SELECT order_id FROM frontrow.search_due)"""
"""SQL for an array with all orders whose `ADDRESS_DIGEST` is in the array `{0}`, and a few others."""

_TEXT: Final = f"""concat_ws(' ', {buyers.SEARCHED},
       CASE WHEN known.buyer NOT LIKE '%% %%' AND known.buyer_name = '' THEN known.buyer END)"""
_LAST_DUE: Final = "SELECT max(position) FROM frontrow.search_due"
_FIRST_DUE: Final = "SELECT min(position) FROM frontrow.search_due"
_TAKE: Final = """
DELETE FROM frontrow.search_due
 WHERE position = ANY(ARRAY(SELECT position FROM frontrow.search_due ORDER BY position LIMIT %s))
RETURNING order_id::text
"""
# The digits are those of `ticket_code.number_of`. An order keeps the numbers of the tickets that it has lost.
_READ: Final = f"""
SELECT known.id::text, known.created_at::text, known.event_id, known.buyer, {_TEXT},
       {_ADDRESS_KEY.format(ADDRESS_DIGEST.format("known.buyer_email"))},
       (SELECT string_agg(left(encode(sha256(uuid_send(known.id) || int8send(place_id) || int2send(nth::int2)), 'hex'),
                               {NUMBER_DIGITS}), ' ')
          FROM (SELECT seat_id, 0 FROM frontrow.booking_seats WHERE booking_id = known.id
                UNION ALL
                SELECT unnest(known.seats), 0
                UNION ALL
                SELECT known.area_id, generate_series(1, known.quantity + cardinality(known.nths_given_back))
                UNION ALL
                SELECT (generate_series(1, issue)::bigint << {ISSUE_SHIFT}) + place_id, nth
                  FROM frontrow.reissued_tickets WHERE booking_id = known.id) AS ticket (place_id, nth))
  FROM unnest(%s::uuid[]) AS due (id), LATERAL (SELECT * FROM frontrow.orders WHERE id = due.id OFFSET 0) AS known
"""
_STORE: Final = """
INSERT INTO frontrow.search_keys (order_id, created_at, keys)
SELECT id, created_at, array_to_tsvector(string_to_array(keys, ' '))
  FROM json_to_recordset(%s::json) AS made (id uuid, created_at timestamptz, keys text)
"""
# Words that most orders have fill the page from the newest ones. For these, the index would return the whole table.
_CANDIDATES: Final = f"""
WITH recent AS MATERIALIZED (
    SELECT * FROM (SELECT * FROM frontrow.search_keys ORDER BY created_at DESC, order_id LIMIT %(recent)s) AS newest
     WHERE keys @@ %(keys)s::tsquery LIMIT %(limit)s
), indexed AS MATERIALIZED (
    SELECT order_id, created_at FROM frontrow.search_keys
     WHERE keys @@ %(keys)s::tsquery AND (SELECT count(*) FROM recent) < %(limit)s
), found AS (
    SELECT order_id, created_at FROM recent UNION TABLE indexed ORDER BY created_at DESC, order_id LIMIT %(limit)s
)
SELECT order_id::text, text,
       (SELECT keys FROM frontrow.search_keys WHERE order_id = found.order_id) @@ %(exact)s::tsquery
  FROM found LEFT JOIN LATERAL (
       SELECT {_TEXT} AS text FROM frontrow.orders AS known WHERE id = order_id OFFSET 0) AS known ON true
 ORDER BY created_at DESC, order_id
"""


class SearchIndex:
    """Any number of tasks and hosts may use it at once."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def index_due(self) -> int:
        """Make the keys of the next orders. Returns how many, or 0 during a rush, so that buyers go first."""
        before = self._postgres.statistics().acquired_total
        count = await self._index_some()
        others = self._postgres.statistics().acquired_total - before
        return count if others < _RUSH_STATEMENTS else 0

    async def newest(self, search: Search, buyer: str, number: str, event_id: int | None, count: int) -> list[str]:
        """The ids of the newest orders that have the names of `search`, this buyer, or a ticket with this number."""
        await self._catch_up()
        exact = f"'{_buyer_key(buyer)}' | '{_ticket_key(number)}'"
        keys = " | ".join(filter(None, (exact, search.keys())))
        if event_id is not None:
            keys = f"'{_event_key(event_id)}' & ({keys})"
        values = {"keys": keys, "exact": exact, "recent": _RECENT_ORDERS if event_id is None else 0}
        limit = count
        while True:
            rows = await fetch_paced(self._postgres, _CANDIDATES, values | {"limit": limit}, by_index=True)
            verdicts = await paced(is_exact or search.finds(text or "") for _, text, is_exact in rows)
            found = [row[0] for row, is_found in zip(rows, verdicts, strict=True) if is_found]
            if len(found) >= count or len(rows) < limit:
                return found[:count]
            limit *= 4

    async def _catch_up(self) -> None:
        """Index all orders that have changed before this call."""
        last = await self._postgres.fetch_value(_LAST_DUE)
        while last and (await self._postgres.fetch_value(_FIRST_DUE) or last + 1) <= last:
            await self._index_some()

    async def _index_some(self) -> int:
        async with self._postgres.transaction() as connection:
            await connection.execute(LOCK)
            taken = await (await connection.execute(_TAKE, [AT_ONCE_MAX])).fetchall()
            if order_ids := list({order_id for (order_id,) in taken}):
                rows = await (await connection.execute(_READ, [order_ids])).fetchall()
                entries = await paced(map(_entry, rows))
                await connection.execute(ERASE, [order_ids])
                await connection.execute(_STORE, [records(entries)])
        return len(taken)


def _entry(row: Sequence[Any]) -> dict[str, str]:
    order_id, created_at, event_id, buyer, text, address_key, numbers = row
    keys = keys_of(text) | {address_key, _event_key(event_id), _buyer_key(buyer)}
    keys.update(map(_ticket_key, (numbers or "").split()))
    return {"id": order_id, "created_at": created_at, "keys": " ".join(keys)}


def _event_key(event_id: int) -> str:
    return f"/{event_id}"


def _buyer_key(buyer: str) -> str:
    return "=" + hashlib.sha256(buyer.encode()).hexdigest()[:16]


def _ticket_key(number: str) -> str:
    return f"+{number}"
