"""A real gRPC client, grpcio, for nodes in the loop of the test."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from queue import SimpleQueue
from typing import Any

# Other tests of this process fork, and grpcio must start no threads in their children.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

import grpc
import httpx
import trio

from plugins.raft.process.etcd.schema import CLASSES, METHODS

PATHS = {path.rpartition("/")[2]: path for path in METHODS}


async def ask_unready(method: str, url: str, **more: Any) -> httpx.Response:
    """One request over HTTP/2 to a node that is not ready. If its GOAWAY comes first, httpx drops the answer."""
    with trio.fail_after(30):
        while True:
            with suppress(httpx.ProtocolError, httpx.ReadError, httpx.WriteError):
                async with httpx.AsyncClient(http1=False, http2=True, trust_env=False, timeout=30) as client:
                    return await client.request(method, url, **more)


async def outcome_of(wait: Callable[[], Any]) -> Any:
    """The answer, or the status as "CODE: message"."""
    try:
        return await trio.to_thread.run_sync(wait, abandon_on_cancel=True)
    except grpc.RpcError as error:
        return f"{error.code().name}: {error.details()}"


class Stream:
    """A call with any number of messages in each direction."""

    def __init__(self, client: "Client", method: str) -> None:
        path = PATHS.get(method, method)
        self._request, answer = (CLASSES[name] for name in METHODS.get(path, ("", "Nothing", "Nothing"))[1:])
        self.requests: SimpleQueue[bytes | None] = SimpleQueue()
        start = client.channel.stream_stream(path, None, answer.FromString)
        self.call = start(iter(self.requests.get, None), metadata=client.metadata, timeout=60)
        client.streams.append(self)

    def send(self, **fields: Any) -> None:
        self.requests.put(self._request(**fields).SerializeToString())

    async def next(self) -> Any:
        """None after the last answer."""
        return await outcome_of(lambda: next(self.call, None))


class Client:
    def __init__(self, channel: grpc.Channel) -> None:
        self.channel = channel
        self.metadata: list[tuple[str, str]] = []
        self.streams: list[Stream] = []

    def start(self, method: str, **fields: Any) -> Stream:
        """Send the only request of a call."""
        stream = Stream(self, method)
        stream.send(**fields)
        stream.requests.put(None)
        return stream

    async def ask(self, method: str, **fields: Any) -> Any:
        stream = self.start(method, **fields)
        answer = await stream.next()
        assert isinstance(answer, str) or await stream.next() is None
        return answer


@contextmanager
def connected(url: str, authority: bytes = b"") -> Iterator[Client]:
    """It names a URL as the host, as older Go clients do, and its window for each stream stays small."""
    target, options = f"ipv4:{url.partition('//')[2]}", [("grpc.enable_http_proxy", 0), ("grpc.http2.bdp_probe", 0)]
    if authority:
        channel = grpc.secure_channel(target, grpc.ssl_channel_credentials(authority), options)
    else:
        channel = grpc.insecure_channel(target, [*options, ("grpc.default_authority", url)])
    client = Client(channel)
    try:
        yield client
    finally:
        channel.close()
        for stream in client.streams:
            stream.requests.put(None)
