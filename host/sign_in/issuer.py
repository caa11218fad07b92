"""Checks JWTs against the published keys of an OpenID Connect issuer."""

import math
import time
from typing import Any, Final

import httpx
import jwt
import structlog
import trio

from host.base.errors import HttpProblem
from host.config.settings import SignInSettings
from host.http.client.proxies import open_outbound_client
from host.sign_in.discovery import (
    MISCONFIGURED,
    IssuerFault,
    check_name,
    discover,
    endpoint_in,
    metadata_in,
    read_document,
)
from host.sign_in.identity import Claims, Identity, identity_in

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

CLOCK_SKEW_S: Final = 60
"""The issuer's clock may be ahead of ours. An expired token gets no such leeway."""
NONCE_PREFIX: Final = "quartet-"
"""Marks the ID tokens of the host's own sign-in."""
_KEYS_AGE_MAX_S: Final = 300.0
# Anybody can send a token with an unknown key, and so make the host ask the issuer.
_FETCH_PAUSE_S: Final = 5.0
_OF_ID_TOKENS: Final = ["sub", "exp", "iat"]
_RSA_ALGORITHMS: Final = ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512")

_Keys = dict[str | None, list[jwt.PyJWK]]
"""For each id, a key per algorithm."""


class Issuer:
    """Keeps the issuer's keys for five minutes, so a withdrawn key stops working by then."""

    def __init__(self, settings: SignInSettings) -> None:
        self._settings = settings
        self._keys: _Keys = {}
        self._fault: IssuerFault | None = None
        self._fetched_at_s = self._tried_at_s = -math.inf
        self._fetching = trio.Lock()

    async def identity_of(self, token: bytes) -> Identity:
        """The person of a proxy's or a program's token. Raises `HttpProblem` 401 or 403, or 503 without keys."""
        settings = self._settings
        try:
            claims = await self.claims_of(token, settings.audience)
            left_s = claims.get("exp", 0) - time.time()
            if left_s <= 0:
                raise ValueError("it has expired, or has no expiry")
            # A sign-out puts this token into an address, and so into the browser's history.
            if str(claims.get("nonce")).startswith(NONCE_PREFIX):
                raise ValueError("it is the ID token of a browser's session")
            issued_at = claims.get("iat")
            return identity_in(claims, settings, None if issued_at is None else float(issued_at), left_s)
        except IssuerFault:
            raise HttpProblem(503, "the keys of the sign-in's issuer cannot be read") from None
        except (jwt.PyJWTError, TypeError, ValueError) as error:
            raise HttpProblem(401, f"the sign-in token is refused: {error}") from None

    async def claims_of(self, token: bytes | str, audience: str, *, is_from_issuer: bool = False) -> Claims:
        """The claims of a token that the issuer has signed for this audience. Raises as `key_of` does."""
        key = await self.key_of(token, is_from_issuer=is_from_issuer)
        required = _OF_ID_TOKENS if is_from_issuer else []
        issuer = self._settings.issuer
        return jwt.decode(
            token, key, audience=audience, issuer=issuer, leeway=CLOCK_SKEW_S, options={"require": required}
        )

    async def key_of(self, token: bytes | str, *, is_from_issuer: bool = False) -> jwt.PyJWK:
        """The key that the token names. A token that `is_from_issuer` may have a key that is only a moment old.

        Raises:
            IssuerFault: the keys cannot be read.
            ValueError, jwt.PyJWTError: the token names none of them.
        """
        header = jwt.get_unverified_header(token)
        key_id = header.get("kid")
        if trio.current_time() > self._fetched_at_s + _KEYS_AGE_MAX_S:
            self._keys = {}
        if key_id not in self._keys:
            async with self._fetching:
                is_due = is_from_issuer or trio.current_time() > self._tried_at_s + _FETCH_PAUSE_S
                if is_due and key_id not in self._keys:
                    await self._fetch()
        if key_id in self._keys:
            keys = self._keys[key_id]
            return next((key for key in keys if key.algorithm_name == header.get("alg")), keys[0])
        if self._fault is not None and (is_from_issuer or not self._keys):
            raise self._fault.again()
        raise ValueError("the issuer does not publish its key")

    async def _fetch(self) -> None:
        self._fault = None
        try:
            async with open_outbound_client() as http:
                self._keys = await _read_keys(http, self._settings)
            self._fetched_at_s = trio.current_time()
        except IssuerFault as fault:
            log.warning("the issuer's keys cannot be read", issuer=self._settings.issuer, reason=str(fault))
            self._fault = fault
        self._tried_at_s = trio.current_time()


async def check_issuer(http: httpx.AsyncClient, settings: SignInSettings) -> None:
    """Raise `IssuerFault` unless the issuer answers under its configured name, and publishes keys."""
    if settings.client_id:
        metadata_in(await discover(http, settings.issuer), settings.issuer)
    elif not settings.keys_url:
        check_name(await discover(http, settings.issuer), settings.issuer)
    await _read_keys(http, settings)


async def _read_keys(http: httpx.AsyncClient, settings: SignInSettings) -> _Keys:
    """The issuer's public keys for signatures, by their ids. Raises `IssuerFault`."""
    url = settings.keys_url
    if not url:
        url = endpoint_in(await discover(http, settings.issuer), "jwks_uri")
    document = await read_document(http, url)
    try:
        published = jwt.PyJWKSet(_with_algorithms(document["keys"])).keys
    except jwt.PyJWTError, AttributeError, KeyError, TypeError, ValueError:
        published = []
    # With a published symmetric key, anybody could sign.
    usable = [key for key in published if key.key_type != "oct" and key.public_key_use != "enc"]
    if not usable:
        raise IssuerFault(MISCONFIGURED, f"{url} has no public key for signatures", "let the provider sign with RS256")
    keys: _Keys = {}
    for key in usable:
        keys.setdefault(key.key_id, []).append(key)
    if len(keys) == 1:
        # A token need not name the only key (OpenID Connect Core §10.1).
        keys[None] = usable
    return keys


def _with_algorithms(published: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """A published RSA key need not name its algorithm (RFC 7517 §4.4). PyJWT would then allow only RS256."""
    keys = []
    for key in published:
        if key.get("kty") == "RSA" and "alg" not in key:
            keys += [key | {"alg": algorithm} for algorithm in _RSA_ALGORITHMS]
        else:
            keys.append(key)
    return keys
