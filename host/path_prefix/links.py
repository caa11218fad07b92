"""Finding the site's own addresses in headers, pages, scripts, style sheets and JSON, and putting a prefix before them.

What people typed stays as it is. In pages only attributes that hold addresses are changed, in JSON only the members
that do (`url`, `…_url`, `href`), and in scripts only literals that lead to something that is mounted.
"""

import re
from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from host.base.header_values import media_type

_PREFIX: Final = re.compile(r"(/[A-Za-z0-9._~-]+)+", re.ASCII)
_ATTRIBUTE: Final = re.compile(
    rb"""(\s(?:href|src|action|formaction|poster|data-(?:[a-z-]+-)?(?:url|href|src))\s*=\s*["'])(/[^"'/][^"'?#]*|/(?=["'?#]))"""
)
_REFRESH: Final = re.compile(rb"""(\scontent=["']\d+;\s*url=)(/[^"'/?#]*)""", re.IGNORECASE)
_SCRIPT: Final = re.compile(rb"(<script\b[^>]*>)(.*?)(?=</script>)", re.DOTALL | re.IGNORECASE)
_LITERAL: Final = re.compile(rb"""(["'`]|\$\{[^{}]*\b(?:origin|host)\b[^{}]*\})(/[A-Za-z0-9._~/-]+)""")
_STYLE_URL: Final = re.compile(rb"""(url\(\s*["']?)(/[^"')/][^"')?#]*)""")
_MEMBER: Final = re.compile(rb'("(?:[a-z]+_)*(?:url|href)"\s*:\s*")(/[^"\\?#]*)')
_ANY_MEMBER: Final = re.compile(rb'("\w+"\s*:\s*")(/[^"\\?#\s]*)(?=[?#"])')
_LOGIN_URL: Final = re.compile(rb'("login_url":")(/[^"?#]*)')
_LINK: Final = re.compile(rb"(<)(/[^>?#]*)")
_COOKIE_PATH: Final = re.compile(rb"(;\s*path=)(/[^;]+)", re.IGNORECASE)
_OPENAPI: Final = b'{"openapi":'

Change = Callable[[bytes], bytes]


def is_prefix(text: str) -> bool:
    """Whether the text can be the path that a site is served below: `/quartet`, without a slash at its end."""
    return _PREFIX.fullmatch(text) is not None and not any(part in (".", "..") for part in text.split("/"))


class Links:
    """Puts `prefix` before the addresses of a site whose mounts are at `mounts`. Never changes."""

    def __init__(self, prefix: str, mounts: Collection[str]) -> None:
        self.prefix = prefix.encode()
        self._mounts = [path.encode() for path in mounts if path != "/"]

    def by_media_type(self, content_type: bytes, origin: bytes) -> Change | None:
        """The rewriter for response bodies of this media type; None if they are sent unchanged.

        `origin` is the site's, as in https://quartet.example.
        """
        kind = media_type(content_type.decode("latin-1"))
        if kind == "text/html":
            return partial(self.page, origin=origin)
        if kind in ("text/javascript", "application/javascript"):
            return self.script
        if kind == "text/css":
            return self.style
        if kind in ("application/json", "text/event-stream"):
            return self.document
        return self.problem if kind == "application/problem+json" else None

    def page(self, html: bytes, origin: bytes) -> bytes:
        """A page: its links, forms, pictures and scripts, and the whole addresses of the site that it shows."""
        html = re.sub(rb"(%b)(/[A-Za-z0-9._~/-]+)" % re.escape(origin), self._if_mounted, html)
        html = _SCRIPT.sub(lambda found: found[1] + self.script(found[2]), html)
        return _REFRESH.sub(self._always, _ATTRIBUTE.sub(self._always, html))

    def script(self, source: bytes) -> bytes:
        """Rewrite a script's imports and the literals that start with a mount's path."""
        return _LITERAL.sub(self._if_mounted, source)

    def style(self, source: bytes) -> bytes:
        """A style sheet."""
        return _STYLE_URL.sub(self._always, source)

    def document(self, json: bytes) -> bytes:
        """A JSON document, or an event with one. An OpenAPI document gets the prefix as its server."""
        if json.startswith(_OPENAPI):
            if b'"servers":[{"url":"%b/' % self.prefix in json:
                return json
            return b'{"servers":[{"url":"%b"}],' % self.prefix + json[1:]
        # Most large documents have no address in them, which is quickly seen.
        if b'":"/' not in json and b'": "/' not in json:
            return json
        return _MEMBER.sub(self._if_mounted, json)

    def problem(self, json: bytes) -> bytes:
        """A problem document: all of its members are the program's own words."""
        return _ANY_MEMBER.sub(self._if_mounted, _LOGIN_URL.sub(self._always, json))

    def header(self, name: bytes, value: bytes) -> bytes:
        """The value of an answer's header."""
        if name in (b"location", b"content-location", b"service-worker-allowed"):
            return self.prefix + value if value.startswith(b"/") and not self._is_elsewhere(value) else value
        if name == b"link":
            return _LINK.sub(self._always, value)
        return _COOKIE_PATH.sub(self._always, value) if name == b"set-cookie" else value

    def _always(self, found: re.Match[bytes]) -> bytes:
        return found[0] if self._is_elsewhere(found[2]) else found[1] + self.prefix + found[2]

    def _if_mounted(self, found: re.Match[bytes]) -> bytes:
        return found[1] + self.prefix + found[2] if self._is_mounted(found[2]) else found[0]

    def _is_elsewhere(self, path: bytes) -> bool:
        """Whether the path has the prefix already, or is the name of another host."""
        return path.startswith((b"//", self.prefix + b"/")) or path == self.prefix

    def _is_mounted(self, path: bytes) -> bool:
        """Whether something is mounted at the path or above it; `/api/`, to which a name is added, counts, too."""
        if path == b"/" or self._is_elsewhere(path):
            return False
        return any(
            path == mount or path.startswith(mount + b"/") or (path.endswith(b"/") and mount.startswith(path))
            for mount in self._mounts
        )
