"""`/metrics` of one node, for Prometheus."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from host.api import Request, Response, Router
from plugins.raft.process import prometheus
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.store import Store
from quartet_raft.health import Health
from quartet_raft.network.transport import TcpTransport
from quartet_raft.runner import NodeRunner

if TYPE_CHECKING:
    from prometheus_client.core import Metric
    from prometheus_client.registry import Collector

CONTENT_TYPE = b"text/plain; version=0.0.4; charset=utf-8"


class _Node:
    """Reads the node when Prometheus asks."""

    def __init__(self, runner: NodeRunner, store: Store, transport: TcpTransport, health: Health) -> None:
        self._health = health
        self._runner = runner
        self._store = store
        self._transport = transport

    def collect(self) -> Iterable["Metric"]:
        """Provide the metrics for the registry."""
        node, storage = self._runner.node, self._runner.storage
        gauges: dict[str, tuple[str, float]] = {
            "term": ("The term of the node", node.term),
            "is_leader": ("1 while the node leads", int(node.role is Role.LEADER)),
            "has_leader": ("1 while the node knows a leader", int(node.leader != 0)),
            "commit_index": ("The last entry known to be committed", node.commit_index),
            "applied_index": ("The last entry applied to the store", self._runner.machine.applied_index),
            "last_index": ("The last entry of the log", node.log.last_index),
            "durable_index": ("The last entry on the node's own disk", node.log.durable),
            "snapshot_index": ("The last entry in the newest snapshot", node.snapshot.index),
            "voters": ("Members with a vote", len(node.configuration.voters)),
            "learners": ("Members without a vote", len(node.configuration.learners)),
            "keys": ("Keys in the store", len(self._store)),
            "log_size_bytes": ("The size of the log in memory", self._runner.snapshots.log_bytes),
            "snapshot_size_bytes": ("The size of the newest snapshot", len(node.snapshot.data)),
            "store_size_bytes": ("The size of the store, as the quota counts it", self._store.size_bytes),
            "store_quota_bytes": ("The size at which the store refuses writes", self._store.limits.quota_bytes),
            "revision": ("The revision of the store", self._store.revision),
            "leases": ("Leases in the store", self._store.lease_count),
        }
        for name, (text, value) in gauges.items():
            yield prometheus.GaugeMetricFamily(f"quartet_raft_{name}", text, value)
        counters = {
            "fsyncs": ("Batches written to the log", storage.syncs),
            "fsync_seconds": ("Time spent on writing those batches", storage.sync_s),
            "lease_clock_seconds": ("The clock on which leases run", self._store.timers.clock_ms / 1000),
            "log_bytes": ("Bytes written to the log", storage.bytes_written),
            "messages_lost": ("Messages to peers that could not be sent", self._transport.lost),
            "snapshots_damaged": ("Snapshots that were replaced for their damage", len(self._runner.snapshots.damages)),
        }
        for name, (text, value) in counters.items():
            yield prometheus.CounterMetricFamily(f"quartet_raft_{name}", text, value)
        health = self._health
        text = "1 while the node cannot commit or catch up; /status says why"
        yield prometheus.GaugeMetricFamily("quartet_raft_is_stalled", text, int(bool(health.problem)))
        text = "For how long the disk has finished no write that waits"
        yield prometheus.GaugeMetricFamily("quartet_raft_disk_wait_seconds", text, health.disk_wait_s)
        text = "How long this leader's last advance of the lease clock took, rounded down to 0.1 s"
        yield prometheus.GaugeMetricFamily("quartet_raft_lease_commit_seconds", text, health.lease_commit_s)
        yield prometheus.CounterMetricFamily("quartet_raft_leader_changes", "Leaders seen", health.leader_changes)
        if (comparison := self._runner.comparison) is not None:
            text = "1 while the state of this node or another differs; /status says which"
            yield prometheus.GaugeMetricFamily("quartet_raft_state_differs", text, int(bool(comparison.differences())))
            text = "The entry at which this node's own state was found to differ, or 0"
            yield prometheus.GaugeMetricFamily(
                "quartet_raft_differs_at_index", text, comparison.differences().get(node.id, 0)
            )
            text = "The last entry at which a majority had this node's state"
            yield prometheus.GaugeMetricFamily("quartet_raft_agreed_index", text, comparison.agreed_index)
            text = "Time spent on hashing the state"
            yield prometheus.CounterMetricFamily("quartet_raft_hash_seconds", text, comparison.cost_total_s)
        connected = prometheus.GaugeMetricFamily(
            "quartet_raft_peer_connected", "1 while a peer can be reached", labels=["peer"]
        )
        for number, is_there in self._transport.connected().items():
            connected.add_metric([str(number)], int(is_there))
        yield connected
        behind = prometheus.GaugeMetricFamily(
            "quartet_raft_peer_behind", "Entries a peer lacks, as its leader knows", labels=["peer"]
        )
        for member, progress in node.progress.items():
            behind.add_metric([str(number_of(member))], max(0, node.log.last_index - progress.match))
        yield behind


class CertificateExpiries:
    """When the certificates in use expire. The metric has the name of the host's, so one alert covers both."""

    def __init__(self, of_peer_port: Mapping[Path, float]) -> None:
        self._of_peer_port = of_peer_port
        self.of_client_port: dict[Path, float] = {}

    def collect(self) -> Iterable["Metric"]:
        """Provide the metrics for the registry."""
        earliest = dict(self._of_peer_port)
        for file, expiry_s in self.of_client_port.items():
            # Both ports may use one file, and each loads it in its own time.
            earliest[file] = min(expiry_s, earliest.get(file, expiry_s))
        text = "The earliest expiry in a file of certificates that the node uses, in Unix time"
        expiry = prometheus.GaugeMetricFamily("quartet_certificate_expiry_timestamp_seconds", text, labels=["certfile"])
        for file, expiry_s in earliest.items():
            expiry.add_metric([str(file)], expiry_s)
        yield expiry


def add_metrics(
    router: Router,
    runner: NodeRunner,
    store: Store,
    transport: TcpTransport,
    health: Health,
    collectors: Sequence["Collector"],
) -> None:
    """Add `GET /metrics`, with the node's own metrics and those of `collectors`."""
    _add_route(router, [_Node(runner, store, transport, health), *collectors])


class _WaitingNode:
    """A node that does not run yet knows only that it has no leader."""

    def collect(self) -> Iterable["Metric"]:
        """Provide the metrics for the registry."""
        for name in ("quartet_raft_has_leader", "etcd_server_has_leader"):
            yield prometheus.GaugeMetricFamily(name, "1 while the node knows a leader", 0)


def add_waiting_metrics(router: Router, collectors: Sequence["Collector"]) -> None:
    """Add `GET /metrics` of a node that does not run yet, so that the alerts for a missing leader fire."""
    _add_route(router, [_WaitingNode(), *collectors])


def _add_route(router: Router, collectors: Sequence["Collector"]) -> None:
    @cache
    def registry() -> "prometheus.CollectorRegistry":
        made = prometheus.CollectorRegistry()
        # `etcdctl check datascale` reads `process_resident_memory_bytes`. These metrics need Linux's /proc.
        prometheus.ProcessCollector(registry=made)
        for collector in collectors:
            made.register(collector)
        return made

    @router.get("/metrics")
    async def metrics(request: Request) -> Response:
        return Response(200, prometheus.generate_latest(registry()), [(b"content-type", CONTENT_TYPE)])
