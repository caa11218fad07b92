"""What the last node of three still answers. Real etcd must give the same."""

from contextlib import suppress

import httpx
import pytest

from tests.plugins.raft.clients.installed import ETCD, installed
from tests.plugins.raft.clients.stores import on_both_stores, store, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.chaos, on_both_stores]

ALL = {"key": "AA==", "range_end": "AA=="}
STALE = {"serializable": True}


def test_last_node_serves_its_copy_although_a_write_is_open(kind, tmp_path):
    installed(ETCD)
    with store(kind, tmp_path) as group:
        last = group.leader()

        def ask(name, body, timeout_s=30):
            with suppress(httpx.TimeoutException):
                answer = httpx.post(f"{group.urls[last]}/v3/{name}", json=body, timeout=timeout_s)
                return answer.is_success and answer.json()

        lease = {"ID": wait_for("a lease", lambda: ask("lease/grant", {"TTL": 600}))["ID"]}
        assert ask("kv/put", {"key": "YQ=="})
        for number in set(group.peers) - {last}:
            group.kill(number)
        assert not ask("kv/put", {"key": "Yg=="}, 1)
        wait_for("the leader to step down", lambda: "leader" not in ask("maintenance/status", {}))

        assert ask("kv/range", ALL | STALE)["count"] == "1"
        assert "kvs" not in ask("kv/range", {"key": "Yg=="} | STALE)
        assert "kvs" not in ask("kv/range", ALL | STALE | {"revision": 1})
        assert ask("kv/txn", {"success": [{"request_range": ALL | STALE}]})["succeeded"]
        # A documented difference: a client that checks its lock this way has not asked for a stale answer.
        assert bool(ask("kv/txn", {"compare": [{"key": "Yg==", "version": 0}]})) == (kind == "etcd")
        assert ask("lease/leases", {})["leases"] == [lease]
        assert len(ask("cluster/member/list", {})["members"]) == 3
        for name, body in (("kv/range", ALL), ("lease/timetolive", lease), ("lease/keepalive", lease)):
            assert not ask(name, body, 2), name
        watch = {"create_request": ALL | {"start_revision": 1}}
        with httpx.stream("POST", f"{group.urls[last]}/v3/watch", json=watch, timeout=30) as stream:
            assert any("YQ==" in line for line in stream.iter_lines())
