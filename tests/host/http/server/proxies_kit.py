"""nginx and Caddy, configured as the manual says."""

import os
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path

import trio

from tests.host.http.serving import CERTIFICATE

SERVING = Path(__file__).parents[4].joinpath("docs/operating/proxies.md").read_text(encoding="utf-8")
START_TIMEOUT_S = 60


def documented(proxy: str) -> str:
    """The configuration of the proxy in the documentation."""
    found = re.search(rf"^### {proxy}\n.*?^```\w+\n(.*?)^```$", SERVING, re.MULTILINE | re.DOTALL)
    assert found is not None
    return found[1]


def replaced(text: str, *pairs: tuple[str, str]) -> str:
    """The text with each old part replaced by the new one. Every old part is there."""
    for old, new in pairs:
        assert old in text, f"the documentation says nothing of {old!r}"
        text = text.replace(old, new)
    return text


def caddyfile(folder: Path, port: int, upstream: str, prefix: str = "") -> list[str]:
    """The command that runs Caddy as documented, but for addresses and certificate."""
    site = replaced(
        documented("Caddy"),
        ("quartet.example {", f"https://localhost:{port} {{\n tls {CERTIFICATE.certfile} {CERTIFICATE.keyfile}"),
        ("127.0.0.1:8000", upstream.replace("unix:", "unix/")),
    )
    if prefix:
        site = replaced(site, ("reverse_proxy", f"redir {prefix} {prefix}/\nhandle {prefix}/* {{\nreverse_proxy")) + "}"
    path = folder / "Caddyfile"
    path.write_text("{\n admin off\n auto_https disable_redirects\n}\n" + site)
    return ["caddy", "run", "--config", str(path), "--adapter", "caddyfile"]


def nginx_conf(folder: Path, port: int, upstream: str, prefix: str = "") -> list[str]:
    """The same for nginx."""
    site = replaced(
        documented("nginx"),
        ("listen 443", f"listen 127.0.0.1:{port}"),
        ("quartet.example;", "localhost;"),
        ("/etc/ssl/quartet.example/fullchain.pem", str(CERTIFICATE.certfile)),
        ("/etc/ssl/quartet.example/key.pem", str(CERTIFICATE.keyfile)),
        ("127.0.0.1:8000", upstream),
        ("location / {", f"location {prefix}/ {{"),
    )
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    folders = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in kinds)
    path = folder / "nginx.conf"
    path.write_text(
        f"daemon off;\nuser root;\nworker_processes 1;\npid {folder}/pid;\nerror_log stderr;\n"
        f"events {{}}\nhttp {{\naccess_log off;\n{folders}{site}}}\n"
    )
    return ["nginx", "-p", str(folder), "-e", "stderr", "-c", str(path)]


@asynccontextmanager
async def running(command: list[str], port: int, folder: Path) -> AsyncIterator[None]:
    """The proxy for the block, once it listens; what it keeps, it keeps in the folder."""
    environment = {**os.environ, "XDG_DATA_HOME": str(folder), "XDG_CONFIG_HOME": str(folder)}
    start = partial(trio.run_process, command, capture_stderr=True, check=False, env=environment)
    async with trio.open_nursery() as nursery:
        process = await nursery.start(start)
        with trio.fail_after(START_TIMEOUT_S):
            while True:
                assert process.poll() is None, f"{command[0]} ended: {process.returncode}"
                try:
                    await (await trio.open_tcp_stream("127.0.0.1", port)).aclose()
                    break
                except OSError:
                    await trio.sleep(0.02)
        try:
            yield
        finally:
            process.terminate()
