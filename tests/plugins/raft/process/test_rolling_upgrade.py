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
