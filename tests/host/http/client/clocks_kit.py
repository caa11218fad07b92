"""Requests whose time limit expires in each phase."""

import httpx
import pytest

from host.http.client.transport import TrioTransport
from tests.host.http.client.cancellation_kit import never_answers, never_reads, stops_within_the_body

SHORT_S = 0.05


async def expiring(transport: TrioTransport, request: httpx.Request) -> httpx.TimeoutException:
    with pytest.raises(httpx.TimeoutException) as caught:  # noqa: PT012
        response = await transport.handle_async_request(request)
        async for _ in response.stream:
            pass
    assert transport.statistics().open == 0
    return caught.value


def post(url: str, timeout: dict[str, float] | None = None, content: object = b"x") -> httpx.Request:
    extensions = {} if timeout is None else {"timeout": timeout}
    return httpx.Request("POST", url, content=content, extensions=extensions)  # type: ignore[arg-type]


PHASES = {
    "connect": (never_answers, "https", "connect", httpx.ConnectTimeout, b"x"),
    "write": (never_reads, "http", "write", httpx.WriteTimeout, b"x" * (1 << 23)),
    "first_byte": (never_answers, "http", "first_byte", httpx.ReadTimeout, b"x"),
    "read-before-head": (never_answers, "http", "read", httpx.ReadTimeout, b"x"),
    "between_chunks": (stops_within_the_body, "http", "between_chunks", httpx.ReadTimeout, b"x"),
    "read-within-body": (stops_within_the_body, "http", "read", httpx.ReadTimeout, b"x"),
}
CLOCK_OF_READ = {"read-before-head": "first_byte", "read-within-body": "between_chunks"}
