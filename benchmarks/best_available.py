"""The search for the best seats on the arena of 20,000: how long the slowest of many takes, empty to nearly sold out.

    python -m benchmarks.best_available [--rounds N]

No I/O: this is the pure search, as a request runs it. Our code and the last release's each run the same script in a
child process, and take turns at each filling. The times are processor times. Prints one JSON object.
"""

import argparse
import json
import os
import platform
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from statistics import median

from benchmarks import release, seat_search
from benchmarks.rounds import Rounds
from benchmarks.seat_search import COUNTS as COUNTS

FILLINGS = (0.0, 0.5, 0.9, 0.97, 0.99, 1.0)


def main() -> None:
    """Search in turns, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.best_available", description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    rounds, count = Rounds(), parser.parse_args().rounds
    our_environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1])}
    with _child(our_environment) as ours, _child(release.environment()) as theirs:
        children = {"": ours, "release.": theirs}
        seats = {prefix: int(_answer(child)) for prefix, child in children.items()}
        for _ in range(count):
            times_ms: dict[str, list[float]] = {prefix: [] for prefix in children}
            for filling in FILLINGS:
                for prefix, child in children.items():
                    print(filling, file=child.stdin, flush=True)
                    times_ms[prefix] += json.loads(_answer(child))
            for prefix, times in times_ms.items():
                figures = {"searches": len(times), "median_ms": median(times), "max_ms": max(times)}
                rounds.add_all(prefix, {"seats": seats[prefix], **figures})
            children = dict(reversed(children.items()))
    print(json.dumps(rounds.output({"python": platform.python_version()})))


def _child(environment: Mapping[str, str]) -> subprocess.Popen[str]:
    command = [sys.executable, "-P", seat_search.__file__]
    return subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def _answer(child: subprocess.Popen[str]) -> str:
    assert child.stdout is not None
    return str(child.stdout.readline()) or sys.exit("a searching process has ended")


if __name__ == "__main__":
    main()
