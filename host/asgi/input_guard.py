"""Holds the requests of a `Router` to their `DeclaredInputs`, before a handler sees them."""

import re
import sys
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import trio

from host.asgi.answers import encode_headers
from host.asgi.body import JSON_BYTES_MAX, LOOP_BYTES_MAX, read_body
from host.asgi.declared_inputs import DeclaredInputs, has_parameter, undeclared_in
from host.asgi.forms import is_form, parse_form
from host.asgi.parameters import query_pairs
from host.asgi.request import Request
from host.base.asgi_types import ASGIApp, Message, Receive, Scope, Send
from host.base.errors import HttpProblem
from host.base.loggers import get_logger
from host.descriptors import Mount, Operation, Page

INPUT_GUARD: Final = "quartet.input_guard"
"""The key of the plugin's `InputGuard` in a request's scope."""

_LOGGED_NAMES_MAX: Final = 200
"""How many undeclared inputs the log names per run of a plugin. A stranger can make up any number."""

log = get_logger("quartet.http")


@dataclass(frozen=True, slots=True)
class _Declaration:
    operation: Operation
    inputs: DeclaredInputs


def route_key(method: str, template: str) -> str:
    """Identifies a route, whatever the names of its path's parameters are."""
    path = re.sub(r"\{[^{}]*\}", "{}", template)
    return f"{method.upper()} {path}"


def guard_inputs(routes: Sequence[Mount | Page], *, logs_undeclared: bool) -> list[Mount | Page]:
    """A plugin's routes, with routers that check their inputs.

    Raises:
        HostError: an operation cannot be checked.
    """
    operations = [operation for route in routes if isinstance(route, Mount) for operation in route.operations]
    guard = InputGuard(operations, logs_undeclared=logs_undeclared)
    guarded: list[Mount | Page] = []
    for route in routes:
        if isinstance(route, Mount):
            guarded.append(replace(route, app=partial(_serve_with, guard, route.app)))
        else:
            guarded.append(route)
    return guarded


class InputGuard:
    """Checks requests. An operation in `listed` replaces the one that the route's handler declares.

    With `logs_undeclared`, the log names each input that a route has refused as unknown, since its handler may need it.
    """

    def __init__(self, listed: Iterable[Operation] = (), *, logs_undeclared: bool = False) -> None:
        self._logs_undeclared = logs_undeclared
        self._logged: set[tuple[str, str]] = set()
        self._declarations = {route_key(each.method, each.path): _declaration_of(each) for each in listed}

    async def admit(self, request: Request, key: str, of_handler: Operation | None) -> None:
        """Check a request for the route `key`. The handler can still read the whole body.

        Raises:
            HttpProblem: the request has an input that the route would drop or cannot read.
            ClientDisconnected: the client left in the middle of its body.
        """
        if key not in self._declarations:
            self._declarations[key] = _declaration_of(of_handler)
        declaration = self._declarations[key]
        if declaration is None:
            return
        try:
            await _check(request, declaration)
        except HttpProblem as problem:
            if self._logs_undeclared:
                self._log_undeclared(declaration.operation, problem)
            raise

    def _log_undeclared(self, operation: Operation, problem: HttpProblem) -> None:
        route = f"{operation.method} {operation.path}"
        for name in undeclared_in(problem):
            if (route, name) not in self._logged and len(self._logged) < _LOGGED_NAMES_MAX:
                self._logged.add((route, name))
                log.warning(
                    "a route refused an input that it does not declare",
                    route=route,
                    input=name,
                    remedy="if the handler reads it, declare it in the Operation: /-/manual/plugins/routes#operation",
                )


async def _check(request: Request, declaration: _Declaration) -> None:
    if request.scope["query_string"]:
        pairs = query_pairs(request.scope, partial(has_parameter, declaration.inputs))
        ignored = declaration.inputs.check_query(pairs)
        if ignored:
            request.send = partial(_send_with_ignored, request.send, ignored)
    if declaration.inputs.needs_body or declaration.operation.form:
        await _check_body(request, declaration)


def _declaration_of(operation: Operation | None) -> _Declaration | None:
    if operation is None or operation.own_inputs:
        return None
    return _Declaration(operation, DeclaredInputs(operation))


def _serve_with(guard: InputGuard, app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
    scope[INPUT_GUARD] = guard
    return app(scope, receive, send)


async def _send_with_ignored(send: Send, names: list[str], message: Message) -> None:
    if message["type"] == "http.response.start":
        added = encode_headers(DeclaredInputs.headers_for(names))
        message = {**message, "headers": [*message.get("headers", ()), *added]}
    await send(message)


async def _check_body(request: Request, declaration: _Declaration) -> None:
    operation = declaration.operation
    if operation.request is None and not operation.form:
        bytes_max = LOOP_BYTES_MAX
    elif INPUT_GUARD in request.scope:
        # The dispatcher applies the mount's limit.
        bytes_max = sys.maxsize
    else:
        bytes_max = JSON_BYTES_MAX
    body = await read_body(request.receive, bytes_max)
    request.receive = _replaying(body, request.receive)
    if not body:
        return
    content_type = request.headers.get("content-type", "")
    check: Callable[[], None] = partial(declaration.inputs.check_body, body)
    # curl labels every body as a form, also JSON.
    if is_form(content_type) and not body.lstrip().startswith((b"{", b"[")):
        check = partial(_check_form, declaration.inputs, content_type, body)
    if len(body) > LOOP_BYTES_MAX:
        await trio.to_thread.run_sync(check)
    else:
        check()


def _replaying(body: bytes, receive: Receive) -> Receive:
    """A `receive` that begins with a body that has been read already."""
    unread: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]

    async def replay() -> Message:
        if unread:
            return unread.pop()
        return await receive()

    return replay


def _check_form(inputs: DeclaredInputs, content_type: str, body: bytes) -> None:
    form = parse_form(content_type, body)
    inputs.check_form(form.text_fields, [name for name, _ in form.file_fields])
