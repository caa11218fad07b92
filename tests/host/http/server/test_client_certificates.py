"""A listener with `client_ca` serves only clients with a certificate of that authority, on every engine."""

import socket
import ssl
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import trio
import trustme
from structlog.testing import capture_logs

from host.base.errors import HostError
from host.base.tls.failures import FORGET_S, REFUSALS_MAX, HandshakeLog
from host.http.server.certificates import TLS
from host.http.server.client_certificates import read_authority
from host.http.server.serve import serve
from tests.host.http.serving import CERTIFICATE, GET, Server, every_engine, hello, serving

every_version = pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])


class Client:
    """Offers the session of its last connection."""

    def __init__(self, certificate: trustme.LeafCert | None, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> None:
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._context.check_hostname = False
        self._context.verify_mode = ssl.CERT_NONE
        self._context.maximum_version = version
        if certificate is not None:
            certificate.configure_cert(self._context)
        self._session: ssl.SSLSession | None = None
        self.has_resumed = False

    async def is_served(self, server: Server) -> bool:
        return await trio.to_thread.run_sync(self._ask, server.port)

    async def connect(self, server: Server) -> trio.SSLStream:
        return trio.SSLStream(
            await trio.open_tcp_stream("127.0.0.1", server.port), self._context, https_compatible=True
        )

    def _ask(self, port: int) -> bool:
        with (
            socket.create_connection(("127.0.0.1", port), timeout=30) as plain,
            suppress(ssl.SSLError, ConnectionError),
            self._context.wrap_socket(plain, session=self._session) as connection,
        ):
            connection.sendall(GET % b"")
            answer = connection.recv(1000)
            self._session = connection.session
            self.has_resumed |= bool(connection.session_reused)
            return answer.startswith(b"HTTP/1.1 200")
        return False


def trusting(file: Path, *authorities: trustme.CA) -> TLS:
    file.write_bytes(b"".join(authority.cert_pem.bytes() for authority in authorities))
    return TLS(CERTIFICATE.certfile, CERTIFICATE.keyfile, client_ca=file)


@every_engine
@every_version
async def test_only_valid_certificates_of_the_authority_are_served(
    engine_name: str, version: ssl.TLSVersion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ours, second, root, of_system = (trustme.CA() for _ in range(4))
    intermediate = root.create_child_ca()
    of_system.cert_pem.write_to_path(tmp_path / "system.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "system.pem"))
    yesterday = datetime.now(UTC) - timedelta(days=1)
    tls = trusting(tmp_path / "ca.pem", ours, second, intermediate)
    async with serving(hello, engine_name=engine_name, tls=tls) as server:
        for authority in (ours, second, intermediate, ours.create_child_ca()):
            assert await Client(authority.issue_cert("client"), version).is_served(server)
        for authority in (of_system, root, root.create_child_ca()):
            assert not await Client(authority.issue_cert("client"), version).is_served(server)
        assert not await Client(ours.issue_cert("client", not_after=yesterday), version).is_served(server)
        assert not await Client(None, version).is_served(server)


@every_version
async def test_no_session_outlives_its_authority(
    version: ssl.TLSVersion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    old, new = trustme.CA(), trustme.CA()
    old_client, new_client = (Client(authority.issue_cert("client"), version) for authority in (old, new))
    async with serving(hello, engine_name="native", tls=trusting(tmp_path / "ca.pem", old)) as server:
        assert await old_client.is_served(server)
        assert await old_client.is_served(server)
        assert not old_client.has_resumed
        trusting(tmp_path / "ca.pem", new)
        with trio.fail_after(30):
            while not await new_client.is_served(server):  # noqa: ASYNC110  No event tells.
                await trio.sleep(0.01)
        assert not await old_client.is_served(server)


@every_version
async def test_open_connection_ends_with_its_authority(
    version: ssl.TLSVersion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    removed, kept = trustme.CA().create_child_ca(), trustme.CA()

    async def is_answered(stream: trio.SSLStream) -> bool:
        with suppress(trio.BrokenResourceError):
            await stream.send_all(GET % b"")
            return (await stream.receive_some()).startswith(b"HTTP/1.1 200")
        return False

    async with (
        serving(hello, engine_name="native", tls=trusting(tmp_path / "ca.pem", removed, kept)) as server,
        await Client(removed.issue_cert("client"), version).connect(server) as of_removed,
        await Client(kept.issue_cert("client"), version).connect(server) as of_kept,
    ):
        assert await is_answered(of_removed)
        assert await is_answered(of_kept)
        trusting(tmp_path / "ca.pem", kept)
        with trio.fail_after(30):
            while await is_answered(of_removed):
                assert await is_answered(of_kept)
        assert await is_answered(of_kept)


async def test_half_written_renewal_is_logged_and_changes_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    old, new, file = trustme.CA(), trustme.CA(), tmp_path / "ca.pem"
    async with serving(hello, engine_name="native", tls=trusting(file, old)) as server:
        with capture_logs() as lines, trio.fail_after(30):
            file.write_bytes(new.cert_pem.bytes() + old.cert_pem.bytes()[:200])
            while not lines:  # noqa: ASYNC110  No event tells.
                await trio.sleep(0.01)
        assert f"{file} cannot be used" in lines[0]["reason"]
        assert await Client(old.issue_cert("client")).is_served(server)
        assert not await Client(new.issue_cert("client")).is_served(server)


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (lambda pem, key: b"", "no certificate"),
        (lambda pem, key: b"\x30\x82\xff\x00", "no certificate"),
        (lambda pem, key: key, "PRIVATE KEY"),
        (lambda pem, key: pem + pem.replace(b"CERTIFICATE", b"X509 CRL"), "X509 CRL"),
        (lambda pem, key: pem + pem[:3], "incomplete"),
        (lambda pem, key: pem[:200] + pem, "incomplete"),
        (lambda pem, key: pem + pem[:100] + pem[200:], "cannot be used"),
        (lambda pem, key: pem + pem[:100] + b"\xff" + pem[101:], "damaged"),
    ],
)
def test_authority_file_with_anything_but_whole_certificates_is_refused(
    content: Callable[[bytes, bytes], bytes], reason: str, tmp_path: Path
) -> None:
    authority = trustme.CA()
    (tmp_path / "ca.pem").write_bytes(content(authority.cert_pem.bytes(), authority.private_key_pem.bytes()))
    with pytest.raises(HostError, match=reason):
        read_authority(tmp_path / "ca.pem")


def test_authority_file_may_have_comments_and_windows_line_ends(tmp_path: Path) -> None:
    pem = trustme.CA().cert_pem.bytes()
    (tmp_path / "ca.pem").write_bytes("\ufeff# Müller-CA\r\n".encode() + pem.replace(b"\n", b"\r\n"))
    assert read_authority(tmp_path / "ca.pem") == pem.decode().strip()


async def test_authority_without_tls_is_refused(tmp_path: Path) -> None:
    with pytest.raises(HostError, match="needs TLS"), trio.fail_after(5):
        await serve(hello, [], client_ca=tmp_path / "ca.pem")


def test_refusals_are_logged_once_and_up_to_a_limit() -> None:
    now_s = 0.0
    refusals = HandshakeLog(lambda: now_s)
    error = ssl.SSLError()
    error.reason = "PEER_DID_NOT_RETURN_A_CERTIFICATE"
    with capture_logs() as lines:
        for _ in range(10):
            refusals.note("first", error)
            now_s += FORGET_S / 2
        assert len(lines) == 1
        for number in range(2 * REFUSALS_MAX):
            refusals.note(str(number), error)
        assert len(lines) == REFUSALS_MAX + 1
        assert "too many" in lines[-1]["event"]
        now_s += FORGET_S
        refusals.note("first", error)
        assert lines[-1]["address"] == "first"
