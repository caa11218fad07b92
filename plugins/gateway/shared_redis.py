"""The Redis that hosts share for the cache and the limits, and whether it is available.

While it is unavailable, the gateway uses its own memory and counts, and no request waits for it. While one shard of a
cluster is unavailable, that applies only to the answers and the accounts on that shard.
"""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import structlog
import trio
from redis.exceptions import RedisError

from host.api import ServiceError, ServiceUnavailable

if TYPE_CHECKING:
    from host.api import Redis

CHECK_INTERVAL_S: Final = 1.0
CHECK_TIMEOUT_S: Final = 2.0
REJECTION_SHOWN_S: Final = 30.0
"""How long the health check reports an error reply. The log gets one line in this time."""
FAILURES: Final = (ServiceError, RedisError)
"""What a call to Redis may raise. None of it may fail a request."""
LIMITS_PREFIX: Final = "quartet:gateway:limit:1:"
_PROBES: Final = tuple(f"quartet:gateway:probe:{{{tag}}}" for tag in "bcda")
"""One key in each quarter of a cluster's slots."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class SharedRedis:
    """Callers report each failure to `failed`. `check`, called every second, sets and clears `is_unavailable`."""

    def __init__(self, client: "Redis") -> None:
        self.client = client
        self.is_unavailable = False
        self._rejection = ""
        self._rejection_shown_until = float("-inf")

    def failed(self, error: Exception) -> None:
        """A call raised. An error reply shows a missing right, a foreign key or a mistake of ours, so it is logged."""
        if isinstance(error, RedisError) and trio.current_time() >= self._rejection_shown_until:
            self._rejection, self._rejection_shown_until = str(error), trio.current_time() + REJECTION_SHOWN_S
            log.error("Redis rejects a command of the cache or the limits", error=str(error))

    async def check(self) -> None:
        """Write something small: a full Redis can still be read.

        Raises:
            ServiceUnavailable: it does not serve, or only in part.
        """
        reason = "it does not answer"
        with trio.move_on_after(CHECK_TIMEOUT_S):
            try:
                await self.client.set(_PROBES[0], b"", px=1000)
                self.is_unavailable = False
                await self.client.check_health()
                reason = ""
            except FAILURES as error:
                reason = str(error)
        if reason:
            self.is_unavailable = not await self._has_serving_shard()
            part = "" if self.is_unavailable else "in part, "
            raise ServiceUnavailable(f"{part}the cache and the limits are this host's own: {reason}")
        if trio.current_time() < self._rejection_shown_until:
            raise ServiceUnavailable(f"Redis rejects a command of the cache or the limits: {self._rejection}")

    async def _has_serving_shard(self) -> bool:
        written = []

        async def probe(key: str) -> None:
            with suppress(*FAILURES):
                written.append(await self.client.set(key, b"", px=1000))

        with trio.move_on_after(CHECK_TIMEOUT_S / 2):
            async with trio.open_nursery() as nursery:
                for key in _PROBES:
                    nursery.start_soon(probe, key)
        return bool(written)
