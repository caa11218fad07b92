"""Sends the host's requests with its client's secret, in the way that the provider accepts.

A provider publishes the ways that it knows, but not the one for which this client is registered. So the host tries
them in turn, and begins next time with the one that has worked. A provider checks the client first, so a refused way
uses up no code and no refresh token.
"""

from dataclasses import dataclass
from typing import Any, Final

import httpx
from authlib.oauth2 import ClientAuth

from host.config.settings import SignInSettings
from host.sign_in.discovery import ask

_BASIC: Final = "client_secret_basic"
_POST: Final = "client_secret_post"
_FORM_HEADERS: Final = {"Accept": "application/json", "Content-Type": "application/x-www-form-urlencoded"}


@dataclass(frozen=True, slots=True)
class _Way:
    method: str
    is_encoded: bool = True
    """RFC 6749 §2.3.1 percent-encodes the secret in Basic authentication, but some providers do not decode it."""


class ClientAuthentication:
    """Belongs to one client at one provider."""

    def __init__(self, settings: SignInSettings, http: httpx.AsyncClient) -> None:
        self._settings = settings
        self._http = http
        self._accepted: _Way | None = None

    async def post(self, url: str, form: str, published: tuple[str, ...]) -> httpx.Response:
        """The first answer that accepts the client, or else the first refusal. Raises `IssuerFault`."""
        refusal = None
        tried = []
        for way in self._ways(published):
            request = self._client(way).prepare("POST", url, dict(_FORM_HEADERS), form)
            if request in tried:
                continue
            tried.append(request)
            address, headers, body = request
            answer = await ask(self._http, "POST", address, headers=headers, content=body)
            if answer.is_success or _error_in(answer).get("error") == "invalid_grant":
                self._accepted = way
                return answer
            if not refuses_client(answer):
                return refusal or answer
            refusal = refusal or answer
        assert refusal is not None
        return refusal

    def _ways(self, published: tuple[str, ...]) -> list[_Way]:
        ways = [_Way(_BASIC), _Way(_POST), _Way(_BASIC, is_encoded=False)]
        return sorted(ways, key=lambda way: (way != self._accepted, way.method not in published))

    def _client(self, way: _Way) -> ClientAuth:
        assert self._settings.client_secret is not None
        secret = self._settings.client_secret.reveal()
        # Unencoded Basic authentication has no rule for other characters.
        is_encoded = way.is_encoded or not (self._settings.client_id + secret).isascii()
        return ClientAuth(self._settings.client_id, secret, way.method, encode_client_credentials=is_encoded)


def refuses_client(answer: httpx.Response) -> bool:
    """Whether an answer refuses the host's client, and so says nothing about a person's grant."""
    document = _error_in(answer)
    error = document.get("error")
    # Gitea answers 400 and `unauthorized_client` both to a wrong secret and to a refresh token that it does not take.
    if error == "unauthorized_client" and "secret" in str(document.get("error_description")).lower():
        return True
    # Keycloak answers a wrong secret with 401 and `unauthorized_client`.
    return error == "invalid_client" or (answer.status_code == 401 and error != "invalid_grant")


def _error_in(answer: httpx.Response) -> dict[str, Any]:
    try:
        document = answer.json()
    except ValueError:
        return {}
    return document if isinstance(document, dict) else {}
