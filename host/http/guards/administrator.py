"""Recognises administrators: by the admin token or, if none is set, as the user of this machine.

A connection from this machine does not show who asks: a proxy on it connects from here for everybody. So this machine's
user counts as the administrator only while nothing in the configuration says that others are let in, and no request
counts that has a trace of a proxy or of another site's page. A proxy that leaves no trace cannot be told from the user:
a TCP proxy, or an HTTP proxy that adds no header and asks by HTTP/1.1. Behind one, only a token protects the host.
"""

import hmac
from collections.abc import Callable
from typing import Final

from host.base.errors import HttpProblem
from host.descriptors import RateLimit, Scope
from host.http.guards.client_limiter import GUESSES, ClientLimiter
from host.http.guards.security import is_from_this_machine

UNGUESSABLE_CHARS: Final = 20
"""Length at which a random token is unguessable even with no rate limit: about 80 bits in hex."""

FROM_HOST: Final = "quartet.from_host"
"""A key in the scope of a request that the host sends to itself. No engine sets it."""

# By this the site's pages know that they should ask for the token.
_CHALLENGE: Final = {"WWW-Authenticate": 'Bearer realm="admin"'}


def admin_guard(token: str | None, *, trusts_machine: bool, workers: int = 1) -> Callable[[Scope], None]:
    """Build the check that `PluginContext.require_admin` calls.

    With a token, the request must show it as `Authorization: Bearer TOKEN`. Without one, `trusts_machine` lets this
    machine's user in, and otherwise nobody is the administrator.

    Wrong tokens are limited for each client. A short token is then not looked at either; a long one is, so that nobody
    can lock out an administrator who has the same address, as all have behind a proxy that is not trusted.
    Each of the host's `workers` allows its share of the limit, because the check must work without a database.
    """
    expected = token.encode() if token else None
    failures = ClientLimiter(RateLimit(per_s=GUESSES.per_s / workers, burst=max(1, GUESSES.burst // workers)))

    def authorize(scope: Scope) -> None:
        if scope.get(FROM_HOST):
            return
        headers = dict(scope["headers"])
        if expected is None:
            if trusts_machine and is_from_this_machine(scope, headers):
                return
            raise HttpProblem(403, "this needs the admin token, and none is configured — set admin.token")
        scheme, _, shown = headers.get(b"authorization", b"").partition(b" ")
        if scheme.lower() != b"bearer" or not shown:
            raise HttpProblem(401, "this needs the admin token", headers=_CHALLENGE)
        if len(expected) < UNGUESSABLE_CHARS:
            failures.check(scope)
        if not hmac.compare_digest(shown.strip(), expected):
            failures.check(scope)
            failures.count(scope)
            raise HttpProblem(403, "this is not the admin token", headers=_CHALLENGE)

    return authorize
