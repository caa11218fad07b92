"""Recognises administrators: by their group, by a browser's session, or by the admin token.

The address of a request never counts. A proxy on the host's machine connects from there for everybody.
"""

import hmac
from collections.abc import Collection, Mapping
from typing import Final

import structlog

from host.base.authorization import ADMIN_SESSION
from host.base.errors import HttpProblem
from host.base.person import is_jwt, person_of
from host.base.redaction import redact_path
from host.base.secret import UNGUESSABLE_CHARS
from host.descriptors import RateLimit, Scope
from host.http.guards.client_limiter import GUESSES, ClientLimiter
from host.http.guards.security import SAFE_METHODS

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.admin")

FROM_HOST: Final = "quartet.from_host"
"""A key in the scope of a request that the host sends to itself. No engine sets it."""

WRONG_TOKEN: Final = "this is not the admin token"
_UPGRADE_STEP: Final = "See /-/manual/operating/upgrades#the-host"
_NO_TOKEN: Final = (
    "this needs the admin token: `quartet admin token` prints it, and `quartet admin link` signs a browser in. "
    + _UPGRADE_STEP
)
_NO_METRICS_TOKEN: Final = f"this needs the token that `quartet admin token --metrics` prints. {_UPGRADE_STEP}"

# By this the site's pages know that they should ask for the token.
_CHALLENGE: Final = {"WWW-Authenticate": 'Bearer realm="admin"'}


class AdminGuard:
    """The people of `groups` and the browsers with a session are administrators. Others must show the token.

    Wrong tokens are limited for each client. A short token is then not looked at either; a long one is, so that nobody
    can lock out an administrator who has the same address, as all have behind a proxy that is not trusted.
    Each of the host's `workers` allows its share of the limit, because the check must work without a database.
    """

    def __init__(self, token: str, metrics_token: str, *, workers: int = 1, groups: Collection[str] = ()) -> None:
        assert token
        assert metrics_token
        self._token = token.encode()
        self._metrics_token = metrics_token.encode()
        self._groups = frozenset(groups)
        self._is_guessable = len(token) < UNGUESSABLE_CHARS
        self._failures = ClientLimiter(RateLimit(per_s=GUESSES.per_s / workers, burst=max(1, GUESSES.burst // workers)))

    def authorize(self, scope: Scope) -> None:
        """The check that `PluginContext.require_admin` calls."""
        if not self._needs_no_token(scope):
            self.require_token(scope)
        is_change = scope.get("method", "GET") not in SAFE_METHODS
        if is_change and person_of(scope) and "quartet.admin_logged" not in scope:
            scope["quartet.admin_logged"] = True
            log.info("an administrator asks for a change", method=scope["method"], path=redact_path(scope["path"]))

    def authorize_scraper(self, scope: Scope) -> None:
        """Like `authorize`, but the token for `/metrics` passes too."""
        shown = _shown_token(dict(scope["headers"]))
        if not shown and not self._needs_no_token(scope):
            raise HttpProblem(401, _NO_METRICS_TOKEN, headers=_CHALLENGE)
        if not hmac.compare_digest(shown, self._metrics_token):
            self.authorize(scope)

    def require_token(self, scope: Scope) -> None:
        """Raise `HttpProblem` unless the request shows the admin token itself."""
        shown = _shown_token(dict(scope["headers"]))
        # A person's JWT is no guess at the token.
        if not shown or (is_jwt(shown) and not is_jwt(self._token)):
            raise HttpProblem(401, _NO_TOKEN, headers=_CHALLENGE)
        if self._is_guessable:
            self._failures.check(scope)
        if not hmac.compare_digest(shown, self._token):
            self._failures.check(scope)
            self._failures.count(scope)
            raise HttpProblem(403, WRONG_TOKEN, headers=_CHALLENGE)

    def is_exempt(self, scope: Scope, headers: Mapping[bytes, bytes]) -> bool:
        """Whether no rate limit applies. This counts no guess, so a short token is not looked at."""
        if self._needs_no_token(scope):
            return True
        return not self._is_guessable and hmac.compare_digest(_shown_token(headers), self._token)

    def _needs_no_token(self, scope: Scope) -> bool:
        if ADMIN_SESSION in scope or FROM_HOST in scope:
            return True
        person = person_of(scope)
        return person is not None and not self._groups.isdisjoint(person.groups)


def _shown_token(headers: Mapping[bytes, bytes]) -> bytes:
    """The token in `Authorization: Bearer`, or in `X-Admin-Token`, for a site whose proxy fills the other header."""
    scheme, _, bearer = headers.get(b"authorization", b"").partition(b" ")
    shown = headers.get(b"x-admin-token", bearer if scheme.lower() == b"bearer" else b"")
    return shown.strip()
