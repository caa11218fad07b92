"""Whole purchases a second over HTTP: hold a seat, make the order, pay it, and read that it is confirmed.

    python -m benchmarks.checkout [--seconds S] [--rounds N] [--at-once N] [--unnamed]

The host is a process of its own (native engine) with the simulated payment provider, which it asks over HTTP as it
would ask a real one, and so are Postgres and Redis. `--at-once` keep-alive clients, bare sockets in this process, each
buy one seat after another of an arena of 20,000. Whoever is told "not decided yet" asks again. Prints one JSON object:
`journeys_per_s`, the milliseconds that a journey took, the processor time that each server and this client spent on it,
and what the database says was sold. Each order has a name, an e-mail address and a ticket holder, unless `--unnamed`.
No mail server is configured. The clients send the admin token, because simulated money buys nothing for visitors.

The host takes turns with the release, which has its own servers. Each buys for `--seconds` in all. After a turn the
buyers finish their purchases, and the host gets time for its webhooks, invoices and events. `cpu_ms` is the processor
time of all that per purchase, in the host, Postgres and Redis. The figures are medians of the turns.

The floor, `pgbench`, takes turns with both: the same purchase as plain SQL, on a third Postgres with the same settings,
schema and arena. Its `cpu_ms` is that of Postgres.
"""

import argparse
import json
import math
import os
import platform
import select
import socket
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import httpx

from benchmarks import release
from benchmarks.frontrow_sale import put_on_sale
from benchmarks.http_load import READ_BYTES, WAIT_S, connect, end_of, post
from benchmarks.pgbench import CLIENTS, find_pgbench, purchases_per_s
from benchmarks.rounds import Rounds
from benchmarks.servers import servers, tree_cpu_seconds
from host.testing import ADMIN_HEADERS, HostProcess, host_process
from plugins.frontrow.core.history import percentile

ASK_AGAIN_S: Final = 0.005
SETTLE_S: Final = 1.5
"""The wait after a turn. The slowest queue of the host, that of the invoices, is read once per second."""
DETAILS: Final = {"name": "Zoë Ångström", "email": "zoe@example.org", "language": "de", "holders": ["山田 太郎"]}
GET: Final = "GET {} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n"
_FLOOR_PURCHASES: Final = 2400
"""Per turn. pgbench connects anew for each, and a shorter turn would mostly measure cold sessions."""


class Buyer:
    """One client: its socket, and the purchase that it is at."""

    def __init__(self, sock: socket.socket, event_id: int, seats: Iterator[int], *, is_named: bool = True) -> None:
        self._details = DETAILS if is_named else {}
        self.sock = sock
        self.asks_again_at: float | None = None
        self.waits_ms: list[float] = []
        self.refused = 0
        self.asked_again = 0
        self.is_stopping = self.is_idle = False
        self._event_id = event_id
        self._seats = seats
        self._data = b""
        self._order = ""
        self.begin()

    def begin(self) -> None:
        """Ask for a hold on the next seat, unless the buyer is to stop."""
        self.is_idle = self.is_stopping
        if self.is_idle:
            return
        self._began_ns = time.perf_counter_ns()
        self._order = ""
        seat = next(self._seats)
        self._buyer = f"b{seat}"
        self._send("/api/frontrow/holds", {"event_id": self._event_id, "seats": [seat], "buyer": self._buyer})

    def read(self) -> None:
        """Take what came; when it is a whole answer, take the next step."""
        if not (data := self.sock.recv(READ_BYTES)):
            raise SystemExit("the host closed a buyer's connection")
        self._data += data
        if end_of(self._data) is None:
            return
        status, body = int(self._data[9:12]), json.loads(self._data.partition(b"\r\n\r\n")[2])
        self._data = b""
        self.answered(status, body)
        if not self._order and status == 201 and "token" in body:
            self._send("/api/frontrow/orders", {"token": body["token"], "buyer": self._buyer, **self._details})
        elif not self._order and status == 201:
            self._order = body["url"]
            self._send(f"{self._order}/payment", {"card": "ok"})
        elif body.get("state") == "confirmed":
            self.waits_ms.append((time.perf_counter_ns() - self._began_ns) / 1e6)
            self.begin()
        elif status in (200, 202):
            self.asks_again_at = time.perf_counter() + ASK_AGAIN_S
        else:
            self.refused += 1
            self.begin()

    def answered(self, status: int, body: dict[str, Any]) -> None:
        """Called with each answer, before the next step."""

    def ask_again(self) -> None:
        """Ask what became of the order."""
        self.asks_again_at = None
        self.asked_again += 1
        self.sock.send(GET.format(self._order).encode())

    def _send(self, path: str, body: dict[str, Any]) -> None:
        self.sock.send(post(path, json.dumps(body).encode(), **ADMIN_HEADERS))


@dataclass(frozen=True, slots=True)
class _Shop:
    """A host with its servers and its buyers. `prefix` starts the paths of its figures."""

    prefix: str
    urls: dict[str, Any]
    host: HostProcess
    buyers: list[Buyer]
    waits_ms: list[float] = field(default_factory=list)


class _Floor:
    """A database for pgbench. A host makes the schema and the arena, and stops before the first turn."""

    def __init__(self, pgbench: str, urls: dict[str, Any], turns: int, data_dir: Path) -> None:
        self._pgbench, self._urls = pgbench, urls
        data_dir.mkdir()
        where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"], "data_dir": data_dir}
        with host_process({"frontrow": {"samples": False}}, **where) as host:
            self._event_id, self._seats = new_arena(host)
        self._per_turn = min(_FLOOR_PURCHASES, len(self._seats) // (turns + 1)) // CLIENTS * CLIENTS
        self.turn()

    def turn(self) -> dict[str, float]:
        seats, self._seats = self._seats[: self._per_turn], self._seats[self._per_turn :]
        before_s = tree_cpu_seconds(self._urls["postgres_pid"])
        rate = purchases_per_s(self._pgbench, self._urls["postgres_url"], self._event_id, seats)
        # A session that ends while the processes are read would not be counted.
        time.sleep(0.2)
        cpu_s = tree_cpu_seconds(self._urls["postgres_pid"]) - before_s
        return {"journeys_per_s": rate, "cpu_ms": cpu_s * 1e3 / len(seats)}


def new_arena(host: HostProcess) -> tuple[int, list[int]]:
    """Create an event with 20,000 seats. Returns its id and those of the seats."""
    event_id = put_on_sale(host.url, "Benchmark", sample="arena")["id"]
    seats = httpx.get(f"{host.url}/api/frontrow/events/{event_id}/seats", timeout=60).json()["seats"]
    return event_id, [seat["id"] for seat in seats]


def buy(buyers: list[Buyer], seconds: float) -> float:
    """Let all of them buy for so long, or until all are idle; the seconds that it took."""
    at = {buyer.sock.fileno(): buyer for buyer in buyers}
    began = heard = now = time.perf_counter()
    with select.epoll() as poll:
        for number in at:
            poll.register(number, select.EPOLLIN)
        while now < began + seconds and not all(buyer.is_idle for buyer in buyers):
            for number, _ in poll.poll(ASK_AGAIN_S):
                at[number].read()
                heard = now
            now = time.perf_counter()
            if now - heard > WAIT_S:
                raise SystemExit(f"no answer within {WAIT_S:g} s")
            for buyer in buyers:
                if buyer.asks_again_at is not None and now >= buyer.asks_again_at:
                    buyer.ask_again()
    return now - began


def cpu_seconds_of_all(urls: dict[str, Any], host_pid: int) -> dict[str, float]:
    """The processor time used so far: by the host, by Postgres with all its sessions, by Redis, and by this client."""
    pids = {"host": host_pid, "postgres": urls["postgres_pid"], "redis": urls["redis_pid"]}
    return {name: tree_cpu_seconds(pid) for name, pid in pids.items()} | {"client": time.process_time()}


def measure(urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path) -> dict[str, Any]:
    """A second of warming up for each host, then the turns that count."""
    rounds, seconds = Rounds(), 0.0
    with ExitStack() as stack:
        ours = stack.enter_context(open_shop("", host_process, urls, arguments, data_dir / "now"))
        its_urls = stack.enter_context(servers())
        theirs = stack.enter_context(
            open_shop("release.", release.host_process, its_urls, arguments, data_dir / "release")
        )
        contestants: list[_Shop | _Floor] = [ours, theirs]
        if pgbench := find_pgbench():
            contestants.append(_Floor(pgbench, stack.enter_context(servers()), arguments.rounds, data_dir / "floor"))
        for shop in rounds.turns(contestants, arguments.rounds):
            if isinstance(shop, _Floor):
                rounds.add_all("pgbench.", shop.turn())
                continue
            took_s = buy_for_a_turn(shop, arguments.seconds / arguments.rounds, rounds)
            seconds += took_s if shop is ours else 0
        audit = httpx.post(f"{ours.host.url}/api/frontrow/invariants", timeout=60).raise_for_status().json()
    return rounds.output(
        {
            "at_once": arguments.at_once,
            "pgbench": {"clients": CLIENTS} if pgbench else "not measured: pgbench is not installed",
            "seconds": round(seconds, 2),
            "journeys": len(ours.waits_ms),
            "cpu_of_release": rounds.ratio("cpu_ms", "release.cpu_ms"),
            "load_average": round(os.getloadavg()[0], 2),
            "refused": sum(buyer.refused for buyer in ours.buyers),
            "asked_again": sum(buyer.asked_again for buyer in ours.buyers),
            "invariants": audit["verdict"],
            "host": {"engine": "native", "python": platform.python_version(), "cores": os.cpu_count()},
        }
    )


@contextmanager
def open_shop(
    prefix: str, start: Any, urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path
) -> Iterator[_Shop]:
    data_dir.mkdir()
    where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"], "data_dir": data_dir}
    with start({"frontrow": {"samples": False}}, **where) as host, ExitStack() as stack:
        event_id, seats = new_arena(host)
        ids = iter(seats)
        port = int(host.url.rpartition(":")[2])
        buyers = [Buyer(connect(port), event_id, ids, is_named=not arguments.unnamed) for _ in range(arguments.at_once)]
        stack.callback(lambda: [buyer.sock.close() for buyer in buyers])
        _buy_and_finish(buyers, 1)
        yield _Shop(prefix, urls, host, buyers)


def buy_for_a_turn(shop: _Shop, seconds: float, rounds: Rounds) -> float:
    """Record the figures of one turn. Returns the seconds until the last purchase."""
    # The host closes idle connections, and the other contestants may have taken that long.
    for buyer in shop.buyers:
        buyer.sock.close()
        buyer.sock = connect(int(shop.host.url.rpartition(":")[2]))
    time.sleep(0.2)
    before = cpu_seconds_of_all(shop.urls, shop.host.pid)
    for buyer in shop.buyers:
        buyer.waits_ms.clear()
        buyer.is_stopping = False
        buyer.begin()
    took_s = _buy_and_finish(shop.buyers, seconds)
    after = cpu_seconds_of_all(shop.urls, shop.host.pid)
    waits = sorted(wait for buyer in shop.buyers for wait in buyer.waits_ms)
    shop.waits_ms.extend(waits)
    cpu_ms = {who: (after[who] - before[who]) * 1e3 / len(waits) for who in before}
    figures = {
        "journeys_per_s": len(waits) / took_s,
        "p50_ms": percentile(waits, 50),
        "p99_ms": percentile(waits, 99),
        "cpu_ms": cpu_ms["host"] + cpu_ms["postgres"] + cpu_ms["redis"],
        **{f"cpu_ms_a_journey.{who}": spent for who, spent in cpu_ms.items()},
    }
    for path, figure in figures.items():
        rounds.add(shop.prefix + path, figure)
    return took_s


def _buy_and_finish(buyers: list[Buyer], seconds: float) -> float:
    took_s = buy(buyers, seconds)
    for buyer in buyers:
        buyer.is_stopping = True
    took_s += buy(buyers, math.inf)
    time.sleep(SETTLE_S)
    return took_s


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.checkout", description=__doc__)
    parser.add_argument("--seconds", type=float, default=7.0)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--at-once", type=int, default=96)
    parser.add_argument("--unnamed", action="store_true")
    arguments = parser.parse_args()
    with servers() as urls, tempfile.TemporaryDirectory() as data_dir:
        print(json.dumps(measure(urls, arguments, Path(data_dir))))


if __name__ == "__main__":
    main()
