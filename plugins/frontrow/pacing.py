"""Lets other tasks run while one task builds a long list. A short list costs no thread and no turn of the loop."""

from collections.abc import Iterable
from time import perf_counter
from typing import Any, Final, TypeVar

import trio

from host.api import Postgres

_TURN_S: Final = 0.002
_ROWS_PER_TURN: Final = 2000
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


async def fetch_paced(postgres: Postgres, sql: str, values: dict[str, Any]) -> list[Any]:
    """Like `fetch_all`, for a statement with very many rows."""
    rows: list[Any] = []
    async with postgres.transaction() as connection:
        cursor = await connection.execute(sql, values)
        while some := await cursor.fetchmany(_ROWS_PER_TURN):
            rows += some
            await trio.lowlevel.checkpoint()
    return rows
