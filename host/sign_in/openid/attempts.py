"""A sign-in that a browser has begun. A cookie holds it, so a stranger's visit stores nothing on the server."""

import hashlib
import re
import secrets
from base64 import urlsafe_b64decode, urlsafe_b64encode
from dataclasses import dataclass
from typing import Final, Self
from urllib.parse import quote, unquote

from host.asgi import RawHeaders
from host.base.errors import HttpProblem
from host.descriptors import Scope
from host.sign_in.cookies import cookies_of, remove_cookie, set_cookie
from host.sign_in.issuer import NONCE_PREFIX
from host.sign_in.paths import SIGN_IN, SIGN_OUT

_ATTEMPT_AGE_MAX_S: Final = 3600
_RETURN_CHARS_MAX: Final = 2000
"""A cookie holds 4 kB, and an answer's headers must fit into nginx's 4 kB."""
_COOKIES_CHARS_MAX: Final = 4000
"""All attempts of a browser together. That is about twenty tabs, and half of what nginx takes in one header."""
_COOKIE_NAME_CHARS: Final = 60
_COOKIE: Final = "attempt_"
_URL_MARKS: Final = "!#$%&'()*+,/:;=?@[]~"


@dataclass(frozen=True, slots=True)
class Attempt:
    """`verifier` is PKCE's secret. The state and the nonce are its digests, so they count only in this browser."""

    verifier: str
    return_to: str

    @classmethod
    def begin(cls, return_to: str) -> Self:
        """Raises `HttpProblem` 422 unless `return_to` is an address of this site."""
        return cls(secrets.token_urlsafe(32), _own_address(return_to))

    @classmethod
    def of_callback(cls, scope: Scope, state: str) -> Self | None:
        """The attempt with this state, if this browser has begun it."""
        verifier, _, address = cookies_of(scope).get(_COOKIE + state, "").partition(".")
        try:
            return_to = urlsafe_b64decode(address + "==").decode()
            attempt = cls(verifier, _own_address(return_to))
        except HttpProblem, ValueError:
            return None
        return attempt if attempt.state == state else None

    @classmethod
    def of_browser(cls, scope: Scope) -> list[Self]:
        """All attempts that this browser has begun and not finished."""
        attempts = [cls.of_callback(scope, name.removeprefix(_COOKIE)) for name in _attempt_cookies(scope)]
        return [attempt for attempt in attempts if attempt is not None]

    @property
    def state(self) -> str:
        return self._digest("state")

    @property
    def nonce(self) -> str:
        return NONCE_PREFIX + self._digest("nonce")

    def remember(self, scope: Scope) -> RawHeaders:
        """The headers that give the browser this attempt, and take its oldest ones if it has too many."""
        address = urlsafe_b64encode(self.return_to.encode()).decode().rstrip("=")
        value = f"{self.verifier}.{address}"
        headers = [set_cookie(scope, _COOKIE + self.state, value, _ATTEMPT_AGE_MAX_S)]
        chars = _COOKIE_NAME_CHARS + len(value)
        for name, older in reversed(_attempt_cookies(scope).items()):
            chars += _COOKIE_NAME_CHARS + len(older)
            if chars > _COOKIES_CHARS_MAX:
                headers.append(remove_cookie(scope, name))
        return headers

    def forget(self, scope: Scope) -> RawHeaders:
        """The headers that end this attempt."""
        return [remove_cookie(scope, _COOKIE + self.state)]

    def _digest(self, purpose: str) -> str:
        return hashlib.sha256(f"{purpose} {self.verifier}".encode()).hexdigest()[:32]


def _attempt_cookies(scope: Scope) -> dict[str, str]:
    return {name: value for name, value in cookies_of(scope).items() if name.startswith(_COOKIE)}


def _own_address(address: str) -> str:
    """A path with its query and fragment, fit for `Location`. The host adds a missing path prefix on the way out."""
    path = unquote(re.split("[?#]", address)[0])
    # A browser reads `//` and `/\` as the beginning of another host's name. `..` would leave the path prefix.
    is_elsewhere = not address.startswith("/") or path.startswith("//") or "\\" in path or ".." in path.split("/")
    if is_elsewhere or not address.isprintable():
        raise HttpProblem(422, "next must be a path of this site, such as /writing")
    if path.endswith((SIGN_IN, SIGN_OUT)) or f"{SIGN_IN}/" in path:
        return "/"
    address = quote(address, safe=_URL_MARKS)
    if len(address) > _RETURN_CHARS_MAX:
        text = f"this address has over {_RETURN_CHARS_MAX} characters. Sign in on another page, then open it again"
        raise HttpProblem(422, text)
    return address
