"""Puts, ranges, watches and transactions from etcd's Go client, on three of our nodes and three of etcd.

    python -m benchmarks.raft_grpc [--seconds S] [--rounds N] [--keys N] [--only LOAD ...]

Each load has a rate by the clock (`per_s`) and by the processor time of all three nodes (`per_cpu_s`).
"""

import argparse
import json
import subprocess
import sys
from contextlib import ExitStack
from typing import Final

from benchmarks.raft_etcd import ETCD_BATCHES, cpu_seconds_once_idle, group_cpu_seconds, ready_port, start_group
from benchmarks.rounds import Rounds
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import ETCD, GO_PROGRAMS

PROGRAM: Final = GO_PROGRAMS / "load"
LOADS: Final = {
    "puts": (),
    "reads": ("-work=read",),
    "pages": ("-work=page",),
    "watched_puts": ("-watchers=20",),
    "transactions": ("-work=update",),
    "spread_puts": (),
    "single_puts": ("-callers=1",),
}
BATCHED_LOADS: Final = ("pages", "transactions")
"""etcd is faster under these loads with `ETCD_BATCHES`."""


def _run(group: LocalGroup, *arguments: str, is_spread: bool = False) -> dict[str, int]:
    numbers = group.running if is_spread else [group.leader()]
    endpoints = ",".join(str(group.http[number]) for number in numbers)
    before_s = group_cpu_seconds(group)
    calls, elapsed_s = map(float, subprocess.check_output([PROGRAM, f"-endpoints={endpoints}", *arguments]).split())
    # A snapshot under way counts for this store, and must not slow the other one.
    after_s = cpu_seconds_once_idle(group)
    return {"per_s": round(calls / elapsed_s), "per_cpu_s": round(calls / (after_s - before_s))}


def measure(names: list[str], seconds: float, rounds: int, keys: int) -> Rounds:
    """Both stores get each load in turns, and keep all that was written. etcd has a group for each of its settings."""
    figures = Rounds()
    with ExitStack() as stack:
        ours = start_group("ours", stack)
        etcd = start_group("etcd", stack)
        batching_etcd = start_group("etcd", stack, ETCD_BATCHES)
        for group in (ours, etcd, batching_etcd):
            ready_port(group)
            _run(group, "-work=fill", f"-keys={keys}")
        for name in names:
            groups = {"etcd": batching_etcd if name in BATCHED_LOADS else etcd, "ours": ours}
            arguments = (*LOADS[name], f"-keys={keys}", f"-seconds={seconds}")
            for store in Rounds.turns(groups, rounds):
                rates = _run(groups[store], *arguments, is_spread=name == "spread_puts")
                figures.add_all(f"{store}.{name}.", rates)
            ratios = [figures.ratio(f"ours.{name}.{rate}", f"etcd.{name}.{rate}") for rate in rates]
            print("{}: {} of etcd by the clock, {} by processor time".format(name, *ratios), file=sys.stderr)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--keys", type=int, default=10_000, help="reads and ranges choose among so many")
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS))
    options = parser.parse_args()
    if not (ETCD.exists() and PROGRAM.exists()):
        sys.exit(
            "etcd and its client need Go. Install it, then: python -m tests.plugins.raft.clients.installed --only-etcd"
        )
    print(json.dumps(measure(options.only, options.seconds, options.rounds, options.keys).output()))


if __name__ == "__main__":
    main()
