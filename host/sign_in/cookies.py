"""The cookies of the host's own sign-ins. No plugin gets them in a request's headers."""

import re
from collections.abc import Mapping
from typing import Final

from host.asgi import RawHeaders
from host.descriptors import Scope

SESSION: Final = "session"
ASK_WHO: Final = "ask"
"""Makes the next sign-in ask who is there. The provider's session may have outlived a sign-out."""
_ASK_WHO_S: Final = 30 * 86_400
# With this prefix, no neighbouring domain can plant the cookie. Browsers allow it only with TLS and for the path /.
_HOST_ONLY: Final = "__Host-"
_TAKEN: Final = "quartet.sign_in_cookies"


class CookieFamily:
    """The cookies whose names begin with `prefix`. The rest of a name is the cookie's short name."""

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix
        self._pattern = re.compile(rf"\s*((?:{_HOST_ONLY})?{prefix})([\w-]+)=([\w.-]*)\s*", re.ASCII)

    def take(self, scope: Scope) -> dict[str, str]:
        """Remove these cookies from a request's headers. Returns their values by their short names."""
        taken: dict[str, str] = {}
        headers = []
        for name, value in scope["headers"]:
            if name != b"cookie" or self._prefix.encode() not in value:
                headers.append((name, value))
                continue
            others = []
            for cookie in value.decode("latin-1").split(";"):
                found = self._pattern.fullmatch(cookie)
                if found is None:
                    others.append(cookie.strip())
                elif found[1] == self._prefix_of(scope):
                    # Of two cookies with one name, the first has the longer path.
                    taken.setdefault(found[2], found[3])
            if others:
                headers.append((name, "; ".join(others).encode("latin-1")))
        scope["headers"] = headers
        return taken

    def set(self, scope: Scope, name: str, value: str, max_age_s: int | None = None) -> tuple[bytes, bytes]:
        """The header that sets a cookie for this site. Without `max_age_s`, it lasts until the browser closes."""
        parts = [f"{self._prefix_of(scope)}{name}={value}", f"Path={_path_of(scope)}", "HttpOnly", "SameSite=Lax"]
        if _has_tls(scope):
            parts.append("Secure")
        if max_age_s is not None:
            parts.append(f"Max-Age={max_age_s}")
        return b"set-cookie", "; ".join(parts).encode()

    def remove(self, scope: Scope, name: str) -> tuple[bytes, bytes]:
        """The header that removes a cookie."""
        return self.set(scope, name, "", max_age_s=0)

    def _prefix_of(self, scope: Scope) -> str:
        return _HOST_ONLY + self._prefix if _has_tls(scope) and _path_of(scope) == "/" else self._prefix


_OF_PEOPLE: Final = CookieFamily("quartet_sign_in_")
set_cookie: Final = _OF_PEOPLE.set
remove_cookie: Final = _OF_PEOPLE.remove


def take_cookies(scope: Scope) -> None:
    """Move the cookies of a person's sign-in out of a request's headers, to where `cookies_of` finds them."""
    scope[_TAKEN] = _OF_PEOPLE.take(scope)


def cookies_of(scope: Scope) -> Mapping[str, str]:
    """The values of the sign-in's cookies by their short names, the oldest first."""
    taken: Mapping[str, str] = scope.get(_TAKEN, {})
    return taken


def ask_who_next(scope: Scope) -> tuple[bytes, bytes]:
    """The header that sets `ASK_WHO`."""
    return set_cookie(scope, ASK_WHO, "1", _ASK_WHO_S)


def sign_browser_out(scope: Scope) -> RawHeaders:
    """The headers that remove the session, and the unfinished sign-ins, whose addresses may hold boards' keys."""
    names = {SESSION, *cookies_of(scope)} - {ASK_WHO}
    return [*(remove_cookie(scope, name) for name in sorted(names)), ask_who_next(scope)]


def _path_of(scope: Scope) -> str:
    return str(scope.get("quartet.path_prefix") or "/")


def _has_tls(scope: Scope) -> bool:
    return scope["scheme"] in ("https", "wss")
