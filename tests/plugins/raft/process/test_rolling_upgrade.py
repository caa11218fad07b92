"""A group of a release is upgraded node by node. The release's own code comes from git's history."""

import json
import threading
from base64 import b64decode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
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


@pytest.fixture(scope="module")
def release() -> Path:
    return code_of("0.1.1")


@contextmanager
def writing(group: LocalGroup) -> Iterator[list[str]]:
    """Write new keys to all nodes in turn, every other one with a lifetime. Yields those that were acknowledged."""
    written: list[str] = []
    done = threading.Event()

    def write() -> None:
        with httpx.Client(follow_redirects=True, timeout=5) as client:
            for n in count():
                key = f"key-{n:06}"
                body = {"value": key, "ttl_s": LONG_TTL_S} if n % 2 else {"value": key}
                with suppress(httpx.HTTPError):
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


# Nodes of 0.1.3 do not compare their states. Leaders of 0.1.2 also keep the time of leases in another way.
EARLIER = [pytest.param(old, marks=pytest.mark.long) for old in ("0.1.4", "0.1.3", "0.1.2")]


@pytest.mark.parametrize("version", [LAST, *EARLIER])
def test_revisions_leases_and_watches_go_on_through_an_upgrade(tmp_path: Path, version: str) -> None:
    with MixedGroup(tmp_path, code_of(version)) as group:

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

        def wait_for_agreement() -> None:
            index = httpx.get(f"{group.urls[1]}/kv", timeout=WAIT_S).json()["index"]
            wait_until(lambda: all((group.status(number) or {}).get("agreed", 0) >= index for number in group.peers))

        unknown = churn()
        group.restart(1)
        group.restart(2)
        known = churn()
        assert [resumes(number, QUIET, known) for number in (1, 2, 3)] == [True, True, False]
        assert not resumes(1, GONE, unknown)
        assert not resumes(1, GONE, known)

        # The release opens a folder with traces, and its next snapshot lacks them.
        group.restart(2, is_old=True)
        churn()
        assert not resumes(2, QUIET, known)
        group.restart(2)
        assert not resumes(2, QUIET, known)
        call(1, "kv/compaction", {"revision": known})
        wait_for_agreement()

        # A follower gets the traces with its leader's snapshot, and keeps them when all nodes crash.
        group.restart(3)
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


def test_rolling_upgrade_under_load_loses_nothing(tmp_path: Path, release: Path) -> None:
    with MixedGroup(tmp_path, release) as group, writing(group) as written:

        def take_a_snapshot() -> None:
            enough = len(written) + 45
            wait_until(lambda: len(written) >= enough)

        take_a_snapshot()
        last = next(number for number in (1, 2, 3) if group.leads(number))
        first, second = sorted({1, 2, 3} - {last})
        group_id = group.members(last)["group"]

        # The old leader has a new follower, which is rolled back, and comes again without its disk.
        group.restart(first)
        take_a_snapshot()
        group.restart(first, is_old=True)
        group.restart(first, loses_disk=True)
        group.restart(second)
        current = {first: True, second: True, last: False}
        wait_until(lambda: {one["id"]: one["is_current"] for one in group.members(first)["members"]} == current)

        # A new leader refills an old follower from its snapshot.
        group.kill(last)
        take_a_snapshot()
        group.restart(last, is_old=True, loses_disk=True)
        take_a_snapshot()
        assert not json.loads((group.data_dir(first) / "node.json").read_text())["identity"]

        url, short = f"{group.urls[last]}/kv/short", {"value": "", "ttl_s": 10}
        wait_until(lambda: httpx.put(url, json=short, follow_redirects=True, timeout=WAIT_S).is_success)
        group.restart(last)
        wait_until(lambda: all("all members are upgraded" in group.log(number).read_text() for number in (1, 2, 3)))
        take_a_snapshot()
        assert group.members(last)["group"] == group_id

        # The release now refuses the folder. With an empty one it is refused by the group.
        group.stop(last)
        group.old = {last}
        with pytest.raises(RuntimeError, match="needs a later version"):
            group.start(last)
        group.kill(last)
        group.data_dir(last).rename(tmp_path / "kept")
        group.start(last)
        wait_until(lambda: group.has_ended(last))
        assert "the group has finished its upgrade" in group.log(last).read_text()
        (tmp_path / "kept").rename(group.data_dir(last))
        group.restart(last)

        wait_until(lambda: httpx.get(url, timeout=WAIT_S).status_code == 404)
        acknowledged = list(written)
        found = [keys_by_etcd_api(group.urls[number]) for number in (1, 2, 3)]
    for key in acknowledged:
        assert found[0][key] == found[1][key] == found[2][key]
        assert b64decode(found[0][key]["value"]).decode() == key
