"""The servers that `benchmarks.http_lane` compares, each as its own documentation starts it, with one bare ASGI app.

    python -m benchmarks.http_servers NAME WORKERS [FOLDER]

Serves on a free port, which is printed first; over TLS with the `cert.pem` and `key.pem` of the folder.
"""

import os
import socket
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

BODY = b'{"ok":true}'
# A certificate and its key.
Files = tuple[str, str] | None


async def app(scope: Any, receive: Any, send: Any) -> None:
    """The app that all of them serve."""
    if scope["type"] != "http":
        raise NotImplementedError
    await receive()
    headers = [(b"content-type", b"application/json"), (b"content-length", b"%d" % len(BODY))]
    await send({"type": "http.response.start", "status": 200, "headers": headers})
    await send({"type": "http.response.body", "body": BODY})


def serve_native(files: Files, workers: int) -> None:
    """Quartet's own engine."""
    import trio

    from host.http.server.accept_balance import AcceptBalance
    from host.http.server.certificates import TLS
    from host.http.server.engine import bind, engine_named
    from host.http.server.limits import Limits

    sockets = bind("127.0.0.1", 0)
    print(sockets[0].getsockname()[1], flush=True)
    with tempfile.NamedTemporaryFile() as counts:
        balances = [AcceptBalance(Path(counts.name), number + 1, workers) for number in range(workers)]
    balance = balances[_fork(workers)] if workers > 1 else None

    async def run() -> None:
        tls = None if files is None else TLS(*map(Path, files))
        await engine_named("native", tls=tls).serve(app, sockets, Limits(), drain=trio.Event(), balance=balance)

    trio.run(run)


def serve_uvicorn(files: Files, workers: int) -> None:
    """uvicorn with uvloop and zttp, and without the features that a bare app does not need."""
    import uvicorn

    certificate, key = files or (None, None)
    config = uvicorn.Config(
        app,
        loop="uvloop",
        http="zttp",
        ws="none",
        proxy_headers=False,
        server_header=False,
        lifespan="off",
        access_log=False,
        log_level="error",
        ssl_certfile=certificate,
        ssl_keyfile=key,
    )
    listener = _announced_listener()
    _fork(workers)
    uvicorn.Server(config).run([listener])


def serve_granian(files: Files, workers: int) -> None:
    """granian (Rust) with uvloop."""
    from granian import Granian
    from granian.constants import HTTPModes, Interfaces, Loops

    # It takes no socket, only the number of a port.
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    print(port, flush=True)
    certificate, key = map(Path, files) if files else (None, None)
    Granian(
        "benchmarks.http_servers:app",
        port=port,
        workers=workers,
        interface=Interfaces.ASGINL,
        loop=Loops.uvloop,
        http=HTTPModes.http1,
        websockets=False,
        log_enabled=False,
        ssl_cert=certificate,
        ssl_key=key,
    ).serve()


def serve_hypercorn(files: Files, workers: int) -> None:
    """hypercorn on Trio."""
    import hypercorn.trio
    import trio
    from hypercorn.config import Config

    config = Config()
    config.bind = [f"fd://{_announced_listener().detach()}"]
    config.loglevel = "error"
    config.certfile, config.keyfile = files or (None, None)
    _fork(workers)
    trio.run(hypercorn.trio.serve, app, config)


SERVERS: dict[str, Callable[[Files, int], None]] = {
    "native": serve_native,
    "uvicorn": serve_uvicorn,
    "granian": serve_granian,
    "hypercorn": serve_hypercorn,
}


def pin(core: int) -> None:
    """Stay on one core, where the system lets us choose and there are two."""
    if hasattr(os, "sched_setaffinity") and (os.cpu_count() or 1) > 1:
        os.sched_setaffinity(0, {core})


def _fork(workers: int) -> int:
    """Go on as so many processes that share the listener. Returns the index of this one."""
    return next((index for index in range(1, workers) if os.fork() == 0), 0)


def _announced_listener() -> socket.socket:
    listener = socket.create_server(("127.0.0.1", 0), backlog=1024)
    print(listener.getsockname()[1], flush=True)
    return listener


if __name__ == "__main__":
    name, count, *folders = sys.argv[1:]
    if count == "1":
        pin(0)
    SERVERS[name]((f"{folders[0]}/cert.pem", f"{folders[0]}/key.pem") if folders else None, int(count))
