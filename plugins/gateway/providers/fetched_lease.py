"""Keeps credentials that a cloud's library fetches in a thread, and renews them before they run out."""

import math
from abc import abstractmethod
from contextlib import suppress
from dataclasses import dataclass, field
from typing import ClassVar, Final

import outcome
import structlog
import trio

from plugins.gateway.core.errors import ApiError, Failure
from plugins.gateway.providers.credentials import BaseLease

WAIT_S: Final = 15.0
"""How long requests wait for a renewal. Outside Google's cloud, the search for credentials can take 12 s."""
PAUSE_S: Final = 1.0
"""After a renewal that failed."""
_GIVEN_UP_S: Final = 120.0
"""After this, a renewal that hangs no longer keeps another from starting."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class NoToken(Exception):
    """Says why, in our words. A library's own errors can quote a key file or a token."""


@dataclass(slots=True)
class _Renewal:
    began_s: float
    fault: str
    ended: trio.Event = field(default_factory=trio.Event)


class FetchedLease[Fetched](BaseLease):
    """Nothing is looked up before the first `renew`."""

    issuer: ClassVar[str]
    """The cloud's name, for messages."""

    def __init__(self, provider: str, region: str = "") -> None:
        super().__init__(region)
        self._provider = provider
        self._renewal: _Renewal | None = None
        self._due_s = -math.inf

    @abstractmethod
    def _fetch(self) -> Fetched:
        """Runs in a thread. Raises `NoToken`."""

    @abstractmethod
    def _keep(self, fetched: Fetched, now_s: float) -> float:
        """Accept the credentials, and return the seconds until their renewal is due. Raises `NoToken`."""

    def expire(self) -> None:
        super().expire()
        if self._renewal is not None and not self._renewal.fault:
            self._due_s = -math.inf

    async def renew(self) -> Failure | None:
        """Wait only if there is no valid token. A cancelled request leaves the renewal running for the others."""
        now_s = trio.current_time()
        if self._renewal is None or now_s >= self._due_s:
            self._renewal = self._start(now_s)
        if now_s < self._until_s:
            return None
        renewal = self._renewal
        with trio.move_on_at(renewal.began_s + WAIT_S):
            await renewal.ended.wait()
        if not renewal.fault:
            return None
        message = f"{self._provider} has no credentials: {renewal.fault}"
        error = ApiError(503, "credentials_unavailable", message, retry_after_s=PAUSE_S)
        return Failure(error, "fallback", True, "credentials")

    def _start(self, now_s: float) -> _Renewal:
        renewal = _Renewal(now_s, f"{self.issuer} issued no token within {WAIT_S:g} s")
        loop = trio.lowlevel.current_trio_token()

        def deliver(result: outcome.Outcome[Fetched]) -> None:
            with suppress(trio.RunFinishedError):
                loop.run_sync_soon(self._finish, renewal, result)

        trio.lowlevel.start_thread_soon(self._fetch, deliver, "credentials")
        self._due_s = now_s + _GIVEN_UP_S
        return renewal

    def _finish(self, renewal: _Renewal, result: outcome.Outcome[Fetched]) -> None:
        """An exception here would end the event loop."""
        if renewal is not self._renewal:
            return
        try:
            now_s = trio.current_time()
            self._due_s = now_s + self._keep(result.unwrap(), now_s)
            renewal.fault = ""
        except NoToken as error:
            renewal.fault = str(error)
        except Exception:
            # The library raises many types for a malformed file or answer, and their texts may quote it.
            renewal.fault = f"the credentials or {self.issuer}'s answer are malformed; check the credentials' file"
        if renewal.fault:
            log.warning("a provider got no token", provider=self._provider, reason=renewal.fault)
            self._due_s = trio.current_time() + PAUSE_S
        renewal.ended.set()
