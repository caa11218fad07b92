"""A stampede over real HTTP: 1,000 keep-alive clients ask for a hold on one seat at the same moment.

    python -m benchmarks.http_stampede [--clients N] [--rounds N]

The host is a process of its own (native engine), and so are Postgres and Redis; the clients are bare sockets in this
process, their requests written beforehand. From the first byte sent to the last answer read. Prints one JSON object:
`created`, `conflict` and `other` answers, `total_ms` (median of the rounds, with one new seat each), `p99_ms`, and the
host's processor time for a request. The host takes turns with the last release (`release`) and with the smallest
answering app on our engine (`floor`).

Without Redis nobody waits: every hold is granted unprotected, and Postgres decides at the booking. For `redis_down`,
Redis has been killed, and the same clients then all book.
"""

import argparse
import json
import os
import platform
import select
import signal
import socket
import tempfile
import time
from contextlib import ExitStack
from os import cpu_count
from pathlib import Path
from typing import Any

import httpx

from benchmarks import release
from benchmarks.http_lane import served
from benchmarks.http_load import READ_BYTES, WAIT_S, connect, end_of, post
from benchmarks.rounds import Rounds
from benchmarks.servers import cpu_seconds, servers
from host.testing import ADMIN_HEADERS, HostProcess, host_process
from plugins.frontrow.core.history import percentile

HOLDS = "/api/frontrow/holds"
BOOKINGS = "/api/frontrow/bookings"


class Answers:
    """What all clients heard in one rush, and when."""

    def __init__(self, sockets: list[socket.socket], requests: list[bytes]) -> None:
        self.bodies: list[bytes] = [b""] * len(sockets)
        self.waits_ms: list[float] = []
        places = {sock.fileno(): place for place, sock in enumerate(sockets)}
        with select.epoll() as poll:
            for sock in sockets:
                poll.register(sock, select.EPOLLIN)
            began_ns = time.perf_counter_ns()
            for sock, request in zip(sockets, requests, strict=True):
                sock.send(request)
            while len(self.waits_ms) < len(sockets):
                ready = poll.poll(WAIT_S)
                if not ready:
                    raise SystemExit(f"no answer within {WAIT_S:g} s")
                for number, _ in ready:
                    place = places[number]
                    self.bodies[place] += sockets[place].recv(READ_BYTES)
                    if end_of(self.bodies[place]) is not None:
                        self.waits_ms.append((time.perf_counter_ns() - began_ns) / 1e6)
        self.waits_ms.sort()

    def count(self, status: int) -> int:
        """How many answers have this status."""
        return sum(body.startswith(b"HTTP/1.1 %d " % status) for body in self.bodies)

    def figures(self, created: str, refused: str) -> dict[str, Any]:
        """The figures of this rush."""
        figures = {created: self.count(201), refused: self.count(409)}
        other = len(self.bodies) - sum(figures.values())
        return {
            **figures,
            "other": other,
            "total_ms": round(self.waits_ms[-1], 3),
            "p99_ms": round(percentile(self.waits_ms, 99), 3),
        }


def hold_requests(event_id: int, seat: int, clients: int) -> list[bytes]:
    """One request a client, each a buyer of its own."""
    return [
        post(
            HOLDS, json.dumps({"event_id": event_id, "seats": [seat], "buyer": f"b{number}"}).encode(), **ADMIN_HEADERS
        )
        for number in range(clients)
    ]


def booking_requests(holds: Answers) -> list[bytes]:
    """What each client that was given a hold sends next."""
    tokens = [json.loads(body.partition(b"\r\n\r\n")[2])["token"] for body in holds.bodies]
    return [
        post(BOOKINGS, json.dumps({"token": token, "buyer": f"b{number}"}).encode(), **ADMIN_HEADERS)
        for number, token in enumerate(tokens)
    ]


def free_seats(url: str, event_id: int) -> list[int]:
    """The ids of the event's free seats."""
    answer = httpx.get(f"{url}/api/frontrow/events/{event_id}/seats", headers=ADMIN_HEADERS)
    seats = answer.raise_for_status().json()["seats"]
    return [seat["id"] for seat in seats if not seat["sold"]]


def stop_redis(urls: dict[str, Any]) -> None:
    """Kill Redis, and hold its keeper still, who would start it again."""
    os.kill(urls["pid"], signal.SIGSTOP)
    os.kill(urls["redis_pid"], signal.SIGKILL)


class Contestant:
    """A server and the clients that are connected to it."""

    def __init__(self, stack: ExitStack, port: int, pid: int, clients: int) -> None:
        self.pid = pid
        self.sockets = [stack.enter_context(connect(port)) for _ in range(clients)]
        self.event_id, self.seats = 1, [1]

    @classmethod
    def of_host(cls, stack: ExitStack, host: HostProcess, clients: int) -> "Contestant":
        """A host, with the free seats of its first event."""
        contestant = cls(stack, int(host.url.rpartition(":")[2]), host.pid, clients)
        listed = httpx.get(f"{host.url}/api/frontrow/events", headers=ADMIN_HEADERS).raise_for_status()
        contestant.event_id = listed.json()["events"][0]["id"]
        contestant.seats = free_seats(host.url, contestant.event_id)
        return contestant

    def rush(self) -> Answers:
        """Let all clients ask for the next seat."""
        self.seats.append(self.seats.pop(0))
        return Answers(self.sockets, hold_requests(self.event_id, self.seats[-1], len(self.sockets)))


def without_redis(urls: dict[str, Any], host: HostProcess, ours: Contestant) -> dict[str, Any]:
    """Kill Redis; all clients then hold one seat and book it."""
    stop_redis(urls)
    try:
        holds = ours.rush()
        booked = Answers(ours.sockets, booking_requests(holds)) if holds.count(201) == len(ours.sockets) else None
        is_sold = ours.seats[-1] not in free_seats(host.url, ours.event_id)
    finally:
        os.kill(urls["pid"], signal.SIGCONT)
    found = {"holds": holds.figures("unprotected", "conflict"), "is_sold": is_sold}
    return found if booked is None else found | {"bookings": booked.figures("booked", "sold")}


def measure(urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path) -> dict[str, Any]:
    """All rounds with Redis, then one without."""
    sections, clients = {"frontrow": {"samples": False}}, arguments.clients
    where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"]}
    rounds, counts = Rounds(), []
    with ExitStack() as stack:
        host = stack.enter_context(host_process(sections, **where, data_dir=data_dir))
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        released = stack.enter_context(release.host_process(sections, data_dir=folder))
        # All servers start before a client connects, because a host closes connections that stay silent.
        floor = stack.enter_context(served("native", None))
        contestants = {
            "": Contestant.of_host(stack, host, clients),
            "release.": Contestant.of_host(stack, released, clients),
            "floor.": Contestant(stack, *floor, clients),
        }
        for contestant in contestants.values():
            contestant.rush()
        for prefix, contestant in rounds.turns(contestants.items(), arguments.rounds):
            began_cpu_s = cpu_seconds(contestant.pid)
            found = contestant.rush().figures("created", "conflict")
            cpu_ms = (cpu_seconds(contestant.pid) - began_cpu_s) * 1e3 / clients
            rounds.add_all(prefix, {name: found[name] for name in ("total_ms", "p99_ms")})
            rounds.add(f"{prefix}host_cpu_ms_a_request", cpu_ms)
            if not prefix:
                counts.append(found)
                print(json.dumps(found), flush=True)
        redis_down = without_redis(urls, host, contestants[""])
    output = {
        "clients": clients,
        "rounds": len(counts),
        "created": max(each["created"] for each in counts),
        "conflict": min(each["conflict"] for each in counts),
        "other": max(each["other"] for each in counts),
        "redis_down": redis_down,
        "host": {"engine": "native", "python": platform.python_version(), "cores": cpu_count()},
    }
    return rounds.output(output)


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.http_stampede", description=__doc__)
    parser.add_argument("--clients", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=10)
    arguments = parser.parse_args()
    with servers() as urls, tempfile.TemporaryDirectory() as data_dir:
        print(json.dumps(measure(urls, arguments, Path(data_dir))))


if __name__ == "__main__":
    main()
