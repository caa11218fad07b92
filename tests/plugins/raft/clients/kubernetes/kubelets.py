"""Plays the kubelets of nodes that exist only as objects. No container runs."""

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from typing import Any, Final

import httpx

NODES: Final = ("worker-1", "worker-2", "worker-3")
PODS: Final = "/api/v1/namespaces/default/pods"
MERGE: Final = {"content-type": "application/merge-patch+json"}
_LEASES: Final = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
_RENEWAL_S: Final = 5.0
_PAUSE_S: Final = 0.2


@contextmanager
def kubelets(api: httpx.Client) -> Iterator[None]:
    """Register the nodes. Until the block ends, renew their leases, and start and remove their pods."""
    for name in NODES:
        room = {"cpu": "8", "memory": "8Gi", "pods": "100"}
        status = {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
        api.post("/api/v1/nodes", json={"metadata": {"name": name}, "status": status}).raise_for_status()
        api.post(_LEASES, json={"metadata": {"name": name}, "spec": {"holderIdentity": name}}).raise_for_status()
    ending = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        work = pool.submit(_run, api, ending)
        try:
            yield
        finally:
            ending.set()
        work.result()


def _run(api: httpx.Client, ending: threading.Event) -> None:
    """The next round repeats a request that failed."""
    renew_at = 0.0
    while not ending.wait(_PAUSE_S):
        with suppress(httpx.HTTPError):
            if time.monotonic() >= renew_at:
                _renew_leases(api)
                renew_at = time.monotonic() + _RENEWAL_S
            for pod in api.get(PODS).raise_for_status().json()["items"]:
                _tend(api, pod)


def _renew_leases(api: httpx.Client) -> None:
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    for name in NODES:
        api.patch(f"{_LEASES}/{name}", json={"spec": {"renewTime": now}}, headers=MERGE).raise_for_status()


def _tend(api: httpx.Client, pod: dict[str, Any]) -> None:
    path = f"{PODS}/{pod['metadata']['name']}"
    if "deletionTimestamp" in pod["metadata"]:
        api.delete(path, params={"gracePeriodSeconds": 0})
    elif "nodeName" in pod["spec"] and pod["status"]["phase"] == "Pending":
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        api.patch(f"{path}/status", json={"status": status}, headers=MERGE)
