"""The host as a client of its OpenID Connect provider.

Authlib writes the messages, and the `Issuer` checks the ID tokens. Authlib's HTTP clients are not used, because they
choose between httpx and httpx2 by what is installed.
"""

import math
from base64 import urlsafe_b64encode
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

import httpx
import jwt
import trio
from authlib.common.urls import add_params_to_uri
from authlib.oauth2.rfc6749.parameters import prepare_grant_uri, prepare_token_request
from authlib.oauth2.rfc7009 import prepare_revoke_token_request
from authlib.oauth2.rfc7636 import create_s256_code_challenge

from host.base.errors import HostError
from host.config.settings import SignInSettings
from host.sign_in.discovery import (
    MISCONFIGURED,
    UNREACHABLE,
    IssuerFault,
    Metadata,
    ask,
    discover,
    json_object,
    metadata_in,
)
from host.sign_in.identity import Claims, is_entra, is_google
from host.sign_in.issuer import Issuer
from host.sign_in.openid.attempts import Attempt
from host.sign_in.openid.client_authentication import ClientAuthentication, refuses_client

_METADATA_AGE_MAX_S: Final = 300.0
_FRESH_S: Final = 2.0
"""A browser goes only to a provider that has answered within this time. Otherwise it would show its own error page."""
_OFFLINE: Final = "offline_access"
_REASON_CHARS_MAX: Final = 300


class Refused(HostError):
    """The provider does not confirm the sign-in, or the host does not accept its answer. The message says which."""


@dataclass(frozen=True, slots=True)
class Tokens:
    """An answer of the token endpoint, not yet checked. A missing token is ""."""

    access_token: str = field(repr=False)
    id_token: str = field(repr=False)
    refresh_token: str = field(repr=False)


class Provider:
    """Every method that asks the provider may raise `IssuerFault`."""

    def __init__(self, settings: SignInSettings, http: httpx.AsyncClient) -> None:
        self._settings = settings
        self._http = http
        self._issuer = Issuer(settings)
        self._client = ClientAuthentication(settings, http)
        self._known: Metadata | IssuerFault | None = None
        self._asked_at_s = -math.inf
        self._asking = trio.Lock()

    async def sign_in_url(self, attempt: Attempt, callback_url: str, *, asks_who: bool) -> str:
        """Where a browser signs in. With `asks_who`, the provider must not go on with the session that it has."""
        metadata = await self._metadata(_FRESH_S)
        scopes = self._settings.scopes or self._usual_scopes(metadata)
        return prepare_grant_uri(
            metadata.authorization_endpoint,
            client_id=self._settings.client_id,
            response_type="code",
            redirect_uri=callback_url,
            scope=" ".join(scopes),
            state=attempt.state,
            nonce=attempt.nonce,
            code_challenge=create_s256_code_challenge(attempt.verifier),
            code_challenge_method="S256",
            **self._prompts(scopes, asks_who=asks_who),
        )

    async def sign_out_url(self, id_token: str, callback_url: str, state: str) -> str:
        """Where a browser ends the provider's session, or "" if the provider has no such address."""
        metadata = await self._metadata(_FRESH_S)
        if not metadata.end_session_endpoint:
            return ""
        parameters = {"client_id": self._settings.client_id, "post_logout_redirect_uri": callback_url, "state": state}
        if id_token:
            parameters["id_token_hint"] = id_token
        return add_params_to_uri(metadata.end_session_endpoint, parameters)

    async def check_sender(self, named_issuer: str | None) -> None:
        """Raise `Refused` if a callback comes from another provider (RFC 9207)."""
        metadata = await self._metadata(_METADATA_AGE_MAX_S)
        if named_issuer is None and not metadata.names_itself_in_callbacks:
            return
        if named_issuer != self._settings.issuer:
            raise Refused("the answer does not come from this site's sign-in provider")

    async def redeem(self, code: str, attempt: Attempt, callback_url: str) -> Tokens:
        """Exchange a callback's code. Raises `Refused`."""
        grant = {"code": code, "redirect_uri": callback_url, "code_verifier": attempt.verifier}
        return await self._tokens(prepare_token_request("authorization_code", **grant))

    async def refresh(self, refresh_token: str) -> Tokens:
        """Ask whether a session may go on. Raises `Refused`."""
        return await self._tokens(prepare_token_request("refresh_token", refresh_token=refresh_token))

    async def revoke(self, refresh_token: str) -> None:
        """End a grant, if the provider has an address for that (RFC 7009). Raises `Refused`."""
        metadata = await self._metadata(_METADATA_AGE_MAX_S)
        if not metadata.revocation_endpoint:
            return
        form, _ = prepare_revoke_token_request(refresh_token, "refresh_token")
        answer = await self._client.post(metadata.revocation_endpoint, form, metadata.client_authentications)
        if not answer.is_success:
            raise _failure_of(answer, json_object(answer))

    async def first_claims(self, tokens: Tokens, attempt: Attempt, other_nonces: Collection[str] = ()) -> Claims:
        """The claims of a new sign-in's ID token. Raises `Refused`.

        `other_nonces` are those of the same browser's other sign-ins. Gitea keeps only the person's newest nonce, so
        the token of one tab may have that of another.
        """
        if not tokens.id_token:
            raise Refused("the provider has sent no ID token")
        claims = await self._checked(tokens)
        if claims.get("nonce") not in (attempt.nonce, *other_nonces):
            raise _refused_token("its nonce is not that of this sign-in")
        return claims

    async def renewed_claims(self, tokens: Tokens, first: Claims) -> Claims:
        """The claims of a renewal's ID token. Raises `Refused`.

        OpenID Connect Core §12.2 also wants the first token's `nonce` and `auth_time`. But Gitea and GitLab send those
        of the person's newest sign-in, on whatever device. Neither is needed, because this token passed no browser.
        """
        claims = await self._checked(tokens)
        if claims["sub"] != first["sub"]:
            raise _refused_token("it names another person")
        return claims

    async def with_userinfo(self, tokens: Tokens, claims: Claims) -> Claims:
        """Add the claims that many providers keep out of the ID token. Raises `Refused`."""
        metadata = await self._metadata(_METADATA_AGE_MAX_S)
        if not metadata.userinfo_endpoint:
            return claims
        headers = {"Accept": "application/json", "Authorization": f"Bearer {tokens.access_token}"}
        answer = await ask(self._http, "GET", metadata.userinfo_endpoint, headers=headers)
        if not answer.is_success:
            raise Refused(f"the provider answers {answer.status_code} when asked for the person's details")
        if answer.headers.get("content-type", "").startswith("application/jwt"):
            raise IssuerFault(MISCONFIGURED, "the provider signs its userinfo", "let it send plain JSON to this client")
        userinfo = json_object(answer)
        if userinfo.get("sub") != claims["sub"]:
            raise Refused("the provider has sent the details of another person")
        merged = {**claims, **userinfo}
        if merged.get("email") != claims.get("email"):
            # The ID token vouches only for its own address.
            merged["email_verified"] = userinfo.get("email_verified")
        return merged

    def _usual_scopes(self, metadata: Metadata) -> tuple[str, ...]:
        usual = ("openid", "profile", "email")
        # Keycloak also lists scopes that this client lacks, and its offline tokens would outlive a sign-out.
        if metadata.authorization_endpoint.endswith("/protocol/openid-connect/auth"):
            return usual
        return (*usual, *(scope for scope in ("groups", _OFFLINE) if scope in metadata.scopes))

    def _prompts(self, scopes: tuple[str, ...], *, asks_who: bool) -> dict[str, str]:
        """The parameters that get a refresh token, and that make the provider ask who is there."""
        issuer = self._settings.issuer
        if is_google(issuer):
            return {"access_type": "offline", "prompt": "select_account consent" if asks_who else "consent"}
        prompts = ["login"] if asks_who else []
        # OpenID Connect Core §11 demands the consent. Entra ID does not, and would ask an administrator each time.
        if _OFFLINE in scopes and not is_entra(issuer):
            prompts.append("consent")
        return {"prompt": " ".join(prompts)} if prompts else {}

    async def _metadata(self, age_max_s: float) -> Metadata:
        async with self._asking:
            if isinstance(self._known, IssuerFault):
                age_max_s = _FRESH_S
            if self._known is None or trio.current_time() > self._asked_at_s + age_max_s:
                self._known = await self._discovered()
                self._asked_at_s = trio.current_time()
        if isinstance(self._known, IssuerFault):
            raise self._known.again()
        return self._known

    async def _discovered(self) -> Metadata | IssuerFault:
        try:
            return metadata_in(await discover(self._http, self._settings.issuer), self._settings.issuer)
        except IssuerFault as fault:
            return fault

    async def _tokens(self, form: str) -> Tokens:
        metadata = await self._metadata(_METADATA_AGE_MAX_S)
        answer = await self._client.post(metadata.token_endpoint, form, metadata.client_authentications)
        document = json_object(answer)
        if "error" in document or not answer.is_success:
            raise _failure_of(answer, document)
        tokens = Tokens(
            access_token=_token_in(document, "access_token"),
            id_token=_token_in(document, "id_token"),
            refresh_token=_token_in(document, "refresh_token"),
        )
        if not tokens.access_token:
            raise Refused("the provider has sent no access token")
        return tokens

    async def _checked(self, tokens: Tokens) -> Claims:
        """The claims of the ID token, by the rules of OpenID Connect Core §3.1.3.7."""
        client_id = self._settings.client_id
        try:
            claims = await self._issuer.claims_of(tokens.id_token, client_id, is_from_issuer=True)
        except (jwt.PyJWTError, TypeError, ValueError) as error:
            raise _refused_token(str(error)) from None
        has_other_audience = claims["aud"] not in (client_id, [client_id])
        if (has_other_audience or claims.get("azp")) and claims.get("azp") != client_id:
            raise _refused_token("its azp does not name the host's client")
        _check_access_token(tokens, claims)
        return claims


def reason_in(error: object, description: object) -> str:
    """An OAuth error in the provider's words."""
    text = f"{error} ({description})" if description else str(error)
    return " ".join(text.split())[:_REASON_CHARS_MAX]


def _check_access_token(tokens: Tokens, claims: Claims) -> None:
    """The optional claim `at_hash` is the first half of the access token's digest."""
    if not claims.get("at_hash"):
        return
    algorithm = jwt.get_algorithm_by_name(jwt.get_unverified_header(tokens.id_token)["alg"])
    # The standard names no digest for EdDSA.
    with suppress(NotImplementedError):
        digest = algorithm.compute_hash_digest(tokens.access_token.encode())
        expected = urlsafe_b64encode(digest[: len(digest) // 2]).decode()
        if str(claims["at_hash"]).rstrip("=") != expected.rstrip("="):
            raise _refused_token("its at_hash is not that of the access token")


def _refused_token(reason: str) -> Refused:
    return Refused(f"the provider's ID token is refused: {reason}")


def _failure_of(answer: httpx.Response, document: dict[str, Any]) -> Refused | IssuerFault:
    """A fault of the provider or of the client's secret must end nobody's session."""
    error = document.get("error", f"status {answer.status_code}")
    reason = reason_in(error, document.get("error_description"))
    if refuses_client(answer):
        cause = f"the provider refuses the host's client: {reason}"
        return IssuerFault(MISCONFIGURED, cause, "check sign_in.client_id and sign_in.client_secret")
    if error in ("server_error", "temporarily_unavailable"):
        return IssuerFault(UNREACHABLE, f"the provider has a fault: {reason}", "see its log")
    return Refused(f"the provider refuses: {reason}")


def _token_in(document: dict[str, Any], name: str) -> str:
    token = document.get(name) or ""
    if not isinstance(token, str) or not (token.isascii() and token.isprintable()):
        raise Refused(f"the provider's {name} is malformed")
    return token
