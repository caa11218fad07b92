"""A simulated provider of slow token streams, on one thread and bare sockets.

    python -m benchmarks.stream_peer [CERTIFICATE_WITH_KEY]

Prints its port on one line and serves until its standard input closes. A request's prompt names its answer, as in
`<tools 400>`: a shape of `benchmarks.stream_shapes` and the number of deltas. The first delta is sent at once.
"""

import re
import select
import socket
import ssl
import sys
import time
from collections import deque
from contextlib import suppress
from typing import Final

from benchmarks.http_load import end_of
from benchmarks.stream_shapes import INTERVAL_S, SHAPES, Shape

_BEGIN: Final = b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n"
_PROMPT: Final = re.compile(rb"<(\w+) (\d+)>")


def _part(data: bytes) -> bytes:
    return b"%x\r\n%b\r\n" % (len(data), data)


class _Server:
    """Every connection in one loop. `_due` has the streams in the order of their next deltas."""

    def __init__(self, listener: socket.socket, tls: ssl.SSLContext | None) -> None:
        self._listener, self._tls = listener, tls
        self._epoll = select.epoll()
        self._connections: dict[int, tuple[socket.socket, bytearray]] = {}
        self._due: deque[tuple[float, socket.socket, Shape, int, int]] = deque()

    def run(self) -> None:
        """Serve until standard input closes."""
        self._epoll.register(self._listener, select.EPOLLIN)
        self._epoll.register(sys.stdin, select.EPOLLIN)
        while True:
            for number, _ in self._epoll.poll(max(0.0, self._due[0][0] - time.monotonic()) if self._due else -1):
                if number == sys.stdin.fileno():
                    return
                if number == self._listener.fileno():
                    with suppress(BlockingIOError):
                        while True:
                            self._accept()
                elif number in self._connections:
                    self._read(number)
            now_s = time.monotonic()
            while self._due and self._due[0][0] <= now_s:
                self._send(*self._due.popleft())

    def _accept(self) -> None:
        sock, _ = self._listener.accept()
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setblocking(False)
        if self._tls:
            sock = self._tls.wrap_socket(sock, server_side=True, do_handshake_on_connect=False)
        self._connections[sock.fileno()] = sock, bytearray()
        self._epoll.register(sock, select.EPOLLIN)

    def _read(self, number: int) -> None:
        sock, request = self._connections[number]
        try:
            data = sock.recv(65536)
        except ssl.SSLWantReadError, BlockingIOError:
            return
        except OSError:
            data = b""
        request += data
        if not data or request.startswith(b"GET"):
            del self._connections[number]
            sock.close()
        elif end_of(whole := bytes(request)) and (prompt := _PROMPT.search(whole)):
            request.clear()
            self._send(time.monotonic(), sock, SHAPES[prompt[1].decode()], 0, int(prompt[2]))

    def _send(self, due_s: float, sock: socket.socket, shape: Shape, at: int, count: int) -> None:
        # A client that has left needs no more.
        with suppress(OSError):
            if at == count:
                sock.sendall(_part(shape.last) + b"0\r\n\r\n")
                return
            delta = _part(shape.deltas[at] % (time.monotonic_ns() // 1000))
            sock.sendall(delta if at else _BEGIN + _part(shape.first) + delta)
            self._due.append((due_s + INTERVAL_S, sock, shape, at + 1, count))


def main() -> None:
    """Serve."""
    tls = None
    if sys.argv[1:]:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(sys.argv[1])
    with socket.create_server(("127.0.0.1", 0), backlog=2048) as listener:
        listener.setblocking(False)
        print(listener.getsockname()[1], flush=True)
        _Server(listener, tls).run()


if __name__ == "__main__":
    main()
