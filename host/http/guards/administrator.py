"""Recognises administrators: by their group, by the admin token or, if none is set, as the user of this machine.

A connection from this machine does not show who asks: a proxy on it connects from here for everybody. So this machine's
user counts as the administrator only while nothing in the configuration says that others are let in, and no request
counts that has a trace of a proxy or of another site's page. A proxy that leaves no trace cannot be told from the user:
a TCP proxy, or an HTTP proxy that adds no header and asks by HTTP/1.1. Behind one, only a token protects the host.
"""

import hmac
from collections.abc import Callable, Collection
from typing import Final

import structlog

from host.base.errors import HttpProblem
from host.base.person import is_jwt, person_of
from host.base.redaction import redact_path
from host.descriptors import RateLimit, Scope
from host.http.guards.client_limiter import GUESSES, ClientLimiter
from host.http.guards.security import SAFE_METHODS, is_from_this_machine

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.admin")

UNGUESSABLE_CHARS: Final = 20
"""Length at which a random token is unguessable even with no rate limit: about 80 bits in hex."""

FROM_HOST: Final = "quartet.from_host"
"""A key in the scope of a request that the host sends to itself. No engine sets it."""

WRONG_TOKEN: Final = "this is not the admin token"

# By this the site's pages know that they should ask for the token.
_CHALLENGE: Final = {"WWW-Authenticate": 'Bearer realm="admin"'}


def admin_guard(
    token: str | None, *, trusts_machine: bool, workers: int = 1, groups: Collection[str] = ()
) -> Callable[[Scope], None]:
    """Build the check that `PluginContext.require_admin` calls.

    The people of `groups` pass. Others show the token as `Authorization: Bearer TOKEN`, or in `X-Admin-Token` where
    a proxy fills that header. Without a token, `trusts_machine` lets this machine's user in.

    Wrong tokens are limited for each client. A short token is then not looked at either; a long one is, so that nobody
    can lock out an administrator who has the same address, as all have behind a proxy that is not trusted.
    Each of the host's `workers` allows its share of the limit, because the check must work without a database.
    """
    expected = token.encode() if token else None
    failures = ClientLimiter(RateLimit(per_s=GUESSES.per_s / workers, burst=max(1, GUESSES.burst // workers)))

    def authorize(scope: Scope) -> None:
        person = person_of(scope)
        if not (scope.get(FROM_HOST) or (person and any(group in groups for group in person.groups))):
            check_token(scope, is_person=person is not None)
        if person and scope.get("method", "GET") not in SAFE_METHODS and "quartet.admin_logged" not in scope:
            scope["quartet.admin_logged"] = True
            log.info("an administrator asks for a change", method=scope["method"], path=redact_path(scope["path"]))

    def check_token(scope: Scope, *, is_person: bool) -> None:
        headers = dict(scope["headers"])
        if expected is None:
            if is_person:
                raise HttpProblem(403, "this is for administrators, and none of your groups is in sign_in.admin_groups")
            if trusts_machine and is_from_this_machine(scope, headers):
                return
            raise HttpProblem(403, "this needs the admin token, and none is configured — set admin.token")
        scheme, _, shown = headers.get(b"authorization", b"").partition(b" ")
        shown = headers.get(b"x-admin-token", shown if scheme.lower() == b"bearer" else b"")
        # A person's JWT is no guess at the token.
        if not shown or (is_jwt(shown) and not is_jwt(expected)):
            raise HttpProblem(401, "this needs the admin token", headers=_CHALLENGE)
        if len(expected) < UNGUESSABLE_CHARS:
            failures.check(scope)
        if not hmac.compare_digest(shown.strip(), expected):
            failures.check(scope)
            failures.count(scope)
            raise HttpProblem(403, WRONG_TOKEN, headers=_CHALLENGE)

    return authorize
