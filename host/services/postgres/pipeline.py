"""Pipeline mode: statements are sent without waiting for the answers of those before them."""

from collections import deque
from collections.abc import Callable
from types import TracebackType
from typing import TYPE_CHECKING, Any, Self

import psycopg
import trio
from psycopg import pq

from host.services.postgres.exchange import PGresult, check
from host.services.postgres.queries import Statement

if TYPE_CHECKING:
    from host.services.postgres.connection import TrioConnection

Receiver = Callable[[list[PGresult]], None]


class Pipeline:
    """A block in which the connection is in pipeline mode. Blocks within it are a part of it.

    A cursor gets its result when one asks for it, at `sync()`, or at the end of the block. The first error is raised
    there, too; what was sent after the statement that failed is not carried out.
    """

    def __init__(self, connection: "TrioConnection[Any]") -> None:
        self.connection = connection
        self._level = 0
        # Who takes the results that come next; None for those that nobody reads.
        self._due: deque[Receiver | None] = deque()
        # After an error the server ignores everything up to the next Sync.
        self._is_synced = True

    @property
    def status(self) -> pq.PipelineStatus:
        """libpq's view of it."""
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
        """Begin, or go one level deeper; for the holder of the connection's lock, as all that follows."""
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
                        # After COPY, which pipelines do not know, nothing else ends it.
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
        result_format = pq.Format.BINARY if binary else pq.Format.TEXT
        if name is not None:
            pgconn.send_query_prepared(
                name, statement.values, param_formats=statement.formats, result_format=result_format
            )
        else:
            pgconn.send_query_params(
                statement.text,
                statement.values,
                param_types=statement.types,
                param_formats=statement.formats,
                result_format=result_format,
            )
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
            # Also interrupted, `receive` leaves nothing of them.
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
            # What was to be prepared after it is not.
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
