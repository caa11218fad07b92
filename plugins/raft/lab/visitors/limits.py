"""Limits the rate of each visitor's requests to the lab. An administrator has no such limit."""

import hmac
import secrets
from typing import Final

from host.api import ClientLimiter, PluginContext, RateLimit, Scope, client_in

PLACES: Final = 9
"""A visitor's requests in one line. The page fetches three blocks of a recording at once."""


class Shares:
    """Names visitors, and counts their requests."""

    def __init__(self, ctx: PluginContext, actions: RateLimit) -> None:
        self.is_admin = ctx.is_admin
        self._actions = ClientLimiter(actions, "requests to the lab")
        self._burst = actions.burst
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
