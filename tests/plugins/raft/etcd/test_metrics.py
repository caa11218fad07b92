"""etcd's metrics count what happens on running nodes. `clients/test_alerts.py` runs etcd's alerts on them."""

import sys
from pathlib import Path

import pytest
import trio
from prometheus_client.parser import text_string_to_metric_families

from host.api import Durations
from quartet_raft.network import round_trips
from tests.plugins.raft.etcd.grpc_kit import connected
from tests.plugins.raft.etcd.served import Served, served

pytestmark = pytest.mark.trio


async def value_of(group: Served, name: str, **labels: str) -> float:
    """The sum of node 1's series that have these labels."""
    families = text_string_to_metric_families((await group.client.get(group.url("/metrics"))).text)
    samples = [sample for family in families for sample in family.samples]
    return sum(one.value for one in samples if one.name == name and labels.items() <= one.labels.items())


async def until_positive(group: Served, name: str, **labels: str) -> None:
    while not await value_of(group, name, **labels):  # noqa: ASYNC110
        await trio.sleep(0.02)


@pytest.mark.parametrize("size_bytes", [1, 100_000], ids=["without a task", "in a task"])
async def test_each_grpc_call_counts_once_under_its_status(tmp_path: Path, size_bytes: int) -> None:
    async with served(tmp_path) as group:
        fsyncs = await value_of(group, "etcd_disk_wal_fsync_duration_seconds_count")
        with connected(group.url("/").rstrip("/")) as client:
            for key in (b"a", b"b", b""):
                await client.ask("Put", key=key, value=bytes(size_bytes))
            await client.ask("Range", key=b"a")
            await client.ask("/etcdserverpb.KV/Invented")
            watch = client.start("Watch", create_request={"key": b"a"})
            await watch.next()
            watch.call.cancel()
            await until_positive(group, "grpc_server_handled_total", grpc_type="bidi_stream", grpc_code="Canceled")
        put = {"grpc_type": "unary", "grpc_service": "etcdserverpb.KV", "grpc_method": "Put"}
        assert await value_of(group, "grpc_server_handled_total", **put, grpc_code="OK") == 2
        assert await value_of(group, "grpc_server_handled_total", **put, grpc_code="InvalidArgument") == 1
        assert await value_of(group, "grpc_server_handled_total") == 5
        assert await value_of(group, "grpc_server_handling_seconds_count", **put) == 3
        assert await value_of(group, "grpc_server_handling_seconds_sum", **put) > 0
        assert await value_of(group, "etcd_disk_wal_fsync_duration_seconds_count") >= fsyncs + 2
        assert await value_of(group, "etcd_server_proposals_failed_total") == 0


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has /proc")
@pytest.mark.parametrize("size", [1, 3], ids=["running", "starting"])
async def test_a_node_gives_the_memory_of_its_process(tmp_path: Path, size: int) -> None:
    async with served(tmp_path, size, started=1) as group:
        assert await value_of(group, "process_resident_memory_bytes") > 1_000_000


async def test_a_wait_for_a_lock_is_not_a_slow_call(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        with connected(group.url("/").rstrip("/")) as client:
            lease = await client.ask("LeaseGrant", TTL=60)
            await client.ask("Lock", name=b"door", lease=lease.ID)
        await until_positive(group, "grpc_server_handled_total", grpc_method="Lock", grpc_code="OK")
        assert await value_of(group, "grpc_server_handling_seconds_count", grpc_method="Lock") == 0


@pytest.mark.slow
async def test_metrics_tell_of_a_lost_peer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(round_trips, "PAUSE_S", 0.05)
    async with served(tmp_path, 2, secret=b"0123456789abcdef") as group:
        await until_positive(group, "etcd_network_peer_round_trip_time_seconds_sum", To="2")
        assert await value_of(group, "etcd_server_has_leader") == 1
        assert await value_of(group, "etcd_server_leader_changes_seen_total") >= 1
        lost = await value_of(group, "etcd_network_peer_sent_failures_total", To="2")
        await group.stop(2)
        assert (await group.ask("kv/put", {"key": "YQ=="}))[0] == 503
        assert await value_of(group, "etcd_server_proposals_failed_total") == 1
        assert await value_of(group, "etcd_server_has_leader") == 0
        assert await value_of(group, "etcd_network_peer_sent_failures_total", To="2") > lost


async def test_a_duration_on_a_bound_counts_below_it() -> None:
    durations = Durations((1.0, 2.0))
    for duration_s in (0.5, 1.0, 1.5, 9.0):
        durations.add(duration_s)
    assert (durations.counts, durations.sum_s) == ([2, 1, 1], 12.0)
