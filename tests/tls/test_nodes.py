"""The TLS between Raft's nodes, and that of the commands which call a node."""

import re
import subprocess
import sys
from pathlib import Path

import httpx
import pytest
import trio
from structlog.testing import capture_logs

from host.api import HostError, MutualTls, tls_context
from plugins.raft.process.backup_commands import BACKUP
from plugins.raft.process.local import LocalGroup
from quartet_raft.network.tls import Answerer, TlsFailed, tls_failure
from quartet_raft.network.transport import PAUSE_S, connect
from tests.closed_port import CLOSED
from tests.plugins.raft.process.kit import run
from tests.plugins.raft.process.nodes import nodes_in
from tests.tls.kit import Authority, in_days, intermediate
from tests.waiting import eventually, wait_until


def mutual(folder: Path, name: str, issuer: Authority, *trusted: Authority, **issued) -> MutualTls:
    certificate = issuer.issue(folder / f"{name}.pem", **issued)
    return MutualTls(certificate, certificate, trusted[0].write(folder / f"{name}-ca.pem", *trusted[1:]))


async def greet(caller: MutualTls, answerer: MutualTls) -> list[str]:
    """What both sides say about one connection: nothing if it works."""
    said: list[str] = []

    async def answer(stream: trio.SocketStream) -> None:
        try:
            encrypted = await Answerer(answerer.server, said.append).shake_hands(stream)
            await encrypted.send_all(b"welcome")
        except TlsFailed:
            pass
        finally:
            answered.set()

    answered = trio.Event()
    listeners = await trio.open_tcp_listeners(0, host="127.0.0.1")
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, answer, listeners)
        try:
            async with await connect(f"127.0.0.1:{listeners[0].socket.getsockname()[1]}", caller.client) as stream:
                assert await stream.receive_some() == b"welcome"
        except trio.BrokenResourceError as error:
            said.append(f"caller: {tls_failure(error, 'client')}")
        await answered.wait()
        nursery.cancel_scope.cancel()
    return sorted(said)


async def test_a_chain_counts_from_its_root_or_from_its_intermediate(tmp_path: Path, idle_clock) -> None:
    root = Authority("company")
    middle = Authority("store", root)
    bare = mutual(tmp_path, "bare", middle, middle)
    assert await greet(bare, bare) == []
    # With the root alone, each side must send the intermediate certificate.
    rooted = mutual(tmp_path, "rooted", middle, root)
    assert "lacks an intermediate" in (await greet(rooted, rooted))[1]
    chain = tmp_path / "rooted.pem"
    chain.write_bytes(chain.read_bytes() + middle.pem)
    rooted = MutualTls(chain, chain, tmp_path / "rooted-ca.pem")
    assert await greet(rooted, bare) == await greet(bare, rooted) == []
    # An intermediate does not vouch for the other children of its root.
    sibling = mutual(tmp_path, "sibling", Authority("other store", root), middle)
    assert "unknown authority" in (await greet(sibling, bare))[0]


async def test_two_authorities_with_one_name_are_told_apart(tmp_path: Path, idle_clock) -> None:
    old, new = intermediate(), intermediate()
    both = [mutual(tmp_path, "old", old, old, new), mutual(tmp_path, "new", new, old, new)]
    assert await greet(*both) == await greet(*reversed(both)) == []
    only_old = mutual(tmp_path, "only", old, old)
    answerer, caller = await greet(both[1], only_old)
    assert "unknown authority" in answerer
    assert "does not trust the client's certificate" in caller
    answerer, caller = await greet(only_old, both[1])
    assert "does not trust the server's certificate" in answerer
    assert "unknown authority" in caller


async def test_a_shared_name_without_key_identifiers_is_named_as_the_reason(tmp_path: Path, idle_clock) -> None:
    ours, theirs = (Authority("raft-ca", has_identifiers=False) for _ in range(2))
    answerer, caller = await greet(mutual(tmp_path, "a", theirs, ours), mutual(tmp_path, "b", ours, ours))
    assert "has the name of a trusted one" in answerer
    assert "does not accept the signature of the client's certificate" in caller


async def test_renewed_files_take_effect_and_damaged_ones_do_not(tmp_path, monkeypatch, nursery, idle_clock) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    old, new = Authority("old"), Authority("new")
    node = mutual(tmp_path, "node", old, old, ends=in_days(-1))
    old_peer, new_peer = mutual(tmp_path, "a", old, old, new), mutual(tmp_path, "b", new, old, new)
    nursery.start_soon(node.run_renewals)
    assert all("expired" in line for line in await greet(node, old_peer))

    ends = in_days(7)
    new.issue(tmp_path / "node.pem", ends=ends)
    new.write(tmp_path / "node-ca.pem")
    renewed = {tmp_path / "node.pem": ends.timestamp(), tmp_path / "node-ca.pem": new.ends.timestamp()}
    await eventually(lambda: node.expiries == renewed)
    assert await greet(node, new_peer) == await greet(new_peer, node) == []
    assert "unknown authority" in (await greet(old_peer, node))[0]

    with capture_logs() as lines:
        (tmp_path / "node-ca.pem").write_bytes(old.pem[:200])
        await eventually(lambda: lines)
        assert await greet(new_peer, node) == []
    assert [str(tmp_path / "node-ca.pem") in line["reason"] for line in lines] == [True]
    assert node.expiries == renewed
    with pytest.raises(HostError, match=r"the authority .* cannot be used"):
        MutualTls(tmp_path / "node.pem", tmp_path / "node.pem", tmp_path / "node-ca.pem")


async def test_a_node_with_a_foreign_certificate_and_its_peers_each_log_why_once(tmp_path: Path) -> None:
    authority = intermediate()
    good = mutual(tmp_path, "good", authority, authority)
    foreign = mutual(tmp_path, "foreign", intermediate(), authority)
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3, tls_server=good.server, tls_client=good.client)
        await nodes.settled(1, 2, 3)
        await nodes.stop(3)
        await nodes.start(3, among=(1, 2, 3), tls_server=foreign.server, tls_client=foreign.client)

        def failures() -> list[str]:
            return [line for line in nodes.log if "TLS failed" in line]

        # Nodes 1 and 2 each refuse calls from and to node 3. Node 3 hears it from both, and once as a server.
        await eventually(lambda: len(failures()) >= 7)
        await nodes.put(1, "colour", "red")
        await trio.sleep(2 * PAUSE_S[1])  # Each node tries again meanwhile.
        assert sum("unknown authority" in line for line in failures()) == 4
        assert sum("does not trust the" in line for line in failures()) == 3
        assert len(failures()) == 7


@pytest.mark.parametrize(("scheme", "code"), [("http", 1), ("https", 2)])
async def test_a_command_names_a_wrong_ssl_cert_file_only_if_it_needs_it(scheme, code, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "missing.pem"))
    assert await run(BACKUP, tmp_path / "backup", f"--url={scheme}://{CLOSED}") == code
    assert ("SSL_CERT_FILE" in capsys.readouterr().err) == (scheme == "https")


def expiries_at(client: httpx.Client, url: str) -> dict[str, float]:
    pattern = r'^quartet_certificate_expiry_timestamp_seconds\{certfile=".*/(.*)"\} (.*)$'
    return {name: float(value) for name, value in re.findall(pattern, client.get(f"{url}/metrics").text, re.MULTILINE)}


def test_processes_on_an_intermediate_authority_serve_commands_and_pick_up_renewals(tmp_path: Path) -> None:
    authority = intermediate()
    ca = authority.write(tmp_path / "ca.pem")
    peer = authority.issue(tmp_path / "peer.pem", ends=(expired := in_days(-1)))
    port = authority.issue(tmp_path / "port.pem", ends=(port_ends := in_days(9)))
    options = (f"--tls-cert={peer}", f"--tls-key={peer}", f"--tls-ca={ca}")
    options += (f"--http-cert={port}", f"--http-key={port}", f"--http-client-ca={ca}")
    trust = tls_context(authority=ca, certfile=port)

    def call(*words: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-P", "-m", "quartet", "raft", *words, f"--cert={port}"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False, timeout=120)

    with LocalGroup(tmp_path, 2, options, trust=trust) as group, httpx.Client(verify=trust, trust_env=False) as client:
        url = group.urls[1]
        wait_until(lambda: "has expired" in group.log(1).read_text())
        expiries = {"ca.pem": authority.ends.timestamp(), "port.pem": port_ends.timestamp()}
        assert expiries_at(client, url) == expiries | {"peer.pem": expired.timestamp()}

        authority.issue(peer, ends=(renewed := in_days(5)))
        group.leader(90)
        assert expiries_at(client, url) == expiries | {"peer.pem": renewed.timestamp()}
        assert call("backup", "backup", f"--url={url}", f"--http-ca={ca}").returncode == 0
        assert call("member", "list", f"--url={url}", f"--http-ca={ca}").returncode == 0
        assert call("import", url, "--peers=1=127.0.0.1:0", "--data-dir=new", f"--cacert={ca}").returncode == 0

        refused = call("member", "list", f"--url={url}", f"--http-ca={intermediate().write(tmp_path / 'other.pem')}")
        assert refused.returncode == 1
        assert len(refused.stderr.splitlines()) == 1
        assert "not trusted" in refused.stderr
