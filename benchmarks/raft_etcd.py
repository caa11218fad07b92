"""Real etcd as a peer of `benchmarks.raft`: three nodes of each store get the same puts over JSON.

`benchmarks.raft_grpc` compares both over gRPC.
"""

import base64
import json
import statistics
import sys
import tempfile
import time
import urllib.request
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final, NamedTuple

from benchmarks.http_load import ask, connect, many_at_once, one_at_a_time, post
from benchmarks.rounds import Rounds
from benchmarks.servers import cpu_seconds
from plugins.raft.process.local import START_TIMEOUT_S, LocalGroup
from tests.plugins.raft.clients.installed import ETCD

CLIENTS: Final = 64
TURNS: Final = 20
TURN_PUTS: Final = 40
"""Single puts are measured in short turns, so that a drift of the machine's speed meets both stores alike."""
WARM_UP_S: Final = 1.0
SERIAL: Final = b"N" * 20
"""The load replaces this with a number, so each put creates a key. Digits are valid base64."""
PUT: Final = post("/v3/kv/put", b'{"key":"%s","value":"%s"}' % (SERIAL, base64.b64encode(b"x" * 64)))
ACKNOWLEDGED: Final = b'"revision"'
ETCD_TIMING: Final = ("--election-timeout-ms", "1000", "--heartbeat-ms", "100")
"""Our nodes run with etcd's default timing."""
ETCD_TUNING: Final = ("--log-level=error", "--snapshot-count=100000")
ETCD_BATCHES: Final = ("--backend-batch-interval=1s", "--backend-batch-limit=100000")
"""These help ranges and transactions, but not puts. A write is durable in etcd's log, however late its batch ends."""
_LOOK_S: Final = 0.1
_LOOKS_MAX: Final = 30
_IDLE_SHARE: Final = 0.15


class EtcdGroup(LocalGroup):
    """Processes of real etcd, with its defaults."""

    def _command(self, number: int) -> list[str]:
        peers = {n: f"http://127.0.0.1:{address.port}" for n, address in self.peers.items()}
        flags = {
            "name": f"n{number}",
            "data-dir": self.data_dir(number),
            "initial-cluster": ",".join(f"n{n}={url}" for n, url in peers.items()),
            "listen-peer-urls": peers[number],
            "initial-advertise-peer-urls": peers[number],
            "listen-client-urls": self._url(number),
            "advertise-client-urls": self._url(number),
        }
        return [str(ETCD), *(f"--{name}={value}" for name, value in flags.items())]

    def _url(self, number: int) -> str:
        return f"{'https' if self._trust else 'http'}://127.0.0.1:{self.http[number].port}"

    def _url_once_started(self, number: int) -> str:
        # etcd serves clients only once a majority runs, so there is nothing to wait for.
        return self._url(number)

    def status(self, number: int) -> dict[str, Any] | None:
        """A node's status, under the names of ours; None if it does not respond."""
        try:
            url = f"{self.urls[number]}/v3/maintenance/status"
            with urllib.request.urlopen(url, b"{}", timeout=2, context=self._trust) as answer:
                status = json.load(answer)
        except OSError:
            return None
        return {
            "id": number,
            "role": "leader" if status.get("leader") == status["header"]["member_id"] else "follower",
            "term": int(status["raftTerm"]),
            "commit": status.get("raftAppliedIndex"),
            "last": status.get("raftIndex"),
        }


class TunedEtcdGroup(EtcdGroup):
    """etcd that collects its garbage less often. With `GOMAXPROCS=1` as well, it served fewer puts."""

    def _command(self, number: int) -> list[str]:
        return ["env", "GOGC=400", *super()._command(number), *ETCD_TUNING]


class Round(NamedTuple):
    """What one store did in one round."""

    puts_per_cpu_s: float
    puts_per_s: float
    put_p50_ms: float


def beside_etcd(seconds: float, rounds: int, figures: Rounds | None = None) -> dict[str, Any]:
    """Measure the stores in turns, each round on fresh folders. The rounds are added to `figures`."""
    stores = ["ours", "etcd"]
    if not ETCD.exists():
        print(
            "etcd is not measured. Install it: python -m tests.plugins.raft.clients.installed --only-etcd",
            file=sys.stderr,
        )
        stores = ["ours"]
    figures = figures or Rounds()
    for number in range(rounds):
        with ExitStack() as stack:
            groups = {name: start_group(name, stack) for name in stores}
            ports = {name: ready_port(group) for name, group in groups.items()}
            latencies_ms = _single_puts(ports, seconds)
            for name in stores:
                found = Round(*_many_puts(groups[name], ports[name], seconds), latencies_ms[name])
                for field, value in found._asdict().items():
                    figures.add(field if name == "ours" else f"{name}_{field}", value)
                print(f"round {number + 1}, {name}: {found}", file=sys.stderr, flush=True)
        stores.reverse()
    return figures.output()


def start_group(name: str, stack: ExitStack, etcd_options: tuple[str, ...] = ()) -> LocalGroup:
    """Three nodes on fresh folders: "ours", or else etcd."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quartet-raft-")))
    group = LocalGroup(folder, 3, ETCD_TIMING) if name == "ours" else TunedEtcdGroup(folder, 3, etcd_options)
    return stack.enter_context(group)


def ready_port(group: LocalGroup) -> int:
    """The leader's client port, once it has taken a put."""
    port = group.http[group.leader()].port
    until = time.monotonic() + START_TIMEOUT_S
    with connect(port) as sock:
        while ACKNOWLEDGED not in (answer := ask(sock, PUT)[0]):
            if time.monotonic() > until:
                raise RuntimeError(f"the group takes no put: {answer!r}")
            time.sleep(0.1)
    return port


def _single_puts(ports: dict[str, int], seconds: float) -> dict[str, float]:
    """By store, the median of a single put in milliseconds."""
    ends_us: dict[str, list[float]] = {name: [] for name in ports}
    for _ in range(TURNS):
        for name, port in ports.items():
            ends_us[name] += one_at_a_time(port, PUT, TURN_PUTS, seconds, ACKNOWLEDGED)[1]
    return {name: round(statistics.median(found) / 1000, 2) for name, found in ends_us.items()}


def _many_puts(group: LocalGroup, port: int, seconds: float) -> tuple[int, int]:
    """Puts per second of processor time, and by the clock."""

    def load(for_s: float) -> tuple[int, float]:
        return many_at_once(port, PUT, CLIENTS, for_s, ACKNOWLEDGED, SERIAL)

    load(WARM_UP_S)
    before_s = group_cpu_seconds(group)
    puts, elapsed_s = load(seconds)
    used_s = group_cpu_seconds(group) - before_s
    return round(puts / used_s), round(puts / elapsed_s)


def group_cpu_seconds(group: LocalGroup) -> float:
    return sum(cpu_seconds(group.pid(number)) for number in group.running)


def cpu_seconds_once_idle(group: LocalGroup) -> float:
    """Wait up to some seconds for the nodes to finish their work, and return their processor time until then."""
    for _ in range(_LOOKS_MAX):
        used_s = group_cpu_seconds(group)
        time.sleep(_LOOK_S)
        if group_cpu_seconds(group) - used_s < _IDLE_SHARE * _LOOK_S:
            break
    return used_s
