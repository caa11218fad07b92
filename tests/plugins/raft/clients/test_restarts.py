"""An application on the defaults of etcd's Go client works through restarts. `go/application` says what it checks."""

import json
import subprocess
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx
import pytest

from benchmarks.raft_etcd import ETCD_TIMING
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import GO_PROGRAMS, installed
from tests.plugins.raft.clients.stores import WAIT_S, store, wait_for
from tests.plugins.raft.process.mixed_kit import MixedGroup
from tests.released.releases import LAST, code_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(400)]

BALLAST_MB = 40
"""With the values that they replace, these writes overflow the default history."""


def report_of(group: LocalGroup, steps: Iterable[str | None]) -> Any:
    """Run the application, and let it work after each step. The step "ballast" overflows the history again."""
    command = [installed(GO_PROGRAMS / "application"), str(BALLAST_MB), *group.urls.values()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as application:
        try:
            for step in steps:
                print(step or "", file=application.stdin, flush=True)
                assert application.stdout.readline() == "worked\n"
            report = json.loads(application.communicate(timeout=WAIT_S)[0])
        finally:
            application.kill()
    print(type(group).__name__, report)
    return report


def is_ready(url: str) -> bool:
    with suppress(httpx.HTTPError):
        return httpx.get(f"{url}/readyz").is_success
    return False


def rolling(group: LocalGroup, end: Callable[[int], object]) -> Iterator[None]:
    yield
    for number in group.peers:
        end(number)
        yield
        group.start(number)
        wait_for("the restarted node", lambda: all(map(is_ready, group.urls.values())))
        yield


def test_a_rolling_restart_causes_no_more_errors_than_with_etcd(tmp_path_factory: Any) -> None:
    reports = {}
    for kind in ("etcd", "ours"):
        with store(kind, tmp_path_factory.mktemp(kind)) as group:
            reports[kind] = report_of(group, rolling(group, group.stop))
    # etcd drops some writes while its leader hands over. Their number is chance, so ours must be none.
    assert reports["etcd"]["faults"] == reports["ours"]["faults"] == reports["ours"]["errors"] == []


def test_watches_locks_and_leases_outlive_a_crash_of_each_node(tmp_path: Path) -> None:
    with store("ours", tmp_path) as group:
        assert report_of(group, rolling(group, group.kill))["faults"] == []


@pytest.mark.parametrize("rolls_back", [True, False])
def test_an_upgrade_from_the_last_release_loses_nothing(tmp_path: Path, rolls_back: bool) -> None:
    def upgrade_and_restart() -> Iterator[str | None]:
        group.old = set()
        yield from rolling(group, group.stop)
        if rolls_back:
            group.old = set(group.peers)
        yield "ballast"
        yield from rolling(group, group.stop)

    installed(GO_PROGRAMS)
    with MixedGroup(tmp_path, code_of(LAST), (*ETCD_TIMING, "--snapshot-every", "2000")) as group:
        group.leader()
        assert report_of(group, upgrade_and_restart())["faults"] == []
        assert not [number for number in group.peers if "differ" in group.log(number).read_text()]
