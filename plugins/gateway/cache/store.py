"""Stores cached answers in memory and, optionally, in Redis.

Redis is read only after a miss in memory, and its failures count as misses. An entry from Redis stays in memory
until it expires.
"""

import time
from contextlib import suppress
from typing import Any, Final

import structlog
import trio
from redis.exceptions import RedisError

from host.api import OutcomeUnknown
from plugins.gateway import clock
from plugins.gateway.cache.broken_calls import has_broken_call
from plugins.gateway.cache.emptiness import is_empty
from plugins.gateway.cache.entries import LEFT_OUT, Entry
from plugins.gateway.cache.flights import Flight
from plugins.gateway.cache.memory import MemoryCache
from plugins.gateway.config.settings import CacheSettings
from plugins.gateway.shared_redis import FAILURES, SharedRedis
from plugins.gateway.upstream.calls import Outcome
from plugins.gateway.workers import Workers

REDIS_TIMEOUT_S: Final = 0.1
"""Timeout for a Redis lookup. After it, the request goes upstream."""
WRITES_WAITING_MAX: Final = 1000
SCAN_COUNT: Final = 1000
_PREFIX: Final = b"quartet:gateway:answer:1:"

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Store:
    """Finds and keeps answers. `run` writes to Redis, and must run when there is one."""

    def __init__(
        self,
        settings: CacheSettings,
        redis: SharedRedis | None,
        simulated: frozenset[str],
        workers: Workers | None = None,
    ) -> None:
        self.memory = MemoryCache(settings.bytes_max, round(settings.ttl * 1000))
        self._redis = redis
        self._simulated = simulated
        self._workers = workers or Workers()
        self._workers.register("forget_answer", self._forget)
        self._to_write, self._writes = trio.open_memory_channel[tuple[bytes, bytes]](WRITES_WAITING_MAX)

    def configure(self, settings: CacheSettings) -> None:
        """Apply new settings, also to the existing entries."""
        self.memory.configure(settings.bytes_max, round(settings.ttl * 1000))

    def get(self, key: bytes, now_ms: int, age_ms_max: int | None) -> tuple[Entry, int] | None:
        """The answer and its age in milliseconds, out of memory."""
        return self.memory.get(key, now_ms, age_ms_max)

    async def find(self, key: bytes, now_ms: int, age_ms_max: int | None) -> tuple[Entry, int] | None:
        """Like `get`, but falls back to Redis."""
        found = self.get(key, now_ms, age_ms_max)
        if found is not None or self._redis is None or self._redis.is_unavailable:
            return found
        value: Any = None
        try:
            with trio.move_on_after(REDIS_TIMEOUT_S):
                value = await self._redis.client.get(_PREFIX + key)
        except FAILURES as error:
            self._redis.failed(error)
        if value is None:
            return None
        stored_unix_ms, _, packed = value.partition(b"\n")
        try:
            entry, age_ms = Entry.unpack(packed), max(0, _unix_ms() - int(stored_unix_ms))
        except ValueError:
            log.warning("an entry of the shared cache cannot be read")
            return None
        if age_ms >= self.memory.ttl_ms:
            # Redis keeps an entry for the lifetime that was set when it was written.
            return None
        self.memory.put(key, entry, now_ms - age_ms)
        return None if age_ms_max is not None and age_ms > age_ms_max else (entry, age_ms)

    def keep(self, flight: Flight, outcome: Outcome) -> None:
        """Keep the answer of a flight, when it is one to keep."""
        entry = flight.entry
        if entry is None or not outcome.is_final or not flight.is_whole or is_empty(entry):
            return
        if has_broken_call(entry):
            return
        self.memory.put(flight.key, entry, clock.now_ms())
        if self._redis is not None and not self._redis.is_unavailable:
            with suppress(trio.WouldBlock):
                self._to_write.send_nowait((flight.key, b"%d\n" % _unix_ms() + entry.pack()))

    async def forget_elsewhere(self, key: bytes) -> None:
        """Delete an answer that this worker is about to replace from Redis and from the other workers.

        Redis comes first, because the other workers would read the old answer from there again.
        """
        if self._redis is not None and not self._redis.is_unavailable:
            try:
                with trio.move_on_after(REDIS_TIMEOUT_S):
                    await self._redis.client.unlink(_PREFIX + key)
            except FAILURES as error:
                self._redis.failed(error)
        await self._workers.call_others("forget_answer", key.hex())

    async def _forget(self, key: str) -> None:
        self.memory.remove(bytes.fromhex(key))

    async def clear_redis(self) -> None:
        """Delete all cached answers in Redis. Raises `ServiceUnavailable` or `OutcomeUnknown` when that fails."""
        cursor = 0
        while self._redis is not None:
            try:
                cursor, keys = await self._redis.client.scan(cursor, match=_PREFIX + b"*", count=SCAN_COUNT)
                if keys:
                    await self._redis.client.unlink(*keys)
            except RedisError as error:
                raise OutcomeUnknown(f"Redis may still have cached answers: {error}") from error
            if not cursor:
                return

    async def run(self) -> None:
        """Write cached entries to Redis until cancelled. Entries stay in memory even if the write fails."""
        async for first in self._writes:
            # One round trip per entry falls behind as soon as several misses end in one scheduler pass.
            waiting = self._writes.statistics().current_buffer_used
            entries = [first, *(self._writes.receive_nowait() for _ in range(waiting))]
            assert self._redis is not None
            pipeline = self._redis.client.pipeline(transaction=False)
            for key, value in entries:
                pipeline.set(_PREFIX + key, value, px=self.memory.ttl_ms)
            try:
                await pipeline.execute()
            except FAILURES as error:
                self._redis.failed(error)

    def headers_of(self, entry: Entry) -> tuple[tuple[bytes, bytes], ...]:
        """The gateway's headers for a cache hit."""
        if not entry.headers:
            simulated = ((b"x-quartet-simulated", b"true"),) if entry.provider in self._simulated else ()
            left_out = ((LEFT_OUT, entry.left_out.encode()),) if entry.left_out else ()
            entry.headers = (
                (b"x-quartet-provider", entry.provider.encode()),
                (b"x-quartet-model", entry.model.encode("ascii", "replace")),
                (b"x-quartet-cache", b"hit"),
                (b"x-quartet-attempts", b"0"),
                *simulated,
                *left_out,
            )
        return entry.headers


def _unix_ms() -> int:
    return time.time_ns() // 1_000_000
