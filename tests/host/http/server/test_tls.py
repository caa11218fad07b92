"""TLS, the same for every engine: handshakes, resumed sessions, several names, renewed certificates."""

import os
import shutil
import socket
import ssl
from contextlib import suppress
from pathlib import Path

import pytest
import trio
import trustme
from structlog.testing import capture_logs

from host.base.errors import HostError
from host.http.server.certificates import TLS, Certificates
from host.http.server.limits import Limits
from tests.host.http.server.kit import Left
from tests.host.http.serving import CERTIFICATE, GET, OVER_TLS, Peer, Server, every_engine, hello, serving


class Authority:
    """Issues certificates, and makes clients that trust them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._ca = trustme.CA()

    def issue(self, *names: str, into: str) -> TLS:
        tls = TLS(self._folder / f"{into}-cert.pem", self._folder / f"{into}-key.pem")
        issued = self._ca.issue_cert(*names)
        issued.cert_chain_pems[0].write_to_path(tls.certfile)
        issued.private_key_pem.write_to_path(tls.keyfile)
        return tls

    def client(self) -> ssl.SSLContext:
        context = ssl.create_default_context()
        self._ca.configure_trust(context)
        return context


@pytest.fixture
def authority(tmp_path: Path) -> Authority:
    return Authority(tmp_path)


async def serial_for(server: Server, context: ssl.SSLContext, name: str) -> int:
    """The serial number of the certificate that a client gets who asks for this name, which it has to be for."""
    stream = trio.SSLStream(await trio.open_tcp_stream("127.0.0.1", server.port), context, server_hostname=name)
    async with Peer(stream) as peer:
        await peer.send(GET % b"")
        await peer.until(b"hello")
        return int(stream.getpeercert()["serialNumber"], 16)


@every_engine
async def test_a_client_gets_the_certificate_of_the_name_it_asks_for(engine_name: str, authority: Authority) -> None:
    others = (authority.issue("*.example.org", into="wild"), authority.issue("shop.example", "a.example.org", into="c"))
    first = authority.issue("example.org", into="first")
    tls = TLS(first.certfile, first.keyfile, others=others)
    async with serving(hello, engine_name=engine_name, tls=tls) as server:
        client = authority.client()
        names = ("example.org", "a.example.org", "b.example.org", "shop.example", "SHOP.EXAMPLE")
        serials = [await serial_for(server, client, name) for name in names]
        assert len(set(serials)) == 3
        assert serials[1] == serials[3] == serials[4], "its own name comes before one of many"
        client.check_hostname = False
        assert await serial_for(server, client, "unknown.example") == serials[0]


@every_engine
async def test_renewed_certificates_are_taken_up_without_a_restart(
    engine_name: str, authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    tls, client = authority.issue("localhost", into="site"), authority.client()
    async with serving(hello, engine_name=engine_name, tls=tls) as server:
        before = await serial_for(server, client, "localhost")
        async with await connected(server, client) as peer:
            await renew(server, authority, before)
            await peer.send(GET % b"")
            await peer.until(b"hello")


async def renew(server: Server, authority: Authority, before: int) -> None:
    """Issue another certificate than that with this number, and wait until it is used."""
    authority.issue("localhost", into="site")
    with trio.fail_after(60):
        while await serial_for(server, authority.client(), "localhost") == before:  # noqa: ASYNC110  No event tells.
            await trio.sleep(0.01)


async def connected(server: Server, context: ssl.SSLContext) -> Peer:
    stream = trio.SSLStream(await trio.open_tcp_stream("127.0.0.1", server.port), context, server_hostname="localhost")
    await stream.do_handshake()
    return Peer(stream)


def test_renewed_files_that_do_not_fit_change_nothing_until_they_do(authority: Authority, tmp_path: Path) -> None:
    site, new = authority.issue("old.example", into="site"), authority.issue("new.example", into="new")
    certificates = Certificates(site, ["http/1.1"])
    assert names_of(certificates) == {"old.example"}
    shutil.copy(new.certfile, site.certfile)
    certificates.renew()
    assert names_of(certificates) == {"old.example"}
    shutil.copy(new.keyfile, site.keyfile)
    certificates.renew()
    assert names_of(certificates) == {"new.example"}
    site.keyfile.unlink()
    certificates.renew()
    assert names_of(certificates) == {"new.example"}


def test_files_that_are_replaced_with_their_old_time_and_size_are_renewed(authority: Authority) -> None:
    def install(tls: TLS) -> None:
        for source, target in ((tls.certfile, site.certfile), (tls.keyfile, site.keyfile)):
            target.write_bytes(source.read_bytes().ljust(4000, b"\n"))
            os.utime(target, (0, 0))

    site, new = authority.issue("old.example", into="site"), authority.issue("new.example", into="new")
    install(site)
    certificates = Certificates(site, ["http/1.1"])
    changed_ns = site.certfile.stat().st_ctime_ns
    # The clock of a file system moves in steps.
    while site.certfile.stat().st_ctime_ns == changed_ns:
        install(new)
    certificates.renew()
    assert names_of(certificates) == {"new.example"}


def names_of(certificates: Certificates) -> set[str]:
    return set(certificates._by_name)


def test_files_that_do_not_belong_together_are_refused(authority: Authority) -> None:
    one, other = authority.issue("a.example", into="a"), authority.issue("b.example", into="b")
    one.check()
    with pytest.raises(HostError, match=r"a-cert\.pem.*server\.certfile"):
        TLS(one.certfile, other.keyfile).check()
    with pytest.raises(HostError, match=r"a-cert\.pem"):
        TLS(other.certfile, other.keyfile, others=(TLS(one.certfile, other.keyfile),)).check()


def resume(port: int, context: ssl.SSLContext, session: ssl.SSLSession | None) -> tuple[bool, ssl.SSLSession]:
    """Ask once, with what an earlier connection has left; whether the server took it, and what is left now."""
    with (
        socket.create_connection(("127.0.0.1", port), timeout=60) as sock,
        context.wrap_socket(sock, server_hostname="localhost", session=session) as peer,
    ):
        peer.sendall(GET % b"")
        assert peer.recv(65536)
        assert peer.session is not None
        return bool(peer.session_reused), peer.session


@every_engine
@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
async def test_a_client_resumes_its_session_across_a_renewal(
    engine_name: str, version: ssl.TLSVersion, authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    tls, client = authority.issue("localhost", into="site"), authority.client()
    client.maximum_version = version
    async with serving(hello, engine_name=engine_name, tls=tls) as server:
        before = await serial_for(server, client, "localhost")
        is_resumed, session = await trio.to_thread.run_sync(resume, server.port, client, None)
        assert not is_resumed
        await renew(server, authority, before)
        is_resumed, _ = await trio.to_thread.run_sync(resume, server.port, client, session)
        assert is_resumed


@every_engine
async def test_a_handshake_that_never_comes_ends_its_connection(engine_name: str) -> None:
    async with serving(hello, Limits(tls_handshake_s=0.1), tls=CERTIFICATE, engine_name=engine_name) as server:
        async with await trio.open_tcp_stream("127.0.0.1", server.port) as silent:
            with trio.fail_after(60):
                assert not await silent.receive_some()
        await server.until(lambda counts: counts.open_connections == 0)
        assert server.engine.statistics().crashed_connections_total == 0


async def test_plain_http_is_told_to_use_https() -> None:
    async with serving(hello, engine_name=OVER_TLS) as server:
        stream = await trio.open_tcp_stream("127.0.0.1", server.port)
        async with Peer(stream) as peer:
            await peer.send(GET % b"")
            received = await peer.to_end()
        head, _, body = received.partition(b"\r\n\r\n")
        assert b" 400 " in head
        assert b"https://" in body
        assert b"content-length: %d\r\n" % len(body) in head
        await server.until(lambda counts: counts.open_connections == 0)
        assert server.engine.statistics().crashed_connections_total == 0


@every_engine
@pytest.mark.parametrize("garbage", [os.urandom(4096), b"\x16\x03\x01\xff\xff" + bytes(70_000)], ids=["noise", "zeros"])
async def test_what_is_no_tls_ends_its_own_connection_alone(engine_name: str, garbage: bytes) -> None:
    async with serving(hello, tls=CERTIFICATE, engine_name=engine_name) as server:
        async with Peer(await trio.open_tcp_stream("127.0.0.1", server.port)) as nonsense:
            await nonsense.send(garbage)
            await nonsense.to_end()
        assert b" 200 " in await server.ask()
        assert server.engine.statistics().crashed_connections_total == 0


async def test_the_end_is_said_to_tls() -> None:
    """RFC 8446 §6.1: without a close_notify, a client cannot tell the end from an attacker's cut."""
    limits = Limits(keep_alive_s=0.1)
    async with serving(hello, limits, engine_name=OVER_TLS) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await peer.to_end()
        # Trio's stream raises for an end without one.
        assert not peer.was_reset


@pytest.mark.parametrize("path", [b"stream", b"wait", b"disconnect"])
async def test_a_client_that_leaves_cancels_its_handler(path: bytes) -> None:
    app = Left()
    async with serving(app, engine_name=OVER_TLS) as server:
        async with await server.connect() as peer:
            await peer.send(GET % path)
            with trio.fail_after(60):
                await app.began.wait()
        await server.until(lambda counts: not counts.open_connections)
        assert app.cancelled.is_set()


@every_engine
async def test_the_reason_of_failed_handshakes_is_logged_once(engine_name: str, authority: Authority) -> None:
    async def fail_to_connect() -> None:
        async with await trio.open_tcp_stream("127.0.0.1", server.port) as stream:
            await stream.send_all(GET % b"")
            with suppress(trio.BrokenResourceError):
                while await stream.receive_some():
                    pass

    async with serving(hello, engine_name=engine_name, tls=authority.issue("example.org", into="site")) as server:
        with capture_logs() as lines:
            await fail_to_connect()
            await fail_to_connect()
            # A balancer's health check only connects.
            await (await trio.open_tcp_stream("127.0.0.1", server.port)).aclose()
            await serial_for(server, authority.client(), "example.org")
    assert [(line["address"], line["reason"]) for line in lines] == [("127.0.0.1", "it does not speak TLS")]
