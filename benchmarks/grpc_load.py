"""Puts for etcd over gRPC, as prepared HTTP/2 frames on bare sockets.

The load shares the cores with the store. A gRPC library in Python would cost more than `http_load` does, and slow etcd.
"""

import itertools
import select
import time
from contextlib import ExitStack, closing
from typing import Final

import hpack

from benchmarks.http_load import READ_BYTES, WAIT_S, LoadError, connect

_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _PING, _GOAWAY, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
_END_STREAM = _ACK = 1
_END_HEADERS: Final = 4
_HEAD_BYTES: Final = 9
_PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_REQUEST: Final = {
    ":method": "POST",
    ":scheme": "http",
    ":path": "/etcdserverpb.KV/Put",
    ":authority": "127.0.0.1",
    "content-type": "application/grpc",
    "te": "trailers",
}
_KEYS: Final = itertools.count()


def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + bytes((kind, flags)) + stream.to_bytes(4) + payload


class _Client:
    """One connection with one put at a time."""

    def __init__(self, port: int) -> None:
        self.sock = connect(port)
        encoder = hpack.Encoder()
        # The first block fills the server's table of headers, and all later ones refer to it.
        self._blocks = itertools.chain([encoder.encode(_REQUEST)], itertools.repeat(encoder.encode(_REQUEST)))
        self._streams = itertools.count(1, 2)
        self._unread = b""
        self._has_response = False
        self.sock.sendall(_PREFACE + _frame(_SETTINGS, 0, 0) + _frame(_WINDOW_UPDATE, 0, 0, (2**30).to_bytes(4)))

    def put(self) -> None:
        """Send a PutRequest with a new key of 15 bytes and a value of 64, the sizes of the put over JSON."""
        message = b"\x0a\x0f%015d\x12\x40%s" % (next(_KEYS), b"x" * 64)
        stream, self._has_response = next(self._streams), False
        head = _frame(_HEADERS, _END_HEADERS, stream, next(self._blocks))
        self.sock.sendall(head + _frame(_DATA, _END_STREAM, stream, len(message).to_bytes(5) + message))

    def read(self) -> bool:
        """Read what has arrived, and return whether the put is acknowledged."""
        if not (more := self.sock.recv(READ_BYTES)):
            raise LoadError("etcd closed the connection")
        data, is_done = self._unread + more, False
        while len(data) >= (end := _HEAD_BYTES + int.from_bytes(data[:3])):
            kind, flags, payload, data = data[3], data[4], data[_HEAD_BYTES:end], data[end:]
            if kind in (_SETTINGS, _PING) and not flags & _ACK:
                self.sock.sendall(_frame(kind, _ACK, 0, payload if kind == _PING else b""))
            self._has_response |= kind == _DATA
            is_done |= kind == _HEADERS and bool(flags & _END_STREAM)
            # A call that fails has trailers but no message.
            if kind in (_RST_STREAM, _GOAWAY) or (is_done and not self._has_response):
                raise LoadError(f"etcd refused a put with a frame of type {kind}: {payload!r}")
        self._unread = data
        return is_done

    def close(self) -> None:
        self.sock.close()


def single_puts_us(port: int, count: int) -> list[float]:
    """The times of so many puts, one after the other. A quarter as many warm the connection up."""
    times_us = []
    with closing(_Client(port)) as client:
        for _ in range(count + count // 4):
            began_ns = time.perf_counter_ns()
            client.put()
            while not client.read():
                pass
            times_us.append((time.perf_counter_ns() - began_ns) / 1e3)
    return times_us[-count:]


def many_puts(port: int, at_once: int, seconds: float) -> tuple[int, float]:
    """How many puts were acknowledged in how many seconds. Each of `at_once` clients puts again once it is answered."""
    with ExitStack() as stack, select.epoll() as poll:
        clients = {}
        for _ in range(at_once):
            client = stack.enter_context(closing(_Client(port)))
            clients[client.sock.fileno()] = client
            poll.register(client.sock, select.EPOLLIN)
            client.put()
        count, began = 0, time.perf_counter()
        while (elapsed_s := time.perf_counter() - began) < seconds or count < at_once:
            if not (ready := poll.poll(WAIT_S)):
                raise LoadError(f"no answer within {WAIT_S:g} s")
            for number, _ in ready:
                if clients[number].read():
                    count += 1
                    clients[number].put()
        return count, elapsed_s
