"""The log of requests in Postgres: `gateway.requests`."""

from collections.abc import Iterable, Mapping
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

import orjson
import trio

from plugins.gateway.core.labels import ERASED, Labels
from plugins.gateway.request_log.entries import COLUMNS, Logged, Search, logged_of

if TYPE_CHECKING:
    from host.api import Postgres

ROWS_PER_TURN: Final = 256
"""Rows that are encoded before streams get their turn. After an outage, 50,000 may wait."""
ERASED_PER_STATEMENT: Final = 5000
SLOW_MS: Final = 2000
"""The index `requests_by_duration` has only the requests that took at least so long."""
_TAGS: Final = COLUMNS.index("tags")
_LISTED: Final = ", ".join(name for name in COLUMNS if name not in ("prompt", "answer"))
_COPY: Final = f"COPY gateway.requests ({', '.join(COLUMNS)}) FROM STDIN (FORMAT csv, NULL 'null')"
_HAS_ID: Final = (
    "(provider_request_id <> '' AND provider_request_id = %({0})s "
    "OR attempts @> jsonb_build_array(jsonb_build_object('provider_request_id', %({0})s::text)))"
)
_CONDITIONS: Final[Mapping[str, str]] = {
    "key": "key = %(key)s",
    "team": "team = %(team)s",
    "customer": "customer <> '' AND customer = %(customer)s",
    "tag": "tags @> ARRAY[%(tag)s::text]",
    "provider_request_id": _HAS_ID.format("provider_request_id"),
    "duration_ms_min": "duration_ms >= %(duration_ms_min)s",
    "duration_ms_max": "duration_ms <= %(duration_ms_max)s",
    "model": "(strpos(lower(model), lower(%(model)s)) > 0 OR strpos(lower(target), lower(%(model)s)) > 0)",
    "text": "(strpos(lower(request_id), lower(%(text)s)) > 0 OR strpos(lower(prompt), lower(%(text)s)) > 0 "
    f"OR strpos(lower(answer), lower(%(text)s)) > 0 OR {_HAS_ID.format('text')})",
    "since": "at >= %(since)s",
    "until": "at < %(until)s",
    "before": "number < %(before)s",
}
_OUTCOMES: Final = {"answered": "status = 200", "left": "status = 499", "failed": "status NOT IN (200, 499)"}
_ERASE: Final = """
UPDATE gateway.requests SET {change}, prompt = NULL, answer = NULL, failures = NULL
 WHERE number = ANY(ARRAY(SELECT number FROM gateway.requests WHERE {condition} LIMIT %(limit)s))
"""
_DELETE_OLD: Final = """
DELETE FROM gateway.requests WHERE number = ANY(ARRAY(
    SELECT number FROM gateway.requests WHERE at < %s ORDER BY at LIMIT %s))
"""
_WITHOUT: Final = {
    "customer": "customer = %(erased)s",
    "tag": "tags = %(erased)s::text || array_remove(array_remove(tags, %(tag)s), %(erased)s)",
}


async def insert_rows(postgres: "Postgres", rows: Iterable[tuple[Any, ...]]) -> None:
    """Write rows with the values of `COLUMNS`, all or none."""
    lines, parts = map(_line, rows), list[bytes]()
    while part := b"\n".join(islice(lines, ROWS_PER_TURN)):
        parts.append(part + b"\n")
        await trio.lowlevel.checkpoint()
    async with postgres.transaction() as connection, connection.cursor().copy(_COPY) as copy:
        for part in parts:
            await copy.write(part)


async def fetch_some(postgres: "Postgres", search: Search) -> list[Logged]:
    """The matching entries, newest first, without their bodies."""
    given = {name: _storable(value) for name, value in search.model_dump(exclude_defaults=True).items()}
    conditions = [text for name, text in _CONDITIONS.items() if name in given]
    if search.outcome:
        conditions.append(_OUTCOMES[search.outcome])
    if (search.duration_ms_min or 0) >= SLOW_MS:
        conditions.append(f"duration_ms >= {SLOW_MS}")
    where = f"WHERE {' AND '.join(conditions)} " if conditions else ""
    query = f"SELECT number, {_LISTED} FROM gateway.requests {where}ORDER BY number DESC LIMIT %(limit)s"
    rows = await postgres.fetch_all(query, given | {"limit": search.limit})
    return [_logged(row, ["number", *_LISTED.split(", ")]) for row in rows]


async def fetch_one(postgres: "Postgres", number: int) -> Logged | None:
    """One request, whole."""
    row = await postgres.fetch_one(
        f"SELECT number, {', '.join(COLUMNS)} FROM gateway.requests WHERE number = %s", (number,)
    )
    return None if row is None else _logged(row, ["number", *COLUMNS])


async def delete_old(postgres: "Postgres", before: float) -> None:
    """Delete requests made earlier than `before` (Unix seconds)."""
    while await postgres.execute(_DELETE_OLD, (before, ERASED_PER_STATEMENT)) == ERASED_PER_STATEMENT:
        pass


async def erase_rows(postgres: "Postgres", erased: Labels) -> int:
    """Erase a customer or a tag, as `Noted.without` does. Returns how many requests had it."""
    column, name = ("customer", erased.customer) if erased.customer else ("tag", erased.tags[0])
    query = _ERASE.format(change=_WITHOUT[column], condition=_CONDITIONS[column])
    count = 0
    while changed := await postgres.execute(query, {column: name, "erased": ERASED, "limit": ERASED_PER_STATEMENT}):
        count += changed
    return count


def _line(row: tuple[Any, ...]) -> bytes:
    """A row as CSV. A JSON array without escapes is that already, and takes a quarter of the time of `write_row`."""
    if row[_TAGS] is not None:
        row = (*row[:_TAGS], _array(row[_TAGS]), *row[_TAGS + 1 :])
    line = orjson.dumps(row)[1:-1]
    return b",".join(map(_cell, row)) if b"\\" in line else line


def _array(texts: Iterable[str]) -> str:
    """An array as Postgres reads it."""
    escaped = (text.replace("\\", "\\\\").replace('"', '\\"') for text in texts)
    return '{"' + '","'.join(escaped) + '"}'


def _cell(value: Any) -> bytes:
    return b'"%b"' % _storable(value).replace('"', '""').encode() if isinstance(value, str) else orjson.dumps(value)


def _storable(value: Any) -> Any:
    """Clients choose some of the texts, and Postgres refuses a NUL."""
    return value.replace("\0", "\ufffd") if isinstance(value, str) else value


def _logged(row: Iterable[Any], names: list[str]) -> Logged:
    return logged_of(dict(zip(names, row, strict=True)))
