"""The processor time of a host that nobody uses: all four plugins, the defaults, embedded Postgres and Redis.

    python -m benchmarks.idle [--rounds 15] [--seconds 10] [--settle-seconds 15]

This checkout and the release run side by side, and each round reads both over the same seconds. `core_percent` is the
share of one core that a host's whole process tree takes. The rounds begin when the work of the start is over.
"""

import argparse
import json
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from benchmarks import release
from benchmarks.rounds import Rounds
from benchmarks.servers import tree_cpu_seconds
from host.testing import host_process


def measure(pids: dict[str, int], count: int, seconds: float) -> Rounds:
    """The share of a core that each process tree takes, round by round."""
    rounds = Rounds()
    for number in range(count):
        began = time.monotonic()
        before_s = {name: tree_cpu_seconds(pid) for name, pid in pids.items()}
        time.sleep(seconds)
        elapsed_s = time.monotonic() - began
        for name, pid in pids.items():
            percent = 100 * (tree_cpu_seconds(pid) - before_s[name]) / elapsed_s
            rounds.add(f"{name}.core_percent", percent)
            print(f"round {number + 1}, {name}: {percent:.2f} % of a core", file=sys.stderr, flush=True)
    return rounds


def main() -> None:
    """Start both hosts, leave them alone, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.idle", description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--seconds", type=float, default=10, help="of a round; the slowest frequent timers take 10 s")
    parser.add_argument("--settle-seconds", type=float, default=15, help="between the start and the first round")
    given = parser.parse_args()
    with ExitStack() as stack:
        pids = {}
        for name, start in (("ours", host_process), ("release", release.host_process)):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quartet-bench-")))
            pids[name] = stack.enter_context(start(data_dir=folder)).pid
        time.sleep(given.settle_seconds)
        rounds = measure(pids, given.rounds, given.seconds)
    print(json.dumps(rounds.output({"ratio": rounds.ratio("ours.core_percent", "release.core_percent")})))


if __name__ == "__main__":
    main()
