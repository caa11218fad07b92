"""Asks an OpenID Connect issuer for its documents, and says why it cannot be used."""

import os
import ssl
from dataclasses import dataclass
from typing import Any, Final

import httpx
import trio

from host.base.crashes import first_line
from host.base.errors import HostError
from host.http.client.proxies import proxy_of

ANSWER_TIMEOUT_S: Final = 5.0
UNREACHABLE: Final = "the sign-in provider cannot be reached"
UNTRUSTED: Final = "this site does not trust the certificate of the sign-in provider"
MISCONFIGURED: Final = "this site and its sign-in provider are not set up for each other"
_USED_ADDRESSES: Final = (
    "authorization_endpoint",
    "token_endpoint",
    "userinfo_endpoint",
    "end_session_endpoint",
    "revocation_endpoint",
    "jwks_uri",
)


class IssuerFault(HostError):
    """The issuer cannot be used now. Visitors read `summary`. The message is for the operator."""

    def __init__(self, summary: str, cause: str, remedy: str) -> None:
        super().__init__(f"{cause} — {remedy}")
        self.summary = summary
        self.cause = cause
        self.remedy = remedy

    def again(self) -> "IssuerFault":
        """A copy for another caller. Raising one exception many times would grow its traceback."""
        return IssuerFault(self.summary, self.cause, self.remedy)


@dataclass(frozen=True, slots=True)
class Metadata:
    """What an issuer says about itself (OpenID Connect Discovery §3). An optional address is "" if it is missing."""

    authorization_endpoint: str
    token_endpoint: str
    userinfo_endpoint: str
    end_session_endpoint: str
    scopes: tuple[str, ...]
    client_authentications: tuple[str, ...]
    names_itself_in_callbacks: bool
    revocation_endpoint: str = ""


async def ask(http: httpx.AsyncClient, method: str, url: str, **options: Any) -> httpx.Response:
    """One request to the issuer. Raises `IssuerFault` without an answer, and for a status that says "try later"."""
    try:
        with trio.fail_after(ANSWER_TIMEOUT_S):
            answer = await http.request(method, url, **options)
    except trio.TooSlowError:
        raise _unreachable(url, f"no answer within {ANSWER_TIMEOUT_S:g} s") from None
    except (httpx.HTTPError, httpx.InvalidURL, OSError) as error:
        if distrust := _distrust_in(error):
            cause = f"the certificate of {url} is not trusted: {distrust}"
            raise IssuerFault(UNTRUSTED, cause, "renew it, or name its authority's file in SSL_CERT_FILE") from None
        raise _unreachable(url, first_line(error)) from None
    if answer.is_server_error or answer.status_code in (408, 429):
        raise _unreachable(url, f"it answers {answer.status_code}")
    return answer


def json_object(answer: httpx.Response) -> dict[str, Any]:
    """The JSON object in an answer of the issuer. Raises `IssuerFault`."""
    try:
        document = answer.json()
    except ValueError:
        document = None
    if not isinstance(document, dict):
        cause = f"{answer.url} answers {answer.status_code} without a JSON object"
        raise IssuerFault(MISCONFIGURED, cause, "check sign_in.issuer")
    return document


async def read_document(http: httpx.AsyncClient, url: str) -> dict[str, Any]:
    """A published JSON document. Raises `IssuerFault`."""
    answer = await ask(http, "GET", url)
    if not answer.is_success:
        raise IssuerFault(MISCONFIGURED, f"{url} answers {answer.status_code}", "check sign_in.issuer")
    return json_object(answer)


async def discover(http: httpx.AsyncClient, issuer: str) -> dict[str, Any]:
    """The issuer's discovery document. Raises `IssuerFault`."""
    return await read_document(http, f"{issuer.rstrip('/')}/.well-known/openid-configuration")


def check_name(document: dict[str, Any], issuer: str) -> None:
    """Raise `IssuerFault` if the document is that of another issuer, whose tokens would all be refused."""
    own_name = document.get("issuer")
    if own_name != issuer:
        cause = f"the provider at {issuer} calls itself {own_name!r}"
        raise IssuerFault(MISCONFIGURED, cause, "sign_in.issuer must be exactly the name that its tokens have")


def endpoint_in(document: dict[str, Any], name: str, *, is_needed: bool = True) -> str:
    """An address in a discovery document. Raises `IssuerFault`."""
    url = document.get(name) or ""
    if not url and not is_needed:
        return ""
    if not isinstance(url, str) or not url.startswith(("https://", "http://")):
        raise IssuerFault(MISCONFIGURED, f"the issuer publishes no usable {name}", "check the provider's settings")
    return url


def metadata_in(document: dict[str, Any], issuer: str) -> Metadata:
    """Read a discovery document for the code flow. Raises `IssuerFault`."""
    check_name(document, issuer)
    if issuer.startswith("https://"):
        _check_tls(document)
    return Metadata(
        authorization_endpoint=endpoint_in(document, "authorization_endpoint"),
        token_endpoint=endpoint_in(document, "token_endpoint"),
        userinfo_endpoint=endpoint_in(document, "userinfo_endpoint", is_needed=False),
        end_session_endpoint=endpoint_in(document, "end_session_endpoint", is_needed=False),
        scopes=_names_in(document, "scopes_supported"),
        client_authentications=_names_in(document, "token_endpoint_auth_methods_supported"),
        names_itself_in_callbacks=document.get("authorization_response_iss_parameter_supported") is True,
        revocation_endpoint=endpoint_in(document, "revocation_endpoint", is_needed=False),
    )


def _check_tls(document: dict[str, Any]) -> None:
    for name in _USED_ADDRESSES:
        url = endpoint_in(document, name, is_needed=False)
        if url.startswith("http://"):
            cause = f"the issuer's {name} is {url}, without TLS"
            raise IssuerFault(MISCONFIGURED, cause, "tell the provider its public https address")


def _names_in(document: dict[str, Any], name: str) -> tuple[str, ...]:
    names = document.get(name)
    return tuple(map(str, names)) if isinstance(names, list) else ()


def _unreachable(url: str, reason: str) -> IssuerFault:
    remedy = "check the provider and sign_in.issuer"
    if url.startswith("https://") and proxy_of(os.environ) is not None:
        remedy += ". If the provider is not behind your outbound proxy, list it in NO_PROXY"
    return IssuerFault(UNREACHABLE, f"{url} cannot be reached: {reason}", remedy)


def _distrust_in(error: BaseException | None) -> str:
    """Why TLS has refused the certificate, if that is behind the error."""
    while error is not None:
        if isinstance(error, ssl.SSLCertVerificationError):
            return str(error.verify_message)
        error = error.__cause__ or error.__context__
    return ""
