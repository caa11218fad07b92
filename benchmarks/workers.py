"""The whole host with 1, 2 and 4 workers: whether every proof holds, and what a request costs.

    python -m benchmarks.workers [--seconds N] [--rounds N] [--workers N]

Each host has all four plugins and is started by `quartet run`. It first runs the proof of every card on the overview.
Then 32 connections per worker ask the gateway for a cached answer. The gateway uses Postgres and Redis in all hosts, so
that they do the same work. Processor time is that of the manager and all workers. The hosts take turns.
Prints one line for each proof and turn, then one JSON object.
"""

import argparse
import json
import os
import platform
import tempfile
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from pathlib import Path

import httpx

from benchmarks.http_load import many_at_once, post
from benchmarks.rounds import Rounds
from benchmarks.servers import cpu_seconds
from host.testing import ADMIN_HEADERS, HostProcess, host_process

CONNECTIONS_PER_WORKER = 32
REQUEST = post(
    "/v1/chat/completions",
    b'{"model":"demo","temperature":0,"messages":[{"role":"user","content":"hello"}]}',
    **ADMIN_HEADERS,
)
GATEWAY = ("use_postgres=true", "use_redis=true", "providers_from_environment=false")


@dataclass(frozen=True, slots=True, order=True)
class Round:
    """Requests per second of processor time and per second, and the busiest worker's share of that time."""

    per_cpu_s: float
    per_s: float
    busiest_share: float


def verdicts_of(host: HostProcess) -> dict[str, str]:
    """Run each card's proof, on a connection of its own."""
    cards = httpx.get(f"{host.url}/-/overview.json", timeout=60).json()["cards"]
    answers = {
        card["plugin"]: httpx.post(host.url + card["proof_url"], json=card["proof_body"], timeout=120) for card in cards
    }
    return {plugin: answer.json().get("verdict", answer.text) for plugin, answer in answers.items()}


def one_round(host: HostProcess, workers: int, seconds: float, mark: bytes = b"x-quartet-cache: hit") -> Round:
    """Load the host for so many seconds. Each answer must contain `mark`."""
    state = httpx.get(f"{host.url}/-/plugins.json", headers=ADMIN_HEADERS, timeout=60).json()["host"]
    pids = {host.pid, *(worker["pid"] for worker in state.get("workers", ()))}
    before = {pid: cpu_seconds(pid) for pid in pids}
    port = int(host.url.rpartition(":")[2])
    count, took_s = many_at_once(port, REQUEST, CONNECTIONS_PER_WORKER * workers, seconds, mark)
    used_s = [cpu_seconds(pid) - before[pid] for pid in pids]
    return Round(count / sum(used_s), count / took_s, max(used_s) / sum(used_s))


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=2, help="the length of a turn")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--workers", type=int, action="append", help="1, 2 and 4 by default; may be repeated")
    options = parser.parse_args()
    rounds = Rounds()
    hosts: dict[int, HostProcess] = {}
    proofs: dict[int, dict[str, str]] = {}
    with ExitStack() as stack:
        for workers in options.workers or (1, 2, 4):
            sets = (f"server.workers={workers}", *(f"plugins.gateway.{key}" for key in GATEWAY))
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            hosts[workers] = stack.enter_context(host_process(data_dir=folder, sets=sets))
            proofs[workers] = verdicts_of(hosts[workers])
            print(f"{workers} workers: {proofs[workers]}", flush=True)
            one_round(hosts[workers], workers, 2, b"200 OK")
        for workers, host in rounds.turns(hosts.items(), options.rounds):
            found = one_round(host, workers, options.seconds)
            rounds.add_all("", {f"{name}.{workers}": value for name, value in asdict(found).items()})
            print(f"{workers} workers: {found.per_s:.0f} requests/s, {found.per_cpu_s:.0f} per CPU second", flush=True)
    document = {
        "benchmark": "workers",
        "efficiency": {workers: rounds.ratio(f"per_cpu_s.{workers}", f"per_cpu_s.{min(hosts)}") for workers in hosts},
        "proofs": proofs,
        "proofs_failed": sum(verdict != "holds" for verdicts in proofs.values() for verdict in verdicts.values()),
        "python": platform.python_version(),
        "cores": os.cpu_count(),
    }
    print(json.dumps(rounds.output(document)))


if __name__ == "__main__":
    main()
