"""etcd's calls on running nodes. The expected answers are those of etcd 3.4.16."""

import json
from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.raft.process.etcd.messages import BODY_BYTES_MAX, WRITE_BYTES_MAX
from quartet_raft.core.store import Limits
from tests.plugins.raft.etcd.served import b64, served

pytestmark = pytest.mark.trio

A, B, ALL = b64("a"), b64("b"), {"key": "AA==", "range_end": "AA=="}
MALFORMED: list[tuple[str, Any, str]] = [
    ("kv/put", {"key": A, "ttl": 5}, '"ttl" of PutRequest is not supported'),
    ("kv/txn", {"success": [{"request_range": {"key": A, "nope": 1}}]}, '"nope" of RangeRequest is not supported'),
    ("watch", b'{"create_request": {"\\ud800": 1}}', "of WatchCreateRequest is not supported"),
    ("kv/put", {"key": "YQ"}, '"key" of PutRequest must be base64'),
    ("kv/put", {"key": "YWJj===="}, "must be base64"),
    ("kv/put", {"key": A, "lease": True}, "must be a 64-bit integer"),
    ("kv/put", {"key": A, "lease": "9" * 19}, "must be a 64-bit integer"),
    ("kv/put", {"key": A, "prevKv": 1}, '"prevKv" of PutRequest must be true or false'),
    ("kv/range", {"key": A, "sort_order": 3}, "one of NONE, ASCEND, DESCEND"),
    ("kv/range", {"key": A, "sort_order": []}, "one of NONE"),
    ("kv/range", b"[]", "must be a JSON object"),
    ("kv/range", b'{"key": "YQ=="} x', "not JSON"),
    ("kv/txn", {"compare": [None]}, "must be a JSON object"),
    ("kv/txn", {"compare": {}}, "must be a list"),
    ("kv/txn", {"compare": [{"key": A, "version": 1, "lease": 1}]}, "only one of version, lease"),
    ("kv/txn", {"success": [{"request_put": {}, "request_range": {}}]}, "only one of"),
    ("kv/txn", b'{"success":[{"request_txn":' * 300 + b"{}" + b"}]}" * 300, "too many operations"),
    (
        "kv/txn",
        {"success": [{"request_txn": {"success": [{"request_txn": {"compare": [{"key": A}] * 40}}] * 40}}] * 40},
        "too many operations",
    ),
    ("kv/txn", b"[" * 100_000, "not JSON"),
    ("watch", b"[" * 100_000, "not JSON"),
    ("watch", b"\xff", "not JSON"),
    ("watch", b"", "needs a create_request"),
    ("watch", {"create_request": {"filters": ["NONE"]}}, "one of NOPUT, NODELETE"),
    ("lease/keepalive", b"{}" * 10_001, "at most 10,000"),
    ("lease/keepalive", b'{"ID": ' + b"9" * 9999 + b"}", "not JSON"),
    ("lease/grant", {"TTL": (1 << 63) - 1}, "too large lease TTL"),
    ("auth/authenticate", {"name": 1}, "must be a string"),
    ("auth/authenticate", {}, "etcdserver: authentication is not enabled"),
]


def text_of(answer: dict[str, Any]) -> str:
    return json.dumps(answer | {"header": answer["header"].get("revision")}, separators=(",", ":")).replace('"', "'")


async def test_calls_through_every_node_answer_in_etcds_form(tmp_path: Path) -> None:
    record = "{'key':'YQ==','create_revision':'2','mod_revision':'2','version':'1','value':'Yg==','lease':'7'}"
    inner = {"success": [{"requestDeleteRange": {"key": A, "prev_kv": True}}]}
    txn = {
        "compare": [{"key": A, "target": 2, "result": "GREATER", "modRevision": 2}],
        "failure": [{"request_txn": inner}],
    }
    deleted = f"{{'response_delete_range':{{'header':{{'revision':'3'}},'deleted':'1','prev_kvs':[{record}]}}}}"
    steps: list[tuple[str, Any, str]] = [
        ("lease/grant", {"ID": 7, "TTL": "600"}, "'1','ID':'7','TTL':'600'"),
        ("/v3beta/kv/put", {"key": A, "value": B, "lease": "7"}, "'2'"),
        ("kv/range", ALL, f"'2','kvs':[{record}],'count':'1'"),
        ("kv/lease/leases", b"", "'2','leases':[{'ID':'7'}]"),
        (
            "kv/txn",
            txn,
            f"'3','responses':[{{'response_txn':{{'header':{{}},'succeeded':true,'responses':[{deleted}]}}}}]",
        ),
        ("kv/range", {"key": A, "revision": 2, "count_only": True}, "'3','count':'1'"),
        ("kv/compaction", {"revision": 3, "physical": True}, "'3'"),
        ("kv/range", {"key": A, "revision": -1}, "'3'"),
        ("lease/keepalive", {"ID": 7}, "'3','ID':'7','TTL':'600'"),
        ("kv/lease/revoke", {"ID": 7}, "'3'"),
        ("lease/keepalive", {"ID": 7}, "'3','ID':'7'"),
        ("lease/timetolive", {"ID": 7}, "'3','ID':'7','TTL':'-1'"),
        ("lease/grant", {"ID": 8}, "'3','ID':'8','TTL':'2'"),
    ]
    async with served(tmp_path, 3) as group:
        for step, (path, body, expected) in enumerate(steps):
            status, answer = await group.ask(path, body, step % 3 + 1)
            assert (status, text_of(answer.get("result", answer))) == (200, f"{{'header':{expected}}}")
        message = "etcdserver: mvcc: required revision has been compacted"
        for path, body in (
            ("kv/range", {"key": A, "revision": 2}),
            ("kv/txn", {"success": [{"request_range": {"key": A, "revision": -1}}]}),
        ):
            assert await group.ask(path, body) == (400, {"error": message, "message": message, "code": 11})
        members = (await group.ask("cluster/member/list", {}))[1]["members"]
        assert [one["clientURLs"] for one in members] == [[node.http_url] for node in group.nodes.values()]
        assert (await group.ask("maintenance/status", {}))[1]["leader"] in [one["ID"] for one in members]


async def test_malformed_requests_are_refused_with_the_reason(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        for path, body, reason in MALFORMED:
            status, answer = await group.ask(path, body)
            assert status == 400, answer
            assert reason in (answer.get("message") or answer["error"]["message"])
        assert (await group.ask("auth/enable", {}))[1]["message"] == "the call /v3/auth/enable is not supported"
        assert (await group.client.get(group.url("kv/range"))).status_code == 405
        assert await group.put("a") == 2
        gone = [{"request_delete_range": ALL}, {"request_put": {"key": A, "ignore_value": True}}]
        assert (await group.ask("kv/txn", {"success": gone}))[1]["error"] == "etcdserver: key not found"


async def test_a_request_beyond_a_limit_fails_alone(tmp_path: Path) -> None:
    largest = "x" * (WRITE_BYTES_MAX - 1)
    async with served(tmp_path, limits=Limits(quota_bytes=2 * WRITE_BYTES_MAX)) as group:
        await group.put("a", largest)
        for value, status, message in (
            (largest + "x", 400, "etcdserver: request is too large"),
            (largest + "x" * 600_000, 429, "grpc: received message larger than max"),
            ("x" * BODY_BYTES_MAX, 429, "the body is larger than"),
            (largest, 429, "etcdserver: mvcc: database space exceeded"),
        ):
            found, error = await group.ask("kv/put", {"key": B, "value": b64(value)})
            assert (found, error["error"][: len(message)]) == (status, message)
        answer = await group.client.put(group.url("/kv/c"), json={"value": "x" * 1_000_000})
        assert answer.status_code == 200
        answer = await group.client.put(group.url("/kv/d"), json={"value": "x" * 1_000_000})
        assert (answer.status_code, answer.json()["type"]) == (507, "no-space")
        assert (await group.client.delete(group.url("/kv/c"))).status_code == 200
        assert (await group.ask("kv/deleterange", ALL | {"prev_kv": True}))[1]["prev_kvs"][0]["value"] == b64(largest)


async def test_a_node_that_waits_for_its_group_sends_clients_elsewhere(tmp_path: Path) -> None:
    async with served(tmp_path, 2, started=1) as group:
        assert (await group.client.get(group.url("/version"))).json()["etcdcluster"] == "3.5.0"
        assert (await group.client.get(group.url("/health"))).json() == {"health": "false", "reason": "RAFT NO LEADER"}
        status, answer = await group.ask("kv/put", {"key": A})
        assert (status, answer["code"]) == (503, 14)
        while not group.nodes[1].waits_for:  # noqa: ASYNC110
            await trio.sleep(0.02)
        assert "has not started yet: " in (await group.client.get(group.url("/readyz"))).json()["detail"]
