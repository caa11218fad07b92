"""Counts a node's gRPC calls by method, with their status and duration."""

from collections import Counter
from collections.abc import MutableMapping
from functools import partial
from time import monotonic
from typing import Any, Final

from host.api import ASGIApp, ClientDisconnected, Durations, Receive, Scope, Send, UnaryCall
from plugins.raft.process.etcd.errors import CANCELED, UNKNOWN
from plugins.raft.process.etcd.schema import METHODS

_BOUNDS_S: Final = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""As in etcd."""


class Meter:
    """The calls of one method that have ended. Each `began_s` is a reading of `time.monotonic`."""

    def __init__(self) -> None:
        self.durations = Durations(_BOUNDS_S)
        """Of all calls. Those that are not in `failures` succeeded."""
        self.failures: Counter[int] = Counter()
        """By gRPC's status code."""

    def note(self, code: int, began_s: float) -> None:
        """Count a call that ends now."""
        self.durations.add(monotonic() - began_s)
        if code:
            self.failures[code] += 1

    def hand_over(self, call: UnaryCall, app: ASGIApp, began_s: float) -> None:
        """Have an app end a call that had no task, and count the call."""
        if call.is_over:
            self.note(CANCELED, began_s)
        else:
            call.hand_to(partial(self.serve, app, began_s))

    async def serve(self, app: ASGIApp, began_s: float, scope: Scope, receive: Receive, send: Send) -> None:
        """Have an app serve a call, and count the status that it sends."""
        code = CANCELED

        async def send_noted(message: MutableMapping[str, Any]) -> None:
            nonlocal code
            await send(message)
            for name, value in message.get("headers", ()):
                if name == b"grpc-status":
                    code = int(value)

        try:
            await app(scope, receive, send_noted)
        except* ClientDisconnected:
            raise
        except* Exception:
            code = UNKNOWN
            raise
        finally:
            self.note(code, began_s)


def new_meters() -> dict[str, Meter]:
    """A meter for each method, by its path. Other paths have none, so clients cannot add series."""
    return {path: Meter() for path in METHODS}
