"""Limits the memory that all requests or answers under way take together. At the limit, the newcomer is refused."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from host.api import Receive, Scope
from plugins.raft.process.etcd.errors import RESOURCE_EXHAUSTED, EtcdError

REQUESTS_BYTES_MAX: Final = 128 * 1024 * 1024
ANSWERS_BYTES_MAX: Final = 256 * 1024 * 1024
_SMALL_BYTES: Final = 16 * 1024
"""A call that holds no more is never refused, so large messages cannot block ordinary writes."""

Hold = Callable[[int], None]


class Room:
    """`refusal` is the message for a newcomer."""

    def __init__(self, bytes_max: int, refusal: str) -> None:
        self._free_bytes = bytes_max
        self._refusal = refusal

    @contextmanager
    def claim(self, code: int = RESOURCE_EXHAUSTED) -> Iterator[Hold]:
        """Give a function that holds more bytes until the block ends, or raises EtcdError with this code."""
        held_bytes = 0

        def hold(size: int) -> None:
            nonlocal held_bytes
            if size > self._free_bytes and held_bytes + size > _SMALL_BYTES:
                raise EtcdError(code, self._refusal)
            held_bytes += size
            self._free_bytes -= size

        try:
            yield hold
        finally:
            self._free_bytes += held_bytes


def hold_body(scope: Scope, receive: Receive, hold: Hold, bytes_max: int) -> Receive:
    """Hold a request's declared length at once. Without one, the returned function holds each part that arrives."""

    async def receive_held() -> Any:
        hold(len((message := await receive()).get("body", b"")))
        return message

    hold(declared := min(int(dict(scope["headers"]).get(b"content-length", 0)), bytes_max))
    return receive if declared else receive_held
