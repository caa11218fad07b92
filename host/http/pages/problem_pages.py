"""Shows a problem document (RFC 9457) as a page when the browser prefers HTML.

Programs, and scripts that fetch, get the document as it is. It does not matter who answered with the problem: the
dispatcher, a router, a folder of files or a plugin of its own accord.
"""

import json
from collections.abc import Mapping
from typing import Any, Final

import structlog
import trio

from host.asgi import Request
from host.base.header_values import preferred_type
from host.base.person import SIGN_IN_NEEDED
from host.descriptors import Message
from host.http.pages.rendering import Pages

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

PLUGIN_PAGE_TIMEOUT_S: Final = 2.0
"""How long a plugin may take to draw its own page for a problem."""

_PROBLEM: Final = b"application/problem+json"
_OFFERED: Final = ("application/problem+json", "application/json", "text/html")


def prefers_html(accept: bytes) -> bool:
    """Whether an Accept header (RFC 9110 §12.5.1) ranks a page above JSON. No browser's `fetch` does by itself."""
    return preferred_type(accept.decode("latin-1"), _OFFERED) == "text/html"


def is_navigation(method: str, headers: Mapping[bytes, bytes]) -> bool:
    """Whether a person has followed a link or sent a form.

    A browser sends `Origin` with every form. Some programs, such as Java's, prefer HTML but send no `Origin`.
    """
    if method not in ("GET", "HEAD") and b"origin" not in headers:
        return False
    return prefers_html(headers.get(b"accept", b""))


class ProblemPage:
    """One answer that a person waits for. `pages` draws the page.

    For HEAD the page is owed without its body (RFC 9110 §9.3.2).
    """

    def __init__(self, pages: Pages, request: Request) -> None:
        self._pages = pages
        self._request = request
        self._path = request.path
        self._head = request.method == "HEAD"
        self._start: Message | None = None

    async def instead_of(self, message: Message) -> list[Message]:
        """The messages to send in this one's place: none while a problem's body is awaited."""
        if message["type"] == "http.response.start":
            is_problem = any(
                name == b"content-type" and value.startswith(_PROBLEM) for name, value in message.get("headers", ())
            )
            self._start = message if is_problem else None
            return [] if is_problem else [message]
        if self._start is None:
            return [message]
        start, self._start = self._start, None
        is_whole = not message.get("more_body", False)
        page = await self._page(start["status"], message.get("body", b"")) if is_whole else None
        if page is None:
            return [start, message]
        headers = [pair for pair in start["headers"] if pair[0] not in (b"content-type", b"content-length")]
        headers += [(b"content-type", b"text/html; charset=utf-8"), (b"vary", b"accept")]
        # An answer to HEAD may leave the length out; here it might be that of a page without the problem's detail.
        headers += [] if self._head else [(b"content-length", b"%d" % len(page))]
        return [{**start, "headers": headers}, {**message, "body": b"" if self._head else page}]

    async def _page(self, status: int, body: bytes) -> bytes | None:
        """The page, or None when it cannot be drawn: the document itself is better than no answer."""
        try:
            problem: Any = json.loads(body) if body else {}
            # The address of a form's action is no page, so such a page must not lead there again.
            document = {"status": status, **problem, "is_form": self._request.method not in ("GET", "HEAD")}
            # Only the site's own page leads on to the sign-in.
            html = None if document.get("type") == SIGN_IN_NEEDED else await self._plugin_page(document)
            html = html or self._pages.problem(document, self._path, self._request.person)
        except Exception:
            log.exception("the page of a problem cannot be drawn", path=self._path)
            return None
        return None if html is None else html.encode()

    async def _plugin_page(self, document: dict[str, Any]) -> str | None:
        try:
            with trio.fail_after(PLUGIN_PAGE_TIMEOUT_S):
                return await self._pages.plugin_problem(document, self._request)
        except Exception:
            log.exception("a plugin's page of a problem cannot be drawn", path=self._path)
            return None
