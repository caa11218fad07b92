"""Sockets, limits and the choice of an engine."""

import contextlib
import dataclasses
import socket
import sys
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from host.base.errors import HostError
from host.http.server.certificates import TLS
from host.http.server.engine import (
    TCP_NOTSENT_LOWAT,
    UNSENT_BYTES_MAX,
    bind,
    engine_named,
    is_loopback,
    socket_files,
    urls,
)
from host.http.server.limits import KIB, MIB, ConnectionGate, Limits


def test_bind_port_zero_takes_the_same_free_port_for_every_address() -> None:
    sockets = bind("localhost", 0)
    try:
        assert len({sock.getsockname()[1] for sock in sockets}) == 1
        assert all(sock.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN) for sock in sockets)
        assert is_loopback(sockets)
    finally:
        for sock in sockets:
            sock.close()


def test_bind_a_port_that_is_taken_says_so() -> None:
    [taken] = bind("127.0.0.1", 0)
    with taken, pytest.raises(HostError, match=r"another program has it.*server\.port"):
        bind("127.0.0.1", taken.getsockname()[1])


def test_bind_an_unknown_name_says_so() -> None:
    with pytest.raises(HostError, match=r"check server\.host"):
        bind("no-such-host.invalid", 0)


def test_bind_a_foreign_address_says_so() -> None:
    with pytest.raises(HostError, match=r"server\.host"):
        bind("192.0.2.1", 0)


def test_bind_unix_replaces_a_stale_socket_but_no_file(tmp_path: Path) -> None:
    path = tmp_path / "http.sock"
    for _ in range(2):
        [sock] = bind(f"unix:{path}", 0)
        assert is_loopback([sock])
        assert urls([sock]) == [f"unix:{path}"]
        sock.close()
    path.unlink()
    path.write_text("precious")
    with pytest.raises(HostError, match="in use"):
        bind(f"unix:{path}", 0)
    assert path.read_text() == "precious"


def test_bind_unix_leaves_the_socket_of_a_host_that_runs(tmp_path: Path) -> None:
    path = tmp_path / "http.sock"
    [first] = bind(f"unix:{path}", 0)
    with first:
        [file] = socket_files([first])
        with pytest.raises(HostError, match="another program listens on it"):
            bind(f"unix:{path}", 0)
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(path))
        path.unlink()
        [second] = bind(f"unix:{path}", 0)
        with second:
            file.remove()
            assert path.is_socket()
            socket_files([second])[0].remove()
        assert not path.exists()


@pytest.mark.parametrize(
    ("host", "scheme", "names"),
    [
        ("0.0.0.0", "https", {"127.0.0.1"}),
        ("*", "http", {"127.0.0.1", "[::1]"} if socket.has_dualstack_ipv6() else {"127.0.0.1"}),
    ],
)
def test_urls_are_addresses_at_which_the_sockets_answer(host: str, scheme: str, names: set[str]) -> None:
    sockets = bind(host, 0)
    port = sockets[0].getsockname()[1]
    found = urls(sockets, tls=scheme == "https")
    assert set(found) == {f"{scheme}://{name}:{port}" for name in names}
    assert not is_loopback(sockets)
    for url, sock in zip(found, sockets, strict=True):
        with sock, socket.create_connection((urlsplit(url).hostname, port)) as client:
            connection, peer = sock.accept()
            connection.close()
            assert peer[1] == client.getsockname()[1]


@pytest.mark.skipif(sys.platform not in ("linux", "darwin"), reason="the kernel has no such limit")
def test_the_kernel_holds_little_for_a_slow_reader() -> None:
    [listener] = bind("127.0.0.1", 0)
    with listener, socket.socket() as peer:
        peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 * KIB)
        peer.connect(listener.getsockname())
        listener.setblocking(True)
        connection, _ = listener.accept()
        with connection:
            assert connection.getsockopt(socket.IPPROTO_TCP, TCP_NOTSENT_LOWAT) == UNSENT_BYTES_MAX
            connection.setblocking(False)
            given = 0
            with contextlib.suppress(BlockingIOError):
                while True:
                    given += connection.send(bytes(64 * KIB))
            assert given < 2 * MIB


def test_engine_named_unknown_lists_what_there_is() -> None:
    with pytest.raises(HostError, match=r"'apache'.*hypercorn"):
        engine_named("apache")


async def test_engine_with_an_unusable_certificate_says_so(tmp_path: Path) -> None:
    import trio

    engine = engine_named("hypercorn", tls=TLS(tmp_path / "none.pem", tmp_path / "none-key.pem"))
    [sock] = bind("127.0.0.1", 0)
    with sock, pytest.raises(HostError, match="certificate"):
        await engine.serve(lambda s, r, w: None, [sock], Limits(), drain=trio.Event())  # type: ignore[arg-type, return-value]


@pytest.mark.parametrize("name", [field.name for field in dataclasses.fields(Limits)])
def test_limits_of_zero_are_a_programmers_mistake(name: str) -> None:
    with pytest.raises(AssertionError, match=name):
        Limits(**{name: 0})


def test_connection_gate_counts_in_all_and_by_peer() -> None:
    gate = ConnectionGate(Limits(connections_max=3, connections_per_peer_max=2))
    assert [gate.enter("a"), gate.enter("a"), gate.enter("a")] == [True, True, False]
    assert [gate.enter("b"), gate.enter("b")] == [True, False]
    gate.leave("a")
    assert gate.enter("b")
    assert (gate.open_connections, gate.refused_connections) == (3, 2)
