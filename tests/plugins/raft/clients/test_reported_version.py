"""Our nodes answer as real etcd does in the version that they report. `test_etcdctl.py` compares that version too."""

import re
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx
import pytest

from benchmarks import raft_etcd
from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.etcd.checks import READY_CHECKS
from plugins.raft.process.local import LocalGroup, free_addresses
from tests.plugins.raft.clients.etcd_judge import Judge, ask, both_stores
from tests.plugins.raft.clients.installed import installed
from tests.plugins.raft.clients.operators_tools import REPORTED_ETCD
from tests.plugins.raft.clients.stores import wait_for

pytestmark = pytest.mark.slow

QUOTA_BYTES = 4 * 1024 * 1024
PROBES = (
    *("/health", "/health?serializable=true", "/health?serializable=false", "/health?exclude=CORRUPT"),
    *("/health?exclude=NOSPACE&serializable=true", "/health?exclude=CORRUPT&exclude=NOSPACE"),
    *("/livez?verbose", "/livez?exclude=serializable_read&verbose", "/livez/serializable_read"),
    *("/livez?exclude=NOSPACE&serializable=true", "/readyz?verbose", "/readyz/non_learner?verbose"),
    "/readyz?exclude=linearizable_read&exclude=non_learner&verbose",
    *(f"/readyz/{check}" for check in READY_CHECKS),
)
ONLY_STATUS = ("/livez", "/readyz", "/livez/non_learner", "/readyz/nothing")


@pytest.fixture(autouse=True)
def _reported_etcd(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(raft_etcd, "ETCD", installed(REPORTED_ETCD))


class ProbedEtcd(EtcdGroup):
    """As kubeadm runs etcd: the probes have a port of their own, which answers without a majority."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, 3, (f"--quota-backend-bytes={QUOTA_BYTES}",))
        self.probes = {number: f"http://{free_addresses(1)[0]}" for number in self.peers}

    def _command(self, number: int) -> list[str]:
        return [*super()._command(number), f"--listen-metrics-urls={self.probes[number]}"]


def probe(url: str, path: str) -> tuple[int, Any]:
    try:
        answer = httpx.get(url + path, timeout=8)
    except httpx.ReadTimeout:
        # Without a majority, etcd's linearizable check waits as long as its client.
        return 0, None
    if path in ONLY_STATUS:
        return answer.status_code, None
    if path.startswith("/health"):
        return answer.status_code, answer.json()
    # etcd runs its checks in any order, and each store has its own words for a failure.
    return answer.status_code, sorted(re.sub("failed: .*", "failed", answer.text).split("\n"))


def probe_all(url: str) -> dict[str, Any]:
    return {path: probe(url, path) for path in (*PROBES, *ONLY_STATUS)}


def wait_for_reason(url: str, reason: str) -> None:
    def has_reason() -> bool:
        with suppress(httpx.TransportError):
            return bool(httpx.get(f"{url}/health", timeout=30).json()["reason"] == reason)
        return False

    wait_for(f"the reason {reason!r}", has_reason)


def go_through_bad_days(group: LocalGroup, url: str) -> dict[str, Any]:
    """What node 1's probes at `url` say in each state."""
    seen: dict[str, Any] = {}
    wait_for_reason(url, "RAFT NO LEADER")
    seen["founding"] = {path: probe(url, path) for path in ("/health?serializable=true", "/livez?verbose")}
    group.start(2)
    group.start(3)
    wait_for_reason(url, "")
    seen["healthy"] = probe_all(url)
    group.kill(2)
    group.kill(3)
    wait_for_reason(url, "RAFT NO LEADER")
    seen["alone"] = probe_all(url)
    group.kill(1)
    group.start(1)
    wait_for_reason(url, "RAFT NO LEADER")
    wait_for("the node's own copy", lambda: httpx.get(f"{url}/readyz/serializable_read").is_success)
    seen["restarted alone"] = probe_all(url)
    group.start(2)
    wait_for_reason(url, "")
    for number in range(1000, 1040):
        httpx.post(f"{group.urls[1]}/v3/kv/put", json={"key": str(number), "value": "x" * 400_000}, timeout=30)
    status_url = f"{group.urls[1]}/v3/maintenance/status"
    wait_for("the alarm", lambda: "errors" in httpx.post(status_url, json={}).json())
    # A full store fails etcd's /health, and not ours.
    compared = [path for path in (*PROBES, *ONLY_STATUS) if "NOSPACE" in path or not path.startswith("/health")]
    seen["full"] = {path: probe(url, path) for path in compared}
    status = httpx.post(status_url, json={}).json()
    seen["errors"] = {"status": {re.sub(r"\d+", "ID", error) for error in status["errors"]}}
    seen["version"] = {"/version": httpx.get(f"{group.urls[1]}/version").json(), "status": status["version"]}
    return {f"{state}: {path}": answer for state, answers in seen.items() for path, answer in answers.items()}


@pytest.mark.chaos
@pytest.mark.timeout(300)
def test_probes_answer_as_etcds_do(tmp_path_factory: Any) -> None:
    etcd = ProbedEtcd(tmp_path_factory.mktemp("etcd"))
    ours = LocalGroup(tmp_path_factory.mktemp("ours"), 3, (*ETCD_TIMING, f"--quota-bytes={QUOTA_BYTES}"))
    try:
        etcd.start(1)
        expected = go_through_bad_days(etcd, etcd.probes[1])
        ours.start(1)
        found = go_through_bad_days(ours, ours.urls[1])
    finally:
        etcd.__exit__()
        ours.__exit__()
    assert expected["alone: /health?serializable=true"] == (200, {"health": "true", "reason": ""})
    assert found == expected


class ReportedJudge(Judge):
    """For a transaction with a wrong revision and a wrong put, 3.5 names the put. 3.7 and ours name the first."""

    def same(self, path: str, body: Any) -> Any:
        try:
            return super().same(path, body)
        except AssertionError:
            expected = ask(self._etcd, path, body)[1]
            found = ask(self._ours(), path, body)[1]
            is_wrong_put = expected.get("message", "").endswith(" not found")
            if path.endswith("/txn") and is_wrong_put and "required revision" in found.get("message", ""):
                return expected
            raise


@pytest.mark.parametrize("seed", [1, 2])
def test_random_requests_get_etcds_answers(tmp_path: Path, seed: int) -> None:
    with both_stores(tmp_path, 1) as (etcd, ours):
        judge = ReportedJudge(etcd, lambda: ours.urls[1], seed)
        judge.run(1000)
    assert judge.seen["events in JsonStream"]
    assert judge.seen["events in GrpcStream"]
