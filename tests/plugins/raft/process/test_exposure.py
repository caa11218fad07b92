"""A node lets in no stranger from another machine, and no web page. No test here listens beyond loopback."""

import json
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import Mock

import httpx
import pytest
import trustme

from plugins.raft.process import command, running
from tests.plugins.raft.process.kit import run
from tests.plugins.raft.process.nodes import nodes_in
from tests.waiting import wait_until

SECRET, USERS = "--secret-file secret", "--users-file users"
CERTIFICATES = "--http-cert tls.pem --http-key tls.pem --http-client-ca ca.pem"
ON_THE_NETWORK = "--peers 1=raft.invalid:7101 --http 0.0.0.0:8101"


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Runs the command up to the point at which it would bind its ports. Returns its exit code and its warnings."""
    monkeypatch.chdir(tmp_path)
    Path("secret").write_text("s" * 32)
    Path("users").write_text("app:password")
    authority = trustme.CA()
    authority.cert_pem.write_to_path("ca.pem")
    authority.issue_cert("raft.invalid").private_key_and_cert_chain_pem.write_to_path("tls.pem")

    async def run_node(*_):
        return 0

    async def start(words):
        ctx = Mock()
        code = await run(command.NODE, "--id", 1, "--data-dir", "raft", *words.split(), ctx=ctx)
        return code, " ".join(call.args[0] for call in ctx.open_log().warning.call_args_list)

    monkeypatch.setattr(running, "run_node", run_node)
    return start


@pytest.mark.parametrize(
    ("words", "missing"),
    [
        (ON_THE_NETWORK, ["--secret-file", "--users-file"]),
        (f"{ON_THE_NETWORK} {SECRET}", ["--users-file"]),
        (f"{ON_THE_NETWORK} {SECRET} --http-cert tls.pem --http-key tls.pem", ["--users-file"]),
        (f"{ON_THE_NETWORK} {USERS}", ["--secret-file"]),
        ("--peers 1=127.0.0.1:7101 --listen [::]:7101", ["--secret-file"]),
        ("--peers 1=127.0.0.1:7101 --http 192.0.2.1:8101", ["--users-file"]),
    ],
)
async def test_open_port_beyond_loopback_needs_the_flag_insecure(start, capsys, words, missing):
    assert await start(words) == (2, "")
    refusal = capsys.readouterr().err
    assert [option for option in ("--secret-file", "--users-file") if option in refusal] == missing
    assert "/-/manual/operating/upgrades#raft-nodes" in refusal
    code, warnings = await start(f"{words} --insecure")
    assert (code, warnings.count("anybody who reaches")) == (0, len(missing))


@pytest.mark.parametrize(
    "words",
    [
        f"{ON_THE_NETWORK} {SECRET} {USERS}",
        f"{ON_THE_NETWORK} {SECRET} {CERTIFICATES}",
        f"--peers 1=raft.invalid:7101 --http 127.0.0.1:8101 {SECRET}",
        "--peers 1=localhost:7101 --http [::1]:8101",
        "--peers 1=raft.invalid:7101 --listen 127.0.0.1:7101",
    ],
)
async def test_protected_node_needs_no_flag(start, words):
    assert await start(words) == (0, "")
    assert "--insecure has no effect" in (await start(f"{words} --insecure"))[1]


async def test_client_port_refuses_web_pages_and_serves_etcds_clients_under_any_name(tmp_path):
    foreign = {"origin": "https://other.example"}
    rebound = {"host": "other.example:8101"}
    rebound_post = rebound | {"origin": "http://other.example:8101"}
    put, write = {"key": "YQ==", "value": "eA=="}, {"writes": [{"key": "a", "value": "x"}]}
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "a", "kept")
        for method, path, body, headers, status in (
            ("POST", "/v3/kv/put", put, foreign, 403),
            ("POST", "/changes", write, foreign, 403),
            ("POST", "/changes", write, {"origin": "null"}, 403),
            ("POST", "/v3/kv/put", put, rebound_post, 421),
            ("POST", "/changes", write, rebound_post, 421),
            ("GET", "/kv/a", None, rebound, 421),
            ("GET", "/backup", None, rebound, 421),
            ("GET", "/kv/a", None, {"host": "localhost:8101"}, 200),
            ("POST", "/v3/kv/range", {"key": "YQ=="}, rebound, 200),
            ("GET", "/version", None, rebound, 200),
            ("GET", "/livez", None, rebound, 200),
        ):
            answer = await nodes.client.request(method, nodes.processes[1].http_url + path, json=body, headers=headers)
            assert answer.status_code == status, (path, headers)
        assert await nodes.get(1, "a") == "kept"


@contextmanager
def node_known_by_name(folder, data_dir):
    """The client of a group of one. Its address has a name, but it listens on loopback."""
    words = ["raft", "node", "--id=1", "--peers=1=raft.invalid:7101", "--listen=127.0.0.1:0", "--http=127.0.0.1:0"]
    program = [sys.executable, "-P", "-m", "quartet", *words, f"--data-dir={data_dir}"]
    with (
        (folder / "log").open("w") as log,
        subprocess.Popen(program, cwd=folder, stdout=subprocess.PIPE, stderr=log) as process,
    ):
        try:
            with httpx.Client(base_url=json.loads(process.stdout.readline())["http"], timeout=60) as client:
                yield client
        finally:
            process.kill()


@pytest.mark.slow
def test_node_that_has_run_founds_no_empty_store_until_its_record_is_deleted(tmp_path):
    with node_known_by_name(tmp_path, "disk") as node:
        wait_until(lambda: node.put("/kv/a", json={"value": "kept"}).is_success)
        assert node.get("/kv/a", headers={"host": "raft.invalid"}).is_success
        (record,) = wait_until(lambda: list(tmp_path.glob("data/raft/node-*")))
    with node_known_by_name(tmp_path, "not-mounted") as node:
        wait_until(lambda: "waits for a member" in node.get("/status").json()["problem"])
        assert node.get("/kv/a").status_code == 503
        assert str(record) in (tmp_path / "log").read_text()
    with node_known_by_name(tmp_path, "disk") as node:
        assert wait_until(lambda: node.get("/kv/a").json().get("value")) == "kept"
    record.unlink()
    with node_known_by_name(tmp_path, "new") as node:
        wait_until(lambda: node.get("/kv/a").status_code == 404)
