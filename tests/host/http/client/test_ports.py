"""The client connects only to the port that a URL names."""

import socket

import httpx
import pytest

from host.api import open_client


async def test_a_port_above_the_highest_is_refused_and_does_not_wrap_round():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setblocking(False)
        url = f"http://127.0.0.1:{listener.getsockname()[1] + 65_536}/"
        async with open_client(timeout=5) as client:
            with pytest.raises(httpx.ConnectError, match="a port is at most 65535"):
                await client.get(url)
        with pytest.raises(BlockingIOError):
            listener.accept()
