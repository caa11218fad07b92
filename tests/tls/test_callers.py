"""Each part of the host that calls a server trusts an intermediate authority, and logs a failed handshake once."""

import json
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from email.message import EmailMessage
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer

import httpx
import pytest
import trio
from structlog.testing import capture_logs

from host.api import Secret, open_client
from host.base.tls import contexts
from host.base.tls.failures import HandshakeLog
from host.services.redis.transport import open_transport
from host.services.redis.url import parse_redis_url
from plugins.frontrow.settings import Settings
from plugins.frontrow.tickets.mail_server import deliver
from plugins.gateway.config.settings import ToolServerSettings
from plugins.gateway.mcp.connections import client_of
from plugins.gateway.providers.fetched_lease import NoToken
from plugins.gateway.providers.google_tokens import fetch_token
from tests.closed_port import CLOSED
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.realtime_kit import section
from tests.plugins.gateway.vertex_stand_in import service_account
from tests.tls.kit import Authority, intermediate
from tests.waiting import eventually

REFUSAL = b"HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"
UPGRADE = {
    "connection": "upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "A" * 22 + "==",
}


class Server(ThreadingTCPServer):
    """Shakes hands, notes the outcome, and serves nothing. With `starts_as_smtp`, it first waits for STARTTLS."""

    def __init__(self, certificate: Path, folder: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate)
        self.folder = folder
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"https://{self.address}"
        self.starts_as_smtp = False
        self.handshakes: list[bool] = []


class Handler(BaseRequestHandler):
    def handle(self) -> None:
        self.request.settimeout(60)
        if self.server.starts_as_smtp:
            for answer in (b"220 hello\r\n", b"250-hello\r\n250 STARTTLS\r\n"):
                self.request.sendall(answer)
                self.request.recv(1000)
            self.request.sendall(b"220 go on\r\n")
        try:
            connection = self.server.context.wrap_socket(self.request, server_side=True)
        except OSError:
            self.server.handshakes.append(False)
            return
        self.server.handshakes.append(True)
        with connection, suppress(OSError):
            connection.sendall(REFUSAL)
            connection.shutdown(socket.SHUT_WR)
            while connection.recv(65_536):
                pass


@contextmanager
def serving(authority: Authority, folder: Path) -> Iterator[Server]:
    with Server(authority.issue(folder / "server.pem"), folder) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


async def get(url: str, **options) -> None:
    async with open_client(**options) as client:
        with suppress(httpx.TransportError):
            await client.get(url)


async def http(server: Server) -> None:
    await get(server.url)


async def http2(server: Server) -> None:
    await get(server.url, http2=[server.url])


async def proxy(server: Server) -> None:
    await get(f"http://{CLOSED}", proxy=server.url)


async def redis(server: Server) -> None:
    with suppress(trio.BrokenResourceError):
        address = parse_redis_url(f"rediss://{server.address}?ssl_ca_certs={server.folder}/ca.pem")
        (await open_transport(address)).close()


async def mail(server: Server, security: str = "tls") -> None:
    settings = Settings(mail_server=server.address, mail_security=security, mail_from="box@example.org")
    with suppress(OSError):
        await trio.to_thread.run_sync(deliver, EmailMessage(), settings)


async def starttls(server: Server) -> None:
    server.starts_as_smtp = True
    with suppress(ValueError):  # The e-mail has no sender.
        await mail(server, "starttls")


async def google_token(server: Server) -> None:
    with suppress(NoToken):
        await trio.to_thread.run_sync(fetch_token, Secret(json.dumps(service_account(server.url))))


async def mcp(server: Server, url: str = "") -> None:
    with pytest.raises(ExceptionGroup):
        async with client_of(ToolServerSettings(url=url or server.url), trio.Event()):
            pass


async def mcp_proxy(server: Server) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("http_proxy", server.url)
        patch.setenv("no_proxy", "other.invalid")
        await mcp(server, "http://tools.invalid")


async def realtime(server: Server) -> None:
    async with open_house(server.folder, **section(server.folder, server.url)) as house:
        headers = {**UPGRADE, "authorization": f"Bearer {await make(house, 'alice')}"}
        answer = await house.http.get("/v1/realtime?model=voice", headers=headers)
    assert answer.status_code != 504, "a failed handshake is no timeout"


async def spans(server: Server) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", str(server.folder / "ca.pem"))
        for name in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):
            patch.delenv(name, raising=False)
        patch.setattr("plugins.gateway.api.spans.EXPORT_TIMEOUT_S", 0.5)
        patch.setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
        before = len(server.handshakes)
        async with open_house(server.folder, traces={"endpoint": server.url}) as house:
            while len(server.handshakes) == before:
                await house.chat("hello")


CALLERS = [http, http2, proxy, redis, mail, starttls, google_token, mcp, mcp_proxy, realtime, spans]


@pytest.fixture
def authority(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    trusted = intermediate()
    monkeypatch.setenv("SSL_CERT_FILE", str(trusted.write(tmp_path / "ca.pem")))
    monkeypatch.setattr(contexts, "_FAILED_CALLS", HandshakeLog(side="client"))
    return trusted


def failures_in(lines: list[dict]) -> list[str]:
    return [line["reason"] for line in lines if line["event"] == "no TLS connection to a server"]


@pytest.mark.parametrize("call", CALLERS)
async def test_an_intermediate_authority_is_trusted_without_its_root(call, authority, tmp_path) -> None:
    with serving(authority, tmp_path) as server, capture_logs() as lines:
        await call(server)
        assert (await eventually(lambda: server.handshakes))[0]
    assert failures_in(lines) == []


@pytest.mark.parametrize("call", CALLERS)
async def test_another_authority_of_the_same_name_is_refused_and_logged_once(call, authority, tmp_path) -> None:
    with serving(intermediate(), tmp_path) as server, capture_logs() as lines:
        await call(server)
        await call(server)
        await eventually(lambda: len(server.handshakes) >= 2)
    assert not any(server.handshakes)
    assert failures_in(lines) == ["its certificate is from an unknown authority, or lacks an intermediate certificate"]


@pytest.mark.parametrize("call", [http, mail])
async def test_a_refusal_of_the_callers_certificate_is_logged_once(call, authority, tmp_path) -> None:
    with serving(authority, tmp_path) as server, capture_logs() as lines:
        server.context.verify_mode = ssl.CERT_REQUIRED
        await eventually(lambda: _has_failed_twice(call, server, lines))
    assert failures_in(lines) == ["it requires a client certificate"]


async def _has_failed_twice(call, server: Server, lines: list[dict]) -> bool:
    """The server hangs up right after its alert, so a caller that writes first may miss the alert."""
    had_failed = bool(failures_in(lines))
    await call(server)
    return had_failed
