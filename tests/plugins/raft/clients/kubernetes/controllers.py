"""Finds out whether a controller has lost its lease or a watch, from what Kubernetes' own programs record."""

import re
from typing import Any, Final, NamedTuple

import httpx

from tests.plugins.raft.clients.kubernetes.machine import Machine

CONTROLLERS: Final = ("kube-controller-manager", "kube-scheduler")
OPTIONS: Final = ("--vmodule=reflector=4", "--authorization-always-allow-paths=/healthz,/metrics")
"""With these, a controller logs each list and each end of a watch, and shows its metrics."""
_LEASES: Final = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
_LOST_LEASE: Final = re.compile(r"failed to renew lease|leaderelection lost", re.IGNORECASE)
_LOST_WATCH: Final = re.compile(r"reflector\.go:\d+\] (?!\"Watch close\"|\"Forcing resync\")")
"""A controller ends each watch by itself after five to ten minutes, and resumes it. It then logs only "Watch close"."""
_CACHE_COUNTERS: Final = re.compile(
    r"^(apiserver_(?:watch_cache_initializations|terminated_watchers)_total\S*) (\S+)$", re.MULTILINE
)
"""When its watch of the store ends, kube-apiserver ends all watches of that resource and fills its cache anew."""


class Loss(NamedTuple):
    program: str
    what: str
    """Either lease or watch."""
    source: str
    """One of log, metrics and object."""
    evidence: str


class Witness:
    """Reports the losses since it was made. Make it once the controllers lead and have filled their caches."""

    def __init__(self, machine: Machine, api: httpx.Client) -> None:
        self._machine = machine
        self._api = api
        self._log_sizes = {name: machine.log(name).stat().st_size for name in CONTROLLERS}
        self._leases = {name: self._lease(name) for name in CONTROLLERS}
        self._counters = self._cache_counters()
        assert self._counters, "kube-apiserver has renamed its metrics"

    def losses(self) -> list[Loss]:
        """All of them. This needs a store that works."""
        found = self._logged_losses()
        for name in CONTROLLERS:
            if self._lease(name) != self._leases[name]:
                found.append(Loss(name, "lease", "object", f"{self._leases[name]} became {self._lease(name)}"))
            if not leads(self._machine, name):
                found.append(Loss(name, "lease", "metrics", "leader_election_master_status is not 1"))
        for counter, count in self._cache_counters().items():
            if count != self._counters.get(counter, "0"):
                found.append(Loss("kube-apiserver", "watch", "metrics", f"{counter} {count}"))
        return found

    def _logged_losses(self) -> list[Loss]:
        found = []
        for name, size in self._log_sizes.items():
            for line in self._machine.log(name).read_bytes()[size:].decode(errors="replace").splitlines():
                if _LOST_LEASE.search(line):
                    found.append(Loss(name, "lease", "log", line))
                elif _LOST_WATCH.search(line):
                    found.append(Loss(name, "watch", "log", line))
        return found

    def _lease(self, name: str) -> dict[str, Any]:
        """The holder, the time at which it took the lease, and the number of holders before it."""
        lease: dict[str, Any] = self._api.get(f"{_LEASES}/{name}").raise_for_status().json()["spec"]
        del lease["renewTime"]
        return lease

    def _cache_counters(self) -> dict[str, str]:
        return dict(_CACHE_COUNTERS.findall(self._api.get("/metrics").raise_for_status().text))


def leads(machine: Machine, name: str) -> bool:
    """Whether a controller says that it holds its lease."""
    try:
        # It signs its own certificate, and keeps it in memory.
        metrics = httpx.get(machine.url(name).join("/metrics"), verify=False, timeout=30, trust_env=False)
    except httpx.TransportError:
        return False
    return f'\nleader_election_master_status{{name="{name}"}} 1\n' in metrics.text
