"""Transaction blocks on a `TrioConnection`, made safe to cancel."""

from functools import partial
from types import TracebackType
from typing import Any, Self, cast

import psycopg
import trio
from psycopg import pq, sql

from host.services.postgres.session import Session

_IDLE = pq.TransactionStatus.IDLE
_INERROR = pq.TransactionStatus.INERROR


class Transaction:
    """A transaction block, or a savepoint inside one.

    Cancelled before COMMIT is sent, it rolls back. A COMMIT that was sent is never cancelled: its answer is awaited,
    after a cancellation for `settle_timeout_s` more, so `Cancelled` out of a block always means "not committed".
    A ROLLBACK is answered within `settle_timeout_s`, or the connection is closed, which rolls back as well.
    `raise psycopg.Rollback()` leaves the block without committing.
    """

    Status = psycopg.AsyncTransaction.Status

    def __init__(self, connection: Session, savepoint_name: str | None, force_rollback: bool) -> None:
        self.connection = connection
        self.savepoint_name = savepoint_name
        self.force_rollback = force_rollback
        self.status = self.Status.NOT_STARTED
        self._is_outer = False

    async def __aenter__(self) -> Self:
        if self.status != self.Status.NOT_STARTED:
            raise TypeError("a transaction block can be entered once; call transaction() again")
        connection = self.connection
        async with connection.lock:
            connection.require_open()
            await trio.lowlevel.checkpoint_if_cancelled()
            await connection.sync()
            self._is_outer = connection.pgconn.transaction_status == _IDLE
            if not self._is_outer and self.savepoint_name is None:
                self.savepoint_name = f"quartet_{len(connection.blocks) + 1}"
            self.status = self.Status.ACTIVE
            connection.blocks.append(self)
            commands = [connection.mode.begin()] if self._is_outer else []
            if self.savepoint_name is not None:
                commands.append(b"SAVEPOINT " + self._savepoint())
            try:
                await connection.command(*commands)
            except BaseException as error:
                # `__aexit__` will not be called.
                await self._roll_back(error)
                raise
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> bool:
        connection = self.connection
        if connection.closed:
            self._leave(self.Status.FAILED)
            if exc is None:
                raise psycopg.OperationalError("the connection was lost before COMMIT: nothing was committed")
            return False
        async with connection.lock:
            if exc is not None or self.force_rollback:
                return await self._roll_back(exc)
            try:
                # A heartbeat that held the lock may have lost the connection.
                connection.require_open()
                await connection.sync()
                if connection.pgconn.transaction_status == _INERROR:
                    # The server answers such a COMMIT with ROLLBACK, and no error.
                    raise psycopg.errors.InFailedSqlTransaction(
                        "nothing was committed: a statement of the transaction had failed and its error was swallowed"
                    )
                await trio.lowlevel.checkpoint_if_cancelled()
            except BaseException as interruption:
                await self._roll_back(interruption)
                raise
            self._leave(self.Status.COMMITTED)
            if self._is_outer:
                await connection.send_commit()
            else:
                await connection.command(b"RELEASE " + self._savepoint())
            return False

    async def _roll_back(self, exc: BaseException | None) -> bool:
        """Roll back; whether that was all that `exc` asked for."""
        is_wanted = exc is None or isinstance(exc, psycopg.Rollback)
        self._leave(self.Status.ROLLED_BACK_EXPLICITLY if is_wanted else self.Status.ROLLED_BACK_WITH_ERROR)
        connection = self.connection
        if self._is_outer:
            commands = [connection.ending(b"ROLLBACK")]
        else:
            commands = [b"ROLLBACK TO " + self._savepoint(), b"RELEASE " + self._savepoint()]
        if connection.pipeline_block is not None:
            await connection.pipeline_block.drop()
        if not connection.closed:
            try:
                await connection.finish(partial(connection.command, *commands))
            except psycopg.Error:
                # The server rolls back when the connection is gone; what led here matters more than how.
                self.status = self.Status.FAILED
        return isinstance(exc, psycopg.Rollback) and (exc.transaction is None or cast(Any, exc.transaction) is self)

    def _leave(self, status: psycopg.AsyncTransaction.Status) -> None:
        blocks = self.connection.blocks
        is_innermost = blocks[-1] is self
        blocks.remove(self)
        self.status = status
        if not is_innermost:
            raise psycopg.ProgrammingError("transaction blocks must end in the reverse of their order")

    def _savepoint(self) -> bytes:
        return sql.Identifier(self.savepoint_name or "").as_bytes(self.connection.adaptation)
