"""What each system costs on Hypercorn, beside the same host on the native engine.

    python -m benchmarks.engines [--rounds N] [--seconds N] [--systems SYSTEM ...]

Two hosts differ only in `server.engine`, and take turns under the loads of the other benchmarks:

- `frontrow`: the purchases of `benchmarks.checkout`, and the stampede of `benchmarks.http_stampede`;
- `raft`: one write at a time to the lab's store, over the lab's simulated links;
- `liveboard`: the busy room of `benchmarks.liveboard`;
- `gateway`: the greetings of `benchmarks.gateway_requests`, and the 100 streams over TLS of
  `benchmarks.gateway_streams`.

Prints one JSON object with the medians by engine and system.
"""

import argparse
import json
import os
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks import checkout, gateway_requests, gateway_streams, http_peer, http_stampede, liveboard
from benchmarks.gateway import gateway
from benchmarks.http_lane import pin
from benchmarks.http_load import one_at_a_time, post
from benchmarks.liveboard_people import People
from benchmarks.rounds import Rounds
from benchmarks.servers import servers
from host.testing import ADMIN_HEADERS, HostProcess, host_process

ENGINES: Final = {name: (f"server.engine={name}",) for name in ("native", "hypercorn")}
"""The `--set` items of each contestant."""
BUYERS: Final = 96
STAMPEDE_CLIENTS: Final = 1000
_WRITES_MAX: Final = 1000
_WRITE: Final = post("/api/raft/kv/benchmark", b'{"value":"x"}', **ADMIN_HEADERS).replace(b"POST", b"PUT", 1)


def measure_frontrow(rounds: Rounds, count: int, seconds: float) -> None:
    """Whole purchases, and then the stampede on the same hosts."""
    with ExitStack() as stack:
        buyers = argparse.Namespace(at_once=BUYERS, unnamed=False)
        shops = []
        for name, sets in ENGINES.items():
            urls = stack.enter_context(servers())
            start = partial(host_process, sets=sets)
            shop = checkout.open_shop(f"{name}.frontrow.", start, urls, buyers, _folder(stack) / name)
            shops.append(stack.enter_context(shop))
        for shop in rounds.turns(shops, count):
            checkout.buy_for_a_turn(shop, seconds / 2, rounds)
        crowds = {shop.prefix: http_stampede.Contestant.of_host(stack, shop.host, STAMPEDE_CLIENTS) for shop in shops}
        for prefix in rounds.turns(crowds, count):
            figures = crowds[prefix].rush().figures("created", "conflict")
            if figures["created"] != 1 or figures["other"]:
                raise SystemExit(f"The stampede of {prefix} went wrong: {figures}")
            rounds.add(f"{prefix}stampede_ms", figures["total_ms"])


def measure_raft(rounds: Rounds, count: int, seconds: float) -> None:
    """The median time of a write to the lab."""
    with ExitStack() as stack:
        hosts = {}
        for name, sets in ENGINES.items():
            hosts[name] = stack.enter_context(host_process({"raft": {}}, data_dir=_folder(stack), sets=sets))
        for name in rounds.turns(hosts, count):
            _, took_us = one_at_a_time(_port(hosts[name]), _WRITE, _WRITES_MAX, seconds / 2, b" 200 ")
            rounds.add(f"{name}.raft.write_ms", median(took_us) / 1e3)


def measure_liveboard(rounds: Rounds, count: int, seconds: float) -> None:
    """A room in which 100 people move and draw."""
    with ExitStack() as stack:
        stack.callback(os.sched_setaffinity, 0, os.sched_getaffinity(0))
        pin(1)
        running = {}
        for name, sets in ENGINES.items():
            urls = stack.enter_context(servers())
            host = stack.enter_context(liveboard.board_host(urls, sets=sets))
            running[name] = liveboard.Server(_port(host), host.pid, People, (urls["postgres_pid"], urls["redis_pid"]))
        for name in rounds.turns(running, count):
            figures = liveboard.measure_room(running[name], *liveboard.ROOMS["busy"], seconds)
            rounds.add_all(f"{name}.liveboard.", figures)


def measure_gateway(rounds: Rounds, count: int, seconds: float) -> None:
    """Single requests, and then streams."""
    starts = {name: partial(gateway, sets=sets) for name, sets in ENGINES.items()}
    with ExitStack() as stack:
        upstream_port = stack.enter_context(http_peer.served())
        contestants = []
        for name, start in starts.items():
            port, pid, _ = stack.enter_context(start(upstream_port, use_redis=True))
            contestants.append(gateway_requests.Contestant(f"{name}.gateway", port, pid, is_host=True))
        gateway_requests.measure_costs(rounds, "small", contestants, seconds / 2, count)
        direct = gateway_requests.Contestant("upstream", upstream_port, 0)
        gateway_requests.measure_paused(rounds, contestants, direct, count)
    with ExitStack() as stack:
        relays = gateway_streams.start_relays(stack, starts)
        for name in rounds.turns(ENGINES, count):
            figures = gateway_streams.turn(relays[name], "text", "https", gateway_streams.LIGHT_STREAMS, seconds)
            if figures.pop("broken"):
                raise SystemExit(f"A stream lacked a chunk or its end on the engine {name}")
            rounds.add_all(f"{name}.gateway.", figures)


SYSTEMS: Final[dict[str, Callable[[Rounds, int, float], None]]] = {
    "frontrow": measure_frontrow,
    "raft": measure_raft,
    "liveboard": measure_liveboard,
    "gateway": measure_gateway,
}


def _folder(stack: ExitStack) -> Path:
    return Path(stack.enter_context(tempfile.TemporaryDirectory()))


def _port(host: HostProcess) -> int:
    return int(host.url.rpartition(":")[2])


def main() -> None:
    """Parse the arguments, measure, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2, help="a turn of a room or of streams; others take half")
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    options = parser.parse_args()
    rounds = Rounds()
    for system in options.systems:
        SYSTEMS[system](rounds, options.rounds, options.seconds)
    print(json.dumps(rounds.output({"benchmark": "engines"})))


if __name__ == "__main__":
    main()
