"""promtool runs etcd's own alerts on the metrics of a real group, and those metrics have the form of etcd's."""

import json
import re
import subprocess
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx
import pytest
from prometheus_client.parser import text_string_to_metric_families

from benchmarks import raft_etcd
from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import installed
from tests.plugins.raft.clients.operators_tools import ALERTS, PROMTOOL, REPORTED_ETCD
from tests.plugins.raft.clients.stores import wait_for
from tests.plugins.raft.etcd.grpc_kit import Client, connected, grpc

pytestmark = [pytest.mark.slow, pytest.mark.chaos]

MINUTES = 25
"""Each scrape stands for a minute, because an alert waits for up to 20."""
QUOTA_BYTES = 1_000_000
WITHOUT_MEANING = {"etcd_disk_backend_commit_duration_seconds_bucket"}
TIMED_ALERTS = ".*Slow|.*Durations"
"""These depend on the load of the machine."""
ROUND_TRIPS = "etcd_network_peer_round_trip_time_seconds_bucket"


def scrape(url: str) -> str:
    with suppress(httpx.TransportError):
        return httpx.get(f"{url}/metrics", timeout=30).raise_for_status().text
    return ""


def samples_in(text: str) -> Iterable[Any]:
    return (sample for family in text_string_to_metric_families(text) for sample in family.samples)


def put(client: Client, key: bytes = b"key", value: bytes = b"") -> None:
    with suppress(grpc.RpcError):
        list(client.start("Put", key=key, value=value).call)


def record(group: LocalGroup, work: Callable[[], None]) -> list[dict[str, str]]:
    """Scrape all members as Prometheus does, and return the series in the form of promtool's tests."""
    series: dict[str, list[str]] = {}
    for minute in range(MINUTES):
        work()
        time.sleep(0.2)
        for number, url in group.urls.items():
            target = f'job="etcd",instance="{number}"'
            text = scrape(url)
            values = {f"up{{{target}}}": float(bool(text))}
            for sample in samples_in(text):
                labels = "".join(f',{name}="{value}"' for name, value in sample.labels.items())
                values[f"{sample.name}{{{target}{labels}}}"] = sample.value
            for name, value in values.items():
                series.setdefault(name, ["_"] * MINUTES)[minute] = f"{value:f}"
    return [{"series": name, "values": " ".join(values)} for name, values in series.items()]


def check_firing(folder: Path, series: list[dict[str, str]], *alerts: str) -> None:
    """Assert that exactly these alerts fire at the end."""
    query = f'group by (alertname) (ALERTS{{alertstate="firing",alertname!~"{TIMED_ALERTS}"}})'
    expected = [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts]
    check = {"expr": query, "eval_time": f"{MINUTES - 1}m", "exp_samples": expected}
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [check]}
    (folder / "test.json").write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": [test]}))
    subprocess.run([PROMTOOL, "test", "rules", folder / "test.json"], check=True)


def test_etcds_alerts_fire_only_when_something_is_wrong(tmp_path: Path) -> None:
    installed(PROMTOOL)
    installed(ALERTS)
    with LocalGroup(tmp_path, 3, (*ETCD_TIMING, f"--quota-bytes={QUOTA_BYTES}")) as group:
        last = group.leader()
        url = group.urls[last]
        with connected(url) as client:
            put(client)
            check_firing(tmp_path, record(group, lambda: put(client)))
            wait_for("a round trip", lambda: ROUND_TRIPS in scrape(url))
            subprocess.run([PROMTOOL, "check", "metrics"], input=scrape(url), text=True, check=True)

            put(client, b"large", bytes(QUOTA_BYTES * 97 // 100))
            check_firing(tmp_path, record(group, lambda: put(client)), "etcdDatabaseQuotaLowSpace")
            put(client, b"large")

            first, second = set(group.peers) - {last}
            group.kill(first)
            # This alert looks at the lost messages only where `up` is missing.
            without_up = [one for one in record(group, lambda: None) if not one["series"].startswith("up{")]
            check_firing(tmp_path, without_up, "etcdMembersDown")

            group.kill(second)
            wait_for("the leader to step down", lambda: "\netcd_server_has_leader 0" in scrape(url))
            client.metadata = [("hasleader", "true")]
            series = record(group, lambda: put(client))
    alerts = ("etcdNoLeader", "etcdInsufficientMembers", "etcdMembersDown", "etcdHighNumberOfFailedGRPCRequests")
    check_firing(tmp_path, series, *alerts)


def forms_of_metrics(group: LocalGroup, names: set[str]) -> set[tuple[Any, ...]]:
    """Each series after a put and a refused put, without its value and its peer."""
    url = group.urls[group.leader()]
    with connected(url) as client:
        put(client)
        put(client, key=b"")
    wait_for("a round trip", lambda: ROUND_TRIPS in scrape(url))
    group.kill(group.leader() % 3 + 1)
    wait_for("a lost message", lambda: "\netcd_network_peer_sent_failures_total{" in scrape(url))
    forms = set()
    for sample in samples_in(scrape(url)):
        labels = sample.labels
        is_unused = labels.get("grpc_method", "Put") != "Put" or ("grpc_code" in labels and not sample.value)
        if sample.name in names and not is_unused:
            named = sorted((name, value) for name, value in labels.items() if name not in ("To", "le"))
            forms.add((sample.name, *named, "To" in labels, float(labels.get("le", 0))))
    return forms


def test_metrics_of_the_alerts_have_etcds_labels_and_buckets(tmp_path_factory: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(raft_etcd, "ETCD", installed(REPORTED_ETCD))
    rules = json.loads(installed(ALERTS).read_text())["groups"][0]["rules"]
    names = {name for rule in rules for name in re.findall(r"(\w+)\{", rule["expr"])} - {"up"} - WITHOUT_MEANING
    with EtcdGroup(tmp_path_factory.mktemp("etcd"), 3, ("--metrics=extensive",)) as etcd:
        expected = forms_of_metrics(etcd, names)
    with LocalGroup(tmp_path_factory.mktemp("ours"), 3, ETCD_TIMING) as ours:
        found = forms_of_metrics(ours, names)
    assert {form[0] for form in found} == names
    assert found == expected
