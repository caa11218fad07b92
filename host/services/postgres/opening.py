"""Opens the connections of one pool, without a storm of logins on a server that is slow or away.

Under load a caller gets its slot when little of its time is left. If its attempt ended with it, no login would ever
finish. So an attempt outlives a caller whose time is up, and the next caller takes it over. After a failure only one
attempt runs at a time, until one succeeds.
"""

from collections.abc import Awaitable, Callable
from typing import Final

import psycopg
import trio

from host.services.postgres.pooled import PooledConnection
from host.services.postgres.unavailable import has_no_room

NO_ROOM_PAUSES_S: Final = (0.1, 0.4)
"""The pauses before a full server is asked again. A probe of the watch may have taken the last place for a moment."""


class _Attempt:
    """One login. When it has ended, it has a connection, an error, or neither because it was cancelled."""

    def __init__(self, timeout_s: float) -> None:
        self.scope = trio.CancelScope(deadline=trio.current_time() + timeout_s)
        self.ended = trio.Event()
        self.connection: PooledConnection | None = None
        self.error: Exception | None = None


class Opener:
    """Runs `connect` for callers that each hold a slot. There are never more attempts than slots."""

    def __init__(self, connect: Callable[[], Awaitable[PooledConnection]], timeout_s: float) -> None:
        self._connect = connect
        self._timeout_s = timeout_s
        self._running: list[_Attempt] = []
        self._unowned: list[_Attempt] = []
        self._callers = 0
        self._is_failing = False

    async def open(self, deadline_s: float) -> PooledConnection:
        """Return a new connection. Cancelled, it ends its attempt and leaves nothing open.

        Raises:
            trio.TooSlowError: the deadline has passed.
            psycopg.Error: the attempt failed.
        """
        self._callers += 1
        try:
            while trio.current_time() < deadline_s:
                if self._is_failing and self._running and not self._unowned:
                    await self._follow(self._running[0], deadline_s)
                elif (connection := await self._own(deadline_s)) is not None:
                    return connection
            raise trio.TooSlowError
        finally:
            self._callers -= 1
            self._drop_unwanted()

    def close(self) -> None:
        """End the attempts that nobody waits for."""
        for attempt in self._unowned:
            attempt.scope.cancel("the pool is closed")

    async def _follow(self, attempt: _Attempt, deadline_s: float) -> None:
        """Wait for another caller's attempt, and share its failure."""
        with trio.move_on_at(deadline_s):
            await attempt.ended.wait()
        if isinstance(attempt.error, psycopg.Error):
            raise attempt.error

    async def _own(self, deadline_s: float) -> PooledConnection | None:
        """Take an attempt over or begin one. Returns None if the caller's time or the attempt's is up."""
        await trio.lowlevel.checkpoint_if_cancelled()
        attempt = self._unowned.pop(0) if self._unowned else self._begin()
        try:
            with trio.move_on_at(deadline_s):
                await attempt.ended.wait()
        except BaseException:
            attempt.scope.cancel("its caller was cancelled")
            with trio.CancelScope(shield=True):
                await attempt.ended.wait()
            if attempt.connection is not None:
                attempt.connection.shut()
            raise
        if not attempt.ended.is_set():
            self._unowned.append(attempt)
        if attempt.error is not None:
            raise attempt.error
        return attempt.connection

    def _begin(self) -> _Attempt:
        attempt = _Attempt(self._timeout_s)
        trio.lowlevel.spawn_system_task(self._run, attempt)
        self._running.append(attempt)
        return attempt

    async def _run(self, attempt: _Attempt) -> None:
        try:
            with attempt.scope:
                attempt.connection = await self._connect_when_there_is_room()
        except Exception as error:
            attempt.error = error
        finally:
            if attempt.connection is not None:
                self._is_failing = False
            elif attempt.error is not None or trio.current_time() >= attempt.scope.deadline:
                self._is_failing = True
            self._running.remove(attempt)
            attempt.ended.set()
            self._drop_unwanted()

    async def _connect_when_there_is_room(self) -> PooledConnection:
        for pause_s in NO_ROOM_PAUSES_S:
            try:
                return await self._connect()
            except psycopg.Error as error:
                if not has_no_room(error):
                    raise
            await trio.sleep(pause_s)
        return await self._connect()

    def _drop_unwanted(self) -> None:
        for attempt in [one for one in self._unowned if one.ended.is_set()]:
            if attempt.connection is None or not self._callers:
                self._unowned.remove(attempt)
                if attempt.connection is not None:
                    attempt.connection.shut()
