"""How long the whole host takes to start, and what it weighs then: all four plugins, embedded Postgres and Redis.

    python -m benchmarks.start_up [--rounds N]

The databases are made by a first start that does not count. Each round starts the host as `quartet run` does, until it
says that it is ready, and stops it. This checkout and the last release take turns. Prints a line for each turn, then
one JSON object with the medians. `help_ms` has the time of `quartet --help`, and that of the slowest plugin's help.
"""

import argparse
import json
import platform
import subprocess
import sys
import tempfile
import time
from os import cpu_count
from pathlib import Path

from benchmarks import release
from benchmarks.liveboard import rss_kb
from benchmarks.rounds import Rounds
from host.testing import host_process


def start(folder: Path, *, is_release: bool = False) -> tuple[float, float]:
    """Seconds until the host is ready, and the megabytes of its process."""
    began = time.perf_counter()
    with (release.host_process if is_release else host_process)(data_dir=folder) as host:
        return time.perf_counter() - began, rss_kb(host.pid) / 1024


def help_ms(*words: str) -> float:
    """The time that a command takes to print its help."""
    began = time.perf_counter()
    subprocess.run([sys.executable, "-m", "host.cli", *words, "--help"], check=True, capture_output=True)
    return (time.perf_counter() - began) * 1e3


def main() -> None:
    """Start it, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.start_up", description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    count = parser.parse_args().rounds
    rounds = Rounds()
    with tempfile.TemporaryDirectory() as ours, tempfile.TemporaryDirectory() as released:
        empty_s, _ = start(Path(ours))
        start(Path(released), is_release=True)
        for prefix, folder in rounds.turns({"": ours, "release.": released}.items(), count):
            ready_s, rss_mb = start(Path(folder), is_release=bool(prefix))
            rounds.add_all(prefix, {"ready_s": ready_s, "rss_mb": rss_mb})
            print(f"{prefix}ready after {ready_s:.2f} s, {rss_mb:.0f} MB", flush=True)
    for _ in range(count):
        rounds.add("help_ms.host", help_ms())
        rounds.add("help_ms.plugin", max(map(help_ms, ("frontrow", "raft", "liveboard", "gateway"))))
    about = {"rounds": count, "python": platform.python_version(), "cores": cpu_count()}
    print(json.dumps(rounds.output(about | {"ready_on_empty_s": round(empty_s, 2)})))


if __name__ == "__main__":
    main()
