"""This checkout's gateway against another checkout's, in turns, each with its default storage.

    git worktree add ../before COMMIT
    python -m benchmarks.gateway_versions [../before] [--turns N] [--keys KIND ...] [--loads KIND ...]

Without a folder, the other is the last release. The set-up is that of `benchmarks.gateway`. For each kind of key and of
request, it prints the processor time per request, with that of Postgres, and the ratio of this checkout to the other.
The turns are short, so both meet the same noise of the machine.
"""

import argparse
import json
import os
import time
from pathlib import Path
from typing import Final

from benchmarks import http_peer, release
from benchmarks.gateway import AT_ONCE, SERIAL, chat, gateway
from benchmarks.gateway_requests import SETTLE_S
from benchmarks.gateway_rivals import KEY
from benchmarks.http_load import ask, connect, many_at_once
from benchmarks.servers import tree_cpu_seconds

TURN_S: Final = 0.1
WARM_UP_S: Final = 1.0
LOADS: Final = {
    "pass": (chat("bench/m", "hello"), b'"hi"', b""),
    "stream": (chat("bench/m", "hello", stream=True), b"[DONE]", b""),
    "hit": (chat("bench/m", "cached", store=True), b"x-quartet-cache: hit", b""),
    "miss": (chat("bench/m", SERIAL, store=True), b"x-quartet-cache: miss", SERIAL.encode()),
}
"""The request of each load, what its answer must contain, and the part of it that differs each time."""
KEYS: Final = {"plain": "sk-without-any-limit", "budget": "sk-with-only-a-budget", "limited": KEY}
"""The secret of each kind of key. `limited` has rate limits and a budget."""
_CONFIG: Final = """
[plugins.gateway.virtual_keys.plain]
key = { env = "BENCH_PLAIN_KEY" }
[plugins.gateway.virtual_keys.budget]
key = { env = "BENCH_BUDGET_KEY" }
budget_usd = 1_000_000
"""


def cpu_us(hosts: list[tuple[int, int]], key: str, load: str, turns: int) -> list[float]:
    """The processor time per request of each host, which is a port and a process."""
    request, mark, serial = LOADS[load]
    request = request.replace(KEY.encode(), KEYS[key].encode())
    for port, _ in hosts:
        with connect(port) as sock:
            ask(sock, request)
        many_at_once(port, request, AT_ONCE, WARM_UP_S, mark, serial)
    time.sleep(SETTLE_S)
    before = [tree_cpu_seconds(pid) for _, pid in hosts]
    counts = [0] * len(hosts)
    for _ in range(turns):
        for index, (port, _) in enumerate(hosts):
            counts[index] += many_at_once(port, request, AT_ONCE, TURN_S, mark, serial)[0]
    time.sleep(SETTLE_S)
    used = [tree_cpu_seconds(pid) - earlier for (_, pid), earlier in zip(hosts, before, strict=True)]
    return [seconds * 1e6 / count for seconds, count in zip(used, counts, strict=True)]


def main() -> None:
    """Parse the arguments, measure, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", type=Path, nargs="?", help="the other checkout; it runs with this Python")
    parser.add_argument("--turns", type=int, default=100)
    parser.add_argument("--keys", nargs="+", choices=KEYS, default=KEYS)
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS)
    options = parser.parse_args()
    os.environ.update(BENCH_PLAIN_KEY=KEYS["plain"], BENCH_BUDGET_KEY=KEYS["budget"])
    with (
        http_peer.served() as upstream,
        gateway(upstream, more_config=_CONFIG) as this,
        gateway(upstream, options.other or release.checkout(), more_config=_CONFIG) as other,
    ):
        for key in options.keys:
            for load in options.loads:
                ours, theirs = cpu_us([this[:2], other[:2]], key, load, options.turns)
                figures = {"this_cpu_us": round(ours), "other_cpu_us": round(theirs), "ratio": round(ours / theirs, 3)}
                print(f"{key} {load}: {json.dumps(figures)}", flush=True)


if __name__ == "__main__":
    main()
