"""A group of the last release is upgraded node by node, and an older one at once. Their code comes from git."""

import json
import threading
from base64 import b64decode
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any

import httpx
import pytest

from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.process.mixed_kit import WAIT_S, MixedGroup
from tests.released.releases import LAST, code_of
from tests.waiting import wait_until

LONG_TTL_S = 3600
QUIET = "cQ=="
GONE = "Zw=="
BUSY = "Yg=="

pytestmark = pytest.mark.slow


@contextmanager
def writing(group: LocalGroup, prefix: str = "key") -> Iterator[list[str]]:
    """Write new keys to all nodes in turn, every other one with a lifetime. Yields those that were acknowledged."""
    written: list[str] = []
    done = threading.Event()

    def write() -> None:
        with httpx.Client(follow_redirects=True, timeout=5) as client:
            for n in count():
                key = f"{prefix}-{n:06}"
                body = {"value": key, "ttl_s": LONG_TTL_S} if n % 2 else {"value": key}
                with suppress(httpx.HTTPError, KeyError):  # A node that has never started has no URL.
                    if client.put(f"{group.urls[n % 3 + 1]}/kv/{key}", json=body).is_success:
                        written.append(key)
                if done.wait(0.005):
                    return

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield written
    finally:
        done.set()
        thread.join()


def keys_by_etcd_api(url: str) -> dict[str, Any]:
    """All keys with their revisions."""
    answer = httpx.post(f"{url}/v3/kv/range", json={"key": "AA==", "range_end": "AA=="}, timeout=WAIT_S)
    return {b64decode(one["key"]).decode(): one for one in answer.raise_for_status().json()["kvs"]}


def test_revisions_leases_and_watches_go_on_through_an_upgrade(tmp_path: Path) -> None:
    with MixedGroup(tmp_path, code_of(LAST)) as group:

        def call(number: int, name: str, body: Any) -> Any:
            url = f"{group.urls[number]}/v3/{name}"
            return wait_until(lambda: (got := httpx.post(url, json=body, timeout=WAIT_S)).is_success and got.json())

        lease = call(1, "lease/grant", {"TTL": LONG_TTL_S})["ID"]
        revision = int(call(1, "kv/put", {"key": "YQ==", "lease": lease})["header"]["revision"])
        for number in (1, 2, 3):
            short = call(number, "lease/grant", {"TTL": 2})["ID"]
            group.restart(number)
            watch = {"create_request": {"key": "YQ==", "start_revision": revision + 1}}
            revision = int(call(number, "kv/put", {"key": "YQ==", "lease": lease})["header"]["revision"])
            with httpx.stream("POST", f"{group.urls[number]}/v3/watch", json=watch, timeout=WAIT_S) as stream:
                assert any(f'"mod_revision":"{revision}"' in line for line in stream.iter_lines())
            wait_until(lambda short=short: call(3, "lease/timetolive", {"ID": short}).get("TTL") == "-1")


def test_quiet_watches_resume_exactly_where_a_node_has_traces(tmp_path: Path) -> None:
    options = ("--snapshot-every", "10", "--history-bytes", "5000", "--election-timeout-ms", "1000")
    with MixedGroup(tmp_path, code_of("0.2.0"), options) as group:

        def call(number: int, name: str, body: Any) -> Any:
            url = f"{group.urls[number]}/v3/{name}"
            return wait_until(lambda: (got := httpx.post(url, json=body, timeout=WAIT_S)).is_success and got.json())

        def churn() -> int:
            """Write more than a snapshot leaves in the log. Returns the first revision."""
            first = int(call(1, "kv/put", {"key": GONE})["header"]["revision"])
            call(1, "kv/deleterange", {"key": GONE})
            for _ in range(100):
                call(1, "kv/put", {"key": BUSY})
            return first

        def resumes(number: int, key: str, start_revision: int) -> bool:
            """Whether the node says that the key has not changed. For a second, it may still send dropped events."""
            call(number, "kv/range", {"key": key})
            body = json.dumps({"create_request": {"key": key, "start_revision": start_revision}})
            body += json.dumps({"progress_request": {}})
            with httpx.stream("POST", f"{group.urls[number]}/v3/watch", content=body, timeout=WAIT_S) as stream:
                first = next(line for line in stream.iter_lines() if "created" not in line)
            return "compact_revision" not in first and "events" not in first

        unknown = churn()
        group.upgrade_all()
        known = churn()
        assert all(resumes(number, QUIET, known) for number in group.peers)
        assert not resumes(1, GONE, unknown)
        assert not resumes(1, GONE, known)
        call(1, "kv/compaction", {"revision": known})
        group.wait_for_agreement()

        # A follower gets the traces with its leader's snapshot, and keeps them when all nodes crash.
        group.kill(3)
        missed = churn()
        group.restart(2)
        group.start(3)
        assert resumes(3, QUIET, missed)
        for number in group.peers:
            group.kill(number)
        for number in group.peers:
            group.start(number)
        assert all(resumes(number, QUIET, missed) and not resumes(number, GONE, missed) for number in group.peers)
        assert not [number for number in group.peers if "differ" in group.log(number).read_text()]


def write_past_a_snapshot(written: list[str]) -> None:
    enough = len(written) + 45
    wait_until(lambda: len(written) >= enough)


def check_keys(group: LocalGroup, acknowledged: list[str]) -> None:
    found = [keys_by_etcd_api(group.urls[number]) for number in group.running]
    for key in acknowledged:
        assert all(keys[key] == found[0][key] for keys in found)
        assert b64decode(found[0][key]["value"]).decode() == key
    assert not [number for number in group.peers if "differ" in group.log(number).read_text()]


def test_rolling_upgrade_under_load_loses_nothing(tmp_path: Path) -> None:
    with MixedGroup(tmp_path, code_of(LAST)) as group, writing(group) as written:
        write_past_a_snapshot(written)
        last = next(number for number in (1, 2, 3) if group.leads(number))
        first, second = sorted({1, 2, 3} - {last})

        # The old leader has a new follower, which is rolled back, and comes again without its disk.
        group.restart(first)
        write_past_a_snapshot(written)
        group.restart(first, is_old=True)
        group.restart(first, loses_disk=True)
        group.restart(second)
        wait_until(lambda: [one["role"] for one in group.members(first)["members"]] == ["voter"] * 3)

        # A new leader refills an old follower from its snapshot.
        group.kill(last)
        write_past_a_snapshot(written)
        group.restart(last, is_old=True, loses_disk=True)
        write_past_a_snapshot(written)
        group.restart(last)
        check_keys(group, list(written))


def start_to_lead(group: MixedGroup, number: int) -> None:
    group.start(number, "--election-timeout-ms", "500")


def start_to_follow(group: MixedGroup, number: int) -> None:
    """Start a node whose election time-out is so long that another node wins."""
    group.start(number, "--election-timeout-ms", "60000")


@pytest.mark.parametrize("old", [{1, 3}, {2, 4}], ids=["old leader", "new leader"])
def test_mixed_nodes_found_a_group_under_load_and_add_a_member(tmp_path: Path, old: set[int]) -> None:
    with ExitStack() as stack:
        group = stack.push(MixedGroup(tmp_path, code_of(LAST), ("--snapshot-every", "40")))
        group.old = old
        written = stack.enter_context(writing(group))
        start_to_follow(group, 2)
        start_to_follow(group, 3)
        start_to_lead(group, 1)
        for _ in range(4):
            write_past_a_snapshot(written)
        assert group.leads(1)

        group.peers[4] = group.spare[4]
        group.start(4, "--join")
        joiner = {"id": 4, "address": str(group.peers[4])}
        wait_until(lambda: httpx.post(f"{group.urls[1]}/members", json=joiner, timeout=WAIT_S).is_success)
        wait_until(lambda: [one["role"] for one in group.members(1)["members"]] == ["voter"] * 4)
        group.wait_for_agreement()
        check_keys(group, list(written))


def test_store_that_never_got_revisions_is_upgraded_node_by_node(tmp_path: Path) -> None:
    """On folders of 0.1.1, the last release writes no `Configure` while a member is missing."""
    with MixedGroup(tmp_path, code_of("0.1.1"), ("--snapshot-every", "40")) as group:
        written: list[str] = []

        def write_and_level() -> None:
            """Write past a snapshot, and wait for equal logs, so that node 1 can win the next election."""
            with writing(group, prefix=f"after-{len(written)}") as more:
                write_past_a_snapshot(more)
            written.extend(more)
            wait_until(lambda: len({group.status(number)["durable"] for number in group.running}) == 1)

        write_and_level()
        for number in group.peers:
            group.kill(number)
        group.release = code_of(LAST)
        group.old = {1}
        start_to_lead(group, 1)
        start_to_follow(group, 2)

        # Today's node follows, takes snapshots at revision 0, and says what to do.
        before = group.status(2)["snapshot"]
        write_and_level()
        wait_until(lambda: group.status(2)["snapshot"] > before)
        refusal = httpx.post(f"{group.urls[2]}/v3/kv/range", json={"key": QUIET}, timeout=WAIT_S)
        assert refusal.status_code == 503
        assert "upgrade the leader's node" in refusal.text

        # The release opens such a snapshot, and finds its state equal.
        group.stop(2)
        group.old = {1, 2}
        start_to_follow(group, 2)
        write_and_level()
        group.wait_for_agreement()

        # Today's leader gives the store its revisions, and the release follows.
        group.kill(1)
        group.kill(2)  # Otherwise it would keep its promise to the old leader for a whole election time-out.
        group.old = {2}
        start_to_lead(group, 1)
        start_to_follow(group, 2)
        write_and_level()
        check_keys(group, written)
        start_to_follow(group, 3)
        write_and_level()
        group.wait_for_agreement()
        check_keys(group, written)


def test_node_refuses_nodes_of_0_1_1_and_their_writes_outlive_the_upgrade_of_all(tmp_path: Path) -> None:
    with MixedGroup(tmp_path, code_of("0.1.1")) as group, writing(group) as written:
        write_past_a_snapshot(written)
        group_id = group.members(1)["group"]
        group.stop(1)
        group.old.remove(1)
        group.start(1)
        wait_until(lambda: "stop all nodes of earlier versions" in group.log(1).read_text())
        write_past_a_snapshot(written)
        assert httpx.get(f"{group.urls[1]}/readyz", timeout=WAIT_S).status_code == 503

        url, short = f"{group.urls[2]}/kv/short", {"value": "", "ttl_s": 10}
        wait_until(lambda: httpx.put(url, json=short, follow_redirects=True, timeout=WAIT_S).is_success)
        group.upgrade_all()
        wait_until(lambda: all("all members are upgraded" in group.log(number).read_text() for number in (1, 2, 3)))
        write_past_a_snapshot(written)
        assert group.members(1)["group"] == group_id
        wait_until(lambda: httpx.get(url, timeout=WAIT_S).status_code == 404)
        check_keys(group, list(written))

        group.stop(1)
        group.old = {1}
        with pytest.raises(RuntimeError, match="needs a later version"):
            group.start(1)
