"""Enforces `Operation(admin=True)`, for the operations of mounts and for the handlers of routers."""

import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import Final

import structlog

from host.base.asgi_types import ASGIApp, Message, Receive, Scope, Send
from host.base.errors import HttpProblem
from host.descriptors import Mount, Operation, Page

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

ADMIN_ROUTES: Final = "quartet.admin_routes"
"""The key of the plugin's `AdminRoutes` in a request's scope."""
ENFORCED_FROM_API: Final = (1, 5)


class AdminRoutes:
    """Guards one plugin's routes. A plugin of an older API only gets a warning, once per route."""

    def __init__(self, plugin: str, requires_api: str, authorize: Callable[[Scope], None]) -> None:
        self._plugin = plugin
        self._is_enforced = tuple(map(int, requires_api.split("."))) >= ENFORCED_FROM_API
        self._authorize = authorize
        self._reported: set[tuple[str, str]] = set()
        self._public: set[tuple[str, str]] = set()

    def guard(self, routes: Sequence[Mount | Page]) -> list[Mount | Page]:
        """The routes with guarded apps. An operation counts for every mount that could serve it."""
        operations = [each for route in routes if isinstance(route, Mount) for each in route.operations]
        self._public = {(each.method, each.path) for each in operations}
        self._public -= {(each.method, each.path) for each in operations if each.admin}
        # As in a router, a literal segment wins over a parameter.
        operations.sort(key=lambda each: ([_rank(part) for part in each.path.split("/")], not each.admin))
        return [replace(each, app=self._app(each, operations)) if isinstance(each, Mount) else each for each in routes]

    def is_public(self, operation: Operation) -> bool:
        """Whether a mount lists a handler's operation without `admin`, for example because of a setting."""
        return (operation.method, operation.path) in self._public

    def admit(self, operation: Operation, scope: Scope, send: Send) -> Send:
        """Check a request for an administrator's operation, and return its `send`. Raises like `require_admin`."""
        if self._is_enforced:
            self._authorize(scope)
            return send

        async def watched_send(message: Message) -> None:
            if message["type"] in ("http.response.start", "websocket.accept"):
                self.note_answer(operation, scope, message.get("status", 101))
            await send(message)

        return watched_send

    def note_answer(self, operation: Operation, scope: Scope, status: int) -> None:
        """Warn if a visitor had success."""
        route = operation.method, operation.path
        if self._is_enforced or status >= 300 or route in self._reported:
            return
        try:
            self._authorize(scope)
        except HttpProblem:
            self._reported.add(route)
            hint = 'set requires_api="1.5" in PluginInfo, or call ctx.require_admin'
            log.warning(
                "a route with admin=True served a visitor", plugin=self._plugin, route=" ".join(route), hint=hint
            )

    def _app(self, mount: Mount, operations: Sequence[Operation]) -> ASGIApp:
        app = mount.app
        near = [each for each in operations if reaches(each.path, mount.path)]
        tables = {}
        for method in {each.method.upper() for each in near} | {"HEAD"}:
            own = [each for each in near if each.method.upper() in (method, "GET" if method == "HEAD" else method)]
            if any(each.admin for each in own):
                # The empty group tells which route matched. At the end, it costs nothing in the others.
                tables[method] = re.compile("|".join(f"{path_pattern(each)}()" for each in own), re.DOTALL), own

        # A plain function saves each request a coroutine.
        def guarded(scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
            scope[ADMIN_ROUTES] = self
            if tables and (table := tables.get(scope.get("method", "WEBSOCKET").upper())):
                found = table[0].fullmatch(scope["path"])
                if found and found.lastindex and (operation := table[1][found.lastindex - 1]).admin:
                    send = self.admit(operation, scope, send)
            return app(scope, receive, send)

        return guarded


def reaches(template: str, prefix: str) -> bool:
    """Whether a route's template fits some path at or below the prefix."""
    parts, wanted = template.split("/"), prefix.rstrip("/").split("/")
    for part, segment in zip(parts, wanted, strict=False):
        if part.endswith(":path}"):
            return True
        if part != segment and "{" not in part:
            return False
    return len(parts) >= len(wanted)


def _rank(segment: str) -> tuple[bool, bool, bool]:
    return ":path}" in segment, segment.startswith("{") and segment.endswith("}"), "{" in segment


def path_pattern(operation: Operation) -> str:
    """The paths of an operation. An administrator's include the other spellings that frameworks accept.

    Werkzeug merges slashes and may ignore one at the end. Starlette ignores a line break at the end.
    """
    path, slash, end = (operation.path.rstrip("/"), "/++", "/*+\n?") if operation.admin else (operation.path, "/", "")
    pattern = ""
    for part in re.split(r"(\{[^{}]*\})", path):
        if part.startswith("{"):
            pattern += ".*" if part.endswith(":path}") else "[^/]+"
        else:
            pattern += re.escape(part).replace("/", slash)
    return pattern + end
