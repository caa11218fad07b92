"""`TrioConnection`: a connection to Postgres whose every wait is Trio's. No thread, and no asyncio loop.

It has the methods of psycopg's `AsyncConnection`, over psycopg's documented parts: `psycopg.pq` speaks to libpq, the
adapters convert values, and the errors, row factories and SQL builders are psycopg's own. `exchange` says what a
cancellation and a time-out leave behind.

Left out are two-phase commit (`tpc_*`; PREPARE TRANSACTION works as a statement), and `TypeInfo.fetch(connection)`,
which takes psycopg's own connections only: `TypeInfo(name, oid, array_oid)` is made of a row of `pg_type`.
"""

from collections.abc import AsyncGenerator, Callable
from dataclasses import replace
from math import inf
from types import TracebackType
from typing import Any, Generic, Self, cast

import psycopg
import trio
from psycopg import ConnectionInfo, IsolationLevel, Notify, pq
from psycopg.abc import Params, Query
from psycopg.adapt import AdaptersMap
from psycopg.conninfo import conninfo_to_dict
from psycopg.errors import Diagnostic, error_from_result
from psycopg.rows import Row, TupleRow, tuple_row

from host.services.postgres import connecting
from host.services.postgres.cursor import Cursor, RowFactory
from host.services.postgres.server_cursor import ServerCursor
from host.services.postgres.session import Session, to_notify
from host.services.postgres.session_needs import LISTEN
from host.services.postgres.transaction_mode import TransactionMode
from host.services.postgres.transactions import Transaction

_IDLE = pq.TransactionStatus.IDLE


class TrioConnection(Session, Generic[Row]):
    """A connection. Tasks that share it take turns.

    Use `async with aclosing(connection.notifies())`: an abandoned generator keeps the connection locked.

    Attributes:
        row_factory: makes the rows of new cursors, one of `psycopg.rows` for example.
    """

    def __init__(self, pgconn: pq.abc.PGconn, row_factory: RowFactory[Row] = cast(Any, tuple_row)) -> None:  # noqa: B008
        super().__init__(pgconn)
        self.row_factory = row_factory
        self._own_cursor: Cursor[TupleRow] | None = None
        self._notice_handlers: list[Callable[[Diagnostic], None]] = []

    @classmethod
    async def connect(
        cls,
        conninfo: str = "",
        *,
        autocommit: bool = False,
        prepare_threshold: int | None = 5,
        row_factory: RowFactory[Any] | None = None,
        **kwargs: str | int | None,
    ) -> Self:
        """Connect, trying each host and address in turn; `connect_timeout` (seconds) bounds each attempt.

        Cancelled, it leaves nothing open.

        Raises:
            psycopg.OperationalError: no attempt succeeded; the message has them all.
        """
        parameters = conninfo_to_dict(conninfo, **kwargs)
        # The server converts, also for a database that keeps text in another encoding.
        connection = cls(await connecting.connect({**parameters, "client_encoding": "UTF8"}))
        connection.mode = TransactionMode(autocommit=autocommit)
        connection.prepared.threshold = prepare_threshold
        if row_factory is not None:
            connection.row_factory = row_factory
        return connection

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        """Commit, or roll back after an error, and close."""
        try:
            if exc is None and not self.closed:
                await self.commit()
        finally:
            self.shut()

    async def close(self) -> None:
        """Close at once, without waiting. Tasks waiting on the connection get `psycopg.OperationalError`."""
        self.shut()

    def shut(self) -> None:
        """Synchronous version of `close`. Must be called in the Trio run that waits on the connection."""
        self._own_cursor = None
        self.adaptation.reset()
        super().shut()

    @property
    def info(self) -> ConnectionInfo:
        """Where it leads, as whom, and in which state it is."""
        return ConnectionInfo(self.pgconn)

    @property
    def adapters(self) -> AdaptersMap:
        """How values are converted; other dumpers and loaders may be registered in it."""
        return self.adaptation.adjustable()

    @property
    def connection(self) -> Self:
        """Itself: with `adapters` it makes the connection a `psycopg.abc.AdaptContext`."""
        return self

    @property
    def autocommit(self) -> bool:
        """Whether each statement outside a block is a transaction of its own; else the first one begins one."""
        return self.mode.autocommit

    @property
    def isolation_level(self) -> IsolationLevel | None:
        """The isolation level for subsequent transactions; None means the session default."""
        return self.mode.isolation_level

    @property
    def read_only(self) -> bool | None:
        """Whether the next transactions are; None is the session's default."""
        return self.mode.read_only

    @property
    def deferrable(self) -> bool | None:
        """Whether the next transactions are; None is the session's default."""
        return self.mode.deferrable

    async def set_autocommit(self, value: bool) -> None:
        """Change `autocommit`, outside a transaction."""
        await self._set_mode(autocommit=value)

    async def set_isolation_level(self, value: IsolationLevel | None) -> None:
        """Change `isolation_level`, outside a transaction."""
        await self._set_mode(isolation_level=None if value is None else IsolationLevel(value))

    async def set_read_only(self, value: bool | None) -> None:
        """Change `read_only`, outside a transaction."""
        await self._set_mode(read_only=value)

    async def set_deferrable(self, value: bool | None) -> None:
        """Change `deferrable`, outside a transaction."""
        await self._set_mode(deferrable=value)

    @property
    def prepare_threshold(self) -> int | None:
        """After how many runs a statement is prepared; None is never."""
        return self.prepared.threshold

    @prepare_threshold.setter
    def prepare_threshold(self, value: int | None) -> None:
        self.prepared.threshold = value

    @property
    def prepared_max(self) -> int:
        """How many statements are kept prepared."""
        return self.prepared.count_max

    @prepared_max.setter
    def prepared_max(self, value: int) -> None:
        self.prepared.count_max = value

    def cursor(
        self,
        name: str = "",
        *,
        binary: bool = False,
        row_factory: RowFactory[Any] | None = None,
        scrollable: bool | None = None,
        withhold: bool = False,
    ) -> Cursor[Any]:
        """A cursor; with a name, one on the server, whose rows are fetched in parts."""
        self.require_open()
        factory = row_factory or self.row_factory
        cursor: Cursor[Any]
        if name:
            cursor = ServerCursor(self, name, row_factory=factory, scrollable=scrollable, withhold=withhold)
        else:
            cursor = Cursor(self, row_factory=factory)
        if binary:
            cursor.format = pq.Format.BINARY
        return cursor

    async def execute(
        self, query: Query, params: Params | None = None, *, prepare: bool | None = None, binary: bool = False
    ) -> Cursor[Row]:
        """Run a statement; the cursor has its result. `prepare` says whether to prepare it, None decides by itself.

        Raises:
            psycopg.Error: the server refused it.
            ResponseTimeout: no answer within `response_timeout_s`.
        """
        cursor = Cursor(self, row_factory=self.row_factory)
        return await cursor.execute(query, params, prepare=prepare, binary=binary)

    async def run(self, query: Query, params: Params | None = None) -> Cursor[TupleRow]:
        """Execute for the sole holder of the connection: like `execute`, without the lock and with one cursor.

        The cursor is good until the next `run`.
        """
        if (cursor := self._own_cursor) is None:
            cursor = self._own_cursor = Cursor(self, row_factory=tuple_row)
        await cursor.run(query, params)
        return cursor

    def forget_result(self) -> None:
        """Free the memory of the last result; a cursor that holds one keeps it."""
        self._own_cursor = None
        self.adaptation.forget_result()

    async def commit(self) -> None:
        """Commit. A COMMIT that was sent is never cancelled, see `Transaction`."""
        async with self.lock:
            self._refuse_in_block("commit")
            await trio.lowlevel.checkpoint_if_cancelled()
            await self.sync()
            if self.pgconn.transaction_status != _IDLE:
                await self.send_commit()

    async def rollback(self) -> None:
        """Roll back, also under a cancelled scope; without an answer in `settle_timeout_s` the connection closes."""
        async with self.lock:
            self._refuse_in_block("rollback")
            if self.pipeline_block is not None:
                await self.pipeline_block.drop()
            if self.pgconn.transaction_status != _IDLE:
                await self.finish(lambda: self.command(b"ROLLBACK"))

    def transaction(self, savepoint_name: str | None = None, force_rollback: bool = False) -> Transaction:
        """A transaction block, or a savepoint inside one. See `Transaction` for cancellation behaviour."""
        return Transaction(self, savepoint_name, force_rollback)

    async def notifies(self, *, timeout: float | None = None, stop_after: int | None = None) -> AsyncGenerator[Notify]:
        """Yield notifications for `timeout` seconds (0: only pending ones) or until `stop_after` arrive."""
        self.admit(LISTEN)
        deadline = inf if timeout is None else trio.current_time() + timeout
        received = 0
        async with self.lock:
            while stop_after is None or received < stop_after:
                self.require_open()
                if (found := self.pgconn.notifies()) is not None:
                    received += 1
                    yield to_notify(found)
                    await self._socket.take_turns()
                elif not await self._wait_for_news(deadline):
                    return

    def add_notice_handler(self, callback: Callable[[Diagnostic], None]) -> None:
        """Call `callback` with each notice and warning of the server."""
        self._notice_handlers.append(callback)
        self.pgconn.notice_handler = self._hand_out_notice

    def remove_notice_handler(self, callback: Callable[[Diagnostic], None]) -> None:
        """Undo `add_notice_handler`."""
        self._notice_handlers.remove(callback)

    def forget_listeners(self) -> None:
        """Drop the handlers and any unread notifications."""
        self._notice_handlers.clear()
        self._notify_handlers.clear()
        while not self.closed and self.pgconn.notifies() is not None:
            pass

    def _hand_out_notice(self, result: pq.abc.PGresult) -> None:
        self.replication.note(result)
        diagnostic = error_from_result(result).diag
        for callback in self._notice_handlers:
            callback(diagnostic)

    async def _wait_for_news(self, deadline: float) -> bool:
        """Wait for unsolicited server messages. No query is pending, so cancellation needs no cleanup."""
        with trio.CancelScope(deadline=deadline):
            try:
                if not self._socket.is_readable():
                    await trio.lowlevel.wait_readable(self.fileno())
            except (trio.ClosedResourceError, OSError) as error:
                raise psycopg.OperationalError("the connection was closed by another task") from error
            self.pgconn.consume_input()
            return True
        return False

    def _refuse_in_block(self, what: str) -> None:
        if self.blocks:
            raise psycopg.ProgrammingError(f"{what}() has no place in a transaction block, whose end does it")

    async def _set_mode(self, **changes: Any) -> None:
        async with self.lock:
            if self.pgconn.transaction_status != _IDLE:
                raise psycopg.ProgrammingError(f"{', '.join(changes)} cannot be changed within a transaction")
            self.mode = replace(self.mode, **changes)
