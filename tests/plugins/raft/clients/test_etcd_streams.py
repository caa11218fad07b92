"""While a client waits, our streams send what etcd's send, however much is written, dropped or compacted."""

import base64
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

import pytest

from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.etcd_judge import Judge, both_stores, comparable, wait_until_serving
from tests.plugins.raft.clients.etcd_streams import GrpcStream, JsonStream
from tests.plugins.raft.clients.installed import ETCD, installed
from tests.plugins.raft.process.mixed_kit import MixedGroup
from tests.released.releases import code_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(200)]

SHORT_HISTORY = ("--history-bytes", "100000", "--snapshot-every", "20")
WAIT_S = 11
"""Longer than any period after which a node sends something by itself."""
in_both_encodings = pytest.mark.parametrize("kind", [JsonStream, GrpcStream])


@pytest.fixture(autouse=True)
def _needs_etcd() -> None:
    installed(ETCD)


def b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def put(judge: Judge, key: str, value: str = "") -> int:
    return int(judge.same("/v3/kv/put", {"key": b64(key), "value": b64(value)})["header"]["revision"])


def write_elsewhere(judge: Judge) -> int:
    """Create and delete other keys, several times as many as our history holds. Returns the last revision."""
    for number in range(20):
        put(judge, f"noise/{number}", "x" * 10_000)
        judge.same("/v3/kv/deleterange", {"key": b64(f"noise/{number}")})
    return put(judge, "noise/last")


def quiet_watches(start_revision: int = 0) -> list[Any]:
    key = {"key": b64("quiet/key"), "start_revision": start_revision}
    prefix = {"key": b64("quiet/"), "range_end": b64("quiet0"), "start_revision": start_revision}
    return [key, prefix, prefix | {"filters": ["NOPUT"]}]


def wait_beside_other_writes(judge: Judge) -> None:
    for kind in (JsonStream, GrpcStream):
        judge.watch(kind, quiet_watches())
    write_elsewhere(judge)
    judge.same("/v3/kv/compaction", {"revision": write_elsewhere(judge)})
    put(judge, "quiet/key")
    judge.same("/v3/kv/deleterange", {"key": b64("quiet/key")})
    judge.close_watches()


def test_waiting_watches_get_only_their_events(tmp_path: Path) -> None:
    with both_stores(tmp_path, 1, *SHORT_HISTORY) as (etcd, ours):
        judge = Judge(etcd, lambda: ours.urls[1], 0)
        for kind in (JsonStream, GrpcStream):
            judge.watch(kind, quiet_watches())
        time.sleep(WAIT_S)
        wait_beside_other_writes(judge)
    assert judge.seen["events in JsonStream"] == judge.seen["events in GrpcStream"] == 10


@contextmanager
def etcd_and_release(folder: Path, version: str) -> Iterator[tuple[str, LocalGroup]]:
    for name in ("etcd", "ours"):
        (folder / name).mkdir()
    options = (*ETCD_TIMING, *SHORT_HISTORY)
    with EtcdGroup(folder / "etcd", 1) as etcd, MixedGroup(folder / "ours", code_of(version), options) as ours:
        etcd.leader()
        wait_until_serving(ours.urls[1])
        yield etcd.urls[1], ours


def test_the_comparison_finds_the_unasked_progress_of_release_0_2_0(tmp_path: Path) -> None:
    with etcd_and_release(tmp_path, "0.2.0") as (etcd, ours):
        judge = Judge(etcd, lambda: ours.urls[1], 0)
        with pytest.raises(AssertionError, match=r"(?s)GrpcStream.*etcd .*'kv'.*ours \{'header'"):
            wait_beside_other_writes(judge)


def test_watches_resume_after_a_crash_and_end_at_a_compaction_as_in_etcd(tmp_path: Path) -> None:
    with both_stores(tmp_path, 1, *SHORT_HISTORY) as (etcd, ours):
        judge = Judge(etcd, lambda: ours.urls[1], 0)

        def crash_and_resume(*start_revisions: int) -> None:
            write_elsewhere(judge)
            ours.kill(1)
            ours.start(1)
            wait_until_serving(ours.urls[1])
            for kind in (JsonStream, GrpcStream):
                for start_revision in start_revisions:
                    judge.watch(kind, quiet_watches(start_revision))
            judge.close_watches()

        put(judge, "quiet/key", "old")
        last_change = put(judge, "quiet/key", "new")
        crash_and_resume(last_change, last_change + 1)
        assert judge.seen["events in GrpcStream"] == 2
        for _ in range(2):
            judge.same("/v3/kv/compaction", {"revision": last_change + 5})
        crash_and_resume(last_change + 4, last_change + 5)
        assert judge.seen["compacted watches"] == 6


@in_both_encodings
def test_an_observer_gets_only_the_leaders_values(tmp_path: Path, kind: Any) -> None:
    with both_stores(tmp_path, 1, *SHORT_HISTORY) as (etcd, ours), ExitStack() as stack:
        judge = Judge(etcd, lambda: ours.urls[1], 0)
        put(judge, "throne/1", "first")
        streams = [kind(url, "election/observe", [{"name": b64("throne")}]) for url in (etcd, ours.urls[1])]
        for stream in streams:
            stack.enter_context(closing(stream))
        for value in ("second", "third", "last"):
            expected, found = (comparable(stream.read()) for stream in streams)
            assert found == expected
            put(judge, "throne/2", "waits")
            revision = write_elsewhere(judge)
            put(judge, "throne/1", value)
            judge.same("/v3/kv/compaction", {"revision": revision})
