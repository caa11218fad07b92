"""Tells readers on Trio, on asyncio and in threads when their node gains or loses the leadership."""

import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial

import trio


class Leadership:
    """Each loop over it gets True and False in turns, and ends after the node has stopped.

    A slow reader skips terms that are over. It always learns of the end of a term whose start it was told.
    """

    def __init__(self) -> None:
        self._term: int | None = 0
        self._readers: set[Callable[[], object]] = set()

    def note(self, term: int | None) -> None:
        """Set the term in which the node leads. 0 means that it does not lead, and None that it has stopped."""
        self._term = term
        for wake in self._readers.copy():
            with suppress(RuntimeError):  # The reader's loop has closed.
                wake()

    def _steps(self) -> Iterator[bool | None]:
        """The changes for one reader, and None while there is none."""
        while (term := self._term) is not None:
            if not term:
                yield None
                continue
            yield True
            while self._term == term:
                yield None
            yield False

    @contextmanager
    def _waking(self, wake: Callable[[], object]) -> Iterator[None]:
        self._readers.add(wake)
        try:
            yield
        finally:
            self._readers.discard(wake)

    def __iter__(self) -> Iterator[bool]:
        changed = threading.Semaphore(0)
        with self._waking(changed.release):
            for step in self._steps():
                if step is None:
                    changed.acquire()
                else:
                    yield step

    async def __aiter__(self) -> AsyncIterator[bool]:
        import asyncio  # A node on Trio starts sooner without it.

        on_trio = trio.lowlevel.in_trio_task()
        changed = trio.Semaphore(0) if on_trio else asyncio.Semaphore(0)
        soon: Callable[..., object] = (
            trio.lowlevel.current_trio_token().run_sync_soon
            if on_trio
            else asyncio.get_running_loop().call_soon_threadsafe
        )
        with self._waking(partial(soon, changed.release)):
            for step in self._steps():
                if step is None:
                    await changed.acquire()
                else:
                    yield step
