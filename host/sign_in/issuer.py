"""Checks JWTs against the published keys of an OpenID Connect issuer."""

import math
import time
from typing import Any, Final

import jwt
import structlog
import trio

from host.base.crashes import first_line
from host.base.errors import HttpProblem
from host.base.person import Person
from host.config.settings import SignInSettings
from host.http.client.transport import open_client

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_KEYS_AGE_MAX_S: Final = 300.0
# Anybody can send a token with an unknown key, and so make the host ask the issuer.
_FETCH_PAUSE_S: Final = 5.0
_FETCH_TIMEOUT_S: Final = 5.0
# The issuer's clock may be ahead of ours. An expired token gets no such leeway.
_CLOCK_SKEW_S: Final = 60


class Issuer:
    """Keeps the issuer's keys for five minutes, so a withdrawn key stops working by then."""

    def __init__(self, settings: SignInSettings) -> None:
        self._settings = settings
        self._keys: dict[str | None, jwt.PyJWK] = {}
        self._fetched_at_s = self._tried_at_s = -math.inf
        self._fetching = trio.Lock()

    async def check(self, token: bytes) -> tuple[Person, float]:
        """The token's person, and the seconds until it expires. Raises `HttpProblem` 401, or 503 without keys."""
        settings = self._settings
        try:
            key = await self._key(jwt.get_unverified_header(token).get("kid"))
            claims = jwt.decode(token, key, audience=settings.audience, issuer=settings.issuer, leeway=_CLOCK_SKEW_S)
            if (left_s := claims.get("exp", 0) - time.time()) <= 0:
                raise ValueError("it has expired, or has no expiry")
            if settings.id_claim == "email" and claims.get("email_verified") in (False, "false"):
                raise ValueError("its e-mail address is not verified")
            name = claims.get("name") or claims.get("preferred_username") or claims.get("email") or ""
            groups = _claim(claims, settings.groups_claim) or ()
            groups = (groups,) if isinstance(groups, str) else groups
            return Person(_claim(claims, settings.id_claim), name, groups), left_s
        except (jwt.PyJWTError, TypeError, ValueError) as error:
            raise HttpProblem(401, f"the sign-in token is refused: {error}") from None

    async def _key(self, key_id: str | None) -> jwt.PyJWK:
        if trio.current_time() > self._fetched_at_s + _KEYS_AGE_MAX_S:
            self._keys = {}
        if key_id not in self._keys:
            async with self._fetching:
                if trio.current_time() > self._tried_at_s + _FETCH_PAUSE_S:
                    await self._fetch()
                    self._tried_at_s = trio.current_time()
        if not self._keys:
            raise HttpProblem(503, "the keys of the sign-in's issuer cannot be read")
        if key_id not in self._keys:
            raise ValueError("the issuer does not publish its key")
        return self._keys[key_id]

    async def _fetch(self) -> None:
        discovery = f"{self._settings.issuer.rstrip('/')}/.well-known/openid-configuration"
        try:
            with trio.fail_after(_FETCH_TIMEOUT_S):
                async with open_client() as http:
                    url = self._settings.keys_url or (await http.get(discovery)).raise_for_status().json()["jwks_uri"]
                    published = jwt.PyJWKSet.from_dict((await http.get(url)).raise_for_status().json())
        except Exception as error:
            log.warning("the issuer's keys cannot be read", issuer=self._settings.issuer, reason=first_line(error))
            return
        # With a published symmetric key, anybody could sign.
        self._keys = {key.key_id: key for key in published if key.key_type != "oct" and key.public_key_use != "enc"}
        self._fetched_at_s = trio.current_time()


def _claim(claims: Any, name: str) -> Any:
    """A claim by its whole name, or by a path such as `realm_access.roles`."""
    if not isinstance(claims, dict):
        return None
    first, _, rest = name.partition(".")
    return claims[name] if name in claims else _claim(claims.get(first), rest)
