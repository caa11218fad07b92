"""Runs a node on a Trio loop in its own thread, for programs that use asyncio or threads.

Handing over a call or its cancellation never waits for that loop, so a slow `apply` cannot block asyncio's loop.
AnyIO's portal waits in both places.
"""

import logging
import os
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import Future, InvalidStateError
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager, suppress
from typing import Any, TypeVar

import trio

from host.api import OutcomeUnknown
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeStopped

T = TypeVar("T")


class ReplicaStopped(NotTaken, NodeStopped):
    """The node has stopped, so nothing happened, and it will take no further call."""

    def __init__(self, why: str) -> None:
        NodeStopped.__init__(self, why)
        self.reason = "stopped"
        self.leader = 0


def sole_error(error: BaseException) -> BaseException:
    """An exception without the groups that hold nothing else."""
    while isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:
        error = error.exceptions[0]
    return error


class NodeThread(threading.Thread):
    """Stays inside the block `running` until it is stopped or the node fails."""

    def __init__(self, running: AbstractAsyncContextManager[object]) -> None:
        super().__init__(name="quartet_raft", daemon=True)
        self._running = running
        self._pid = os.getpid()
        self._listening: Future[None] = Future()
        self._closing: Future[None] = Future()
        self._ended: Future[None] = Future()
        for future in (self._listening, self._ended):
            future.set_running_or_notify_cancel()  # A waiter that is cancelled must not cancel them.
        self._calls: trio.Nursery | None = None
        self._failure: BaseException | None = None

    @contextmanager
    def for_threads(self) -> Iterator[None]:
        """Run for the block. Its end raises the node's failure."""
        self.start()
        try:
            self._listening.result()
            yield
        finally:
            # A forked child has no such thread, and would wait for ever for a lock that the thread held at the fork.
            if self.is_alive():
                self._closing.set_result(None)
                self.join()
        self._raise_failure()

    @asynccontextmanager
    async def for_asyncio(self) -> AsyncIterator[None]:
        """Run for the block. The node's failure cancels the block, as it does on Trio."""
        import asyncio  # A node on Trio starts sooner without it.

        self.start()
        try:
            await asyncio.wrap_future(self._listening)
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._watch())
                yield
                self._closing.set_result(None)
        except BaseExceptionGroup as group:
            error = sole_error(group)
            raise error from error.__cause__
        finally:
            self._closing.cancel()
            await asyncio.wrap_future(self._ended)

    async def _watch(self) -> None:
        import asyncio

        await asyncio.wrap_future(self._ended)
        self._raise_failure()

    def _raise_failure(self) -> None:
        if self._failure is not None:
            raise self._failure

    def submit(self, call: Callable[[], Awaitable[T]]) -> Future[T]:
        """Start a call from another thread. Cancelling the future cancels the call."""
        if os.getpid() != self._pid:
            raise ReplicaStopped("the replica belongs to the parent process: open it after the fork")
        future: Future[T] = Future()
        try:
            self._token.run_sync_soon(self._start_call, call, future)
        except trio.RunFinishedError:
            raise self._refusal() from self._failure
        return future

    def _refusal(self) -> ReplicaStopped:
        return ReplicaStopped("the node has stopped" + (f": {self._failure}" if self._failure else ""))

    # --- In the thread

    def run(self) -> None:
        try:
            trio.run(self._main)
        except BaseException as error:
            self._failure = sole_error(error)
        if not self._listening.done():
            self._listening.set_exception(self._failure or self._refusal())
        elif self._failure is not None:
            logging.getLogger("quartet_raft").error("%s", self._refusal(), exc_info=self._failure)
        self._ended.set_result(None)

    async def _main(self) -> None:
        self._token = trio.lowlevel.current_trio_token()
        with self._until_done(self._closing):
            async with trio.open_nursery() as calls:
                try:
                    async with self._running:
                        calls.cancel_scope.shield = True  # From now on, a leader hands over before it stops.
                        self._calls = calls
                        self._listening.set_result(None)
                        with self._until_done(self._closing):
                            await trio.sleep_forever()
                finally:
                    self._calls = None
                calls.cancel_scope.cancel(reason="the node has stopped")

    def _until_done(self, future: Future[Any]) -> trio.CancelScope:
        scope = trio.CancelScope()

        def cancel(_: object) -> None:
            if threading.current_thread() is self:
                scope.cancel(reason="nobody waits any more")
                return
            with suppress(trio.RunFinishedError):
                self._token.run_sync_soon(cancel, future)

        future.add_done_callback(cancel)
        return scope

    def _start_call(self, call: Callable[[], Awaitable[T]], future: Future[T]) -> None:
        if self._calls is not None:
            self._calls.start_soon(self._answer, call, future)
        elif future.set_running_or_notify_cancel():
            future.set_exception(self._refusal())

    async def _answer(self, call: Callable[[], Awaitable[T]], future: Future[T]) -> None:
        # The caller can cancel its future at any moment, and the future then takes no answer.
        with self._until_done(future), suppress(InvalidStateError):
            try:
                future.set_result(await call())
            except Exception as error:
                future.set_exception(error)
            except BaseException:
                future.set_exception(OutcomeUnknown("the node stopped: a command may have been applied, or may yet be"))
                raise
