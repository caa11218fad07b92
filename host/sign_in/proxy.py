"""Reads the person from the headers of a sign-in proxy that shows its secret."""

import hmac
from base64 import b64decode
from contextlib import suppress

from host.base.errors import HttpProblem
from host.base.person import Person
from host.config.settings import SignInSettings
from host.descriptors import Scope
from host.sign_in.groups_header import groups_in


def person_from_proxy(scope: Scope, settings: SignInSettings, secret: bytes) -> Person | None:
    """Also takes the secret out of the request, so that no app can pass it on. Raises `HttpProblem` 401."""
    sent = scope["headers"]
    scope["headers"] = [pair for pair in sent if not hmac.compare_digest(_secret_in(*pair), secret)]
    # Caddy 2.6 sends its placeholder for a header that the authentication service has left out.
    ids, names, groups = (
        [b"" if value.startswith(b"{http.") else value for key, value in sent if key == name.lower().encode()]
        for name in (settings.id_header, settings.name_header, settings.groups_header)
    )
    if not any(ids):
        return None
    try:
        if len(scope["headers"]) == len(sent):
            raise ValueError("they came without the proxy's secret")
        # A proxy that adds to a header leaves the client's own value in it.
        if max(len(ids), len(names), len(groups)) > 1:
            raise ValueError("one of them is there twice")
        listed = groups_in(settings.groups_header, b"".join(groups).decode())
        return Person(ids[0].decode(), b"".join(names).decode(errors="replace"), listed)
    except ValueError as error:
        raise HttpProblem(401, f"the sign-in headers are refused: {error}") from None


def _secret_in(name: bytes, value: bytes) -> bytes:
    # The flags of oauth2-proxy can send a fixed value only as a password.
    if name == b"authorization" and value.startswith(b"Basic "):
        with suppress(ValueError):
            return b64decode(value[6:]).rpartition(b":")[2]
    return value if name == b"x-proxy-secret" else b""
