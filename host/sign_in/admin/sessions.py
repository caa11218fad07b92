"""The administrator's sessions in browsers: their cookie, and the requests for which it counts.

A browser sends a cookie to every port of a host name, and for the pages of every port. So the cookie has a name of its
own per site, and other pages can use it only to lead the browser to a page of this site.
"""

from collections.abc import Mapping
from typing import Final, NoReturn
from weakref import WeakKeyDictionary

import trio

from host.base.authorization import ADMIN_SESSION
from host.descriptors import Scope
from host.http.guards.security import SAFE_METHODS, is_same_origin
from host.http.mounts import Entry
from host.sign_in.admin.ended_passes import EndedPasses
from host.sign_in.admin.passes import SESSION_S, Pass, Passes
from host.sign_in.cookies import CookieFamily

COOKIES: Final = CookieFamily("quartet_admin_")
_WATCH_S: Final = 1.0


class AdminSessions:
    """Marks the scope of a request with `ADMIN_SESSION` if its cookie counts."""

    def __init__(self, passes: Passes, ended: EndedPasses) -> None:
        self._passes = passes
        self._ended = ended
        self._streams: WeakKeyDictionary[trio.CancelScope, Pass] = WeakKeyDictionary()
        self._has_streams = trio.Event()

    async def identify(self, scope: Scope) -> None:
        """Take the administrators' cookies of all sites out of the headers, and check the one of this site."""
        cookie = COOKIES.take(scope).get(self._passes.site_id)
        if cookie is None:
            return
        headers = dict(scope["headers"])
        if not (_is_from_own_page(headers) or _opens_page(scope, headers)):
            return
        session = self._passes.read("session", cookie)
        if session is not None and not await self._ended.has(session):
            scope[ADMIN_SESSION] = tuple(session)

    def admit(self, scope: Scope, entry: Entry) -> None:
        """An API for other sites and programs, such as `/v1`, has no pages. Only this site's pages may call it."""
        is_for_others = entry.cross_origin or entry.own_cors or entry.own_sign_in
        if is_for_others and not _is_from_own_page(dict(scope["headers"])):
            del scope[ADMIN_SESSION]

    def watch(self, scope: Scope, limit: trio.CancelScope) -> None:
        """Let the session's end cancel `limit`, if the request may be a stream. A change runs to its end."""
        if scope.get("method", "GET") == "GET":
            self._streams[limit] = Pass(*scope[ADMIN_SESSION])
            self._has_streams.set()

    async def run(self) -> NoReturn:
        """Close the WebSockets and event streams of ended sessions, until cancelled."""
        try:
            while True:
                await self._has_streams.wait()
                await trio.sleep(_WATCH_S)
                await self._close_ended_streams()
        finally:
            with trio.move_on_after(_WATCH_S, shield=True):
                await self._ended.aclose()

    async def use_link(self, code: str) -> bool:
        """Whether a link's code is valid and unused. It is used afterwards. Raises `HostError` like `EndedPasses`."""
        link = self._passes.read("link", code)
        return link is not None and await self._ended.add(link)

    def new_cookie(self, scope: Scope) -> tuple[bytes, bytes]:
        """The header that begins a session."""
        return COOKIES.set(scope, self._passes.site_id, self._passes.new_session(), SESSION_S)

    def no_cookie(self, scope: Scope) -> tuple[bytes, bytes]:
        """The header that removes the cookie."""
        return COOKIES.remove(scope, self._passes.site_id)

    async def end(self, scope: Scope) -> None:
        """End the request's session, also for copies of its cookie. Raises `HostError` like `EndedPasses`."""
        await self._ended.add(Pass(*scope.pop(ADMIN_SESSION)))

    async def _close_ended_streams(self) -> None:
        for session in set(self._streams.values()):
            if session.has_expired or await self._ended.has(session):
                self._close_streams(session)
        if not self._streams:
            self._has_streams = trio.Event()

    def _close_streams(self, session: Pass) -> None:
        for limit, own in list(self._streams.items()):
            if own == session:
                del self._streams[limit]
                limit.cancel("the administrator's session has ended")


def _is_from_own_page(headers: Mapping[bytes, bytes]) -> bool:
    """Browsers send `Origin` with each change and WebSocket, and `Sec-Fetch-Site` only over TLS or to localhost."""
    host = headers.get(b"host")
    if b"origin" in headers:
        return is_same_origin(headers[b"origin"], host)
    if b"sec-fetch-site" in headers:
        return headers[b"sec-fetch-site"] == b"same-origin"
    scheme_and_host = headers.get(b"referer", b"").split(b"/")[:3]
    return is_same_origin(b"/".join(scheme_and_host), host)


def _opens_page(scope: Scope, headers: Mapping[bytes, bytes]) -> bool:
    """Whether the browser shows the answer to its user, and no other page can read it."""
    is_read = scope.get("method") in SAFE_METHODS and b"origin" not in headers
    return is_read and headers.get(b"sec-fetch-dest", b"document") == b"document"
