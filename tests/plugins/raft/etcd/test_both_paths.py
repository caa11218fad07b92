"""gRPC's fast path and its ordinary path refuse the same operations, with the same status."""

from collections.abc import AsyncIterator
from typing import NamedTuple
from urllib.parse import unquote

import httpx
import pytest

from plugins.raft.process.batches import WAITING_MAX, Batches
from plugins.raft.process.client_port import ClientPort
from plugins.raft.process.etcd import gateway
from plugins.raft.process.etcd.member import Member
from plugins.raft.process.etcd.schema import CLASSES, METHODS
from plugins.raft.process.gate import Gate
from plugins.raft.process.store_client import StoreClient
from quartet_raft.core.store import StoreError
from quartet_raft.runner import NodeRunner
from tests.plugins.raft.etcd.grpc_kit import PATHS
from tests.plugins.raft.etcd.served import b64, served

pytestmark = pytest.mark.trio

REQUESTS = {
    "Range": {"key": b"kept"},
    "Put": {"key": b"new"},
    "DeleteRange": {"key": b"kept"},
    "Txn": {"success": [{"request_put": {"key": b"new"}}]},
}


class Refusal(NamedTuple):
    status: str
    headers: dict = {}  # noqa: RUF012
    patches: tuple = ()
    ending: bytes = b""
    """Bytes that follow the request in its message."""


async def give_up_on_revisions(client):
    raise StoreError("not-upgraded")


ALWAYS_FULL = property(lambda batches: WAITING_MAX, lambda batches, count: None)
REFUSALS = {
    "differing node": Refusal("14 the state of this node differs", patches=((NodeRunner, "is_withdrawn", True),)),
    "no login": Refusal("3 etcdserver: user name is empty", {"token": ""}),
    "wrong token": Refusal("16 etcdserver: invalid auth token", {"token": "wrong"}),
    "no leader": Refusal("14 etcdserver: no leader", {"hasleader": "true"}, ((Member, "has_leader", False),)),
    "too many wait": Refusal("8 etcdserver: too many requests", patches=((Batches, "_waiting", ALWAYS_FULL),)),
    "damaged request": Refusal("13 grpc: error unmarshalling", ending=b"\xff"),
    "no revisions": Refusal(
        "14 etcd's API is not available",
        patches=((StoreClient, "has_revisions", False), (StoreClient, "wait_for_revisions", give_up_on_revisions)),
    ),
}


async def without_a_length(body: bytes) -> AsyncIterator[bytes]:
    yield body


@pytest.mark.parametrize("is_fast", [True, False], ids=["fast", "ordinary"])
async def test_each_refusal_holds_on_both_paths(tmp_path, monkeypatch, is_fast):
    in_a_task = []
    serve_grpc = gateway.serve_grpc
    monkeypatch.setattr(gateway, "serve_grpc", lambda *given: in_a_task.append(True) or serve_grpc(*given))
    # A differing node drains its connections a moment later. The calls before that moment matter here.
    monkeypatch.setattr(Gate, "is_ready", lambda gate: True)

    async def status_of(method, refusal):
        path = PATHS[method]
        message = CLASSES[METHODS[path][1]](**REQUESTS[method]).SerializeToString() + refusal.ending
        body = len(message).to_bytes(5) + message
        headers = {"content-type": "application/grpc", "token": token} | refusal.headers
        # Only a request without a Content-Length takes the fast path.
        content = without_a_length(body) if is_fast else body
        answer = await raw.post(group.url(path), content=content, headers={k: v for k, v in headers.items() if v})
        if answer.content:
            return "answered"
        return f"{answer.headers['grpc-status']} {unquote(answer.headers['grpc-message'])}"

    async with (
        served(tmp_path, port=ClientPort(users={b"ann": b"pw"})) as group,
        httpx.AsyncClient(http1=False, http2=True, trust_env=False, timeout=30) as raw,
    ):
        token = (await group.ask("auth/authenticate", {"name": "ann", "password": "pw"}))[1]["token"]
        login = {"Authorization": token}
        _, written = await group.ask("kv/put", {"key": b64("kept")}, headers=login)

        for name, refusal in REFUSALS.items():
            with monkeypatch.context() as meanwhile:
                for patch in refusal.patches:
                    meanwhile.setattr(*patch, raising=False)
                for method in REQUESTS:
                    in_a_task.clear()
                    assert (await status_of(method, refusal)).startswith(refusal.status), (name, method)
                    assert bool(in_a_task) == (not is_fast or name == "no revisions")
        _, found = await group.ask("kv/range", {"key": b64("kept")}, headers=login)
        assert found["header"]["revision"] == written["header"]["revision"]

        in_a_task.clear()
        assert [await status_of(method, Refusal("")) for method in REQUESTS] == ["answered"] * len(REQUESTS)
        assert bool(in_a_task) != is_fast
