"""What the two encodings, JSON and gRPC, exchange with the code that carries out etcd's calls."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple, Protocol

from host.api import Scope
from quartet_raft.core.store.records import Event

Fields = dict[str, Any]
"""A message, by etcd's names of its fields."""


class Uint32(int):
    """A number in an answer that JSON writes without quotes."""


class Asked(NamedTuple):
    """The request of a call that does not stream: parsed, but not checked yet."""

    document: Any
    size_bytes: int
    scope: Scope


class Channel(Protocol):
    """The messages of a call that streams. If it `is_duplex`, requests may still come after the first answer."""

    is_duplex: bool

    async def receive(self) -> list[Any]:
        """Wait for the next requests. Returns none after the last one. Raises EtcdError."""

    def write_event(self, event: Event) -> bytes:
        """An event for `answer`."""

    async def answer(self, fields: Fields, events: Sequence[bytes] = ()) -> None:
        """Send one message. Waits while the client does not read."""


class Call(NamedTuple):
    """`serve` turns `Asked` into `Fields` or an operation's result. A stream's takes a `Channel` and `needs_leader`."""

    serve: Callable[..., Awaitable[Any]]
    is_stream: bool = False
    is_open: bool = False
    """Whether it is served without a login."""
    admit: Callable[[Scope], None] | None = None
    """A further check of the caller. Raises EtcdError."""
