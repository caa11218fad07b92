"""The states of a connection's streams (RFC 9113 §5.1), and the windows for what a client sends (§5.2); pure."""

from collections import OrderedDict
from enum import Enum, auto
from typing import Generic, TypeVar

from host.http.server.limits import KIB

# What a client may send of one body, or to one WebSocket, before its app reads. An upload brings no more than this in
# each round trip.
STREAM_WINDOW_BYTES = 512 * KIB
# Closed streams whose state is kept. Frames for older ones are dropped, which §5.1 allows for every closed stream.
CLOSED_STREAMS_MAX = 256
# One WINDOW_UPDATE gives back at least so much. The connection has the same step, so that one stream can go on while
# all others have used their windows up.
_WINDOW_STEP_BYTES = STREAM_WINDOW_BYTES // 4

Stream = TypeVar("Stream")


class State(Enum):
    """Why a stream is not open."""

    IDLE = auto()
    # The client has opened a higher number instead.
    SKIPPED = auto()
    ENDED = auto()
    RESET_BY_CLIENT = auto()
    # The client's frames may still be on their way.
    RESET_BY_US = auto()


class StreamTable(Generic[Stream]):
    """The streams of one connection. `open` has the open and half-closed ones, which count for the limit (§5.1.2)."""

    def __init__(self) -> None:
        self.open: dict[int, Stream] = {}
        # The highest number that the client has used.
        self.highest = 0
        self._closed: OrderedDict[int, State] = OrderedDict()
        self._highest_forgotten = 0

    def close(self, number: int, state: State) -> None:
        """Note how a stream has closed. At `CLOSED_STREAMS_MAX` the oldest note is dropped."""
        self.open.pop(number, None)
        self._closed[number] = state
        if len(self._closed) > CLOSED_STREAMS_MAX:
            self._highest_forgotten = max(self._highest_forgotten, self._closed.popitem(last=False)[0])

    def state_of(self, number: int) -> State:
        """The state of a stream that is not in `open`."""
        # Even numbers are for pushed streams, and we push none.
        if number > self.highest or not number % 2:
            return State.IDLE
        return self._closed.get(number, State.RESET_BY_US if number <= self._highest_forgotten else State.SKIPPED)


class ReceiveWindow:
    """What a client may still send on a stream, or on the connection."""

    __slots__ = ("_freed_bytes", "left_bytes")

    def __init__(self, size: int) -> None:
        self.left_bytes = size
        self._freed_bytes = 0

    def take(self, size: int) -> bool:
        """Count bytes that have come, and return whether they fitted."""
        self.left_bytes -= size
        return self.left_bytes >= 0

    def free(self, size: int) -> int:
        """Count bytes that were read or dropped, and return the increment to send now, or 0."""
        self._freed_bytes += size
        if self._freed_bytes < _WINDOW_STEP_BYTES:
            return 0
        increment, self._freed_bytes = self._freed_bytes, 0
        self.left_bytes += increment
        return increment
