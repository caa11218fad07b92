"""The metrics that etcd's standard alerts use, with etcd's names, labels and units."""

from collections.abc import Iterable, Sequence
from itertools import accumulate
from typing import TYPE_CHECKING, Final

from host.api import Durations
from plugins.raft.process import prometheus
from plugins.raft.process.etcd.errors import CODE_NAMES
from plugins.raft.process.etcd.schema import METHODS
from plugins.raft.process.etcd.service import Service
from quartet_raft.network.round_trips import RoundTrips
from quartet_raft.replica import Replica

if TYPE_CHECKING:
    from prometheus_client.core import Metric

_CALL_LABELS: Final = ("grpc_type", "grpc_service", "grpc_method")
_DUPLEX: Final = ("watch", "lease/keepalive")
_UNTIMED: Final = ("lock/lock", "election/campaign")
"""These calls wait for other clients, so their durations would raise the alert for slow calls on a healthy node."""


class EtcdMetrics:
    """Reads a running node when Prometheus asks. `run` first."""

    def __init__(self, replica: Replica, service: Service) -> None:
        assert replica.runner is not None
        assert replica.transport is not None
        assert replica.health is not None
        self._storage = replica.runner.storage
        self._transport = replica.transport
        self._health = replica.health
        self._service = service
        self._round_trips = RoundTrips(replica.transport, replica.options)

    async def run(self) -> None:
        """Measure the round trips to the peers until cancelled."""
        await self._round_trips.run()

    def collect(self) -> Iterable["Metric"]:
        """Provide the metrics for the registry."""
        yield from self._of_node()
        yield from self._of_peers()
        yield from self._of_calls()

    def _of_node(self) -> Iterable["Metric"]:
        client = self._service.client
        has_leader = int(self._service.member.has_leader)
        yield prometheus.GaugeMetricFamily("etcd_server_has_leader", "1 while the node knows a leader", has_leader)
        yield prometheus.CounterMetricFamily(
            "etcd_server_leader_changes_seen", "Leaders seen", self._health.leader_changes
        )
        text = "Writes of etcd's API that got no result from the log"
        yield prometheus.CounterMetricFamily("etcd_server_proposals_failed", text, client.failed_writes)
        text = "The size at which the store refuses writes"
        yield prometheus.GaugeMetricFamily("etcd_server_quota_backend_bytes", text, client.store.limits.quota_bytes)
        text = "The size of the store, as the quota counts it"
        yield prometheus.GaugeMetricFamily("etcd_mvcc_db_total_size_in_bytes", text, client.store.size_bytes)
        text = "The same size, because the quota counts no free space"
        yield prometheus.GaugeMetricFamily("etcd_mvcc_db_total_size_in_use_in_bytes", text, client.store.size_bytes)
        text = "Time to write and fsync one batch of the log"
        fsyncs = prometheus.HistogramMetricFamily("etcd_disk_wal_fsync_duration_seconds", text, labels=[])
        _add_durations(fsyncs, [], self._storage.sync_durations)
        yield fsyncs

    def _of_peers(self) -> Iterable["Metric"]:
        text = "Messages to a peer that could not be sent"
        failures = prometheus.CounterMetricFamily("etcd_network_peer_sent_failures", text, labels=["To"])
        text = "Smoothed time for a message to a peer and back"
        round_trips = prometheus.HistogramMetricFamily("etcd_network_peer_round_trip_time_seconds", text, labels=["To"])
        for number in self._transport.numbers:
            # etcdctl and etcd's labels write a member's id in hexadecimal.
            labels = [f"{number:x}"]
            failures.add_metric(labels, self._transport.lost_to[number])
            if number in self._round_trips.durations:
                _add_durations(round_trips, labels, self._round_trips.durations[number])
        yield failures
        yield round_trips

    def _of_calls(self) -> Iterable["Metric"]:
        text = "gRPC calls that have ended, by their status"
        handled = prometheus.CounterMetricFamily("grpc_server_handled", text, labels=[*_CALL_LABELS, "grpc_code"])
        text = "Time from the start of a gRPC call to its end"
        handling = prometheus.HistogramMetricFamily("grpc_server_handling_seconds", text, labels=_CALL_LABELS)
        for path, meter in self._service.meters.items():
            name = METHODS[path][0]
            _, service, method = path.split("/")
            labels = [self._type_of(name), service, method]
            count = sum(meter.durations.counts)
            handled.add_metric([*labels, "OK"], count - meter.failures.total())
            for code, failures in meter.failures.items():
                handled.add_metric([*labels, CODE_NAMES[code]], failures)
            if count and name not in _UNTIMED:
                _add_durations(handling, labels, meter.durations)
        yield handled
        yield handling

    def _type_of(self, name: str) -> str:
        if name in _DUPLEX:
            return "bidi_stream"
        return "server_stream" if self._service.calls[name].is_stream else "unary"


def _add_durations(histogram: "prometheus.HistogramMetricFamily", labels: Sequence[str], durations: Durations) -> None:
    bounds = [*map(prometheus.floatToGoString, durations.bounds_s), "+Inf"]
    buckets = list(zip(bounds, accumulate(durations.counts), strict=True))
    histogram.add_metric(labels, buckets, durations.sum_s)
