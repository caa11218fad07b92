"""Enforces `Operation(admin=True)`, for the operations of mounts and for the handlers of routers."""

import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import Final

from host.base.asgi_types import ASGIApp, Receive, Scope, Send
from host.descriptors import Mount, Operation, Page

ADMIN_ROUTES: Final = "quartet.admin_routes"
"""The key of the plugin's `AdminRoutes` in a request's scope."""


class AdminRoutes:
    """Guards one plugin's routes. `authorize` raises for anybody but an administrator."""

    def __init__(self, authorize: Callable[[Scope], None]) -> None:
        self.authorize = authorize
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
                if found and found.lastindex and table[1][found.lastindex - 1].admin:
                    self.authorize(scope)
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
