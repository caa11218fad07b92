"""Runs a request in a task that outlives its connection, as apps that were written for uvicorn expect.

Such an app works on after its answer, and after its client has left. The engine's task waits only for the answer.
Once that task has gone on, nothing of the app may touch the connection, which may serve another visitor by then.
"""

import math
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import Final

import structlog
import trio

from host.asgi import ClientDisconnected
from host.base.redaction import redact_path
from host.descriptors import Message, Receive, Scope, Send
from host.http.mounts import Entry
from host.http.server.engine import AnswerAborted

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

ABANDONED_MAX: Final = 1_000
"""While so many of a plugin's requests run without a client, a handler is cancelled when its client leaves early."""
BACKGROUND_MAX: Final = 10_000
"""While so many run without a client, the plugin's detached mounts answer 503."""
# An engine has the last messages of a closed WebSocket at hand. This only bounds the wait for one that it cut.
_UNREAD_S: Final = 0.1


class SendAfterClose(ClientDisconnected, OSError):
    """ASGI 2.4 asks for an `OSError` when an app sends to a closed WebSocket."""


class DetachedRequest:
    """One request or WebSocket. `receive` and `send` are the app's, and the app must run within `limit`."""

    def __init__(self, entry: Entry, scope: Scope, receive: Receive, send: Send) -> None:
        self.limit = trio.CancelScope()
        self._entry = entry
        self._path = scope["path"]
        self._is_websocket = scope["type"] == "websocket"
        self._receive, self._send = receive, send
        self._calls: set[trio.CancelScope] = set()
        self._unread: deque[Message] = deque()
        self._is_cut = self._has_ended = False
        self._answered, self._calls_ended, self._released = trio.Event(), trio.Event(), trio.Event()
        self._failure: Exception | None = None
        if self._is_websocket:
            # The engine's other extension would write to the connection directly.
            scope["extensions"] = {"websocket.http.response": {}}
        else:
            # Later versions promise that `send` raises once the client has left. With this one, apps watch `receive`.
            scope["asgi"] = {"version": "3.0", "spec_version": "2.3"}

    async def serve(self, nursery: trio.Nursery, run: Callable[[], Awaitable[None]]) -> None:
        """Start `run`, and wait for the end of its answer. A cancellation ends only the wait."""
        owner = self._entry.owner
        nursery.start_soon(self._run, run, name=f"{owner.name} request")
        try:
            await self._answered.wait()
        finally:
            self._is_cut = True
            if not self._has_ended:
                if not self._answered.is_set():
                    left_s = self._entry.request_s if len(owner.background) < ABANDONED_MAX else 0
                    self.limit.deadline = trio.current_time() + left_s
                owner.background.add(self.limit)
            await self._release()
        if self._failure is not None:
            raise self._failure

    async def receive(self) -> Message:
        if not self._is_cut:
            with self._engine_call():
                return await self._receive()
        await self._released.wait()
        if not self._is_websocket:
            return {"type": "http.disconnect"}
        return self._unread.popleft() if self._unread else {"type": "websocket.disconnect", "code": 1006}

    async def send(self, message: Message) -> None:
        kind = message["type"]
        if not self._is_cut:
            with self._engine_call():
                # A copy, because the engine may put a direct way to the connection into the message.
                await self._send({**message})
        else:
            await trio.lowlevel.checkpoint()
            if kind == "websocket.send":
                raise SendAfterClose("the WebSocket is closed")
        if kind in ("http.response.body", "http.response.pathsend") and not message.get("more_body", False):
            self.limit.deadline = math.inf
            self._answered.set()

    async def _run(self, run: Callable[[], Awaitable[None]]) -> None:
        owner = self._entry.owner
        try:
            await run()
        except Exception as error:
            if not self._is_cut and not self._answered.is_set():
                self._failure = error
            elif not isinstance(error, AnswerAborted):
                log.exception("an error left the app", plugin=owner.name, path=redact_path(self._path))
        finally:
            self._has_ended = True
            self._answered.set()
            owner.background.discard(self.limit)
        if self._is_cut and self.limit.cancelled_caught:
            reason = "its client left, and it did not end in time" if owner.is_open else "the plugin stops"
            log.warning("background work was cancelled", plugin=owner.name, path=redact_path(self._path), reason=reason)

    @contextmanager
    def _engine_call(self) -> Iterator[None]:
        """A block that `_release` ends early."""
        with trio.CancelScope() as call:
            self._calls.add(call)
            try:
                yield
            finally:
                self._calls.remove(call)
                if self._is_cut and not self._calls:
                    self._calls_ended.set()

    async def _release(self) -> None:
        """End the app's calls into the engine, and keep the messages that a WebSocket's app has not read yet."""
        if self._calls:
            for call in self._calls:
                call.cancel("the connection goes on without the app")
            with trio.CancelScope(shield=True):
                await self._calls_ended.wait()
        if self._is_websocket and not self._has_ended:
            with trio.move_on_after(_UNREAD_S, shield=True):
                while not self._unread or self._unread[-1]["type"] != "websocket.disconnect":
                    self._unread.append(await self._receive())
        self._released.set()
