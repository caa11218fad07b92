"""What the gateway spends on each chunk of many slow token streams.

    python -m benchmarks.gateway_streams [--rounds N] [--no-release]

The gateway has a virtual key with limits and a budget, prices, Postgres and Redis. Each stream has its own client
connection and brings 50 chunks in one second. The last stream begins while the first still runs. The gateway, the last
release, nginx and the floor take turns. The floor is one request to the smallest answering app, 32 at once.
nginx only copies bytes, and so shows what the kernel takes of a chunk's cost.

Prints one JSON object with the medians of the rounds. `full` has 500 streams, and `light` has 100. A relay that falls
behind gets several chunks per read, and so looks cheaper per chunk. Slow machines keep up with `light` too.

- `chunk_cpu_us`: the processor time of host, Postgres and Redis per chunk, with the start and end of each stream;
- `on_time`: whole streams in which every chunk arrived before the upstream sent the next one;
- `delay_p50_ms`, `delay_p99_ms`: a chunk's way from the upstream's socket to the client's;
- `first_chunk_max_ms`: the longest wait from a request to its first chunk, of which the upstream takes 20 ms. It shows
  a relay that keeps its streams on time by starting them late;
- `broken`: the gateway's streams that lacked a chunk or their end, in all rounds.
"""

import argparse
import json
import time
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks import http_peer, release
from benchmarks.gateway import AT_ONCE, PACED_STREAMS, chat, floor, gateway
from benchmarks.gateway_requests import SETTLE_S
from benchmarks.gateway_rivals import NGINX, NGINX_CONFIG, RivalMissing
from benchmarks.http_load import Stream, follow_streams, many_at_once
from benchmarks.rounds import Rounds
from benchmarks.servers import tree_cpu_seconds

LOADS: Final = {"full": PACED_STREAMS, "light": 100}
FLOOR_S: Final = 0.5
"""The length of the floor's turn."""


def streaming_nginx(folder: Path, port: int, upstream_port: int) -> list[str]:
    """The command of an nginx that passes each chunk on at once, and has room for all streams."""
    command = NGINX.command(folder, port, upstream_port)
    config = NGINX_CONFIG.format(port=port, upstream_port=upstream_port)
    config = config.replace("events {}", "events { worker_connections 2048; }")
    (folder / "nginx.conf").write_text(config.replace("access_log off;", "access_log off; proxy_buffering off;"))
    return command


def follow(port: int, count: int) -> list[Stream]:
    """Begin so many paced streams, and read them to their ends."""
    requests = [chat("bench/paced", f"paced {number}", stream=True) for number in range(count)]
    return follow_streams(port, requests, http_peer.CHUNKS * http_peer.INTERVAL_S * 0.9)


def measure_streams(rounds: Rounds, path: str, port: int, pid: int, count: int) -> int:
    """Add the figures of one turn below `path`, and return the number of broken streams."""
    before_s = tree_cpu_seconds(pid)
    streams = follow(port, count)
    # The gateway writes its request log and settles its budgets a little later. That work counts too.
    time.sleep(SETTLE_S)
    spent_s = tree_cpu_seconds(pid) - before_s
    delays = sorted(delay for stream in streams for delay in stream.delays_ms)
    if not delays:
        raise SystemExit(f"{path}: no chunk arrived")
    whole = [stream for stream in streams if stream.is_whole and len(stream.delays_ms) == http_peer.CHUNKS]
    rounds.add(f"{path}.chunk_cpu_us", spent_s / len(delays) * 1e6)
    rounds.add(f"{path}.on_time", sum(max(stream.delays_ms) <= http_peer.INTERVAL_S * 1000 for stream in whole))
    rounds.add(f"{path}.delay_p50_ms", median(delays))
    rounds.add(f"{path}.delay_p99_ms", delays[int(len(delays) * 0.99)])
    rounds.add(f"{path}.first_chunk_max_ms", max(stream.first_chunk_ms for stream in streams))
    return count - len(whole)


def floor_cpu_us(port: int, pid: int) -> float:
    """The processor time of one request to the smallest answering app."""
    before_s = tree_cpu_seconds(pid)
    count, _ = many_at_once(port, chat("m", "hello"), AT_ONCE, FLOOR_S, b'"hi"')
    return (tree_cpu_seconds(pid) - before_s) / count * 1e6


def main() -> None:
    """Parse the arguments, measure, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--no-release", action="store_true", help="leave out the last release")
    options = parser.parse_args()
    rounds, broken = Rounds(), 0
    with ExitStack() as stack:
        upstream_port = stack.enter_context(http_peer.served())
        answering = stack.enter_context(floor("answer", upstream_port))
        relays = {"ours": stack.enter_context(gateway(upstream_port, use_redis=True))[:2]}
        if not options.no_release:
            relays["release"] = stack.enter_context(gateway(upstream_port, release.checkout(), use_redis=True))[:2]
        try:
            nginx = replace(NGINX, command=streaming_nginx).running(upstream_port, chat("m", "first"))
            relays["nginx"] = stack.enter_context(nginx)[:2]
        except RivalMissing as error:
            print(f"not measured: {error}")
        for port, _ in relays.values():
            follow(port, PACED_STREAMS)
        floor_cpu_us(*answering)
        time.sleep(SETTLE_S)
        for name in rounds.turns(["floor", *relays], options.rounds):
            if name == "floor":
                rounds.add("floor.request_cpu_us", floor_cpu_us(*answering))
                continue
            for load, count in LOADS.items():
                lost = measure_streams(rounds, f"{name}.{load}", *relays[name], count)
                broken += lost if name == "ours" else 0
    print(json.dumps(rounds.output({"benchmark": "gateway_streams", "broken": broken})))


if __name__ == "__main__":
    main()
