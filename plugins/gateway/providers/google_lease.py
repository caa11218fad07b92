"""Keeps the access token of a provider at Vertex AI, and renews it shortly before it runs out."""

import math
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Final

import outcome
import structlog
import trio

from plugins.gateway.config.google import PROJECT
from plugins.gateway.config.vertex import VertexAccess
from plugins.gateway.core.errors import ApiError, Failure
from plugins.gateway.extension import Credentials
from plugins.gateway.providers.credentials import BaseLease
from plugins.gateway.providers.google_tokens import NoToken, Token, fetch_token

WAIT_S: Final = 15.0
"""How long requests wait for a renewal. Outside Google's cloud, the search for credentials can take 12 s."""
PAUSE_S: Final = 1.0
"""After a renewal that failed."""
_GIVEN_UP_S: Final = 120.0
"""After this, a renewal that hangs no longer keeps another from starting."""
_RENEWED_EARLY_S: Final = 200.0
"""The metadata server repeats its token until a few minutes before the end."""
_USED_SHARE: Final = 0.99
"""Of a token's lifetime. The rest is for the way to the provider."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


@dataclass(slots=True)
class _Renewal:
    began_s: float
    ended: trio.Event = field(default_factory=trio.Event)
    fault: str = f"Google issued no token within {WAIT_S:g} s"


class GoogleLease(BaseLease):
    """Nothing is looked up before the first `renew`. `project` is that of the credentials, once there is a token."""

    def __init__(self, provider: str, access: VertexAccess) -> None:
        super().__init__()
        self.project = ""
        self._provider = provider
        self._access = access
        self._renewal: _Renewal | None = None
        self._due_s = -math.inf

    def expire(self) -> None:
        super().expire()
        if self._renewal is not None and not self._renewal.fault:
            self._due_s = -math.inf

    def note_refusal(self) -> None:
        """A new token brings no missing permission. After a 401, `upstream.vertex` expires the token that it used."""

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
        renewal = _Renewal(now_s)
        loop = trio.lowlevel.current_trio_token()

        def deliver(result: outcome.Outcome[Token]) -> None:
            with suppress(trio.RunFinishedError):
                loop.run_sync_soon(self._finish, renewal, result)

        trio.lowlevel.start_thread_soon(partial(fetch_token, self._access.service_account), deliver, "google token")
        self._due_s = now_s + _GIVEN_UP_S
        return renewal

    def _finish(self, renewal: _Renewal, result: outcome.Outcome[Token]) -> None:
        """An exception here would end the event loop."""
        if renewal is not self._renewal:
            return
        try:
            self._keep(result.unwrap())
            renewal.fault = ""
        except NoToken as error:
            renewal.fault = str(error)
        except Exception:
            # The library raises many types for a malformed file or answer, and their texts may quote it.
            renewal.fault = "the credentials or Google's answer are malformed; check the credentials' file"
        if renewal.fault:
            log.warning("a provider got no token", provider=self._provider, reason=renewal.fault)
            self._due_s = trio.current_time() + PAUSE_S
        renewal.ended.set()

    def _keep(self, token: Token) -> None:
        if not self._access.place.project and not PROJECT.fullmatch(token.project):
            raise NoToken("the credentials name no project; set google.project")
        if token.quota_project and not PROJECT.fullmatch(token.quota_project):
            raise NoToken("the credentials' quota project is no project's id")
        now_s = trio.current_time()
        valid_s = token.lifetime_s * _USED_SHARE
        self._accept(Credentials(valid_s=valid_s, bearer_token=token.value), now_s)
        self._due_s = now_s + max(valid_s - _RENEWED_EARLY_S, valid_s / 2)
        self.project = token.project
        self.headers = {b"x-goog-user-project": token.quota_project.encode()} if token.quota_project else {}
