"""Sends statements over one Postgres connection and waits for their results.

- A cancelled statement is cancelled on the server too, and its answer read to the end, within `settle_timeout_s`;
  failing that the connection is closed. It is never left busy.
- What was completed is reported as completed: a statement that ended before the cancellation reached the server
  returns its result, and Trio delivers the cancellation at the next checkpoint. So `Cancelled` out of a single
  statement means that it had no effect, unless the connection is closed.
- Every wait for an answer ends within `response_timeout_s`, also when the server is stalled or the link is dead.
- A cancellation does not interrupt a COMMIT that was sent.
- A commit that the synchronous standby has not confirmed raises `UnconfirmedCommit`, and closes the connection.

Source: libpq 17, "Asynchronous Command Processing" and "Canceling Queries in Progress".
"""

import contextlib
from collections.abc import Awaitable, Callable
from functools import partial
from time import perf_counter
from typing import Any, Final, TypeVar

import psycopg
import trio
from psycopg import pq
from psycopg.abc import Buffer
from psycopg.errors import error_from_result

from host.services.postgres.cancelling import send_cancel_request
from host.services.postgres.deadlines import Deadlines
from host.services.postgres.replication import ReplicationNotices, UnconfirmedCommit
from host.services.postgres.sockets import SocketWaiter

T = TypeVar("T")

PGresult = pq.abc.PGresult

RESPONSE_TIMEOUT_S: Final = 30.0
"""The longest wait for the answer to one statement; long-running work sets its own on the connection."""

SETTLE_TIMEOUT_S: Final = 2.0
"""How long a cancelled statement may take to be cancelled on the server, and a ROLLBACK to be answered."""

CANCEL_PATIENCE_S: Final = 0.02
"""The first wait for the answer to a cancel request before the request is repeated; doubles each time.

A request that overtakes the statement which it is meant for is dropped by the server, so one is not enough.
"""

POLL_S: Final = 0.0002
"""How long a task polls for a result before it sleeps, if the connection's previous result came within this time.

A server on the same machine answers a short statement in less time than a virtual processor takes to sleep and wake up.
"""

_ACTIVE = pq.TransactionStatus.ACTIVE
_BAD = pq.ConnStatus.BAD
_DONE = frozenset({pq.ExecStatus.COMMAND_OK, pq.ExecStatus.TUPLES_OK, pq.ExecStatus.EMPTY_QUERY})
_FAILED = frozenset({pq.ExecStatus.FATAL_ERROR, pq.ExecStatus.PIPELINE_ABORTED})
_COPYING = frozenset({pq.ExecStatus.COPY_IN, pq.ExecStatus.COPY_OUT, pq.ExecStatus.COPY_BOTH})
# After these libpq gives no None, which ends the results of other statements.
_LAST = _COPYING | {pq.ExecStatus.PIPELINE_SYNC}


class ResponseTimeout(psycopg.OperationalError):
    """The server did not answer in time.

    With the connection still open, the server has cancelled the statement, which had no effect. With the connection
    closed, whatever was sent may have been carried out.
    """


class Exchange:
    """One connection of libpq's and the waits for it. Its callers take turns.

    Attributes:
        response_timeout_s: the longest wait for the answer to a statement; may be changed between statements.
        settle_timeout_s: bounds the clean-up after a cancellation, and ROLLBACK.
        is_committing: a COMMIT was sent and not yet answered; stays set when the connection is lost so.
        was_silent: the connection was closed because the server did not answer.
        activity: grows with each wait that begins and with each read, so it stands still while the server is silent.
    """

    response_timeout_s: float = RESPONSE_TIMEOUT_S
    settle_timeout_s: float = SETTLE_TIMEOUT_S
    is_committing: bool = False
    is_behind_pooler: bool = False
    was_silent: bool = False
    activity: int = 0

    def __init__(self, pgconn: pq.abc.PGconn) -> None:
        self.pgconn = pgconn
        self.replication = ReplicationNotices()
        pgconn.notice_handler = self.replication.note
        self._socket = SocketWaiter(pgconn.socket)
        self._is_shut = False
        self._is_finishing = False
        self._is_overdue = False
        self._was_quick = False
        self._deadlines = Deadlines.of_this_run()

    @property
    def closed(self) -> bool:
        """Whether the connection is closed, on purpose or because it was lost."""
        return self.pgconn.status == _BAD

    @property
    def broken(self) -> bool:
        """Whether the connection was lost."""
        return self.closed and not self._is_shut

    def fileno(self) -> int:
        """The descriptor of the socket."""
        return self.pgconn.socket

    def shut(self) -> None:
        """Close at once, where one cannot await. Tasks that wait on it get `psycopg.OperationalError`."""
        if not self.closed:
            self._is_shut = True
            self._socket.wake()
        self.pgconn.finish()

    def abandon(self) -> None:
        """Close the connection because the server is silent."""
        self.was_silent = True
        self.shut()

    def is_waiting(self) -> bool:
        """Whether a task waits for the server's answer."""
        return self._deadlines.has(self)

    def cancel(self) -> None:
        """Ask the server to cancel what this connection is doing, in a blocking call: see `cancel_safe`."""
        if not self.closed:
            self.pgconn.get_cancel().cancel()

    async def cancel_safe(self, *, timeout: float = SETTLE_TIMEOUT_S) -> None:
        """Ask the server to cancel what this connection is doing, over a connection of its own.

        Raises:
            psycopg.errors.CancellationTimeout: the request was not taken within `timeout` seconds.
            psycopg.OperationalError: it could not be delivered.
        """
        if self.closed:
            return
        try:
            with trio.fail_after(timeout):
                if psycopg.capabilities.has_cancel_safe():
                    await send_cancel_request(self.pgconn, is_behind_pooler=self.is_behind_pooler)
                else:
                    # libpq before 17 can cancel in a blocking call only; psycopg[binary] brings a newer one.
                    await trio.to_thread.run_sync(self.cancel, abandon_on_cancel=True)
        except trio.TooSlowError:
            raise psycopg.errors.CancellationTimeout(f"the cancel request was not taken in {timeout} s") from None

    async def receive(self, step: Callable[[list[T]], Awaitable[None]]) -> list[T]:
        """Run `step`, which waits for an answer and appends it to the list; see the module for cancellations.

        `step` must go on where it was when it is called again.

        Raises:
            ResponseTimeout: no answer within `response_timeout_s`.
            psycopg.OperationalError: the connection was lost or closed.
        """
        found: list[T] = []
        if self._is_finishing:
            await step(found)
            return found
        self.activity += 1
        self._deadlines.begin(self, self.response_timeout_s)
        try:
            await step(found)
        except (trio.Cancelled, KeyboardInterrupt) as interruption:
            await self._settle(step, found, interruption)
        except (trio.ClosedResourceError, OSError) as error:
            if self.was_silent:
                raise psycopg.OperationalError("the server went silent, and the connection was found dead") from error
            if not self._is_overdue:
                raise psycopg.OperationalError("the connection was closed while a statement was running") from error
            await self._settle(step, found, None)
        finally:
            self._deadlines.end(self)
            self._is_overdue = False
        if self.replication.is_unconfirmed:
            self.shut()
            raise UnconfirmedCommit
        return found

    def wake_overdue(self) -> None:
        """End the wait for an answer that did not come in time."""
        if not self.closed:
            self._is_overdue = True
            # Trio's call for descriptors about to be closed is also the only one that ends a wait from outside.
            self._socket.wake()

    async def next_results(self, found: list[PGresult]) -> None:
        """Flush pending output and append the results of one statement. A step for `receive`."""
        pgconn = self.pgconn
        if pgconn.flush():
            await self.flush()
        while True:
            try:
                if pgconn.is_busy():
                    await self._read_result()
            except psycopg.OperationalError:
                # The server said why before it closed the connection: that is the answer. After a result, though, it
                # may have committed and ended the session only then.
                if found and all(result.status in _FAILED for result in found):
                    return
                raise
            result = pgconn.get_result()
            if result is None:
                return
            found.append(result)
            if result.status in _LAST:
                return

    async def next_result(self, found: list[PGresult | None]) -> None:
        """Add the next result of one statement, None at its end. A step for `receive`."""
        await self.flush()
        if self.pgconn.is_busy():
            await self._read_result()
        found.append(self.pgconn.get_result())

    async def end_copy(self, found: list[PGresult]) -> None:
        """End a COPY in either direction before its time, and add its results. A step for `receive` and `clean_up`."""
        while True:
            one: list[PGresult | None] = []
            await self.next_result(one)
            result = one[0]
            if result is None:
                return
            if result.status == pq.ExecStatus.COPY_IN:
                await self.send_copy_end(b"the client gave up")
            elif result.status == pq.ExecStatus.COPY_OUT:
                while (await self.next_copy_data()) is not None:
                    pass
            else:
                found.append(result)

    async def send_copy_data(self, data: Buffer) -> None:
        """Pass a COPY message to libpq, which buffers any data the socket cannot accept yet."""
        await self._socket.take_turns()
        while not self.pgconn.put_copy_data(data):
            await self._socket.writable()

    async def send_copy_end(self, error: bytes | None = None) -> None:
        """End a COPY from us; with `error` the server takes nothing of it."""
        while not self.pgconn.put_copy_end(error):
            await self._socket.writable()

    async def next_copy_data(self) -> memoryview | None:
        """The next message of a COPY to us, None at its end."""
        while True:
            count, data = self.pgconn.get_copy_data(1)
            if count > 0:
                await self._socket.take_turns()
                return data
            if count < 0:
                return None
            await trio.lowlevel.wait_readable(self._socket.fd)
            self.activity += 1
            self.pgconn.consume_input()

    async def send_all(self) -> None:
        """Send what libpq has in its buffer, within `response_timeout_s`."""
        if self.pgconn.flush():
            await self.receive(lambda found: self.flush())

    async def flush(self) -> None:
        """Send what libpq has in its buffer, and read meanwhile: a server that cannot answer reads nothing more."""
        while self.pgconn.flush():
            self.activity += 1
            if await self._socket.readable_or_writable():
                self.pgconn.consume_input()

    async def clean_up(self, step: Callable[[list[Any]], Awaitable[None]]) -> None:
        """Cancel the server's current work and finish `step`, shielded. On failure, close the connection."""
        with trio.CancelScope(shield=True, deadline=trio.current_time() + self.settle_timeout_s):
            with contextlib.suppress(psycopg.Error, trio.ClosedResourceError, OSError):
                await self._cancel_and_run(step, [])
            if self.replication.is_unconfirmed:
                self.shut()
            return
        self.abandon()

    async def finish(self, action: Callable[[], Awaitable[T]]) -> T:
        """Do what cleans up within `settle_timeout_s`, under a shield; when time is up the connection is closed.

        Raises:
            ResponseTimeout: it is closed.
        """
        self._is_finishing = True
        try:
            with trio.CancelScope(shield=True, deadline=trio.current_time() + self.settle_timeout_s):
                return await action()
        except (trio.ClosedResourceError, OSError) as error:
            raise psycopg.OperationalError("the connection was closed by another task") from error
        finally:
            self._is_finishing = False
        self.abandon()
        raise self._no_answer(self.settle_timeout_s, "settle_timeout_s")

    async def _read_result(self) -> None:
        """Read until libpq has a whole result. Other tasks run between two polls; see `POLL_S`."""
        pgconn = self.pgconn
        # The real clock, because a test's clock may stand still.
        quick_until_s = perf_counter() + POLL_S
        while pgconn.is_busy():
            if self._was_quick and perf_counter() < quick_until_s:
                await trio.lowlevel.checkpoint()
                if self._is_shut:
                    raise trio.ClosedResourceError
            else:
                await trio.lowlevel.wait_readable(self._socket.fd)
                self.activity += 1
            pgconn.consume_input()
        self._was_quick = perf_counter() < quick_until_s

    async def _settle(
        self, step: Callable[[list[T]], Awaitable[None]], found: list[T], interruption: BaseException | None
    ) -> None:
        """End a statement that was interrupted, or is overdue (None). Returns if it was completed all the same.

        Raises:
            the interruption, or `ResponseTimeout`: it was not.
        """
        self._deadlines.end(self)
        no_answer = partial(self._no_answer, self.response_timeout_s, "response_timeout_s")
        with trio.CancelScope(shield=True, deadline=trio.current_time() + self.settle_timeout_s):
            try:
                await (step(found) if self.is_committing else self._cancel_and_run(step, found))
            except (psycopg.Error, trio.ClosedResourceError, OSError) as error:
                if self.is_committing:
                    raise psycopg.OperationalError(f"the connection was lost during COMMIT: {error}") from error
                raise interruption or no_answer() from error
            # Still active: it was a part of COPY or of a pipeline that was completed, not all of it.
            is_whole = self.pgconn.transaction_status != _ACTIVE and bool(found) and found[-1] is not None
            was_completed = self.is_committing or (is_whole and getattr(found[-1], "status", None) not in _FAILED)
            if (was_completed or self.replication.is_unconfirmed) and not isinstance(interruption, KeyboardInterrupt):
                return
            raise interruption or no_answer()
        self.abandon()
        if self.is_committing and interruption is not None:
            raise self._no_answer(self.settle_timeout_s, "settle_timeout_s")
        raise interruption or no_answer()

    async def _cancel_and_run(self, step: Callable[[list[T]], Awaitable[None]], found: list[T]) -> None:
        patience_s = CANCEL_PATIENCE_S
        while True:
            # Undeliverable, it is tried again: the statement may also end by itself.
            with contextlib.suppress(psycopg.Error):
                await self.cancel_safe(timeout=self.settle_timeout_s)
            with trio.move_on_after(patience_s):
                await step(found)
                return
            patience_s *= 2

    def _no_answer(self, timeout_s: float, setting: str) -> ResponseTimeout:
        outcome = "the connection is closed" if self.closed else "the statement was cancelled"
        return ResponseTimeout(f"no answer within {timeout_s:g} s ({setting}); {outcome}")


def row_count(result: PGresult) -> int:
    """How many rows a statement found or changed, -1 when that has no meaning."""
    if result.status == pq.ExecStatus.TUPLES_OK:
        return result.ntuples
    changed = result.command_tuples
    return -1 if changed is None else changed


def check(results: list[PGresult]) -> None:
    """Raise the error that the server answered with, if it did.

    Raises:
        psycopg.Error: the server refused the statement.
        psycopg.ProgrammingError: it was COPY, which has a method of its own.
    """
    for result in results:
        status = result.status
        if status in _DONE:
            continue
        if status == pq.ExecStatus.FATAL_ERROR:
            raise error_from_result(result)
        if status == pq.ExecStatus.PIPELINE_ABORTED:
            raise psycopg.errors.PipelineAborted("an earlier statement of the pipeline failed")
        if status in _COPYING:
            raise psycopg.ProgrammingError("COPY runs with cursor.copy() only")
