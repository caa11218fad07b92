"""Serves the simulated provider and its webhooks on loopback, with the host's HTTP engine."""

import socket
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

import trio

from host.api import ClientDisconnected, HttpProblem, Receive, Request, Scope, Send, ServiceError, json_response, serve

BODY_BYTES_MAX: Final = 64 * 1024
CONNECTIONS_MAX: Final = 1024
"""The connections that may wait to be accepted."""
IDLE_S: Final = 15.0
"""How long a client should keep an idle connection. The engine closes it after twice as long."""

Handler = Callable[[str, str, Mapping[str, str], bytes], Awaitable[tuple[int, Any] | None]]
"""Takes the method, target, headers (lower case) and body. Returns a status and a document, or None to hang up."""


async def serve_loopback(
    handler: Handler, *, port: int = 0, task_status: trio.TaskStatus[int] = trio.TASK_STATUS_IGNORED
) -> None:
    """Serve until cancelled, and report the port as started. An error of the handler is logged and answered 500."""

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        request = Request(scope, receive, send)
        target = f"{request.path}?{query.decode('latin-1')}" if (query := scope["query_string"]) else request.path
        try:
            answer = await handler(request.method, target, request.headers, await request.body(BODY_BYTES_MAX))
        except ClientDisconnected:
            return
        except HttpProblem as problem:
            answer = problem.status, {"reason": problem.detail}
        except ServiceError as error:
            answer = 503, {"reason": str(error)}
        if answer is None:
            # The engine resets a connection whose answer is left unfinished.
            await send({"type": "http.response.start", "status": 200, "headers": []})
        else:
            await json_response(answer[1], answer[0]).send(send)

    with socket.create_server(("127.0.0.1", port), backlog=CONNECTIONS_MAX) as listener:
        listener.setblocking(False)
        task_status.started(listener.getsockname()[1])
        await serve(app, [listener])
