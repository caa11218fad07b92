"""Serves the stand-ins, each in a thread of its own."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import uvicorn

from tests.waiting import wait_until


@contextmanager
def serving(app: Any, port: int) -> Iterator[None]:
    """Serve an ASGI application on this port of 127.0.0.1."""
    options = {"log_config": None, "log_level": "critical", "timeout_graceful_shutdown": 1, "timeout_keep_alive": 3600}
    server = uvicorn.Server(uvicorn.Config(app, "127.0.0.1", port, loop="asyncio", ws="websockets-sansio", **options))
    thread = threading.Thread(target=server.run, daemon=True)
    thread.start()
    try:
        wait_until(lambda: server.started, "a stand-in serves")
        yield
    finally:
        server.should_exit = True
        thread.join()
