"""Reads etcd's streams in JSON and in gRPC. Both yield each message as a document of the JSON API, and skip none."""

import http.client
import json
from queue import SimpleQueue
from typing import Any
from urllib.parse import urlsplit

from google.protobuf.json_format import MessageToDict, ParseDict

from plugins.raft.process.etcd.schema import CLASSES, METHODS
from tests.plugins.raft.etcd.grpc_kit import grpc

TIMEOUT_S = 30
STREAM_S = 300
"""gRPC has no time limit for one message, only for the whole call."""
FILTERS = {"NOPUT": 0, "NODELETE": 1}
_PATHS = {method[0]: path for path, method in METHODS.items()}


def post(url: str, path: str, body: Any) -> tuple[http.client.HTTPConnection, http.client.HTTPResponse]:
    """Send a document, or bytes as they are."""
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=TIMEOUT_S)
    connection.request("POST", path, body if isinstance(body, bytes) else json.dumps(body))
    return connection, connection.getresponse()


def open_stream(url: str, call: str, requests: list[Any]) -> http.client.HTTPResponse:
    """Send all requests in one body. Closing the answer closes the connection."""
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=TIMEOUT_S)
    body = "\n".join(map(json.dumps, requests)).encode()
    # On a connection that stays open, etcd's HTTP server discards the unread requests when the answer begins.
    connection.request("POST", f"/v3/{call}", body, {"Connection": "close"})
    return connection.getresponse()


class JsonStream:
    """All its requests travel in one body."""

    is_duplex = False

    def __init__(self, url: str, call: str, requests: list[Any]) -> None:
        self._answer = open_stream(url, call, requests)

    def read(self) -> Any:
        return json.loads(self._answer.readline())["result"]

    def close(self) -> None:
        self._answer.close()


class GrpcStream:
    """It uses grpcio. The stream of a watch stays open for further requests."""

    is_duplex = True

    def __init__(self, url: str, call: str, requests: list[Any]) -> None:
        path = _PATHS[call]
        _, asked, answered = METHODS[path]
        self._request = CLASSES[asked]
        self._queue: SimpleQueue[bytes | None] = SimpleQueue()
        self._channel = grpc.insecure_channel(urlsplit(url).netloc, [("grpc.enable_http_proxy", 0)])
        start = self._channel.stream_stream(path, None, CLASSES[answered].FromString)
        self._call = start(iter(self._queue.get, None), timeout=STREAM_S)
        for request in requests:
            self.send(request)
        if call != "watch":
            self._queue.put(None)

    def send(self, request: Any) -> None:
        text = json.dumps(request).replace("\\r\\n", "")
        for name, number in FILTERS.items():
            text = text.replace(f'"{name}"', str(number))
        self._queue.put(ParseDict(json.loads(text), self._request()).SerializeToString())

    def read(self) -> Any:
        return MessageToDict(next(self._call), preserving_proto_field_name=True)

    def close(self) -> None:
        self._channel.close()
        self._queue.put(None)


Stream = JsonStream | GrpcStream
