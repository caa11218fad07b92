"""Runs statements for a connection's holder, in transactions and pipelines; prepares repeated ones."""

from typing import TYPE_CHECKING

import psycopg
import trio
from psycopg import pq
from psycopg.abc import Params, Query

from host.services.postgres.adaptation import Adaptation
from host.services.postgres.exchange import Exchange, PGresult, check
from host.services.postgres.prepared import STALE, Key, PreparedStatements
from host.services.postgres.queries import Statement, to_statement
from host.services.postgres.session_needs import Need, SessionNeeded, Span, session_need
from host.services.postgres.transaction_mode import TransactionMode

if TYPE_CHECKING:
    from host.services.postgres.pipeline import Pipeline

_OK = pq.ConnStatus.OK
_IDLE = pq.TransactionStatus.IDLE
_INERROR = pq.TransactionStatus.INERROR
_ACTIVE = pq.TransactionStatus.ACTIVE
_BINARY, _TEXT = pq.Format.BINARY, pq.Format.TEXT
_COMMAND_OK, _TUPLES_OK = pq.ExecStatus.COMMAND_OK, pq.ExecStatus.TUPLES_OK


class Session(Exchange):
    """Building blocks for connection and cursor methods, which call them with the connection's lock held.

    Attributes:
        mode: how transactions begin.
        adaptation: how values are converted.
        prepared: the books on prepared statements.
        pipeline_block: the pipeline that the connection is in.
        is_shared: a pooler gives the server connection to other clients between two transactions.
        is_lent_for_transaction: the borrower gives the connection back when its transaction ends.
        has_changed_session: the transaction has changed a shared session, which no other client may get afterwards.
        has_streamed: libpq may still be in the single-row mode of `stream`.
    """

    is_shared: bool = False
    is_lent_for_transaction: bool = False
    has_changed_session: bool = False
    has_streamed: bool = False

    def __init__(self, pgconn: pq.abc.PGconn) -> None:
        super().__init__(pgconn)
        self.mode = TransactionMode()
        self.adaptation = Adaptation(pgconn)
        self.prepared = PreparedStatements()
        self.pipeline_block: Pipeline | None = None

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
            pgconn.send_query_prepared(
                name,
                statement.values,
                param_formats=statement.formats,
                result_format=_BINARY if binary else _TEXT,
            )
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
