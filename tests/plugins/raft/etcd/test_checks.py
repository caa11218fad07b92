"""etcd's probes on running nodes. `clients/test_reported_version.py` compares them with real etcd."""

from pathlib import Path
from typing import Any

import pytest

from plugins.raft.process.client_port import ClientPort
from quartet_raft.core.store import Limits
from quartet_raft.health import Health
from tests.plugins.raft.etcd.served import Served, b64, served

pytestmark = pytest.mark.trio

LIVENESS = ("/health?serializable=true", "/health?exclude=NOSPACE&serializable=true", "/livez/serializable_read")


async def statuses(group: Served, *paths: str) -> list[int]:
    return [(await group.client.get(group.url(path))).status_code for path in paths]


async def test_liveness_needs_neither_a_majority_nor_a_login(tmp_path: Path) -> None:
    async with served(tmp_path, 2, ClientPort(users={b"ann": b"secret"}), started=1) as group:
        assert await statuses(group, *LIVENESS, "/health") == [200, 200, 200, 503]
        await group.start(2)
        await group.ready(1)
        await group.stop(2)
        assert await statuses(group, *LIVENESS, "/health?serializable=false") == [200, 200, 200, 503]
        assert await statuses(group, "/readyz?exclude=linearizable_read", "/readyz/non_learner") == [200, 200]
        answer = await group.client.get(group.url("/readyz?verbose"))
        assert (answer.status_code, answer.text.count("[+]")) == (503, 3)
        assert "[-]linearizable_read failed: " in answer.text
        await group.stop(1)
        await group.start(1)
        assert await statuses(group, *LIVENESS, "/health") == [200, 200, 200, 503]


async def test_a_node_that_reads_but_cannot_commit_is_only_alive(tmp_path: Path, monkeypatch: Any) -> None:
    async with served(tmp_path) as group:
        monkeypatch.setattr(Health, "_find_problem", lambda health: "its disk hangs")
        group.nodes[1].health.poll()
        assert (await group.client.get(group.url("/health"))).json() == {"health": "false", "reason": "its disk hangs"}
        assert await statuses(group, *LIVENESS) == [200, 200, 200]


async def test_a_full_store_stays_healthy_and_shows_its_alarm_in_the_status(tmp_path: Path) -> None:
    async with served(tmp_path, limits=Limits(quota_bytes=100_000)) as group:
        await group.put("large", "x" * 95_000)
        assert await statuses(group, "/health", "/health?exclude=NOSPACE", "/livez", "/readyz") == [200] * 4
        assert (await group.ask("maintenance/status", {}))[1]["errors"] == ["memberID:1 alarm:NOSPACE "]
        await group.ask("kv/deleterange", {"key": b64("large")})
        assert "errors" not in (await group.ask("maintenance/status", {}))[1]


async def test_a_probe_ignores_and_names_what_it_does_not_understand(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        for path, ignored in (
            ("/health?serializable=ture", "serializable"),
            ("/health?serializable=true&serializable=false", "serializable"),
            ("/health?exclude=NOSPACE,CORRUPT", "exclude"),
            ("/health?exclude=%ff&serialisable=true", "exclude, serialisable"),
            ("/health?exclude=NOSPACE&serializable=true", None),
            ("/livez?exclude=etcd", "exclude"),
            ("/livez?verbose=very", "verbose"),
            ("/livez?" + "a=1&" * 200, "a"),
            ("/readyz?exclude=shutdown&exclude=non_learner&verbose", "exclude"),
            ("/readyz?%ff", "%EF%BF%BD"),
            ("/readyz/non_learner?exclude=non_learner", "exclude"),
        ):
            answer = await group.client.get(group.url(path))
            assert (answer.status_code, answer.headers.get("x-quartet-ignored")) == (200, ignored), path
        assert await statuses(group, "/metrics?%ff", "/status?%ff", "/version?%ff") == [200] * 3
        answer = await group.client.get(group.url("/livez/non_learner"))
        assert (answer.status_code, "non_learner" in answer.text) == (404, True)


async def test_a_node_that_waits_for_its_group_lists_its_checks_and_shows_no_leader(tmp_path: Path) -> None:
    async with served(tmp_path, 2, started=1) as group:
        metrics = await group.client.get(group.url("/metrics"))
        assert metrics.status_code == 200
        assert {"etcd_server_has_leader 0.0", "quartet_raft_has_leader 0.0"} <= set(metrics.text.splitlines())
        listed = await group.client.get(group.url("/readyz?verbose"))
        assert (listed.status_code, listed.text.count("[-]")) == (503, 3)
        assert listed.text.startswith("[+]data_corruption ok\n")
        single = await group.client.get(group.url("/readyz/linearizable_read"))
        assert single.text.startswith("[-]linearizable_read failed: node 1 has not started yet")
        assert (await group.client.get(group.url("/readyz"))).json()["type"].endswith("starting")
        for path in ("/readyz?deep", "/readyz?exclude=linearizable_read&deep", "/health?serializable=ture"):
            answer = await group.client.get(group.url(path))
            assert (answer.status_code, "x-quartet-ignored" in answer.headers) == (503, True), path
        assert await statuses(group, "/livez?exclude=etcd", "/readyz/nothing") == [200, 404]
