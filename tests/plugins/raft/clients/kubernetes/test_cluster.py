"""kubeadm's control plane on three nodes that require client certificates."""

import base64
import json
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, Final

import httpx
import pytest

from benchmarks.raft_etcd import ETCD_TIMING
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.kubernetes.controllers import CONTROLLERS, OPTIONS, Loss, Witness, leads
from tests.plugins.raft.clients.kubernetes.kit import START_S, answers, wait_for_apiserver
from tests.plugins.raft.clients.kubernetes.kubelets import MERGE, NODES, PODS, kubelets
from tests.plugins.raft.clients.kubernetes.machine import Machine
from tests.waiting import PATIENCE_S, wait_until

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]

DEPLOYMENTS: Final = "/apis/apps/v1/namespaces/default/deployments"
REPLICAS: Final = 9


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Machine]:
    with closing(Machine(tmp_path / "machine", 1, {})) as machine:
        machine.make_certificates()
        yield machine


@pytest.fixture
def group(machine: Machine, tmp_path: Path) -> Iterator[LocalGroup]:
    """The store, which is also the external etcd in the machine's configuration and manifests."""
    etcd = machine.pki / "etcd"
    options = [f"--http-cert={etcd}/server.crt", f"--http-key={etcd}/server.key", f"--http-client-ca={etcd}/ca.crt"]
    options += [f"--tls-cert={etcd}/peer.crt", f"--tls-key={etcd}/peer.key", f"--tls-ca={etcd}/ca.crt"]
    with LocalGroup(tmp_path, 3, (*options, *ETCD_TIMING), trust=machine.store_trust()) as group:
        group.leader(PATIENCE_S)
        for number, address in group.http.items():
            machine.addresses[f"10.0.0.{number}:8101"] = str(address)
        external = {
            "endpoints": list(group.urls.values()),
            "caFile": f"{etcd}/ca.crt",
            "certFile": f"{machine.pki}/apiserver-etcd-client.crt",
            "keyFile": f"{machine.pki}/apiserver-etcd-client.key",
        }
        machine.cluster["etcd"] = {"external": external}
        machine.write("control-plane all", "--dry-run")
        yield group
    assert not [number for number in group.peers if "Traceback" in group.log(number).read_text()]


@pytest.fixture
def api(machine: Machine) -> Iterator[httpx.Client]:
    with machine.api() as client:
        yield client


@pytest.mark.usefixtures("group")
def test_kubeadms_preflight_accepts_the_store_only_with_a_certificate(machine: Machine) -> None:
    assert machine.preflight_findings() == []
    external = machine.cluster["etcd"]["external"]
    del external["certFile"], external["keyFile"]
    external["endpoints"] = external["endpoints"][:1]
    [finding] = machine.preflight_findings()
    assert finding.startswith("[ERROR ExternalEtcdVersion]: Get ")


def test_only_a_certificate_of_etcds_authority_reads_a_secret(
    machine: Machine, group: LocalGroup, api: httpx.Client
) -> None:
    machine.start("kube-apiserver")
    wait_for_apiserver(api)
    secret = {"metadata": {"name": "door"}, "stringData": {"word": "open-sesame"}}
    api.post("/api/v1/namespaces/default/secrets", json=secret).raise_for_status()
    key = "/registry/secrets/default/door"

    def by_grpc(url: str, client: str | None) -> bytes:
        return subprocess.run([*machine.etcdctl(url, client), "get", key], capture_output=True, check=False).stdout

    def by_json(url: str, client: str | None) -> bytes:
        request = {"key": base64.b64encode(key.encode()).decode()}
        with httpx.Client(verify=machine.store_trust(client), timeout=PATIENCE_S, trust_env=False) as http:
            try:
                answer = http.post(f"{url}/v3/kv/range", json=request)
            except httpx.TransportError:
                return b""
        return base64.b64decode(answer.json()["kvs"][0]["value"])

    # The cluster's own authority signed the third certificate, as it does for every kubelet and user.
    clients = {"apiserver-etcd-client": True, None: False, "apiserver-kubelet-client": False}
    for read in (by_grpc, by_json):
        for client, may_read in clients.items():
            assert (b"open-sesame" in read(group.urls[1], client)) == may_read, (read.__name__, client)


def test_kubectl_prints_no_blank_event_when_kubernetes_compacts(
    machine: Machine, group: LocalGroup, api: httpx.Client
) -> None:
    """kube-apiserver has no cache for events, so kubectl sees what the store sends."""
    machine.start("kube-apiserver", "--etcd-compaction-interval=3s", "--vmodule=compact=4")
    wait_for_apiserver(api)
    printed = machine.root / "events"

    def announce(name: str) -> None:
        event = {"metadata": {"name": name}, "involvedObject": {"namespace": "default", "kind": "Pod", "name": name}}
        api.post("/api/v1/namespaces/default/events", json=event).raise_for_status()
        wait_until(lambda: f"pod/{name}" in printed.read_text(), f"kubectl to print {name}")

    def compactions() -> int:
        return machine.log("kube-apiserver").read_text().count("compacted rev")

    with (
        printed.open("w") as file,
        subprocess.Popen(machine.kubectl("get", "events", "-w", "--no-headers"), stdout=file, env={}) as kubectl,
    ):
        try:
            announce("first")
            before = compactions()
            # These take longer than the store's 10 s between progress notifications.
            wait_until(lambda: compactions() >= before + 5, "five compactions", interval_s=0.5)
            announce("last")
        finally:
            kubectl.kill()
    # kube-apiserver warns of its own service if it checks that service's address while it is still allocating it.
    lines = [line for line in printed.read_text().splitlines() if "service/kubernetes" not in line]
    assert [line.split()[-1:] for line in lines] == [["pod/first"], ["pod/last"]]


class Rollouts:
    """One Deployment, whose pods are replaced one at a time."""

    def __init__(self, api: httpx.Client) -> None:
        self._api = api
        self._version = 0
        labels = {"app": "web"}
        spec = {
            "replicas": REPLICAS,
            "selector": {"matchLabels": labels},
            "strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}},
            "template": {"metadata": {"labels": labels}, "spec": self._pod()},
        }
        api.post(DEPLOYMENTS, json={"metadata": {"name": "web"}, "spec": spec}).raise_for_status()

    def _pod(self) -> dict[str, Any]:
        return {"containers": [{"name": "web", "image": f"web:{self._version}"}]}

    def _images(self) -> list[str]:
        return [pod["spec"]["containers"][0]["image"] for pod in self._api.get(PODS).json().get("items", ())]

    def begin(self) -> None:
        """Return while there are old and new pods."""
        self._version += 1
        change = {"spec": {"template": {"spec": self._pod()}}}
        self._api.patch(f"{DEPLOYMENTS}/web", json=change, headers=MERGE).raise_for_status()
        wait_until(lambda: len(set(self._images())) == 2, "the first new pod", interval_s=0.1)

    def finish(self) -> None:
        def is_done() -> bool:
            status = self._api.get(f"{DEPLOYMENTS}/web").json().get("status")
            is_available = isinstance(status, dict) and status.get("availableReplicas") == REPLICAS
            return is_available and self._images() == [f"web:{self._version}"] * REPLICAS

        wait_until(is_done, f"the rollout of version {self._version}", START_S, interval_s=0.5)


def start_controllers(machine: Machine) -> None:
    for name in CONTROLLERS:
        machine.start(name, *OPTIONS)
    for name in CONTROLLERS:
        wait_until(lambda name=name: leads(machine, name), f"{name} to lead", START_S, interval_s=0.5)


def start_node(machine: Machine, group: LocalGroup, number: int) -> None:
    group.start(number)
    with httpx.Client(verify=machine.store_trust(), trust_env=False) as http:
        wait_until(lambda: answers(http, f"{group.urls[number]}/readyz"), f"node {number}", interval_s=0.2)


def test_no_controller_loses_its_lease_or_a_watch_through_restarts_and_kills(
    machine: Machine, group: LocalGroup, api: httpx.Client
) -> None:
    machine.start("kube-apiserver")
    wait_for_apiserver(api)
    start_controllers(machine)
    with kubelets(api):
        rollouts = Rollouts(api)
        rollouts.finish()
        # The garbage collector is the last to start watches.
        log = machine.log("kube-controller-manager")
        wait_until(lambda: "Proceeding to collect garbage" in log.read_text(), "the garbage collector")
        witness = Witness(machine, api)

        def amid_a_rollout(end: Callable[[int], object], number: int) -> None:
            rollouts.begin()
            end(number)
            group.leader(PATIENCE_S)
            start_node(machine, group, number)
            rollouts.finish()
            assert witness.losses() == [], f"after {end.__name__} of node {number}"

        for number in group.peers:
            amid_a_rollout(group.stop, number)
        for _ in range(3):
            amid_a_rollout(group.kill, group.leader(PATIENCE_S))
        assert {pod["spec"]["nodeName"] for pod in api.get(PODS).json()["items"]} == set(NODES)

    # The witness must also notice real losses, from each of its sources.
    lose_watches(machine, group, witness)
    lose_leases(machine, group, witness, api)


def lose_watches(machine: Machine, group: LocalGroup, witness: Witness) -> None:
    """A quiet watch cannot resume after a compaction at the latest revision, on etcd as well."""
    for number in group.peers:
        etcdctl = [*machine.etcdctl(group.urls[number]), "--command-timeout=60s"]
        written = json.loads(subprocess.check_output([*etcdctl, "put", "newer", "than all", "-w", "json"]))
        subprocess.run([*etcdctl, "compact", str(written["header"]["revision"])], check=True)
        group.stop(number)
        start_node(machine, group, number)
    expected = {("kube-apiserver", "watch", "metrics"), *((name, "watch", "log") for name in CONTROLLERS)}
    wait_until(lambda: kinds(witness.losses()) == expected, "the lost watches", interval_s=1)


def lose_leases(machine: Machine, group: LocalGroup, witness: Witness, api: httpx.Client) -> None:
    """Without a majority, each controller gives up its lease and ends."""
    group.kill(1)
    group.kill(2)
    for name in CONTROLLERS:
        machine.programs[name].wait(PATIENCE_S)
    group.start(1)
    start_node(machine, group, 2)
    wait_for_apiserver(api)
    noticed = kinds(witness.losses())
    start_controllers(machine)
    noticed |= kinds(witness.losses())
    assert noticed >= {(name, "lease", source) for name in CONTROLLERS for source in ("log", "metrics", "object")}


def kinds(losses: list[Loss]) -> set[tuple[str, str, str]]:
    return {(loss.program, loss.what, loss.source) for loss in losses}
