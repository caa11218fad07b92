"""The files of deploy/cluster on real nginx and Caddy, before two hosts that fail in every way."""

import os
import signal
import socket
import ssl
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import httpx
import pytest
import trio
import trio_websocket

from tests.host.fake_plugins import install
from tests.host.http.server.proxies_kit import replaced, running
from tests.host.http.serving import CERTIFICATE
from tests.needs import needed
from tests.ports import free_port

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("proxy", ["nginx", "caddy"])]

CLUSTER = Path(__file__).parents[4] / "deploy/cluster"
PATIENCE_S = 60
ECHO = """
import os, pathlib, trio
from host.api import EventStream, Mount, PluginInfo, Router, Task, WebSocket, hookimpl, json_response

NAME, HERE = os.environ["HOST_NAME"], pathlib.Path(__file__).parent

@hookimpl
def quartet_info():
    return PluginInfo("Says which host it runs on.")

@hookimpl
def quartet_tasks():
    async def start(task_status):
        while (HERE / "starts-slowly").exists():
            await trio.sleep(0.02)
        task_status.started()
        await trio.sleep_forever()
    return [Task("start", start, start_timeout_s=600)]

@hookimpl
def quartet_routes(ctx):
    async def app(scope, receive, send):
        if scope["type"] == "websocket":
            async with WebSocket(scope, receive, send) as socket:
                # The client closes first, because trio-websocket leaves its socket open if the server does.
                async for message in socket:
                    await socket.send(message)
        elif scope["path"] == "/echo/events":
            async with EventStream(scope, receive, send, ctx.draining) as stream:
                await stream.send("first")
                while not (HERE / "first-has-arrived").exists():
                    await trio.sleep(0.02)
        else:
            size, message = 0, {"more_body": True}
            while message.get("more_body"):
                message = await receive()
                size += len(message.get("body", b""))
            if scope["path"] == "/echo/fatal":
                with open(HERE / "effects", "a") as effects:
                    print(NAME, file=effects)
                os._exit(9)
            if scope["path"] == "/v1/slow":
                await trio.sleep(2.5)
            target = (scope["raw_path"] + b"?" + scope["query_string"]).decode()
            await json_response({"host": NAME, "size": size, "scheme": scope["scheme"], "target": target}).send(send)
    return [Mount(path, app, content_types=(), rate_limit="none") for path in ("/echo", "/v1", "/api/raft")]
"""
WAITING = """
from host.api import Mount, PluginInfo, Router, ServiceUnavailable, Task, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo("Waits for a server that all hosts share.")

@hookimpl
def quartet_tasks():
    async def start(task_status):
        raise ServiceUnavailable("Postgres is away")
    return [Task("start", start)]

@hookimpl
def quartet_routes():
    return [Mount("/waiting", Router())]
"""
CONFIG = "".join(
    [
        '[server]\nallowed_hosts = ["localhost"]\ntrusted_proxies = ["127.0.0.1"]\ndrain_delay = "10m"\n',
        *(f"[plugins.{name}]\nenabled = false\n" for name in ("frontrow", "raft", "liveboard", "gateway")),
        *(f"[plugins.{name}]\nenabled = true\nrequired = true\n" for name in ("echo", "waiting")),
    ]
)


class Host:
    """A host that can be started again on the same port."""

    def __init__(self, name: str, folder: Path) -> None:
        self.name, self.folder, self.port = name, folder, free_port()
        self.start()

    def start(self) -> None:
        sets = ["--set", f"server.port={self.port}", "--set", f"data.dir={self.folder / self.name}"]
        self.process = subprocess.Popen(
            [sys.executable, "-P", "-m", "quartet", "run", "--config", str(self.folder / "config.toml"), *sets],
            env={**os.environ, "HOST_NAME": self.name, "PYTHONPATH": str(self.folder)},
        )

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    async def until(self, path: str, status: int) -> None:
        with trio.fail_after(PATIENCE_S):
            async with httpx.AsyncClient(timeout=PATIENCE_S) as http:
                while True:
                    with suppress(httpx.TransportError):
                        if (await http.get(f"http://127.0.0.1:{self.port}{path}")).status_code == status:
                            return
                    await trio.sleep(0.05)


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[list[Host]]:
    install(tmp_path, "echo", ECHO)
    install(tmp_path, "waiting", WAITING)
    (tmp_path / "config.toml").write_text(CONFIG)
    both = [Host("a", tmp_path), Host("b", tmp_path)]
    yield both
    for host in both:
        host.kill()


def command_of(proxy: str, folder: Path, port: int, hosts: list[Host]) -> list[str]:
    """The command that runs the proxy on its file, with only addresses and certificate replaced."""
    addresses = [(f"10.0.0.{number}:8000", f"127.0.0.1:{host.port}") for number, host in enumerate(hosts, 1)]
    path = folder / "proxy.conf"
    if proxy == "caddy":
        site = f"https://localhost:{port} {{\n bind 127.0.0.1\n tls {CERTIFICATE.certfile} {CERTIFICATE.keyfile}"
        text = replaced((CLUSTER / "Caddyfile").read_text(), ("quartet.example {", site), *addresses)
        path.write_text("{\n admin off\n auto_https disable_redirects\n}\n" + text)
        return ["caddy", "run", "--config", str(path), "--adapter", "caddyfile"]
    text = replaced(
        (CLUSTER / "nginx.conf").read_text(),
        ("listen 443", f"listen 127.0.0.1:{port}"),
        ("/etc/ssl/quartet.example/fullchain.pem", str(CERTIFICATE.certfile)),
        ("/etc/ssl/quartet.example/key.pem", str(CERTIFICATE.keyfile)),
        *addresses,
    )
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    folders = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in kinds)
    path.write_text(f"daemon off; user root; pid {folder}/pid; events {{}} http {{ access_log off; {folders}{text}}}")
    return ["nginx", "-p", str(folder), "-e", "stderr", "-c", str(path)]


@asynccontextmanager
async def balanced(proxy: str, hosts: list[Host]) -> AsyncIterator[httpx.AsyncClient]:
    needed(proxy, "apt install caddy nginx-light")
    for host in hosts:
        await host.until("/readyz?host", 200)
    folder, port = hosts[0].folder, free_port()
    context = ssl.create_default_context(cafile=CERTIFICATE.certfile)
    async with (
        running(command_of(proxy, folder, port, hosts), port, folder),
        # nginx ends a connection after 1,000 requests. Over HTTP/2, httpx then fails the request that is under way.
        httpx.AsyncClient(verify=context, timeout=PATIENCE_S, base_url=f"https://localhost:{port}") as http,
    ):
        await until_served_by(http, {"a", "b"})
        yield http


async def until_served_by(http: httpx.AsyncClient, names: set[str], path: str = "/echo") -> None:
    """Wait until twenty POSTs in a row succeed, and exactly these hosts answer them."""
    with trio.fail_after(PATIENCE_S):
        while True:
            found = set()
            # Caddy sends requests to a silent host until its next health check.
            with suppress(httpx.TimeoutException):
                answers = [await http.post(path, timeout=2) for _ in range(20)]
                found = {answer.json()["host"] if answer.is_success else "" for answer in answers}
            if found == names:
                return


async def check_uploads_and_paths(proxy: str, http1: httpx.AsyncClient) -> None:
    """Bodies of unknown length and encoded paths arrive as they were sent, and visitors cannot reach the check."""

    async def pieces() -> AsyncIterator[bytes]:
        for _ in range(30):
            yield bytes(100_000)

    context = ssl.create_default_context(cafile=CERTIFICATE.certfile)
    async with httpx.AsyncClient(verify=context, http2=True, timeout=PATIENCE_S, base_url=http1.base_url) as http2:
        for http in (http1, http2):
            for path in ("/echo", "/v1", "/api/raft"):
                assert (await http.post(path, content=pieces())).json()["size"] == 3_000_000
                target = f"{path}/a%2Fb%20c%3F%25%C3%A4+;x?q=%26%2B+&host"
                assert (await http.get(target)).json()["target"] == target
            for path in ("/.check/quartet_check", "/%2Echeck/quartet_first"):
                # Caddy has no such path. It asks a host, whose waiting plugin may yet claim it.
                assert (await http.get(path)).status_code == (503 if proxy == "caddy" else 404)


async def test_one_plugins_503_leaves_the_site_and_its_streams_alone(proxy: str, hosts: list[Host]) -> None:
    async with balanced(proxy, hosts) as http:
        for _ in range(5):
            assert (await http.get("/readyz")).status_code == 503
            assert (await http.get("/waiting")).json()["plugin"] == "waiting"
            assert (await http.get("/echo")).json()["scheme"] == "https"
        assert (await http.post("/echo", content=bytes(3_000_000))).json()["size"] == 3_000_000
        await check_uploads_and_paths(proxy, http)
        assert (await http.post("/v1/slow")).status_code == 200
        async with http.stream("GET", "/echo/events") as events:
            async for line in events.aiter_lines():
                if line == "data: first":
                    (hosts[0].folder / "first-has-arrived").touch()
        context = ssl.create_default_context(cafile=CERTIFICATE.certfile)
        url = f"wss://localhost:{http.base_url.port}/echo"
        async with trio_websocket.open_websocket_url(url, ssl_context=context) as websocket:
            await websocket.send_message("hello")
            assert await websocket.get_message() == "hello"
        await until_served_by(http, {"a"}, "/api/raft/state")

        assert (await http.post("/echo/fatal")).status_code == 502
        ended = (hosts[0].folder / "effects").read_text().split()
        assert len(ended) == 1, "a POST was sent twice"
        # A POST may still meet a kept connection of the dying host. Only a GET is repeated then.
        assert [(await http.get("/echo")).status_code for _ in range(10)] == [200] * 10
        await until_served_by(http, {"a", "b"} - set(ended))


async def test_a_host_that_is_away_is_left_out_and_used_again(proxy: str, hosts: list[Host]) -> None:
    first, gate = hosts[0], hosts[0].folder / "starts-slowly"

    async def second_serves_alone() -> None:
        await until_served_by(http, {"b"})
        await until_served_by(http, {"b"}, "/api/raft/state")

    async with balanced(proxy, hosts) as http:
        first.process.send_signal(signal.SIGSTOP)
        await second_serves_alone()
        first.process.send_signal(signal.SIGCONT)
        await until_served_by(http, {"a"}, "/api/raft/state")

        first.process.terminate()
        await first.until("/readyz?host", 503)
        await second_serves_alone()

        first.kill()
        with socket.create_server(("127.0.0.1", first.port), backlog=0):
            await second_serves_alone()

        gate.touch()
        first.start()
        await first.until("/readyz?host", 503)
        await second_serves_alone()
        gate.unlink()
        await until_served_by(http, {"a", "b"})
