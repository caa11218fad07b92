"""Our nodes answer as real etcd does. `etcd_judge` compares them."""

import base64
import json
import os
import random
import shutil
import signal
from pathlib import Path

import pytest

from tests.plugins.raft.clients.etcd_judge import Judge, ask, both_stores, comparable, wait_until_serving
from tests.plugins.raft.clients.etcd_streams import open_stream
from tests.plugins.raft.clients.installed import ETCD, installed
from tests.plugins.raft.clients.stores import NEWER_STATUS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


@pytest.fixture(autouse=True)
def _needs_etcd() -> None:
    installed(ETCD)


@pytest.mark.parametrize("seed", range(4))
def test_one_node_with_random_requests_answers_as_etcd(tmp_path: Path, seed: int) -> None:
    with both_stores(tmp_path, 1) as (etcd, ours):
        judge = Judge(etcd, lambda: ours.urls[1], seed)
        judge.run(2500)
    assert judge.seen["events in JsonStream"] > 100
    assert judge.seen["events in GrpcStream"] > 100
    assert judge.seen["progress answers"]
    assert judge.seen["compacted watches"]
    assert len([outcome for outcome in judge.seen if outcome.startswith("etcdserver")]) == 11


def test_three_nodes_through_snapshots_and_kills_answer_as_etcd(tmp_path: Path) -> None:
    choice = random.Random(0).choice
    # A long election timeout keeps a busy machine from changing the leader between the kills.
    with both_stores(tmp_path, 3, "--snapshot-every", "40", "--election-timeout-ms", "2000") as (etcd, ours):
        judge = Judge(etcd, lambda: ours.urls[choice(ours.running)], 100)

        def compare() -> None:
            for number in ours.running:
                wait_until_serving(ours.urls[number])
            judge.run(300)

        compare()
        for loses_disk in (False, True):
            leader = ours.leader()
            ours.kill(leader)
            compare()
            if loses_disk:
                shutil.rmtree(ours.data_dir(leader))
            ours.start(leader)
            compare()
        for number in ours.running:
            ours.kill(number)
        for number in ours.peers:
            ours.start(number)
        compare()
        assert all(status and status["snapshot"] for status in map(ours.status, ours.peers))


def test_limits_and_rare_requests_are_answered_as_by_etcd(tmp_path: Path) -> None:
    def of_size(size: int) -> str:
        return base64.b64encode(b"x" * size).decode()

    def nested(depth: int) -> dict[str, object]:
        return {"success": [{"request_txn": nested(depth - 1)}] if depth else []}

    limit = 1536 * 1024
    with both_stores(tmp_path, 3) as (etcd, ours):
        url = ours.urls[ours.leader() % 3 + 1]
        judge = Judge(etcd, lambda: url, 0)
        assert "code" not in judge.same("/v3/kv/put", {"key": "YQ==", "value": of_size(limit - 100)})
        for path, body in (
            ("kv/range", {"key": "YQ==", "serializable": True}),
            ("kv/put", {"key": "YQ==", "value": of_size(limit)}),
            ("kv/put", {"value": of_size(limit + 1)}),
            ("kv/range", {"key": of_size(limit + 1)}),
            (
                "kv/txn",
                {"failure": [{"request_put": {"key": k, "value": of_size(limit // 2)}} for k in ("YQ==", "Yg==")]},
            ),
            ("kv/txn", {"success": [{}]}),
            ("kv/txn", nested(128)),
            ("kv/txn", nested(129)),
            ("kv/txn", b""),
            ("kv/put", {"key": "eg==", "lease": 5, "ignore_value": True}),
            ("kv/compaction", {}),
            ("kv/compaction", {}),
            ("lease/grant", {"ID": 8}),
            ("lease/grant", {"ID": 9, "TTL": -1}),
            ("auth/authenticate", {"name": "root", "password": "secret"}),
        ):
            judge.same(f"/v3/{path}", body)
        huge = [ask(one, "/v3/kv/put", {"key": "YQ==", "value": of_size(2 * limit - 9999)}) for one in (etcd, url)]
        assert [(status, error["code"]) for status, error in huge] == [(429, 8)] * 2
        for path in ("/v3/maintenance/status", "/v3/cluster/member/list"):
            theirs, found = (ask(one, path, {})[1] for one in (etcd, url))
            fields = [name for name in theirs if name not in NEWER_STATUS]
            assert (list(found), list(found["header"])) == (fields, list(theirs["header"]))
        assert list(found["members"][0]) == list(theirs["members"][0])


def test_a_lease_that_runs_out_and_a_cancelled_watch_are_reported_as_by_etcd(tmp_path: Path) -> None:
    create = {"create_request": {"key": "YQ==", "range_end": "AA==", "prev_kv": True}}
    requests = [create, create, {"cancel_request": {"watch_id": 1}}, {"progress_request": {}}]
    seen = []
    with both_stores(tmp_path, 1) as (etcd, ours):
        for url in (etcd, ours.urls[1]):
            with open_stream(url, "watch", requests) as answer:
                # etcd answers the last two requests in either order.
                messages = sorted(answer.readline().replace(b" ", b"") for _ in range(4))
                ask(url, "/v3/lease/grant", {"ID": 1, "TTL": 3})
                puts = [{"request_put": {"key": key, "lease": 1}} for key in ("Yw==", "YQ==", "Yg==")]
                ask(url, "/v3/kv/txn", {"success": puts})
                messages += [answer.readline() for _ in range(2)]
            seen.append(comparable([*map(json.loads, messages), ask(url, "/v3/lease/timetolive", {"ID": 1})[1]]))
    assert seen[1] == seen[0]


def test_a_watch_on_a_paused_node_gets_etcds_events_across_a_snapshot(tmp_path: Path) -> None:
    # More than the leader buffers for a follower, so the follower needs a snapshot.
    count, value = 60, base64.b64encode(b"x" * 400_000).decode()
    seen = []
    with both_stores(tmp_path, 3, "--snapshot-every", "10", "--election-timeout-ms", "2000") as (etcd, ours):
        leader = ours.leader()
        follower = leader % 3 + 1
        create = {"create_request": {"key": "YQ=="}}
        answers = [open_stream(url, "watch", [create]) for url in (etcd, ours.urls[follower])]
        judge = Judge(etcd, lambda: ours.urls[leader], 0)
        os.kill(ours.pid(follower), signal.SIGSTOP)
        for _ in range(count):
            judge.same("/v3/kv/put", {"key": "Yg==", "value": value})
            judge.same("/v3/kv/put", {"key": "YQ=="})
        os.kill(ours.pid(follower), signal.SIGCONT)
        for answer in answers:
            events: list[object] = []
            with answer:
                while len(events) < count:
                    events += json.loads(answer.readline())["result"].get("events", ())
            seen.append(events)
    assert seen[1] == seen[0]
