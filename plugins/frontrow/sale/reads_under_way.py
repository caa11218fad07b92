"""Lets a crowd share one read that refreshes a cache.

Behind a lock, a thousand visitors would pass one by one, each in its own pass of the scheduler. Here all wake at once.
"""

from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass, field

import trio


@dataclass(slots=True)
class _Read[Value]:
    """A read that has ended with neither a value nor an error was cancelled."""

    began_at: float
    ended: trio.Event = field(default_factory=trio.Event)
    found: tuple[Value] | None = None
    error: Exception | None = None


class ReadsUnderWay[Key: Hashable, Value]:
    """Runs one `read` per key at a time. Any number of tasks may use it at once.

    `keep` stores a result in the owner's cache. It gets no result of a read that began before a `forget`.
    """

    def __init__(
        self, read: Callable[[Key], Awaitable[Value]], keep: Callable[[Key, Value], None] | None = None
    ) -> None:
        self._read = read
        self._keep = keep
        self._reads: dict[Key, _Read[Value]] = {}

    async def get(
        self, key: Key, *, age_max_s: float = float("inf"), accepts: Callable[[Value], bool] | None = None
    ) -> Value:
        """The result of a shared read. Raises the error of a read that began after this call.

        A read that is under way already counts if it is younger than `age_max_s`, and the caller `accepts` its result.
        Otherwise, and after its failure, the callers share the next read.
        """
        if (earlier := self._reads.get(key)) is not None:
            is_recent = trio.current_time() - earlier.began_at < age_max_s
            await earlier.ended.wait()
            if is_recent and earlier.found and (accepts is None or accepts(earlier.found[0])):
                return earlier.found[0]
        while (later := self._reads.get(key)) is not None:
            await later.ended.wait()
            if later.error is not None:
                raise later.error
            if later.found:
                return later.found[0]
        return await self._lead(key)

    def forget(self, key: Key) -> None:
        """The data have changed. Later callers get no read that is under way now."""
        self._reads.pop(key, None)

    async def _lead(self, key: Key) -> Value:
        read = self._reads[key] = _Read(trio.current_time())
        try:
            value = await self._read(key)
            read.found = (value,)
            if self._keep is not None and self._reads.get(key) is read:
                self._keep(key, value)
            return value
        except Exception as error:
            read.error = error
            raise
        finally:
            if self._reads.get(key) is read:
                del self._reads[key]
            read.ended.set()
