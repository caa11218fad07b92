"""Passes requests, event streams and WebSockets to another worker: ASGI messages over one unix connection each.

Nothing is buffered, so a slow reader slows the writer down. When the client leaves, the connection closes and the
handler is cancelled.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final

import structlog
import trio

from host.base.authorization import ADMIN_SESSION
from host.base.crashes import crash_in, first_line, leaves
from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.base.person import PERSON
from host.descriptors import ASGIApp, Message, Receive, Scope, Send
from host.http.dispatcher import RELAYED
from host.http.guards.security import SAFE_METHODS
from host.http.server.engine import AnswerAborted
from host.workers.frames import ChannelClosed, Frames

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.workers")

LEAVE_S: Final = 2.0
"""How long a WebSocket handler may keep running once its peer's disconnect is readable."""
_KEPT: Final = (
    *("type", "asgi", "http_version", "method", "scheme", "path", "raw_path", "query_string", "root_path", "headers"),
    *("client", "server", "subprotocols", "quartet.path_prefix", PERSON, ADMIN_SESSION),
)
_ANSWERED: Final = "quartet.answered"
_QUESTION: Final = "quartet.question"
_GONE: Final = "the worker that runs this part of the site is being replaced"
# The dispatcher in front adds these to what it passes on.
_OWN_HEADERS: Final = (b"x-request-id", b"strict-transport-security")

Answerer = Callable[[str, Any], Awaitable[Any]]
"""Answers a question of another worker, with its argument."""


class WorkerUnreachable(ServiceUnavailable):
    """The worker has ended. Nothing of the request was read or sent, so another worker can answer it."""


async def pass_on(
    path: str, scope: Scope, receive: Receive, send: Send, *, is_rate_limited: bool = False, own_cors: bool = False
) -> None:
    """Have the worker whose socket is at `path` answer a request or WebSocket.

    `is_rate_limited`: this worker's dispatcher adds the headers of the rate limit itself.
    `own_cors`: it adds no CORS headers, so those of the app pass.

    Raises:
        WorkerUnreachable: that worker had ended before.
        ServiceUnavailable: it ended before it answered a request that changes nothing.
        OutcomeUnknown: it ended before it answered a request that may have changed something.
        AnswerAborted: it ended in the middle of the answer.
    """
    own_headers: tuple[bytes, ...] = (*_OWN_HEADERS, b"ratelimit") if is_rate_limited else _OWN_HEADERS
    own_headers += () if own_cors else (b"access-control-",)
    has_begun = False
    failure: BaseException | None = None

    async def pass_up(frames: Frames) -> None:
        nonlocal failure
        try:
            message: Message = {}
            while message.get("type") not in ("http.disconnect", "websocket.disconnect"):
                message = await receive()
                await frames.send(dict(message))
        except ChannelClosed:
            pass
        except Exception as error:
            failure = error
            nursery.cancel_scope.cancel("the request cannot be read")

    async def pass_down(frames: Frames) -> None:
        nonlocal has_begun, failure
        try:
            while (message := await frames.receive())["type"] != _ANSWERED:
                if message["type"].endswith("response.start"):
                    message["headers"] = [
                        pair for pair in message.get("headers", ()) if not pair[0].startswith(own_headers)
                    ]
                    # The engines send the head with the first part of the body. Until then a 503 is still possible.
                    head, message = message, await frames.receive()
                    await send(head)
                    if message["type"] == _ANSWERED:
                        return
                has_begun = True
                await send(message)
        except ChannelClosed:
            failure = AnswerAborted("the worker that answered has ended") if has_begun else _lost(scope)
        except Exception as error:
            failure = error

    async with await _connect(path) as stream:
        frames = Frames(stream)
        try:
            await frames.send(_plain(scope))
        except ChannelClosed:
            raise WorkerUnreachable(_GONE) from None
        async with trio.open_nursery() as nursery:
            nursery.start_soon(pass_up, frames)
            await pass_down(frames)
            nursery.cancel_scope.cancel("the answer is complete")
    if failure is not None:
        raise failure


async def ask(path: str, question: str, argument: Any = None) -> Any:
    """Ask the worker whose socket is at `path`.

    Raises:
        ServiceUnavailable: it is gone, or has no answer.
    """
    async with await _connect(path) as stream:
        frames = Frames(stream)
        try:
            await frames.send({"type": _QUESTION, "question": question, "argument": argument})
            return (await frames.receive())["answer"]
        except ChannelClosed:
            raise ServiceUnavailable(_GONE) from None


async def serve_relayed(app: ASGIApp, answer: Answerer, listener: trio.SocketListener) -> None:
    """Answer what other workers pass on, and what they ask, until cancelled."""
    await trio.serve_listeners(partial(_serve, app, answer), [listener])


async def _serve(app: ASGIApp, answer: Answerer, stream: trio.SocketStream) -> None:
    frames = Frames(stream)
    try:
        first = await frames.receive()
        if first["type"] == _QUESTION:
            await frames.send({"answer": await answer(first["question"], first["argument"])})
        else:
            await _run(app, first, frames)
    except BaseException as error:
        crash, rest = crash_in(error)
        if rest is not None:
            raise rest from None
        if crash is not None and not _is_about_the_end(crash):
            log.error("another worker was not answered", reason=first_line(crash), exc_info=crash)


async def _run(app: ASGIApp, scope: Scope, frames: Frames) -> None:
    arrived, taken = trio.open_memory_channel[Message](0)

    async def listen() -> None:
        try:
            while True:
                await arrived.send(await frames.receive())
        except ChannelClosed:
            if scope["type"] == "websocket":
                with trio.move_on_after(LEAVE_S):
                    await arrived.send({"type": "websocket.disconnect", "code": 1006})
                    await trio.sleep(LEAVE_S)
            nursery.cancel_scope.cancel("the client has left")

    async def send(message: Message) -> None:
        try:
            await frames.send(dict(message))
        except ChannelClosed:
            # As on the engines, a client that leaves is no error of the app.
            leave_s = LEAVE_S if scope["type"] == "websocket" else 0
            nursery.cancel_scope.deadline = min(nursery.cancel_scope.deadline, trio.current_time() + leave_s)
            await trio.lowlevel.checkpoint()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(listen)
        await app(scope, taken.receive, send)
        await frames.send({"type": _ANSWERED})
        nursery.cancel_scope.cancel("it is answered")


async def _connect(path: str) -> trio.SocketStream:
    try:
        return await trio.open_unix_socket(path)
    except OSError:
        raise WorkerUnreachable(_GONE) from None


def _plain(scope: Scope) -> Scope:
    """The serializable part of a scope, without the objects added by the engine and the dispatcher."""
    plain = {key: scope[key] for key in _KEPT if key in scope}
    headers = [pair for pair in scope["headers"] if pair[0] != b"x-request-id"]
    if "quartet.request_id" in scope:
        headers.append((b"x-request-id", scope["quartet.request_id"].encode()))
    extensions: dict[str, Any] = {
        name: {} for name, details in (scope.get("extensions") or {}).items() if details == {}
    }
    return {**plain, "headers": headers, "extensions": extensions, RELAYED: True}


def _lost(scope: Scope) -> Exception:
    if scope.get("method", "GET") in SAFE_METHODS:
        return ServiceUnavailable(_GONE)
    return OutcomeUnknown("the worker that runs this part of the site ended before it answered")


def _is_about_the_end(error: BaseException) -> bool:
    """Whether nothing but the end of the connection, or of an answer that was cut already, is behind the error."""
    return all(isinstance(leaf, ChannelClosed | AnswerAborted) for leaf in leaves(error))
