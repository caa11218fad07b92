"""The login and TLS on the client port."""

import base64
import json
import subprocess
import sys
from argparse import ArgumentTypeError
from pathlib import Path
from typing import Any

import httpx
import pytest

from host.api import HttpProblem
from plugins.raft.process.client_port import ClientPort
from plugins.raft.process.command import users_of
from plugins.raft.process.local import LocalGroup
from plugins.raft.process.login import GUESSES, Login
from tests.plugins.raft.etcd.served import b64, certificate_in, served

USERS = {b"ann": b"p:w", b"bob": b"other"}
ANN = {"name": "ann", "password": "p:w"}
SECRET = b"0123456789abcdef"


def scope_with(authorization: bytes, address: str = "127.0.0.1") -> Any:
    return {"headers": [(b"authorization", authorization)], "client": (address, 1)}


def status_of(login: Login, authorization: bytes, address: str = "127.0.0.1") -> int:
    try:
        login.admit(scope_with(authorization, address))
    except HttpProblem as problem:
        return problem.status
    return 200


def basic(pair: bytes) -> bytes:
    return b"Basic " + base64.b64encode(pair)


def test_a_token_ends_with_its_time_its_password_or_its_group() -> None:
    token = Login(USERS, "g", SECRET, 60, lambda: 1000).authenticate(scope_with(b""), b"ann", b"p:w")
    assert status_of(Login(USERS, "g", SECRET, 60, lambda: 1059), token) == 200
    for login in (
        Login(USERS, "g", SECRET, 60, lambda: 1060),
        Login(USERS | {b"ann": b"new"}, "g", SECRET, 60, lambda: 1000),
        Login({b"bob": b"p:w"}, "g", SECRET, 60, lambda: 1000),
        Login(USERS, "h", SECRET, 60, lambda: 1000),
        Login(USERS, "g", SECRET * 2, 60, lambda: 1000),
    ):
        assert status_of(login, token) == 401
    assert status_of(Login(USERS, "g", SECRET, 60, lambda: 1060), token.replace(b".1060.", b".9060.")) == 401


def test_a_token_in_use_stays_valid() -> None:
    login = Login(USERS, "g", SECRET, 60, iter((1000, 1050, 1100, 1150, 1210, 1211)).__next__)
    token = login.authenticate(scope_with(b""), b"ann", b"p:w")
    assert [status_of(login, token) for _ in range(5)] == [200, 200, 200, 401, 401]


@pytest.mark.parametrize(
    "given",
    [b"", b"Bearer ", b"Basic", b"Basic =a", basic(b"eve:"), b"..", b"\xff.1.a", b"616e6e." + b"9" * 5000 + b"."],
)
def test_a_malformed_authorization_is_refused(given: bytes) -> None:
    assert status_of(Login(USERS, "g", b""), given) == 401


def test_wrong_passwords_are_limited_for_their_address_and_user() -> None:
    login = Login(USERS, "g", SECRET)
    token = login.authenticate(scope_with(b""), b"ann", b"p:w")
    assert {status_of(login, basic(b"ann:wrong")) for _ in range(GUESSES.burst)} == {401}
    assert status_of(login, basic(b"ann:p:w")) == 429
    assert status_of(login, basic(b"ann:p:w"), "192.0.2.1") == 200
    assert status_of(login, basic(b"bob:other")) == status_of(login, token) == 200


def test_tokens_signed_with_wrong_passwords_are_limited_in_a_group_without_a_secret() -> None:
    login = Login(USERS, "g", b"")
    wrong = Login({b"ann": b"wrong"}, "g", b"").authenticate(scope_with(b""), b"ann", b"wrong")
    assert [status_of(login, wrong) for _ in range(GUESSES.burst + 1)][-2:] == [401, 429]


@pytest.mark.parametrize("text", ["", "# none\n", "ann\n", "ann:\n", ":pw\n", "a:1\na:2\n"])
def test_a_faulty_users_file_is_refused(tmp_path: Path, text: str) -> None:
    (tmp_path / "users").write_text(text)
    with pytest.raises(ArgumentTypeError):
        users_of(str(tmp_path / "users"))


@pytest.mark.trio
async def test_strangers_reach_only_probes(tmp_path: Path) -> None:
    async with served(tmp_path, port=ClientPort(users=USERS), secret=SECRET) as group:
        for path in ("/livez", "/readyz", "/status", "/metrics", "/members", "/version", "/health"):
            assert (await group.client.get(group.url(path))).status_code == 200
        closed = "GET /kv, GET /kv/a, HEAD /kv/a, PUT /kv/a, DELETE /kv/a, POST /kv/sessions, POST /changes, GET /watch"
        for route in f"{closed}, GET /backup, POST /members, DELETE /members/1".split(", "):
            method, path = route.split()
            assert (await group.client.request(method, group.url(path))).status_code == 401, route
        calls = "kv/range kv/put kv/deleterange kv/txn kv/compaction lease/grant lease/revoke lease/keepalive"
        for path in f"{calls} lease/timetolive lease/leases kv/lease/revoke /v3beta/kv/range".split():
            assert "etcdserver: user name is empty" in str(await group.ask(path, {}))
        status, answer = await group.ask("kv/range", {}, headers={"authorization": "old.1"})
        assert (status, answer["code"], answer["error"]) == (401, 16, "etcdserver: invalid auth token")
        async with group.watch({"key": b64("a")}) as messages:
            assert (await messages.next())["cancel_reason"].endswith("permission denied")
            assert await messages.next() is None
        status, answer = await group.ask("auth/authenticate", ANN | {"password": "wrong"})
        assert (status, answer["error"]) == (400, "etcdserver: authentication failed, invalid user ID or password")
        assert (await group.ask("auth/authenticate", {"name": "x" * 100_000}))[0] == 429
        token = (await group.ask("auth/authenticate", ANN))[1]["token"]
        with_secret = (b"Bearer " + SECRET, b"bearer " + SECRET)
        for given in (token, f"Bearer {token}", basic(b"bob:other"), *with_secret):
            headers = {"authorization": given}
            assert (await group.ask("kv/put", {"key": b64("a")}, headers=headers))[0] == 200
            assert (await group.client.get(group.url("/kv/a"), headers=headers)).status_code == 200
            for method, path, status in (("GET", "/backup", 200), ("DELETE", "/members/9", 404)):
                answer = await group.client.request(method, group.url(path), headers=headers)
                assert answer.status_code == (status if given in with_secret else 401)


@pytest.mark.trio
async def test_a_token_works_on_every_node_over_tls_and_after_a_restart(tmp_path: Path) -> None:
    trust = certificate_in(tmp_path)
    port = ClientPort(tmp_path / "cert.pem", tmp_path / "key.pem", USERS)
    async with served(tmp_path, 2, port, verify=trust) as group:
        headers = {"authorization": (await group.ask("auth/authenticate", ANN))[1]["token"]}
        assert (await group.ask("kv/put", {"key": b64("a")}, 2, headers=headers))[0] == 200
        follower = next(number for number, node in group.nodes.items() if not node.is_leader)
        answer = await group.client.put(group.url("/kv/a", follower), json={"value": "1"}, headers=headers)
        assert answer.headers["location"].startswith("https://")
        await group.stop(1)
        await group.start(1)
        await group.ready(1)
        assert (await group.ask("kv/range", {"key": b64("a")}, headers=headers))[1]["count"] == "1"


@pytest.mark.slow
def test_commands_work_against_a_node_with_tls_and_a_login(tmp_path: Path) -> None:
    def run(name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-m", "quartet", "raft", name, "--set", f"data.dir={tmp_path}/host", *arguments]
        command += ["--http-ca", f"{tmp_path}/ca.pem", "--url", group.urls[1]]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    trust = certificate_in(tmp_path)
    (tmp_path / "users").write_bytes(b"# Operators\r\n\r\nann:p:w\r\n")
    login = ("--users-file", f"{tmp_path}/users")
    options = (*login, "--http-cert", f"{tmp_path}/cert.pem", "--http-key", f"{tmp_path}/key.pem")
    with LocalGroup(tmp_path, 1, options, trust=trust) as group:
        group.leader()
        with httpx.Client(verify=trust, trust_env=False, auth=("ann", "p:w")) as client:
            assert client.post(f"{group.urls[1]}/v3/kv/put", json={"key": b64("a")}).status_code == 200
        assert "needs a login: give --secret-file" in run("member", "remove", "2").stderr
        assert "login" not in run("member", "remove", "2", *login).stderr
        assert json.loads(run("backup", f"{tmp_path}/backup", *login).stdout)["bytes"]
