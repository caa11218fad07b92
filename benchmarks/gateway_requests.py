"""What a request costs in the gateway, beside other gateways, the release, and the floors: nginx and the smallest apps.

    python -m benchmarks.gateway_requests [--seconds N] [--rounds N] [--starts N] [--only CONTESTANT ...]
        [--loads KIND ...]

All contestants run at once in front of one upstream that answers immediately, and take turns under a load of 32
connections. Ours and the release have a key with rate limits and a budget, prices, the request log, Postgres and Redis.
`local` is ours with the default storage, which is Postgres without Redis. The other contestants only forward.

Prints one JSON object with the medians of each contestant, or the reason why it was not measured:

- `agent_cpu_us`, `small_cpu_us`, `stream_cpu_us`, `hit_cpu_us`, `miss_cpu_us`: the processor time of the whole process
  tree per request. The loads are `benchmarks.gateway_agent`, a greeting, a greeting answered by 50 chunks at once, a
  cache hit, and a miss that is cached. `..._rps` are their rates.
- `budget_cpu_us`: the agent's request on a budget of $20, with a new last tool result in each request.
- `added_us`, `added_first_token_us`: the median time of one greeting at a time, minus that of the upstream alone.
- `paused_added_us`: the same at one greeting per second, as a person asks.
- `cold_start_s`: from the start of the process to its first answer, with a new database. `rss_mb`: the host's memory
  after its first 2,500 requests.
"""

import argparse
import json
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from statistics import median
from typing import Final

from benchmarks import http_peer, release
from benchmarks.gateway import ALONE, ALONE_S, AT_ONCE, SERIAL, SMALL_KEY, chat, floor, gateway, rss_mb
from benchmarks.gateway_agent import agent_body
from benchmarks.gateway_rivals import KEY, NGINX, RIVALS, SMG, RivalMissing
from benchmarks.http_load import LoadError, ask, connect, many_at_once, one_at_a_time, post
from benchmarks.rounds import Rounds
from benchmarks.servers import tree_cpu_seconds

SETTLE_S: Final = 1.1
"""The gateway writes its request log once per second. A turn includes the write that follows its load."""
LATENCY_REQUESTS: Final = 300
LATENCY_S: Final = 0.5
LATENCY_TURNS: Final = 6
"""Each round's requests and seconds are spread over this many turns, because latency drifts within a second."""
_NEWS: Final = "#" * 20
"""Each request has its own number here. The agent's call ids contain `SERIAL`, and must stay as they are."""
_HOSTS: Final = ("ours", "release", "local")
_OTHERS: Final = {rival.name: rival for rival in (NGINX, SMG, *RIVALS)}
_FORWARDING: Final = ("ours", "release", *_OTHERS)
LOADS: Final = {
    "agent": (*_FORWARDING, "local"),
    "budget": ("ours", "release"),
    "small": (*_FORWARDING, "local", "call"),
    "stream": _FORWARDING,
    "hit": (*_HOSTS, "answer"),
    "miss": ("ours", "release"),
}
"""The contestants of each load."""
ROUNDS_FACTORS: Final = {"agent": 3, "budget": 4, "small": 3, "miss": 3}
"""These loads are close to the release, so seven rounds cannot tell on which side of the bound they are."""
CONTESTANTS: Final = (*_HOSTS, *_OTHERS, "call", "answer")


@dataclass(frozen=True, slots=True)
class Contestant:
    """A running server, and the headers that it needs."""

    name: str
    port: int
    pid: int
    headers: Mapping[str, str] = field(default_factory=dict)
    is_host: bool = False

    def load(self, kind: str) -> tuple[bytes, bytes, bytes]:
        """The request, what its answer must contain, and the part of the request that differs each time."""
        model = "bench/m" if self.is_host else "m"
        if kind == "agent":
            request = post("/v1/chat/completions", agent_body(model), authorization=f"Bearer {KEY}", **self.headers)
            return request, b'"hi"', b""
        if kind == "budget":
            request = post("/v1/chat/completions", agent_body(model, _NEWS), authorization=f"Bearer {SMALL_KEY}")
            return request, b'"hi"', _NEWS.encode()
        if kind == "hit":
            return chat(model, "cached", store=True), b"x-quartet-cache: hit" if self.is_host else b'"hi"', b""
        if kind == "miss":
            return chat(model, SERIAL, store=True), b"x-quartet-cache: miss", SERIAL.encode()
        is_stream = kind == "stream"
        return chat(model, "hello", self.headers, stream=is_stream), b"[DONE]" if is_stream else b'"hi"', b""

    def run(self, kind: str, seconds: float) -> tuple[int, float]:
        """Send a load. Returns the number of answers and the seconds that they took."""
        request, mark, serial = self.load(kind)
        if kind == "hit":
            with connect(self.port) as sock:
                ask(sock, request)
        return many_at_once(self.port, request, AT_ONCE, seconds, mark, serial)


@contextmanager
def started(name: str, upstream_port: int) -> Iterator[Contestant]:
    """Run a contestant. Raises `RivalMissing`."""
    if name in _HOSTS:
        checkout = release.checkout() if name == "release" else None
        with gateway(upstream_port, checkout, use_redis=name != "local") as (port, pid, _):
            yield Contestant(name, port, pid, is_host=True)
    elif name in _OTHERS:
        headers = _OTHERS[name].headers(upstream_port)
        with _OTHERS[name].running(upstream_port, chat("m", "first", headers)) as (port, pid, _):
            yield Contestant(name, port, pid, headers)
    else:
        with floor(name, upstream_port) as (port, pid):
            yield Contestant(name, port, pid)


def measure_costs(rounds: Rounds, kind: str, contestants: list[Contestant], seconds: float, count: int) -> None:
    """Record the processor time per request and the rate of one load."""
    for each in contestants:
        # Node compiles code only after it has run some thousand times.
        each.run(kind, seconds * (5 if each.name == "portkey" else 0.5))
    time.sleep(SETTLE_S)
    for each in rounds.turns(contestants, count):
        before_s = tree_cpu_seconds(each.pid)
        answers, took_s = each.run(kind, seconds)
        time.sleep(SETTLE_S if each.is_host else 0.05)
        rounds.add(f"{each.name}.{kind}_cpu_us", (tree_cpu_seconds(each.pid) - before_s) / answers * 1e6)
        rounds.add(f"{each.name}.{kind}_rps", answers / took_s)


def measure_latency(rounds: Rounds, contestants: list[Contestant], direct: Contestant, count: int) -> None:
    """Record what each contestant adds to one request at a time."""

    def medians_us(contestant: Contestant) -> tuple[float, float]:
        turn = LATENCY_REQUESTS // LATENCY_TURNS, LATENCY_S / LATENCY_TURNS
        _, ends = one_at_a_time(contestant.port, contestant.load("small")[0], *turn, b'"hi"')
        firsts, _ = one_at_a_time(contestant.port, contestant.load("stream")[0], *turn, b"[DONE]")
        return median(ends), median(firsts)

    for each in rounds.turns(contestants, count * LATENCY_TURNS):
        (whole_us, first_us), (direct_whole_us, direct_first_us) = medians_us(each), medians_us(direct)
        rounds.add(f"{each.name}.added_us", whole_us - direct_whole_us)
        rounds.add(f"{each.name}.added_first_token_us", first_us - direct_first_us)


def measure_paused(rounds: Rounds, contestants: list[Contestant], direct: Contestant, count: int) -> None:
    """Record what each contestant adds to one request per second. Their requests are spread evenly over the second."""
    everybody = [*contestants, direct]
    with ExitStack() as stack:
        socks = [stack.enter_context(connect(each.port)) for each in everybody]
        for turn in range(count * LATENCY_TURNS + 1):
            took_us = {}
            for each, sock in zip(everybody, socks, strict=True):
                request, mark, _ = each.load("small")
                time.sleep(1 / len(everybody))
                began_ns = time.perf_counter_ns()
                answer, _ = ask(sock, request)
                took_us[each.name] = (time.perf_counter_ns() - began_ns) / 1e3
                if mark not in answer:
                    raise LoadError(f"{each.name} answered {answer[:600]!r}")
            for each in contestants if turn else ():
                rounds.add(f"{each.name}.paused_added_us", took_us[each.name] - took_us[direct.name])


def measure_starts(rounds: Rounds, upstream_port: int, count: int) -> None:
    """Record the cold start and the memory of ours and of the release."""
    for name in rounds.turns(("ours", "release"), count):
        checkout = release.checkout() if name == "release" else None
        with gateway(upstream_port, checkout, use_redis=True) as (port, pid, cold_start_s):
            one_at_a_time(port, chat("bench/m", "hello"), ALONE, ALONE_S, b'"hi"')
            rounds.add(f"{name}.cold_start_s", cold_start_s)
            rounds.add(f"{name}.rss_mb", rss_mb(pid))


def main() -> None:
    """Parse the arguments, measure, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=0.8, help="how long each turn lasts")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--starts", type=int, default=15, help="rounds of cold starts")
    parser.add_argument("--only", nargs="+", choices=CONTESTANTS, default=CONTESTANTS, metavar="CONTESTANT")
    kinds = (*LOADS, "latency")
    parser.add_argument("--loads", nargs="+", choices=kinds, default=kinds, metavar="KIND", help=", ".join(kinds))
    options = parser.parse_args()
    rounds, missing = Rounds(), {}
    with http_peer.served() as upstream_port:
        with ExitStack() as stack:
            running = []
            for name in options.only:
                try:
                    running.append(stack.enter_context(started(name, upstream_port)))
                except (RivalMissing, LoadError) as error:
                    missing[name] = f"not measured: {error}"
            for kind, names in LOADS.items():
                if kind in options.loads:
                    contestants = [each for each in running if each.name in names]
                    count = options.rounds * ROUNDS_FACTORS.get(kind, 1)
                    measure_costs(rounds, kind, contestants, options.seconds, count)
            if "latency" in options.loads:
                forwarding = [each for each in running if each.name in (*_FORWARDING, "local", "call")]
                for measure in (measure_latency, measure_paused):
                    measure(rounds, forwarding, Contestant("upstream", upstream_port, 0), options.rounds)
        measure_starts(rounds, upstream_port, options.starts)
    print(json.dumps(rounds.output({"benchmark": "gateway_requests", "agent_bytes": len(agent_body("m")), **missing})))


if __name__ == "__main__":
    main()
