"""HTTP for commands that send a few requests, one after another. It uses no proxy and follows no redirect."""

import json
import socket
import ssl
from base64 import b64encode
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, IncompleteRead
from typing import Any, Final, NamedTuple
from urllib.parse import SplitResult, quote, unquote, urlsplit

from host.base.errors import HostError

PIECE_BYTES: Final = 1024 * 1024
_PORTS: Final = {"http": 80, "https": 443}
_LEFT_UNQUOTED: Final = "%/?:@!$&'()*+,;=[]"


class NoAnswer(HostError):
    """A request got no whole answer. Unless `was_connected`, the server has not seen the request."""

    def __init__(self, url: str, error: Exception, *, was_connected: bool = False) -> None:
        super().__init__(str(error) or type(error).__name__)
        self.url = url
        self.was_connected = was_connected


class Answer:
    """The head of an answer. Read its body once, while the connection is open."""

    def __init__(self, url: str, response: HTTPResponse) -> None:
        self._url = url
        self._response = response
        self.status = response.status
        self.reason = response.reason
        self.headers = response.headers
        self.is_success = 200 <= response.status < 300

    def pieces(self) -> Iterator[bytes]:
        """The body as it arrives. Raises `NoAnswer`."""
        with _failures(self._url, was_connected=True):
            while piece := self._response.read1(PIECE_BYTES):
                yield piece
            if self._response.length:
                raise IncompleteRead(b"", self._response.length)

    def document(self) -> Any:
        """The body's JSON. Other content, such as a proxy's error page, becomes a `detail`. No content is None."""
        body = b"".join(self.pieces())
        if not body and self.is_success:
            return None
        if body and "json" in self.headers.get("content-type", ""):
            with _failures(self._url, was_connected=True):
                return json.loads(body)
        return {"detail": body[:200].decode(errors="replace") or self.reason}


class BlockingClient(NamedTuple):
    """Each request has its own connection. `timeout_s` limits each wait for the server."""

    base_url: str = ""
    headers: Mapping[str, str] = {}
    tls: ssl.SSLContext | None = None
    """By default, that of `https_context`."""
    unix_socket: str = ""
    timeout_s: float | None = None

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """The status and the document of the answer. Raises `NoAnswer`."""
        with self.open(method, path, body) as answer:
            return answer.status, answer.document()

    @contextmanager
    def open(self, method: str, path: str, body: Any = None) -> Iterator[Answer]:
        """Send `body` as JSON, which bytes already are. Without a `base_url`, `path` is a URL. Raises `NoAnswer`."""
        url = self.base_url.rstrip("/") + path
        with _failures(url, was_connected=False):
            parts = urlsplit(url)
            connection = self._connect(parts)
        with closing(connection):
            with _failures(url, was_connected=True):
                response = self._send(connection, method, parts, body)
            with response:
                yield Answer(url, response)

    def _connect(self, url: SplitResult) -> HTTPConnection:
        if url.scheme not in _PORTS or not url.hostname:
            raise ValueError("the URL must begin with http:// or https:// and a host")
        port = _PORTS[url.scheme] if url.port is None else url.port
        connection = HTTPConnection(url.hostname, port)
        connection.default_port = _PORTS[url.scheme]
        if self.unix_socket:
            wire = socket.socket(socket.AF_UNIX)
        else:
            wire = socket.create_connection((url.hostname, port), self.timeout_s)
        try:
            wire.settimeout(self.timeout_s)
            if self.unix_socket:
                wire.connect(self.unix_socket)
            if url.scheme == "https":
                wire = self._tls().wrap_socket(wire, server_hostname=url.hostname)
        except BaseException:
            wire.close()
            raise
        connection.sock = wire
        return connection

    def _tls(self) -> ssl.SSLContext:
        from host.base.tls.https import https_context

        return self.tls or https_context(logs_failures=False)

    def _send(self, connection: HTTPConnection, method: str, url: SplitResult, body: Any) -> HTTPResponse:
        headers = dict(self.headers)
        if url.username:
            login = unquote(f"{url.username}:{url.password or ''}")
            headers["authorization"] = f"Basic {b64encode(login.encode()).decode()}"
        if not all(value.isprintable() for value in headers.values()):
            # The library's own error would show the secret.
            raise ValueError("the token or secret has a line break or another control character")
        if body is not None:
            headers["content-type"] = "application/json"
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        target = f"{url.path}?{url.query}" if url.query else url.path
        # A server may refuse a body or a certificate, and hang up. Its reason then waits to be read.
        with suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            connection.request(method, quote(target, safe=_LEFT_UNQUOTED), body, headers)
        return connection.getresponse()


@contextmanager
def _failures(url: str, *, was_connected: bool) -> Iterator[None]:
    try:
        yield
    except (OSError, HTTPException, ValueError) as error:
        raise NoAnswer(url, error, was_connected=was_connected) from error
