"""Kubernetes' own tests of its etcd storage, each with a new node. `on_quartet.go` starts the nodes.

The subtests `WatchSemantics` of `TestWatch` allow an event only 150 ms, which etcd also exceeds on a busy machine.
To compare, run a test on etcd: `STORE_COMMAND=etcd .cache/clients/kubernetes-storage/etcd3.test -test.run NAME`.
"""

import json
import os
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

import pytest

from tests.plugins.raft.clients.installed import STORAGE_TESTS, installed
from tests.plugins.raft.clients.kubernetes import storage_node
from tests.plugins.raft.clients.kubernetes.storage_results import KnownFailure, Result, complaints, results_in

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

NO_RANGE_STREAM: Final = "they need RangeStream, which etcd 3.5 lacks too"
REFUSED: Final = KnownFailure(NO_RANGE_STREAM, "code = Unimplemented desc = /etcdserverpb.KV/RangeStream ")
SYNC: Final = "TestWatchChanSync/RangeStream"
KNOWN_FAILURES: Final = {
    # Kubernetes falls back to pages here, and the test's checks of the list pass.
    "TestGetListStreamMultiChunk": KnownFailure(NO_RANGE_STREAM, "expected the list to be served by RangeStream"),
    # These call the streaming code directly, without the fallback around it.
    f"{SYNC}/None_of_the_current_objects_match_watchKey:_sync_with_empty_page": REFUSED,
    f"{SYNC}/The_number_of_current_objects_is_less_than_defaultWatcherMaxLimit:_sync_with_one_page": REFUSED,
    f"{SYNC}/a_new_item_added_to_etcd_before_returning_a_second_page_is_not_returned:_sync_with_two_page": REFUSED,
    "TestWatchChanSyncStreamCompactionError": REFUSED,
    "TestWatchChanSyncStreamMatchesPaginated": REFUSED,
    "TestWatchChanSyncStreamMetrics/success_records_a_listStream_request": REFUSED,
}
AFTER_THE_FIRST_REFUSAL: Final = ("TestListContinuation",)
"""These count requests. They begin as a kube-apiserver that has already tried RangeStream once."""
AT_ONCE: Final = 2


def run(name: str, folder: Path) -> dict[str, Result]:
    """Each test gets its own process, because Kubernetes remembers for the whole process what a store lacks."""
    node = json.dumps([sys.executable, "-m", storage_node.__name__])
    environment = os.environ | {"STORE_COMMAND": node, "TMPDIR": str(folder)}
    if name in AFTER_THE_FIRST_REFUSAL:
        environment["KNOWS_NO_RANGE_STREAM"] = "1"
    log = folder / f"{name}.log"
    with log.open("w") as file:
        command = [STORAGE_TESTS, "-test.v", "-test.timeout=20m", f"-test.run=^{name}$"]
        done = subprocess.run(command, env=environment, stdout=file, stderr=file, check=False)
    results = results_in(log.read_text(errors="replace"))
    has_failure = any(result.outcome in ("FAIL", "CRASH") for result in results.values())
    assert results, f"{name} did not run: {log}"
    assert has_failure == bool(done.returncode), f"{name} ended with {done.returncode}: {log}"
    return results


def test_every_storage_test_passes_or_is_listed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    installed(STORAGE_TESTS, "test-kubernetes-storage")
    names = subprocess.check_output([STORAGE_TESTS, "-test.list=^Test"], text=True).split()
    results: dict[str, Result] = {}
    with ThreadPoolExecutor(AT_ONCE) as pool:
        for found in pool.map(lambda name: run(name, tmp_path), reversed(names)):
            results |= found
    with capsys.disabled():
        print(f"\n{len(names)} tests. With their subtests:", dict(Counter(one.outcome for one in results.values())))
        for reason, count in Counter(known.reason for known in KNOWN_FAILURES.values()).items():
            print(f"{count} are known to fail: {reason}")
        for name, result in results.items():
            if result.outcome == "SKIP":
                print(f"NOT RUN: Kubernetes skips its {name}")
    found = complaints(results, KNOWN_FAILURES)
    assert not found, "\n".join(found)
