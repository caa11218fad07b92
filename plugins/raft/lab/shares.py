"""What one visitor may ask of the lab. An administrator has no share to use up."""

import hmac
import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final
from weakref import WeakValueDictionary

import trio

from host.api import ClientLimiter, HttpProblem, PluginContext, RateLimit, Scope, Turns, client_in
from plugins.raft.lab.rate_limit import Bucket

WAITING_MAX: Final = 8
"""A visitor's requests behind its running one. The page fetches three blocks of a recording at once."""


class Shares:
    """Names visitors, and counts their requests. A `bucket` also limits all callers together."""

    def __init__(self, ctx: PluginContext, actions: RateLimit, bucket: Bucket | None = None) -> None:
        self.is_admin = ctx.is_admin
        self._actions = ClientLimiter(actions, "requests to the lab")
        self._burst = actions.burst
        self._bucket = bucket
        self._secret = secrets.token_bytes(16)

    def visitor(self, scope: Scope) -> str | None:
        """A name for the visitor that hides the address and lasts for this run; None for an administrator."""
        if self.is_admin(scope):
            return None
        return hmac.digest(self._secret, client_in(scope).encode(), "sha256").hex()[:8]

    def take(self, scope: Scope, cost: int = 1) -> None:
        """Count a request. Raises HttpProblem 429."""
        if not self.is_admin(scope):
            self._actions.take(scope, min(cost, self._burst))
        if self._bucket is not None:
            self._bucket.take(cost)


class Line:
    """`Turns` for a page that sends several requests at once: they take the visitor's one place one after another."""

    def __init__(self, what: str, shares: Shares, share_ms: RateLimit) -> None:
        self._what = what
        self._turns = Turns(what, shares.is_admin, share_ms=share_ms)
        self._places: WeakValueDictionary[str, trio.Lock] = WeakValueDictionary()

    @asynccontextmanager
    async def take(self, scope: Scope) -> AsyncIterator[None]:
        """Wait for this request's turn, and keep it for the block. Raises HttpProblem 429."""
        place = self._places.setdefault(client_in(scope), trio.Lock())
        if place.statistics().tasks_waiting >= WAITING_MAX:
            detail = f"too many {self._what} from your address at once; try again when yours have ended"
            raise HttpProblem(429, detail, headers={"Retry-After": "1"})
        async with place, self._turns.take(scope):
            yield
