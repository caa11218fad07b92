"""Runs statements on one connection, one by one or in a pipeline, and prepares those that repeat."""

from collections import deque
from collections.abc import Callable
from types import TracebackType
from typing import Self

import psycopg
import trio
from psycopg import Notify, pq
from psycopg.abc import Params, Query

from host.services.postgres.adaptation import Adaptation
from host.services.postgres.exchange import Exchange, PGresult, check
from host.services.postgres.prepared import STALE, Key, PreparedStatements
from host.services.postgres.queries import Statement, to_statement
from host.services.postgres.session_needs import Need, SessionNeeded, Span, session_need
from host.services.postgres.sockets import ConnectionLock
from host.services.postgres.transaction_mode import TransactionMode

Receiver = Callable[[list[PGresult]], None]

_OK = pq.ConnStatus.OK
_IDLE = pq.TransactionStatus.IDLE
_INERROR = pq.TransactionStatus.INERROR
_ACTIVE = pq.TransactionStatus.ACTIVE
_BINARY, _TEXT = pq.Format.BINARY, pq.Format.TEXT
_COMMAND_OK, _TUPLES_OK = pq.ExecStatus.COMMAND_OK, pq.ExecStatus.TUPLES_OK


class Session(Exchange):
    """The part of a connection that cursors, transaction blocks and COPY use. They call it with `lock` held.

    `TrioConnection` adds psycopg's methods, which create these objects. So they need not import it.

    Attributes:
        lock: held while a task uses the connection.
        blocks: the transaction blocks that are open, the innermost last.
        mode: how transactions begin.
        adaptation: how values are converted.
        prepared: the statements that the server has prepared.
        pipeline_block: the pipeline that the connection is in.
        is_shared: a pooler gives the server connection to other clients between two transactions.
        set_up_sql: the statements that gave the session the host's settings.
        is_lent_for_transaction: the borrower gives the connection back when its transaction ends.
        has_changed_session: the transaction has changed a shared session, which no other client may get afterwards.
        has_streamed: libpq may still be in the single-row mode of `stream`.
    """

    is_shared: bool = False
    set_up_sql: str = ""
    is_lent_for_transaction: bool = False
    has_changed_session: bool = False
    has_streamed: bool = False

    def __init__(self, pgconn: pq.abc.PGconn) -> None:
        super().__init__(pgconn)
        self.lock = ConnectionLock()
        self.blocks: list[object] = []
        self.mode = TransactionMode()
        self.adaptation = Adaptation(pgconn)
        self.prepared = PreparedStatements()
        self.pipeline_block: Pipeline | None = None
        self._notify_handlers: list[Callable[[Notify], None]] = []

    def pipeline(self) -> "Pipeline":
        """A block whose statements are sent without waiting for answers."""
        return self.pipeline_block or Pipeline(self)

    def add_notify_handler(self, callback: Callable[[Notify], None]) -> None:
        """Call `callback` with each notification that arrives with the answer to a statement."""
        self._notify_handlers.append(callback)

    def remove_notify_handler(self, callback: Callable[[Notify], None]) -> None:
        """Undo `add_notify_handler`."""
        self._notify_handlers.remove(callback)

    def hand_out_notifications(self) -> None:
        """Pass received notifications to the handlers. With no handlers, they stay queued for `notifies`."""
        while self._notify_handlers and (found := self.pgconn.notifies()) is not None:
            for callback in self._notify_handlers:
                callback(to_notify(found))

    def require_open(self) -> None:
        """Raise `psycopg.OperationalError` if the connection is closed."""
        if self.closed:
            raise psycopg.OperationalError("the connection is closed")

    async def prepare_to_send(self) -> None:
        """Send BEGIN ahead of a statement if needed outside autocommit mode. Sends nothing if cancelled.

        Raises:
            psycopg.OperationalError: the connection is closed.
        """
        if self.closed:
            self.require_open()
        await trio.lowlevel.checkpoint_if_cancelled()
        if not self.mode.autocommit and self.pgconn.transaction_status == _IDLE:
            await self.command(self.mode.begin())

    def to_statement(self, query: Query, params: Params | None) -> Statement:
        """Convert a query and its parameters, see `queries.to_statement` and `admit`."""
        statement = to_statement(query, params, self.adaptation)
        if self.is_shared:
            self.admit(session_need(statement))
        return statement

    def admit(self, need: Need | None) -> None:
        """Let a statement with this need pass, if it works on this connection and harms no other client.

        Raises:
            SessionNeeded: it needs a session, which the pooler does not give.
        """
        if need is None or not self.is_shared:
            return
        is_in_transaction = self.pgconn.transaction_status != _IDLE or not self.mode.autocommit
        if need.span == Span.LOAN and is_in_transaction and self.is_lent_for_transaction:
            self.has_changed_session = True
        elif need.span != Span.TRANSACTION or not is_in_transaction:
            raise SessionNeeded.of(need)

    def ending(self, command: bytes) -> bytes:
        """COMMIT or ROLLBACK as it is sent.

        After a change to a shared session it begins another transaction, so the pooler gives the server connection to
        nobody else. Our pool closes a connection that comes back in a transaction, and the pooler then closes its own.
        """
        return command + b" AND CHAIN" if self.has_changed_session else command

    async def perform(
        self, statement: Statement, *, prepare: bool | None = None, binary: bool = False
    ) -> list[PGresult]:
        """Run a statement, outside a pipeline.

        Raises:
            psycopg.Error: the server refused it, or the connection was lost.
        """
        pgconn, prepared = self.pgconn, self.prepared
        if self.mode.autocommit and pgconn.status == _OK:
            await trio.lowlevel.checkpoint_if_cancelled()
        else:
            await self.prepare_to_send()
        name: bytes | None = None
        key = (statement.text, statement.types)
        if prepare is not False and prepared.threshold is not None:
            if prepared.unwanted and pgconn.transaction_status != _INERROR:
                await self._deallocate()
            name = prepared.find(key)
            if name is None and (prepared.is_due(key) or (prepare and prepared.is_possible)):
                name = await self._prepare(key)
        if name is not None:
            self.send_prepared(name, statement, binary=binary)
        elif statement.values or binary:
            self.send_alone(statement, binary=binary)
        else:
            # The only way to send several statements at once.
            pgconn.send_query(statement.text)
        results = await self.receive(self.next_results)
        if len(results) == 1 and results[0].status == _TUPLES_OK:
            return results
        if len(results) > 1:
            prepared.forget(key)
        try:
            await self.accept(results)
        except psycopg.Error as error:
            if name is None or error.sqlstate not in STALE:
                raise
            prepared.forget(key)
            prepared.note_refusal(error.sqlstate)
            if pgconn.transaction_status != _IDLE:
                raise
            # It was refused, and had no effect.
            return await self.perform(statement, prepare=False, binary=binary)
        return results

    def send_prepared(self, name: bytes, statement: Statement, *, binary: bool) -> None:
        """Send the values of a statement that is prepared under this name."""
        self.pgconn.send_query_prepared(name, statement.values, statement.formats, _BINARY if binary else _TEXT)

    def send_alone(self, statement: Statement, *, binary: bool) -> None:
        """Send a statement that is not prepared, by the protocol that takes parameters."""
        self.pgconn.send_query_params(
            statement.text,
            statement.values,
            param_types=statement.types,
            param_formats=statement.formats,
            result_format=_BINARY if binary else _TEXT,
        )

    async def next_part(self) -> PGresult | None:
        """The next result of a statement in single-row mode, None at its end."""
        if not self.pgconn.flush() and not self.pgconn.is_busy():
            await self._socket.take_turns()
            return self.pgconn.get_result()
        (result,) = await self.receive(self.next_result)
        return result

    async def command(self, *texts: bytes) -> list[PGresult]:
        """Run commands without parameters, in a pipeline too.

        Raises:
            psycopg.Error: the server refused one.
        """
        if self.pipeline_block is not None:
            for text in texts:
                await self.pipeline_block.send(None, Statement(text), prepare=False, binary=False)
            await self.pipeline_block.settle_all()
            return []
        self.pgconn.send_query(b"; ".join(texts))
        results = await self.receive(self.next_results)
        await self.accept(results)
        return results

    async def send_commit(self) -> None:
        """Send COMMIT, which a cancellation no longer stops.

        Raises:
            ResponseTimeout: no answer in time, nor within `settle_timeout_s` of a cancellation; the connection is
                closed and the outcome unknown.
        """
        self.is_committing = True
        try:
            await self.command(self.ending(b"COMMIT"))
        finally:
            if not self.closed:
                self.is_committing = False

    async def sync(self) -> None:
        """Wait for the answers that are due in a pipeline; raises the first error among them."""
        if self.pipeline_block is not None:
            await self.pipeline_block.settle_all()

    async def accept(self, results: list[PGresult]) -> None:
        """Check results and update the session's state; end any COPY that no caller will handle.

        Raises:
            psycopg.Error: the server refused the statement.
        """
        try:
            check(results)
        except psycopg.ProgrammingError:
            if self.pgconn.transaction_status == _ACTIVE and self.pipeline_block is None:
                await self.clean_up(self.end_copy)
            raise
        self.note(results)

    def note(self, results: list[PGresult]) -> None:
        """Learn from commands that were carried out."""
        for result in results:
            if result.status == _COMMAND_OK:
                self.prepared.note(result, in_transaction=self.pgconn.transaction_status != _IDLE)

    async def _prepare(self, key: Key) -> bytes:
        name = self.prepared.add(key)
        try:
            self.pgconn.send_prepare(name, self.prepared.text_of(key), param_types=key[1])
            check(await self.receive(self.next_results))
        except BaseException:
            self.prepared.forget(key)
            raise
        return name

    async def _deallocate(self) -> None:
        """Tell the server which prepared statements are not needed any more."""
        for name in self.prepared.take_unwanted():
            if name is None:
                self.pgconn.send_query(b"DEALLOCATE ALL")
            elif psycopg.capabilities.has_send_close_prepared():
                # Poolers know the message, but not the statement.
                self.pgconn.send_close_prepared(name)
            else:
                self.pgconn.send_query(b"DEALLOCATE " + name)
            check(await self.receive(self.next_results))


class Pipeline:
    """A block in which the connection is in pipeline mode. Blocks within it are a part of it.

    A cursor gets its result when one asks for it, at `sync()`, or at the end of the block. The first error is raised
    there, too; what was sent after the statement that failed is not carried out.
    """

    def __init__(self, connection: Session) -> None:
        self.connection = connection
        self._level = 0
        # The receivers of the next results, in order. None stands for a result that nobody reads.
        self._due: deque[Receiver | None] = deque()
        # After an error the server ignores everything up to the next Sync.
        self._is_synced = True

    @property
    def status(self) -> pq.PipelineStatus:
        """The pipeline's status in libpq."""
        return pq.PipelineStatus(self.connection.pgconn.pipeline_status)

    async def __aenter__(self) -> Self:
        async with self.connection.lock:
            await self.enter()
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        async with self.connection.lock:
            await self.leave(exc)

    async def sync(self) -> None:
        """Wait for the answers to all that was sent.

        Raises:
            psycopg.Error: a statement failed.
        """
        async with self.connection.lock:
            await self.settle_all()

    async def enter(self) -> None:
        """Enter pipeline mode, or a nested block. This method and the following ones need the connection's lock."""
        connection = self.connection
        connection.require_open()
        if self._level == 0:
            if connection.has_streamed:
                # Any statement outside a pipeline ends libpq's single-row mode, but a pipeline's first one inherits it.
                await connection.command(b"")
                connection.has_streamed = False
            connection.pgconn.enter_pipeline_mode()
            connection.pipeline_block = self
        self._level += 1

    async def leave(self, exc: BaseException | None) -> None:
        """Wait for pending results, and exit pipeline mode at the outermost level."""
        connection = self.connection
        self._level -= 1
        try:
            if not isinstance(exc, trio.Cancelled):
                await self.settle_all()
        except psycopg.Error:
            if exc is None:
                raise
        finally:
            await self.drop()
            if self._level == 0:
                connection.pipeline_block = None
                if not connection.closed:
                    try:
                        connection.pgconn.exit_pipeline_mode()
                    except psycopg.Error:
                        # Pipelines do not support COPY. After one, only closing the connection ends the pipeline.
                        connection.shut()

    async def drop(self) -> None:
        """Cancel pending statements and discard their results, shielded. Close the connection if no reply."""
        if (self._due or not self._is_synced) and not self.connection.closed:
            self._send_sync()
            await self.connection.clean_up(self._skip_all)

    async def send(self, receiver: Receiver | None, statement: Statement, *, prepare: bool, binary: bool) -> None:
        """Send a statement; `receiver` is called with its results."""
        connection = self.connection
        pgconn, prepared = connection.pgconn, connection.prepared
        key = (statement.text, statement.types)
        name = prepared.find(key) if prepare else None
        if prepare and name is None and prepared.is_due(key):
            name = prepared.add(key)
            pgconn.send_prepare(name, prepared.text_of(key), param_types=statement.types)
            self._due.append(None)
        if name is not None:
            connection.send_prepared(name, statement, binary=binary)
        else:
            connection.send_alone(statement, binary=binary)
        self._due.append(receiver)
        self._is_synced = False
        await connection.send_all()

    async def deliver(self, receiver: Receiver) -> None:
        """Wait for the results that are due to one receiver.

        Raises:
            psycopg.Error: its statement failed, or one before it.
        """
        if receiver in self._due:
            self.connection.pgconn.send_flush_request()
            await self._receive_until(receiver)

    async def settle_all(self) -> None:
        """Wait for the answers to all that was sent."""
        if self._due or not self._is_synced:
            self._send_sync()
            await self._receive_until(None)

    async def _receive_until(self, last: Receiver | None) -> None:
        """Hand out results up to those for `last`, or all; then raise the first error."""
        failed: psycopg.Error | None = None
        while self._due:
            # `receive` reads these results to the end even if it is interrupted.
            receiver = self._due.popleft()
            results = await self.connection.receive(self.connection.next_results)
            try:
                self._hand_out(receiver, results)
            except psycopg.Error as error:
                failed = failed or error
            if last is not None and receiver == last:
                break
        if failed is not None:
            raise failed

    def _hand_out(self, receiver: Receiver | None, results: list[PGresult]) -> None:
        connection = self.connection
        try:
            check(results)
        except psycopg.Error as error:
            connection.prepared.note_refusal(error.sqlstate)
            # The server has skipped the statements that were to be prepared after this one.
            connection.prepared.clear()
            raise
        connection.note(results)
        if receiver is not None:
            receiver(results)

    def _send_sync(self) -> None:
        self.connection.pgconn.pipeline_sync()
        self._is_synced = True
        self._due.append(None)

    async def _skip_all(self, found: list[PGresult]) -> None:
        """Read and skip all pending results. A step for `clean_up`."""
        while self._due:
            await self.connection.next_results(found)
            self._due.popleft()


def to_notify(found: pq.PGnotify) -> Notify:
    """Convert libpq's notification to psycopg's."""
    return Notify(found.relname.decode(), found.extra.decode(), found.be_pid)
