"""Lets other tasks run while one task builds a long list. A short list costs no thread and no turn of the loop."""

from collections.abc import AsyncGenerator, Iterable
from time import perf_counter
from typing import Any, Final, TypeVar

import trio

from host.api import Postgres

_TURN_S: Final = 0.002
_ROWS_PER_TURN: Final = 2000
_NEXT_BY_DATE: Final = """
SELECT * FROM ({}) AS listed WHERE at >= %(at)s::timestamptz AND (at > %(at)s::timestamptz OR key > %(key)s)
 ORDER BY at, key LIMIT %(limit)s
"""
BY_INDEX: Final = """
SELECT set_config(name, 'off', true)
  FROM unnest(ARRAY['enable_seqscan', 'enable_hashjoin', 'enable_mergejoin', 'jit']) AS name
"""
"""Makes the rest of a transaction look its rows up, where the planner guesses wrong and would read whole tables."""
_Item = TypeVar("_Item")


async def paced(items: Iterable[_Item]) -> list[_Item]:
    """Like `list`, for an iterator that computes each item."""
    made, pause_at = [], perf_counter() + _TURN_S
    for item in items:
        made.append(item)
        if perf_counter() > pause_at:
            await trio.lowlevel.checkpoint()
            pause_at = perf_counter() + _TURN_S
    return made


async def fetch_paced(postgres: Postgres, sql: str, values: dict[str, Any], *, by_index: bool = False) -> list[Any]:
    """Like `fetch_all`, for a statement with very many rows."""
    rows: list[Any] = []
    async with postgres.transaction() as connection:
        if by_index:
            await connection.execute(BY_INDEX)
        cursor = await connection.execute(sql, values)
        while some := await cursor.fetchmany(_ROWS_PER_TURN):
            rows += some
            await trio.lowlevel.checkpoint()
    return rows


async def in_date_order(
    postgres: Postgres, sql: str, values: dict[str, Any], first_key: object = ""
) -> AsyncGenerator[list[Any]]:
    """The rows of a query, some thousands at a time, each by a statement of its own.

    The query's first two columns are named `at` and `key`, and are unique together.
    """
    after: dict[str, Any] = {"at": "-infinity", "key": first_key}
    while rows := await postgres.fetch_all(_NEXT_BY_DATE.format(sql), values | after | {"limit": _ROWS_PER_TURN}):
        yield rows
        if len(rows) < _ROWS_PER_TURN:
            break
        after = {"at": rows[-1][0], "key": rows[-1][1]}
