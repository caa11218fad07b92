"""A client that leaves in the middle of an answer."""

from collections.abc import Awaitable, Callable
from typing import Any

import trio
import trio.testing
from pydantic_core import to_json

from tests.admin import TOKEN
from tests.plugins.gateway.kit import House


async def leave_after(house: House, path: str, body: dict[str, Any], left: Callable[[], Awaitable[None]]) -> float:
    """Send a request over a socket of its own, wait for `left`, hang up; returns when that was."""
    port = int(house.url.rpartition(":")[2])
    stream = await trio.open_tcp_stream("127.0.0.1", port)
    content = to_json(body)
    head = f"POST {path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/json\r\n"
    head += f"x-admin-token: {TOKEN}\r\n"
    await stream.send_all(f"{head}content-length: {len(content)}\r\n\r\n".encode() + content)
    await left()
    at = trio.current_time()
    await stream.aclose()
    return at
