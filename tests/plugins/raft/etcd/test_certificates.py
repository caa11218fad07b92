"""A node with `--http-client-ca`: who reaches it, what its port for probes serves, and what our commands say."""

import ssl
from contextlib import AsyncExitStack
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
import trio
import trustme
from structlog.testing import capture_logs

from host.api import Receive, Response, Scope, Send, serve
from plugins.raft.process.backup_commands import BACKUP, IMPORT
from plugins.raft.process.client_port import PROBE_CONNECTIONS_MAX, PROBE_PATHS, ClientPort
from plugins.raft.process.command import NODE
from plugins.raft.process.http import listen
from plugins.raft.process.local import LocalGroup, free_addresses
from plugins.raft.process.member_commands import MEMBER
from quartet_raft.network.directory import Address
from tests.closed_port import CLOSED
from tests.plugins.raft.etcd.grpc_kit import connected
from tests.plugins.raft.etcd.served import certificate_in, served
from tests.plugins.raft.process.kit import run

HTTP = "--http=127.0.0.1:0"
TLS = "--http-cert=cert.pem --http-key=key.pem"
WEBSOCKET = {
    "connection": "upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "A" * 22 + "==",
}


class Files:
    """The certificates of a node and its clients. Each client's file holds its key too."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.without_certificate = certificate_in(folder)
        clients = trustme.CA()
        clients.cert_pem.write_to_path(folder / "clients.pem")
        issued = {
            "valid": clients.issue_cert("client"),
            "expired": clients.issue_cert("client", not_after=datetime.now(UTC) - timedelta(days=1)),
            "foreign": trustme.CA().issue_cert("client"),
        }
        for name, certificate in issued.items():
            certificate.private_key_and_cert_chain_pem.write_to_path(folder / name)
        self.with_certificate = ssl.create_default_context(cafile=folder / "ca.pem")
        self.with_certificate.load_cert_chain(folder / "valid")
        self.port = ClientPort(folder / "cert.pem", folder / "key.pem", client_ca=folder / "clients.pem")


@pytest.fixture
def files(tmp_path: Path) -> Files:
    return Files(tmp_path)


@pytest.mark.parametrize("size", [1, 3], ids=["running", "starting"])
async def test_no_route_answers_without_a_certificate_and_the_refusal_is_logged_once(files: Files, size: int) -> None:
    async with (
        served(files.folder, size, files.port, started=1, verify=files.with_certificate) as group,
        httpx.AsyncClient(verify=files.without_certificate, trust_env=False) as stranger,
    ):
        assert (await group.client.get(group.url("/livez"))).status_code == 200
        with capture_logs() as lines:
            for path in ("/kv/a", "/watch", "/backup", "/members", "/status", "/v3/kv/range", *PROBE_PATHS):
                for headers in ({}, WEBSOCKET):
                    with pytest.raises(httpx.TransportError):
                        await stranger.get(group.url(path), headers=headers)
            with connected(group.url("/").rstrip("/"), (files.folder / "ca.pem").read_bytes()) as client:
                assert (await client.ask("Put", key=b"a")).startswith("UNAVAILABLE")
            assert (await stranger.get(group.url("/kv/a").replace("https:", "http:"))).status_code == 400
        refusals = [line["reason"] for line in lines if line.get("address") == "127.0.0.1"]
        assert refusals == ["it showed no certificate", "it does not speak TLS"]


async def test_port_for_probes_serves_nothing_else(files: Files) -> None:
    [probes] = free_addresses(1)
    async with served(files.folder, 1, replace(files.port, probes=probes), verify=files.with_certificate) as group:
        await group.put("a")
        for path in (*PROBE_PATHS, "/health?serializable=true"):
            assert (await group.client.get(f"http://{probes}{path}")).status_code == 200
        closed = ("/kv/a", "/watch", "/backup", "/members", "/status", "/metrics/", "/livez/%2e%2e/kv/a", "/v3/kv/put")
        for path in closed:
            for method in ("GET", "POST"):
                assert (await group.client.request(method, f"http://{probes}{path}")).status_code in (404, 405)
        assert (await group.client.post(f"http://{probes}/health")).status_code == 404
        assert (await group.client.get(f"http://{probes}/watch", headers=WEBSOCKET)).status_code == 403
        with connected(f"http://{probes}") as client:
            assert (await client.ask("Range", key=b"a")).startswith("UNAVAILABLE")


async def test_port_for_probes_leaves_the_node_its_file_descriptors(files: Files) -> None:
    [probes] = free_addresses(1)
    async with (
        served(files.folder, 1, replace(files.port, probes=probes), verify=files.with_certificate) as group,
        AsyncExitStack() as streams,
    ):
        for _ in range(PROBE_CONNECTIONS_MAX + 1):
            last = await streams.enter_async_context(await trio.open_tcp_stream(*probes))
        assert (await last.receive_some()).startswith(b"HTTP/1.1 503")
        await group.put("a")


@pytest.mark.slow
def test_options_of_the_command_take_effect(files: Files) -> None:
    [probes] = free_addresses(1)
    port = files.port
    options = (f"--http-cert={port.cert}", f"--http-key={port.key}", f"--http-client-ca={port.client_ca}")
    with LocalGroup(files.folder, 1, (*options, f"--probes-http={probes}"), trust=files.with_certificate) as group:
        assert group.leader() == 1
        with pytest.raises(httpx.TransportError):
            httpx.get(f"{group.urls[1]}/status", verify=files.without_certificate, trust_env=False)
        assert httpx.get(f"http://{probes}/livez", timeout=30, trust_env=False).status_code == 200
    assert "clients need a certificate, but the peer port is open" in group.log(1).read_text()


async def test_certificate_replaces_neither_the_login_nor_the_secret(files: Files) -> None:
    port = replace(files.port, users={b"client": b"password"})
    async with served(files.folder, 1, port, secret=b"s" * 16, verify=files.with_certificate) as group:
        assert (await group.client.get(group.url("/kv/a"))).status_code == 401
        assert (await group.client.get(group.url("/kv/a"), auth=("client", "password"))).status_code == 404
        assert (await group.client.get(group.url("/backup"), auth=("client", "password"))).status_code == 401


async def test_commands_show_a_certificate_and_explain_a_refusal(
    files: Files, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(files.folder)
    async with served(files.folder, 1, files.port, verify=files.with_certificate) as group:
        url = group.nodes[1].http_url
        for command, authority, *words in (
            (MEMBER, "--http-ca", "list", "--url", url),
            (BACKUP, "--http-ca", "backup", "--url", url),
            (IMPORT, "--cacert", url, f"--peers=1={CLOSED}", "--data-dir=new"),
        ):
            assert await run(command, *words, "--cert=valid") == 1
            assert f"Check {authority} and the host" in capsys.readouterr().err
            words.append(f"{authority}=ca.pem")
            for options, code, reason in (
                ([], 1, "requires a client certificate. Give --cert and --key"),
                (["--cert=foreign"], 1, "does not know the authority"),
                (["--cert=expired"], 1, "has expired"),
                (["--cert=valid", "--key=foreign"], 2, "--cert and --key cannot be used"),
            ):
                assert await run(command, *words, *options) == code
                assert reason in capsys.readouterr().err
            assert await run(command, *words, "--cert=valid") == 0
    assert "The new store has no login, no client certificates" in capsys.readouterr().err
    await run(MEMBER, "list", f"--url=http://{CLOSED}", "--cert=valid")
    assert "--cert and --key are ignored" in capsys.readouterr().err


async def test_command_follows_a_redirect_with_its_certificate_and_names_a_leader_that_refuses(
    files: Files, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(files.folder)
    async with served(files.folder, 2, files.port, verify=files.with_certificate) as group:
        follower = next(node for node in group.nodes.values() if not node.is_leader)
        assert await run(MEMBER, "remove", 7, "--url", follower.http_url, "--http-ca=ca.pem", "--cert=valid") == 1
        assert "node 7 is not a member" in capsys.readouterr().err

        async def redirect(scope: Scope, receive: Receive, send: Send) -> None:
            await Response(307, b"", [(b"location", group.url("/members").encode())]).send(send)

        listener = listen(Address("127.0.0.1", 0))
        open_url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        async with trio.open_nursery() as nursery:
            await nursery.start(serve, redirect, [listener])
            assert await run(MEMBER, "list", "--url", open_url, "--http-ca=ca.pem") == 1
            nursery.cancel_scope.cancel(reason="the command has ended")
        leader = group.nodes[1].http_url.removeprefix("https://")
        assert f"no TLS connection to {leader}: the server requires" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        (f"--http-client-ca=clients.pem {HTTP}", "--http-client-ca needs --http, --http-cert"),
        (f"--http-client-ca=clients.pem {TLS}", "--http-client-ca needs --http, --http-cert"),
        (f"--http-client-ca=missing {HTTP} {TLS}", "missing cannot be used"),
        (f"--http-client-ca= {HTTP} {TLS}", "--http-client-ca: "),
        (f"--http-client-ca=key.pem {HTTP} {TLS}", "PRIVATE KEY"),
    ],
)
async def test_authority_that_cannot_take_effect_is_refused_at_the_start(
    options: str, reason: str, files: Files, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(files.folder)
    words = f"--id=1 --peers=1=127.0.0.1:0 --data-dir=n1 {options}"
    assert await run(NODE, *words.split()) == 2
    assert reason in capsys.readouterr().err
    assert not (files.folder / "n1").exists()
