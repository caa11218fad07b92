"""Providers behind a proxy: the tunnels of a real one on loopback, and who is asked without it."""

import socket
import ssl
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any, NoReturn

import pytest
import trio
import trustme
from pydantic_core import to_json
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from host.api import directly, proxy_of
from tests.host.http.client.outbound_proxy import outbound_proxy
from tests.host.http.client.peers import answering, serving
from tests.plugins.gateway.kit import AS_ADMIN, open_house
from tests.waiting import eventually

MESSAGE = {"role": "assistant", "content": "from afar"}
CHOICE = {"index": 0, "finish_reason": "stop", "message": MESSAGE}
ANSWER = to_json({"id": "x", "object": "chat.completion", "created": 1, "model": "m", "choices": [CHOICE]})
OK = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%b" % (len(ANSWER), ANSWER)


@pytest.fixture
def proxy(tmp_path: Path) -> Iterator[int]:
    with outbound_proxy(tmp_path) as port:
        yield port


@pytest.fixture
def closed_port() -> Iterator[int]:
    """A port that is taken and where nobody listens."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        yield taken.getsockname()[1]


@pytest.fixture
def authority(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> trustme.CA:
    """An authority that this process trusts, as a company's."""
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "authority.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
    return authority


def context_of(authority: trustme.CA, name: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert(name).configure_cert(context)
    return context


@pytest.mark.parametrize("service", ["price list", "collector", "MCP server", "Realtime provider"])
async def test_other_outside_services_are_asked_through_the_proxy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, closed_port: int, service: str
) -> None:
    url = f"https://far.example:{closed_port}/v1"
    config: dict[str, Any] = {
        "price list": {"price_updates": {"url": url}},
        "collector": {"traces": {"endpoint": url}},
        "MCP server": {"tool_servers": {"far": {"url": url}}},
        "Realtime provider": {"providers": {"far": {"base_url": url}}},
    }[service]
    # A request that passed the proxy by would stay on this machine too.
    resolve = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *rest, **options: resolve("127.0.0.1", *rest, **options))
    monkeypatch.setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
    monkeypatch.setattr("plugins.gateway.api.spans.EXPORT_TIMEOUT_S", 1)
    async with serving(answering(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")) as refusing_proxy:
        for name in ("https_proxy", "HTTPS_PROXY"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{refusing_proxy.port}")
        async with open_house(tmp_path, **config) as house:
            if service == "price list":
                await house.http.post("/api/gateway/prices/update", json={})
            elif service == "collector":
                await house.chat("hello")
            elif service == "Realtime provider":
                address = house.url.replace("http", "ws") + "/v1/realtime?model=far/m"
                with pytest.raises(InvalidStatus):
                    await trio.to_thread.run_sync(partial(connect, address, additional_headers=AS_ADMIN, proxy=None))
            await eventually(lambda: any(b"CONNECT far.example:" in bytes(each) for each in refusing_proxy.received))


async def test_a_provider_is_asked_through_the_proxy_and_sees_tls(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, proxy: int, authority: trustme.CA
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", f"http://me:p%40ss@127.0.0.1:{proxy}")
    async with serving(answering(OK), context_of(authority, "provider.example")) as peer:
        providers = {"far": {"base_url": f"https://provider.example:{peer.port}/v1"}}
        async with open_house(tmp_path, providers=providers) as house:
            for _ in range(2):
                answer = await house.chat("hello", "far/m")
                assert answer.json()["choices"][0]["message"]["content"] == "from afar"
            assert (await house.chat("not by proxy")).status_code == 200
        assert peer.connections == 1
        assert b"host: provider.example" in bytes(peer.received[0]).lower()


async def test_a_proxy_that_refuses_is_a_provider_that_cannot_be_reached(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, proxy: int, closed_port: int, authority: trustme.CA
) -> None:
    async with serving(answering(OK), context_of(authority, "provider.example")) as peer:
        providers = {"far": {"base_url": f"https://provider.example:{peer.port}/v1"}}
        for given in (f"http://me:wrong@127.0.0.1:{proxy}", f"http://127.0.0.1:{closed_port}"):
            monkeypatch.setenv("HTTPS_PROXY", given)
            async with open_house(tmp_path, providers=providers, retries={"rounds": 1}) as house:
                answer = await house.chat("hello", "far/m")
                assert (answer.status_code, answer.json()["error"]["code"]) == (502, "upstream_unreachable"), given
        assert peer.connections == 0


async def test_an_address_that_is_no_http_proxys_keeps_providers_from_being_asked_without_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    proxy = proxy_of({"HTTPS_PROXY": "socks5://proxy.example:1080"})
    assert proxy is not None
    monkeypatch.setattr(trio, "open_tcp_stream", _ask_nobody)
    with pytest.raises(OSError, match="HTTPS_PROXY must be the address of an HTTP proxy"):
        await proxy.connect("https", "provider.example", 443)


async def _ask_nobody(host: str, port: int) -> NoReturn:
    pytest.fail(f"{host}:{port} was asked")


@pytest.mark.parametrize(
    ("exceptions", "host", "port", "expected"),
    [
        ("", "api.openai.com", 443, False),
        ("", "127.0.0.1", 443, True),
        ("", "localhost", 443, True),
        ("", "::1", 443, True),
        ("*", "api.openai.com", 443, True),
        ("corp.example", "llm.corp.example", 443, True),
        (" .corp.example , x", "corp.example", 443, True),
        ("*.corp.example", "llm.corp.example", 443, True),
        ("corp.example", "notcorp.example", 443, False),
        ("corp.example:8443", "corp.example", 443, False),
        ("corp.example:8443", "corp.example", 8443, True),
        ("10.0.0.0/8", "10.1.2.3", 443, True),
        ("10.0.0.0/8", "11.1.2.3", 443, False),
        ("10.0.0.0/8", "ten.example", 443, False),
        ("10.1.2.3", "10.1.2.3", 443, True),
        ("fd00::/8", "fd00::1", 443, True),
        ("[fd00::1]:443", "fd00::1", 443, True),
        ("fd00::1", "fd00::1", 443, True),
    ],
)
def test_no_proxy_names_who_is_asked_directly(exceptions: str, host: str, port: int, expected: bool) -> None:
    assert directly(exceptions)(host, port) is expected


def test_the_environment_names_the_proxy() -> None:
    assert proxy_of({}) is None
    assert proxy_of({"HTTPS_PROXY": ""}) is None
    found = proxy_of({"HTTPS_PROXY": "one:3128", "https_proxy": "http://two", "ALL_PROXY": "http://three"})
    assert found is not None
    assert (found.host, found.port, found.authorization) == ("two", 80, b"")
    broken = proxy_of({"ALL_PROXY": "https://me:secret@one"})
    assert broken is not None
    assert broken.fault.startswith("ALL_PROXY must be")
    assert "secret" not in broken.fault
