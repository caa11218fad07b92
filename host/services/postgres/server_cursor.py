"""Cursors on the server: a result that is larger than memory, fetched in parts."""

from typing import Final, Self

import psycopg
from psycopg import pq, sql
from psycopg.abc import Params, Query
from psycopg.rows import Row

from host.services.postgres.cursor import Cursor, RowFactory
from host.services.postgres.exchange import PGresult
from host.services.postgres.queries import Statement
from host.services.postgres.session import Session
from host.services.postgres.session_needs import HELD_CURSOR

ROWS_PER_FETCH: Final = 100
"""How many rows iteration fetches at once, unless `itersize` says."""

_IDLE = pq.TransactionStatus.IDLE
_INTRANS = pq.TransactionStatus.INTRANS


class ServerCursor(Cursor[Row]):
    """DECLARE … CURSOR, for use in a transaction (or `withhold`). Close it, or use it as a block."""

    def __init__(
        self,
        connection: Session,
        name: str,
        *,
        row_factory: RowFactory[Row],
        scrollable: bool | None = None,
        withhold: bool = False,
    ) -> None:
        super().__init__(connection, row_factory=row_factory)
        self.name = name
        self.scrollable = scrollable
        self.withhold = withhold
        self.itersize = ROWS_PER_FETCH
        self._is_declared = False
        self._rows: list[Row] = []

    async def close(self) -> None:
        """Close it on the server, too."""
        connection = self.connection
        if self._is_declared and not self.closed and not connection.closed:
            async with connection.lock:
                status = connection.pgconn.transaction_status
                # The end of its transaction has closed it, unless it was to be held.
                if status == _INTRANS or (status == _IDLE and self.withhold):
                    await connection.finish(lambda: connection.command(b"CLOSE " + self._identifier()))
        await super().close()

    async def execute(
        self, query: Query, params: Params | None = None, *, prepare: bool | None = None, binary: bool | None = None
    ) -> Self:
        """Declare the cursor for a query; `prepare` has no meaning here."""
        if binary is not None:
            self.format = pq.Format.BINARY if binary else pq.Format.TEXT
        connection = self.connection
        async with connection.lock:
            statement = self._begin(query, params)
            connection.admit(HELD_CURSOR if self.withhold else None)
            if self._is_declared:
                await connection.command(b"CLOSE " + self._identifier())
            scroll = {None: b"", True: b" SCROLL", False: b" NO SCROLL"}[self.scrollable]
            hold = b" WITH HOLD" if self.withhold else b""
            declare = b"DECLARE " + self._identifier() + scroll + b" CURSOR" + hold + b" FOR "
            await connection.perform(statement._replace(text=declare + statement.text), prepare=False, binary=False)
            self._is_declared = True
            self._rows.clear()
            # No rows yet, but the columns.
            self.take(await self._fetch(b"FORWARD 0"))
        return self

    async def fetchone(self) -> Row | None:
        """The next row, None after the last."""
        rows = await self._fetch_rows(b"FORWARD 1")
        return rows[0] if rows else None

    async def fetchmany(self, size: int = 0) -> list[Row]:
        """The next rows, at most `size`."""
        return await self._fetch_rows(b"FORWARD %d" % (size or self.arraysize))

    async def fetchall(self) -> list[Row]:
        """The rows that are left."""
        return await self._fetch_rows(b"FORWARD ALL")

    async def __anext__(self) -> Row:
        if not self._rows:
            self._rows = (await self._fetch_rows(b"FORWARD %d" % self.itersize))[::-1]
        if not self._rows:
            raise StopAsyncIteration
        return self._rows.pop()

    async def scroll(self, value: int, mode: str = "relative") -> None:
        """Move by `value` rows, or to that row (mode "absolute"); only a `scrollable` cursor goes back."""
        if mode not in ("relative", "absolute"):
            raise ValueError(f"mode is 'relative' or 'absolute', not {mode!r}")
        async with self.connection.lock:
            target = b"%s %d" % (mode.upper().encode(), value)
            await self.connection.command(b"MOVE " + target + b" FROM " + self._identifier())

    async def _fetch_rows(self, what: bytes) -> list[Row]:
        if self.closed:
            raise psycopg.InterfaceError("the cursor is closed")
        async with self.connection.lock:
            results = await self._fetch(what)
        self.take(results)
        return self._load(results[0], results[0].ntuples)

    async def _fetch(self, what: bytes) -> list[PGresult]:
        statement = Statement(b"FETCH " + what + b" FROM " + self._identifier())
        return await self.connection.perform(statement, prepare=False, binary=self.format == pq.Format.BINARY)

    def _identifier(self) -> bytes:
        return sql.Identifier(self.name).as_bytes(self.connection.adaptation)
