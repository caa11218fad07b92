"""etcd's calls over gRPC, as prepared HTTP/2 frames on bare sockets.

The load shares the cores with the store. A gRPC library in Python would cost more than `http_load` does, and slow it.
"""

import itertools
import select
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import Final, NamedTuple

import hpack

from benchmarks.http_load import READ_BYTES, WAIT_S, LoadError, connect
from plugins.raft.process.etcd.schema import CLASSES

_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _PING, _GOAWAY, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
_END_STREAM = _ACK = 1
_END_HEADERS: Final = 4
_HEAD_BYTES: Final = 9
_PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_REQUEST: Final = {
    ":method": "POST",
    ":scheme": "http",
    ":path": "",
    ":authority": "127.0.0.1",
    "content-type": "application/grpc",
    "te": "trailers",
}
_KEYS: Final = itertools.count()
_WINDOW: Final = (2**30).to_bytes(4)
_INITIAL_WINDOW_SIZE: Final = b"\0\4"


class Load(NamedTuple):
    """A method, and what makes its next request. A call that `has_deadline` has a header that differs each time."""

    method: str
    message: Callable[[], bytes]
    has_deadline: bool = False


def puts(prefix: bytes = b"p") -> Load:
    """Puts of a new key of 15 bytes and a value of 64, the sizes of the put over JSON. `prefix` is one byte."""
    return Load("KV/Put", lambda: b"\x0a\x0f%b%014d\x12\x40%s" % (prefix, next(_KEYS), b"x" * 64))


def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + bytes((kind, flags)) + stream.to_bytes(4) + payload


class _Client:
    """One connection with one call at a time."""

    def __init__(self, port: int, load: Load) -> None:
        self.sock = connect(port)
        self.response = b""
        self._load = load
        encoder, headers = hpack.Encoder(), _REQUEST | {":path": f"/etcdserverpb.{load.method}"}
        # The first block fills the server's table of headers, and all later ones refer to it.
        self._blocks = itertools.chain([encoder.encode(headers)], itertools.repeat(encoder.encode(headers)))
        self._streams = itertools.count(1, 2)
        self._unread = b""
        settings = _frame(_SETTINGS, 0, 0, _INITIAL_WINDOW_SIZE + _WINDOW)
        self.sock.sendall(_PREFACE + settings + _frame(_WINDOW_UPDATE, 0, 0, _WINDOW))

    def call(self, flags: int = _END_STREAM) -> None:
        """Send the next request."""
        message, stream, block, self.response = self._load.message(), next(self._streams), next(self._blocks), b""
        if self._load.has_deadline:
            block += b"\0\x0cgrpc-timeout\x09%du" % (99_999_999 - stream)
        head = _frame(_HEADERS, _END_HEADERS, stream, block)
        self.sock.sendall(head + _frame(_DATA, flags, stream, len(message).to_bytes(5) + message))

    def take_events(self) -> int:
        """Count the events in the whole messages that a watch has received."""
        count = 0
        while len(self.response) >= (end := 5 + int.from_bytes(self.response[:5])):
            count += len(CLASSES["Events"].FromString(self.response[5:end]).events)
            self.response = self.response[end:]
        return count

    def read(self) -> bool:
        """Read what has arrived, and return whether the call is answered."""
        if not (more := self.sock.recv(READ_BYTES)):
            raise LoadError("the store closed the connection")
        data, is_done = self._unread + more, False
        while len(data) >= (end := _HEAD_BYTES + int.from_bytes(data[:3])):
            kind, flags, payload, data = data[3], data[4], data[_HEAD_BYTES:end], data[end:]
            if kind in (_SETTINGS, _PING) and not flags & _ACK:
                self.sock.sendall(_frame(kind, _ACK, 0, payload if kind == _PING else b""))
            if kind == _DATA:
                self.response += payload
            is_done |= kind == _HEADERS and bool(flags & _END_STREAM)
            # A call that fails has trailers but no message.
            if kind in (_RST_STREAM, _GOAWAY) or (is_done and not self.response):
                raise LoadError(f"the store refused a call with a frame of type {kind}: {payload!r}")
        self._unread = data
        return is_done

    def close(self) -> None:
        self.sock.close()


def many_calls(port: int, load: Load, at_once: int, seconds: float, watchers: int = 0) -> tuple[int, float]:
    """How many calls were answered in how many seconds. Each of `at_once` clients calls again once it is answered.

    With `watchers` of all keys, it counts their events instead, and ends when each has the event of every call.
    """
    everything = CLASSES["Watch"](create_request={"key": b"\0", "range_end": b"\0"})
    with ExitStack() as stack, select.epoll() as poll:

        def connected(kind: Load, count: int) -> dict[int, _Client]:
            found = [stack.enter_context(closing(_Client(port, kind))) for _ in range(count)]
            for client in found:
                poll.register(client.sock, select.EPOLLIN)
            return {client.sock.fileno(): client for client in found}

        watching = connected(Load("Watch/Watch", everything.SerializeToString), watchers)
        for client in watching.values():
            client.call(flags=0)
            while not client.response:
                client.read()
        clients = connected(load, at_once)
        calls, events, waiting, began = 0, 0, at_once, time.perf_counter()
        for client in clients.values():
            client.call()
        while waiting or events < calls * watchers:
            if not (ready := poll.poll(WAIT_S)):
                raise LoadError(f"no answer within {WAIT_S:g} s")
            for number, _ in ready:
                if number in watching:
                    watching[number].read()
                    events += watching[number].take_events()
                elif clients[number].read():
                    calls += 1
                    if time.perf_counter() - began < seconds:
                        clients[number].call()
                    else:
                        waiting -= 1
        return events if watchers else calls, time.perf_counter() - began
