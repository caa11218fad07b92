"""Decides whether to ask Redis about an event, and reports why holds are unprotected.

Each event has its own breaker. In a Redis Cluster all keys of an event are on one shard, so a failed shard leaves the
events of the other shards protected.
"""

import time
from typing import Final

import structlog
from redis.exceptions import RedisError

from plugins.frontrow.core.breaker import Breaker
from plugins.frontrow.settings import Settings

ERROR_SHOWN_MS: Final = 30_000
"""How long the health check reports an error reply. The log gets one line per kind of failure in this time."""
CALL_MS_MAX: Final = 30_000
"""How long a breaker waits for the result of a call that it admitted. Above the time-out of a call."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.frontrow")


class Breakers:
    """`failing` has the breakers of the events whose last call got no answer. It is empty while all is well."""

    def __init__(self, settings: Settings) -> None:
        self.failing: dict[int, Breaker] = {}
        self._settings = settings
        self._pause_ms_max = round(settings.breaker_pause_max * 1000)
        self._kept_until_ms: dict[int, int] = {}
        self._outage = self._error = ""
        self._outage_logged_until_ms = self._error_shown_until_ms = 0

    def admit(self, event_id: int) -> tuple[bool, bool]:
        """Whether to call now, and whether that call is the probe of an open breaker."""
        breaker = self.failing.get(event_id)
        if breaker is None:
            return True, False
        now_ms, is_probe = _now_ms(), breaker.state != "closed"
        if is_admitted := breaker.admits(now_ms):
            self._kept_until_ms[event_id] = now_ms + CALL_MS_MAX
        return is_admitted, is_probe

    def succeeded(self, event_id: int, *, was_probe: bool) -> None:
        """A call was answered."""
        if (breaker := self.failing.get(event_id)) is not None:
            breaker.succeeded(was_probe=was_probe)
            if breaker.state == "closed":
                del self.failing[event_id], self._kept_until_ms[event_id]

    def failed(self, event_id: int, error: Exception, *, was_probe: bool) -> None:
        """A call raised. An error reply is no outage: it shows a missing right, a foreign key or a mistake of ours."""
        now_ms = _now_ms()
        if isinstance(error, RedisError):
            self.succeeded(event_id, was_probe=was_probe)
            if now_ms >= self._error_shown_until_ms:
                self._error, self._error_shown_until_ms = str(error), now_ms + ERROR_SHOWN_MS
                log.error("Redis rejects a command, so holds are unprotected", event_id=event_id, error=str(error))
            return
        if event_id not in self.failing:
            self.failing[event_id] = self._closed()
        self.failing[event_id].failed(now_ms, was_probe=was_probe)
        self._kept_until_ms[event_id], self._outage = now_ms + 2 * self._pause_ms_max, str(error)
        if now_ms >= self._outage_logged_until_ms:
            self._outage_logged_until_ms = now_ms + ERROR_SHOWN_MS
            log.warning("Redis does not serve, so holds are unprotected", event_id=event_id, error=str(error))

    def forget_idle(self) -> None:
        """Drop the breakers of events that nobody asks about any more."""
        now_ms = _now_ms()
        for event_id in [event_id for event_id, until_ms in self._kept_until_ms.items() if until_ms < now_ms]:
            del self.failing[event_id], self._kept_until_ms[event_id]

    def worst(self) -> Breaker:
        """A breaker that is not closed, if there is one."""
        return next((breaker for breaker in self.failing.values() if breaker.state != "closed"), self._closed())

    def problem(self) -> str:
        """Why some holds are unprotected now. Empty if nothing is known."""
        if _now_ms() < self._error_shown_until_ms:
            return f"Redis rejects a command: {self._error}"
        return self._outage if self.worst().state != "closed" else ""

    def _closed(self) -> Breaker:
        pause_ms = round(self._settings.breaker_pause * 1000)
        return Breaker(self._settings.breaker_failures, pause_ms, self._pause_ms_max)


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000
