"""Cursors: a statement, its results, and the rows in them."""

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable
from types import SimpleNamespace, TracebackType
from typing import Any, Generic, Self

import psycopg
from psycopg import pq
from psycopg.abc import Params, Query, Transformer
from psycopg.adapt import AdaptersMap
from psycopg.copy import AsyncWriter
from psycopg.rows import Row, RowMaker

from host.services.postgres.adaptation import Adaptation
from host.services.postgres.copying import Copy
from host.services.postgres.exchange import PGresult, check, row_count
from host.services.postgres.queries import Statement, to_statement
from host.services.postgres.session import Session
from host.services.postgres.session_needs import session_need

RowFactory = Callable[[Any], RowMaker[Row]]
"""Makes, for a cursor with a result, the function that makes its rows: `psycopg.rows` has the usual ones."""

_BINARY, _TEXT = pq.Format.BINARY, pq.Format.TEXT
_ACTIVE = pq.TransactionStatus.ACTIVE
_TUPLES_OK = pq.ExecStatus.TUPLES_OK
_PART = frozenset({pq.ExecStatus.SINGLE_TUPLE, pq.ExecStatus.TUPLES_CHUNK})


class Cursor(Generic[Row]):
    """Runs statements and hands out their rows. Several cursors share one connection and take turns.

    Attributes:
        arraysize: how many rows `fetchmany` gives when it is not told.
        format: in which format the server sends values, unless `execute` says.
        pgresult: the result that rows are taken from.
    """

    # The name by which psycopg's row factories ask for it.
    _encoding = "utf-8"

    def __init__(self, connection: Session, *, row_factory: RowFactory[Row]) -> None:
        self.connection = connection
        self.arraysize = 1
        self.format = _TEXT
        self.closed = False
        self.pgresult: PGresult | None = None
        self._row_factory = row_factory
        self._adaptation = connection.adaptation
        self._transformer: Transformer | None = None
        self._make_row: RowMaker[Row] | None = None
        self._results: list[PGresult] = []
        self._index = 0
        self._position = 0
        self._rows_total: int | None = None

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        await self.close()

    async def close(self) -> None:
        """Forget the results; the cursor cannot be used any more."""
        self.take([])
        self.closed = True

    @property
    def adapters(self) -> AdaptersMap:
        """How this cursor's values are converted; other dumpers and loaders may be registered in it."""
        if self._adaptation is self.connection.adaptation:
            self._adaptation = Adaptation(self.connection.pgconn, self.connection.adaptation.adapters)
        return self._adaptation.adjustable()

    @property
    def row_factory(self) -> RowFactory[Row]:
        """The factory that builds rows; may be changed between fetches."""
        return self._row_factory

    @row_factory.setter
    def row_factory(self, value: RowFactory[Row]) -> None:
        self._row_factory = value
        self._make_row = None

    @property
    def description(self) -> list[psycopg.Column] | None:
        """The columns of the result, None when it has none."""
        result = self.pgresult
        # "SELECT" alone gives rows without columns.
        if result is None or not (result.nfields or result.status == _TUPLES_OK):
            return None
        source: Any = SimpleNamespace(pgresult=result, adapters=self._adaptation.adapters, _encoding="utf-8")
        return [psycopg.Column(source, n) for n in range(result.nfields)]

    @property
    def rowcount(self) -> int:
        """How many rows the statement found or changed, -1 when that has no meaning."""
        if self._rows_total is not None:
            return self._rows_total
        return -1 if self.pgresult is None else row_count(self.pgresult)

    @property
    def rownumber(self) -> int | None:
        """Which row comes next, from 0; None without rows."""
        return self._position if self.pgresult is not None and self.pgresult.status == _TUPLES_OK else None

    @property
    def statusmessage(self) -> str | None:
        """The tag of the command, as "INSERT 0 1"."""
        tag = self.pgresult.command_status if self.pgresult is not None else None
        return tag.decode() if tag else None

    async def execute(
        self, query: Query, params: Params | None = None, *, prepare: bool | None = None, binary: bool | None = None
    ) -> Self:
        """Run a statement. `prepare` says whether to prepare it, None decides by itself.

        Raises:
            psycopg.Error: the server refused it.
            ResponseTimeout: no answer within `response_timeout_s`.
        """
        async with self.connection.lock:
            await self.run(query, params, prepare=prepare, binary=binary)
        return self

    async def run(
        self, query: Query, params: Params | None = None, *, prepare: bool | None = None, binary: bool | None = None
    ) -> None:
        """Like `execute`, for callers that already hold the connection's lock."""
        statement = self._begin(query, params)
        connection = self.connection
        is_binary = (self.format if binary is None else binary) == _BINARY
        if connection.pipeline_block is not None:
            await connection.prepare_to_send()
            await connection.pipeline_block.send(self.take, statement, prepare=prepare is not False, binary=is_binary)
        else:
            self.take(await connection.perform(statement, prepare=prepare, binary=is_binary))
            connection.hand_out_notifications()

    async def executemany(self, query: Query, params_seq: Iterable[Params], *, returning: bool = False) -> None:
        """Run one statement for each of many parameters, all in one pipeline.

        `returning` keeps the results, which `nextset` and `results` walk through; without it `rowcount` is their sum.
        """
        connection = self.connection
        async with connection.lock:
            statements = [self._begin(query, params) for params in params_seq]
            results: list[PGresult] = []
            pipeline = connection.pipeline()
            await pipeline.enter()
            failed: BaseException | None = None
            try:
                await connection.prepare_to_send()
                for statement in statements:
                    await pipeline.send(results.extend, statement, prepare=True, binary=self.format == _BINARY)
                await pipeline.settle_all()
            except BaseException as error:
                failed = error
                raise
            finally:
                await pipeline.leave(failed)
        if returning:
            self.take(results)
        else:
            self.set_rowcount(sum(result.command_tuples or 0 for result in results))

    async def stream(
        self, query: Query, params: Params | None = None, *, binary: bool | None = None, size: int = 1
    ) -> AsyncGenerator[Row]:
        """Run a statement and yield its rows while the server still finds others, `size` in one message.

        Use `async with aclosing(cursor.stream(…))`: it keeps the connection until it is closed.
        """
        connection = self.connection
        pgconn = connection.pgconn
        if connection.pipeline_block is not None:
            raise psycopg.ProgrammingError("stream() has no place in a pipeline")
        async with connection.lock:
            statement = self._begin(query, params)
            await connection.prepare_to_send()
            connection.send_alone(statement, binary=(self.format if binary is None else binary) == _BINARY)
            connection.has_streamed = True
            if size == 1:
                pgconn.set_single_row_mode()
            else:
                pgconn.set_chunked_rows_mode(size)
            try:
                while (result := await connection.next_part()) is not None:
                    if result.status not in _PART:
                        check([result])
                        continue
                    self.take([result])
                    for n in range(result.ntuples):
                        self._position = n + 1
                        yield self._loading(result).load_row(n, self._row_maker())
            finally:
                if pgconn.transaction_status == _ACTIVE:
                    await connection.clean_up(connection.next_results)

    def copy(self, statement: Query, params: Params | None = None, *, writer: AsyncWriter | None = None) -> Copy:
        """COPY from or to the connection, as a block. Cancelled, nothing was copied in.

        `writer` takes the data instead of the server.

        Raises:
            psycopg.NotSupportedError: `writer` is an `AsyncQueuedLibpqWriter`, which starts an asyncio task.
        """
        return Copy(self, statement, params, writer)

    async def fetchone(self) -> Row | None:
        """The next row, None after the last."""
        result = await self._result_with_rows()
        if self._position >= result.ntuples:
            return None
        row = self._loading(result).load_row(self._position, self._row_maker())
        self._position += 1
        return row

    async def fetchmany(self, size: int = 0) -> list[Row]:
        """The next rows, at most `size`."""
        result = await self._result_with_rows()
        return self._load(result, min(self._position + (size or self.arraysize), result.ntuples))

    async def fetchall(self) -> list[Row]:
        """The rows that are left."""
        result = await self._result_with_rows()
        return self._load(result, result.ntuples)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Row:
        result = await self._result_with_rows()
        if self._position >= result.ntuples:
            raise StopAsyncIteration
        (row,) = self._load(result, self._position + 1)
        return row

    async def scroll(self, value: int, mode: str = "relative") -> None:
        """Move by `value` rows, or to that row (mode "absolute").

        Raises:
            IndexError: there is no such row; nothing moved.
        """
        result = await self._result_with_rows()
        if mode not in ("relative", "absolute"):
            raise ValueError(f"mode is 'relative' or 'absolute', not {mode!r}")
        position = value + (self._position if mode == "relative" else 0)
        if not 0 <= position < result.ntuples:
            raise IndexError(f"the result has no row {position}")
        self._position = position

    def nextset(self) -> bool | None:
        """Go to the next result of several; None when there is none."""
        if self._index + 1 >= len(self._results):
            return None
        self._select(self._index + 1)
        return True

    async def results(self) -> AsyncIterator[Self]:
        """The cursor with each of its results in turn."""
        while self.pgresult is not None:
            yield self
            if not self.nextset():
                return

    async def set_result(self, index: int) -> Self:
        """Go to a result by its number, from 0, or from the last with a negative one.

        Raises:
            IndexError: there is no such result.
        """
        count = len(self._results)
        if not -count <= index < count:
            raise IndexError(f"there are {count} results, and no number {index}")
        self._select(index % count)
        return self

    def take(self, results: list[PGresult]) -> None:
        """Hold these results from now on."""
        self._results = results
        self._rows_total = None
        if results:
            self._select(0)
        else:
            self.pgresult = None

    def set_rowcount(self, count: int) -> None:
        """Say how many rows there were where no result does: COPY."""
        self._rows_total = count

    def _begin(self, query: Query, params: Params | None) -> Statement:
        if self.closed:
            raise psycopg.InterfaceError("the cursor is closed")
        self.take([])
        statement = to_statement(query, params, self._adaptation)
        if self.connection.is_shared:
            self.connection.admit(session_need(statement))
        return statement

    def _select(self, index: int) -> None:
        self._index = index
        self.pgresult = self._results[index]
        # That of now: a change of the session's settings comes too late for this result.
        self._transformer = self._adaptation.transformer()
        self._position = 0
        self._make_row = None

    async def _result_with_rows(self) -> PGresult:
        """The current result, waited for in a pipeline.

        Raises:
            psycopg.ProgrammingError: it has no rows.
            psycopg.InterfaceError: the cursor is closed.
        """
        result = self.pgresult
        if result is None and self.connection.pipeline_block is not None:
            async with self.connection.lock:
                await self.connection.pipeline_block.deliver(self.take)
            result = self.pgresult
        if result is None:
            if self.closed:
                raise psycopg.InterfaceError("the cursor is closed")
            raise psycopg.ProgrammingError("there is no result to take rows from")
        if result.status != _TUPLES_OK:
            raise psycopg.ProgrammingError(f"the statement gives no rows ({self.statusmessage})")
        return result

    def _load(self, result: PGresult, end: int) -> list[Row]:
        rows = self._loading(result).load_rows(self._position, end, self._row_maker())
        self._position = end
        return rows

    def _loading(self, result: PGresult) -> Transformer:
        """The transformer for this result's values. Cursors share it, so each call sets the current result."""
        transformer = self._transformer
        if transformer is None or (self._adaptation.is_adjusted and self._position == 0):
            transformer = self._transformer = self._adaptation.transformer()
        if transformer.pgresult is not result:
            transformer.set_pgresult(result)
        return transformer

    def _row_maker(self) -> RowMaker[Row]:
        if self._make_row is None:
            self._make_row = self._row_factory(self)
        return self._make_row
