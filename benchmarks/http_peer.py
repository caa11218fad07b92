"""The upstream of the benchmarks: Chat Completions at once, on one thread and bare sockets, as little else as can be.

    python -m benchmarks.http_peer

Prints its port on one line and serves until its standard input closes. A body with `"stream":true` is answered with
`CHUNKS` chunks at once. `/v1/messages` answers in Anthropic's format. Private to the benchmarks: it checks nothing.
"""

import select
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

CHUNKS: Final = 50
_HEAD: Final = b'{"id":"c","object":"chat.completion.chunk","created":1,"model":"bench","choices":[{"index":0,"delta":'
BODY: Final = (
    b'{"id":"x","object":"chat.completion","created":1,"model":"bench","choices":[{"index":0,"message":{"role":'
    b'"assistant","content":"hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":9,"completion_tokens":1,'
    b'"total_tokens":10}}'
)
_BEGIN: Final = b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n"


def _answer(body: bytes) -> bytes:
    return b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: %d\r\n\r\n%s" % (len(body), body)


def _chunk(data: bytes) -> bytes:
    event = b"data: %s\n\n" % data
    return b"%x\r\n%s\r\n" % (len(event), event)


def _token(text: bytes) -> bytes:
    return _chunk(_HEAD + b'{"content":"%s"},"finish_reason":null}]}' % text)


_ANSWER: Final = _answer(BODY)
_FIRST: Final = _BEGIN + _chunk(_HEAD + b'{"role":"assistant","content":""},"finish_reason":null}]}')
_LAST: Final = _chunk(_HEAD + b'{},"finish_reason":"stop"}]}') + _chunk(b"[DONE]") + b"0\r\n\r\n"
_STREAM: Final = _FIRST + _token(b" token") * CHUNKS + _LAST


def _event(kind: bytes, members: bytes = b"") -> bytes:
    event = b'event: %s\ndata: {"type":"%s"%s}\n\n' % (kind, kind, members)
    return b"%x\r\n%s\r\n" % (len(event), event)


_MESSAGE: Final = (
    b'{"id":"x","type":"message","role":"assistant","model":"bench","content":[%s],"stop_reason":%s,'
    b'"usage":{"input_tokens":9,"output_tokens":1}}'
)
_MESSAGE_ANSWER: Final = _answer(_MESSAGE % (b'{"type":"text","text":"hi"}', b'"end_turn"'))
_MESSAGE_STREAM: Final = (
    _BEGIN
    + _event(b"message_start", b',"message":' + _MESSAGE % (b"", b"null"))
    + _event(b"content_block_start", b',"index":0,"content_block":{"type":"text","text":""}')
    + _event(b"content_block_delta", b',"index":0,"delta":{"type":"text_delta","text":" token"}') * CHUNKS
    + _event(b"content_block_stop", b',"index":0')
    + _event(b"message_delta", b',"delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":50}')
    + _event(b"message_stop")
    + b"0\r\n\r\n"
)


class _Server:
    """Every connection in one loop."""

    def __init__(self, listener: socket.socket) -> None:
        self._listener = listener
        self._epoll = select.epoll()
        self._connections: dict[int, socket.socket] = {}
        self._unread: dict[int, bytes] = {}

    def run(self) -> None:
        """Serve until standard input closes."""
        self._epoll.register(self._listener, select.EPOLLIN)
        self._epoll.register(sys.stdin, select.EPOLLIN)
        while True:
            for number, _ in self._epoll.poll():
                if number in self._connections:
                    self._read(number)
                elif number == self._listener.fileno():
                    self._accept()
                else:
                    return

    def _accept(self) -> None:
        with suppress(BlockingIOError):
            while True:
                sock, _ = self._listener.accept()
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._connections[sock.fileno()] = sock
                self._epoll.register(sock, select.EPOLLIN)

    def _read(self, number: int) -> None:
        sock = self._connections[number]
        try:
            data = sock.recv(65536)
        except OSError:
            data = b""
        if not data:
            del self._connections[number]
            self._unread.pop(number, None)
            sock.close()
            return
        if self._unread:
            data = self._unread.pop(number, b"") + data
        head = data.find(b"\r\n\r\n")
        length = data.lower().find(b"content-length: ", 0, head)
        size = int(data[length + 16 : data.find(b"\r", length)]) if length >= 0 else 0
        if head < 0 or len(data) < head + 4 + size:
            self._unread[number] = data
            return
        is_stream = data.find(b'"stream":true', head) >= 0 or data.find(b'"stream": true', head) >= 0
        if data.startswith(b"POST /v1/messages"):
            sock.send(_MESSAGE_STREAM if is_stream else _MESSAGE_ANSWER)
        else:
            sock.send(_STREAM if is_stream else _ANSWER)


@contextmanager
def served(*prefix: str, program: tuple[str, ...] = ("benchmarks.http_peer",)) -> Iterator[int]:
    """The port of this server, or of a `program` like it, in a process of its own. `prefix` goes before its command."""
    command = [*prefix, sys.executable, "-m", *program]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as peer:
        assert peer.stdout is not None
        assert peer.stdin is not None
        try:
            yield int(peer.stdout.readline())
        finally:
            peer.stdin.close()


def main() -> None:
    """Serve."""
    with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
        listener.setblocking(False)
        print(listener.getsockname()[1], flush=True)
        _Server(listener).run()


if __name__ == "__main__":
    main()
