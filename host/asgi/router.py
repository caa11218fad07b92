"""Maps the method and path of a request to its handler, and reads the routes that handlers declare.

A literal segment wins over a parameter. The order in which routes are added does not matter.
"""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, replace
from functools import wraps
from inspect import isroutine
from typing import Any, TypeVar
from urllib.parse import unquote

from host.asgi.admin_routes import ADMIN_ROUTES
from host.asgi.answers import Response, empty_response, problem_from, problem_response, send_problem
from host.asgi.body import ClientDisconnected
from host.asgi.input_guard import INPUT_GUARD, InputGuard, route_key
from host.asgi.request import Request
from host.base.asgi_types import Message, Receive, Scope, Send
from host.base.errors import HttpProblem
from host.descriptors import Operation

Handler = Callable[[Request], Awaitable[Response | None]]
AnyHandler = TypeVar("AnyHandler", bound=Handler)


@dataclass(frozen=True, slots=True)
class _Route:
    handler: Handler
    key: str
    operation: Operation | None


def routes_of(*sources: object, prefix: str = "") -> list[tuple[Operation, Any]]:
    """Return pairs of an operation and its handler, for an app that calls handlers in its own way.

    The sources and `prefix` are those of `operations_of`. The pairs are in the order of their definition.
    """
    routes = []
    for source in sources:
        declared = [(source, Operation.declared_on(source))] if isroutine(source) else _methods_of(source)
        found = [(replace(each, path=prefix + each.path), handler) for handler, own in declared for each in own]
        if not found:
            raise ValueError(f"{source!r} declares no route: decorate its handlers with Operation(…)")
        routes += found
    return routes


def operations_of(
    *sources: object, prefix: str = "", below: str = "", without: Iterable[str] = ()
) -> tuple[Operation, ...]:
    """Return the operations that the sources declare, for a `Mount`.

    A *source* is a function that `Operation` decorates, or an object with such methods. You can pass a class instead of
    an object, if a task creates the object later. A method that overrides a handler keeps its routes, unless it
    declares others. `prefix` goes before each path.

    Where several mounts share the sources, `below` keeps only the operations at and below one path, and `without`
    leaves out those at and below other paths.

    Raises:
        ValueError: a source declares no route.
    """
    left_out = tuple(f"{path}/" for path in without)
    return tuple(
        operation
        for operation, _ in routes_of(*sources, prefix=prefix)
        if f"{operation.path}/".startswith(f"{below}/") and not f"{operation.path}/".startswith(left_out)
    )


class Router:
    """An ASGI app that passes each request to the handler for its method and path.

    `Router(*sources)` starts with the routes that the sources declare with `Operation`. You can also register a handler
    with a decorator, such as `@router.get("/api/weather/{station}")`. As the last segment of a path, `{rest:path}`
    matches the whole rest.

    A handler takes a `Request` and returns a `Response`, or None when it has sent its answer with `request.send`. The
    router answers the exceptions that `problem_from` knows, and passes all others on to the host.

    GET handlers also serve HEAD, and the router answers OPTIONS. An unknown path gets 404, and a wrong method gets 405.
    With `checks_inputs`, the router refuses undeclared inputs also outside a plugin, for example under `serve`.
    """

    def __init__(self, *sources: object, checks_inputs: bool = False) -> None:
        self._input_guard = InputGuard() if checks_inputs else None
        self._root = _Node()
        self._static: dict[str, dict[str, _Route]] = {}
        self._by_template: dict[str, dict[str, _Route]] = {}
        self.include(*sources)

    def include(self, *sources: object, prefix: str = "") -> None:
        """Add the routes that the sources declare with `Operation`. `prefix` goes before each path."""
        assert not any(isinstance(source, type) for source in sources), "a router needs objects, not their classes"
        for operation, handler in routes_of(*sources, prefix=prefix):
            self.add(operation.method, operation.path, _for_admins(operation, handler) if operation.admin else handler)
            # A handler behind the administrators' guard no longer carries its operations.
            routes = self._node_of(operation.path).handlers
            routes[operation.method] = replace(routes[operation.method], operation=operation)

    def add(self, method: str, template: str, handler: Handler) -> None:
        """Add a route. Raises ValueError when the template is malformed or the route is taken."""
        declared = Operation.declared_on(handler)
        meant = [each for each in declared if each.method == method and template.endswith(each.path)] or declared
        if any(each.admin for each in meant):
            handler = _for_admins(Operation(method, template, ""), handler)
        assert method == method.upper(), f"methods are upper case: {method}"
        if not template.startswith("/"):
            raise ValueError(f"a path begins with '/': {template!r}")
        node = self._node_of(template)
        if method in node.handlers:
            raise ValueError(f"{method} {template} is there twice")
        operation = next((each for each in meant if each.method == method), None)
        node.handlers[method] = _Route(handler, route_key(method, template), operation)
        self._by_template[template] = node.handlers
        if "{" not in template:
            self._static[template] = node.handlers

    def _node_of(self, template: str) -> "_Node":
        node = self._root
        segments = template.split("/")[1:]
        for index, segment in enumerate(segments):
            node = node.child(segment, template, is_last=index == len(segments) - 1)
        return node

    def route(self, method: str, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """A decorator that adds a handler of any method."""

        def decorate(handler: AnyHandler) -> AnyHandler:
            self.add(method, template, handler)
            return handler

        return decorate

    def get(self, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """Add a handler of GET and HEAD."""
        return self.route("GET", template)

    def post(self, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """Add a handler of POST."""
        return self.route("POST", template)

    def put(self, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """Add a handler of PUT."""
        return self.route("PUT", template)

    def patch(self, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """Add a handler of PATCH."""
        return self.route("PATCH", template)

    def delete(self, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """Add a handler of DELETE."""
        return self.route("DELETE", template)

    def websocket(self, template: str) -> Callable[[AnyHandler], AnyHandler]:
        """Add a handler of WebSockets, which speaks ASGI's websocket messages by `receive` and `send`."""
        return self.route("WEBSOCKET", template)

    def match(self, method: str, path: str) -> tuple[Handler | None, dict[str, str], frozenset[str]]:
        """Look up a route. Returns its handler, the path's parameters, and all methods that the path has."""
        route, params, methods = self._find(method, path)
        handler = None if route is None else route.handler
        return handler, params, methods

    def _find(self, method: str, path: str) -> tuple[_Route | None, dict[str, str], frozenset[str]]:
        handlers = self._static.get(path)
        params: dict[str, str] = {}
        if handlers is None:
            found = self._root.find(path.split("/"), 1)
            if found is None:
                return None, {}, frozenset()
            handlers, params = found
        route = handlers.get(method)
        if route is None and method == "HEAD":
            route = handlers.get("GET")
        return route, params, frozenset(handlers)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request or WebSocket."""
        if scope["type"] == "websocket":
            await self._serve_websocket(scope, receive, send)
            return
        assert scope["type"] == "http", f"a router does not serve {scope['type']}"
        has_begun = False

        async def watched_send(message: Message) -> None:
            nonlocal has_begun
            has_begun = True
            await send(message)

        method = scope["method"]
        try:
            route, params, methods = self._find(method, scope["path"])
            send_answer: Send = watched_send
            if route is None:
                answer: Response | None = _without_handler(method, scope["path"], methods)
            else:
                request = Request(scope, receive, watched_send, params)
                if method != "GET" or scope.get("query_string"):
                    await self._check_inputs(request, route)
                    send_answer = request.send
                answer = await route.handler(request)
            if answer is not None:
                await answer.send(send_answer, head=method == "HEAD")
        except ClientDisconnected:
            raise
        except Exception as error:
            problem = problem_from(error)
            if problem is None or has_begun:
                raise
            await send_problem(send, problem)

    async def _check_inputs(self, request: Request, route: _Route) -> None:
        guard = request.scope.get(INPUT_GUARD, self._input_guard)
        if guard is not None:
            await guard.admit(request, route.key, route.operation)

    async def _serve_websocket(self, scope: Scope, receive: Receive, send: Send) -> None:
        route, params, _ = self._find("WEBSOCKET", scope["path"])
        if route is not None:
            request = Request(scope, receive, send, params)
            await self._check_inputs(request, route)
            await route.handler(request)
            return
        # A close before the accept is a refused handshake (ASGI websocket spec).
        await send({"type": "websocket.close", "code": 1000})


def operations_in(router: Router) -> list[Operation]:
    """The operations that a router's handlers declare, each with the path of its route."""
    declared = []
    for template, routes in router._by_template.items():
        declared += [replace(route.operation, path=template) for route in routes.values() if route.operation]
    return declared


def _for_admins(operation: Operation, handler: Handler) -> Handler:
    """The handler behind its plugin's guard, which a router outside a plugin does not have."""

    @wraps(handler, updated=())
    async def guarded(request: Request) -> Response | None:
        routes = request.scope.get(ADMIN_ROUTES)
        if routes is not None and not routes.is_public(operation):
            routes.authorize(request.scope)
        return await handler(request)

    return guarded


def _methods_of(source: object) -> list[tuple[Any, tuple[Operation, ...]]]:
    """The methods of an object or class that declare routes, each with its operations."""
    declared = {
        name: operations
        for base in reversed((source if isinstance(source, type) else type(source)).__mro__)
        for name, member in vars(base).items()
        if (operations := Operation.declared_on(member) or Operation.declared_on(getattr(member, "__func__", None)))
    }
    return [(getattr(source, name), operations) for name, operations in declared.items()]


def _without_handler(method: str, path: str, methods: frozenset[str]) -> Response:
    if not methods:
        return problem_response(HttpProblem(404, f"there is nothing at {path}"))
    known = set(methods) - {"WEBSOCKET"} | {"OPTIONS"}
    if "GET" in known:
        known.add("HEAD")
    allow = {"Allow": ", ".join(sorted(known))}
    if method == "OPTIONS":
        return empty_response(204, allow)
    if method == "GET" and "WEBSOCKET" in methods:
        text = f"{path} takes a WebSocket. If you have opened one, let the proxy pass on the header Upgrade"
        return problem_response(HttpProblem(405, text, headers=allow))
    return problem_response(HttpProblem(405, f"{path} does not take {method}", headers=allow))


class _Node:
    """The possible continuations of one prefix of path segments."""

    __slots__ = ("handlers", "literals", "name", "parameter", "rest", "rest_name")

    def __init__(self) -> None:
        self.handlers: dict[str, _Route] = {}
        self.literals: dict[str, _Node] = {}
        self.name = ""
        self.parameter: _Node | None = None
        self.rest_name = ""
        self.rest: _Node | None = None

    def child(self, segment: str, template: str, *, is_last: bool) -> "_Node":
        """The node for a segment of a template, made when there is none."""
        if not segment.startswith("{"):
            if "{" in segment or "}" in segment:
                raise ValueError(f"a parameter is a whole segment: {template!r}")
            return self.literals.setdefault(unquote(segment), _Node())
        name, _, kind = segment.removeprefix("{").removesuffix("}").partition(":")
        if not segment.endswith("}") or not name.isidentifier() or kind not in ("", "path"):
            raise ValueError(f"{segment!r} is no parameter in {template!r}: write {{name}} or {{name:path}}")
        if kind == "path":
            if not is_last:
                raise ValueError(f"{{{name}:path}} must be the last segment of {template!r}")
            self.rest_name, self.rest = _same(self.rest_name, name, template), self.rest or _Node()
            return self.rest
        self.name, self.parameter = _same(self.name, name, template), self.parameter or _Node()
        return self.parameter

    def find(self, segments: list[str], index: int) -> tuple[dict[str, _Route], dict[str, str]] | None:
        """The handlers below this node for the segments from `index` on, with the parameters on the way."""
        if index == len(segments):
            return (self.handlers, {}) if self.handlers else None
        segment = segments[index]
        literal = self.literals.get(segment)
        found = literal.find(segments, index + 1) if literal is not None else None
        if found is None and self.parameter is not None and segment:
            found = self.parameter.find(segments, index + 1)
            if found is not None:
                found[1][self.name] = segment
        if found is None and self.rest is not None:
            found = self.rest.handlers, {self.rest_name: "/".join(segments[index:])}
        return found


def _same(known: str, name: str, template: str) -> str:
    if known and known != name:
        raise ValueError(f"{template!r} calls {{{name}}} what another route calls {{{known}}}")
    return name
