"""A crowd opens the public page of a performance at the same moment.

    python -m benchmarks.visitors [--visitors N] [--rounds N]

Each visitor has its own connection to one host. It asks for the page of a theatre, then for the seat map and the state
of the seats. Static files are left out, and `benchmarks.live_map` measures the live updates. The host takes turns with
the release and with the floor, the smallest answering app on the same engine. All get the same requests.

In each turn the crowd connects and visits, and then visits again on the open connections. Prints one JSON object of
medians. `total_ms` and `host_cpu_ms_per_visitor` are of the first visit. `request_cpu_us` is the processor time per
request of the second, in the host, Postgres and Redis. No visitor sends an ETag, so every answer has its body.
"""

import argparse
import json
import resource
import select
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from benchmarks import release
from benchmarks.frontrow_sale import put_on_sale
from benchmarks.http_load import READ_BYTES, WAIT_S, LoadError, connect, end_of
from benchmarks.rounds import ROUNDS_KEY, Rounds
from benchmarks.servers import servers, tree_cpu_seconds
from host.testing import host_process

GET: Final = "GET {} HTTP/1.1\r\nhost: 127.0.0.1\r\naccept-encoding: gzip\r\naccept-language: de\r\n\r\n"
PATHS: Final = ("/frontrow/events/{}", "/api/frontrow/events/{}/map", "/api/frontrow/events/{}/state")


@dataclass(frozen=True, slots=True)
class _Contestant:
    """`prefix` starts the paths of its figures. The first of `pids` is the server that the visitors ask."""

    prefix: str
    port: int
    event_id: int
    pids: tuple[int, ...]


def visit(port: int, visitors: int, event_id: int) -> int:
    """Let each visitor connect and ask for one path after the other. Returns how many answers were not 200."""
    with ExitStack() as stack:
        return _visit((stack.enter_context(connect(port)) for _ in range(visitors)), event_id)


def measure(urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path) -> dict[str, Any]:
    """All rounds. The first one meets a host that has never shown the event."""
    rounds, failed = Rounds(), 0
    with ExitStack() as stack:
        contestants = [
            stack.enter_context(_host("", host_process, urls, data_dir / "now")),
            stack.enter_context(_floor()),
            stack.enter_context(
                _host("release.", release.host_process, stack.enter_context(servers()), data_dir / "release")
            ),
        ]
        for contestant in rounds.turns(contestants, arguments.rounds):
            failed += _turn(contestant, arguments.visitors, rounds)
    output = rounds.output({"visitors": arguments.visitors, "failed": failed})
    return output | {
        "first_round_ms": output[ROUNDS_KEY]["total_ms"][0],
        "ratio_to_floor": rounds.ratio("request_cpu_us", "floor.request_cpu_us"),
    }


def _turn(contestant: _Contestant, visitors: int, rounds: Rounds) -> int:
    """Record the figures of two visits. Returns how many answers were not 200."""
    prefix, pids = contestant.prefix, contestant.pids
    with ExitStack() as stack:
        sockets: list[socket.socket] = []

        def arrive() -> Iterator[socket.socket]:
            for _ in range(visitors):
                sockets.append(stack.enter_context(connect(contestant.port)))
                yield sockets[-1]

        before_s, began = _cpu_seconds(pids[:1]), time.perf_counter()
        failed = _visit(arrive(), contestant.event_id)
        rounds.add(f"{prefix}total_ms", (time.perf_counter() - began) * 1e3)
        rounds.add(f"{prefix}host_cpu_ms_per_visitor", (_cpu_seconds(pids[:1]) - before_s) * 1e3 / visitors)
        before_s = _cpu_seconds(pids)
        failed += _visit(sockets, contestant.event_id)
        rounds.add(f"{prefix}request_cpu_us", (_cpu_seconds(pids) - before_s) * 1e6 / visitors / len(PATHS))
    return failed


def _visit(sockets: Iterable[socket.socket], event_id: int) -> int:
    first, *others = (GET.format(path.format(event_id)).encode() for path in PATHS)
    waiting: dict[int, tuple[socket.socket, bytes, list[bytes]]] = {}
    failed = 0
    with select.epoll() as poll:
        for sock in sockets:
            sock.sendall(first)
            poll.register(sock, select.EPOLLIN)
            waiting[sock.fileno()] = sock, b"", others
        while waiting:
            if not (ready := poll.poll(WAIT_S)):
                raise LoadError(f"no answer within {WAIT_S:g} s")
            for number, _ in ready:
                sock, data, left = waiting.pop(number)
                if not (more := sock.recv(READ_BYTES)):
                    raise LoadError("the host closed a connection")
                if end_of(data := data + more) is None:
                    waiting[number] = sock, data, left
                    continue
                failed += not data.startswith(b"HTTP/1.1 200")
                if left:
                    sock.sendall(left[0])
                    waiting[number] = sock, b"", left[1:]
                else:
                    poll.unregister(number)
    return failed


@contextmanager
def _host(prefix: str, start: Any, urls: dict[str, Any], data_dir: Path) -> Iterator[_Contestant]:
    data_dir.mkdir()
    where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"], "data_dir": data_dir}
    with start({"frontrow": {"samples": False}}, **where) as host:
        event_id = put_on_sale(host.url, "Gala", sample="theatre")["id"]
        port = int(host.url.rpartition(":")[2])
        yield _Contestant(prefix, port, event_id, (host.pid, urls["postgres_pid"], urls["redis_pid"]))


@contextmanager
def _floor() -> Iterator[_Contestant]:
    command = [sys.executable, "-m", "benchmarks.gateway_floors", "answer", "0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout is not None
            yield _Contestant("floor.", int(process.stdout.readline()), 1, (process.pid,))
        finally:
            process.kill()


def _cpu_seconds(pids: Sequence[int]) -> float:
    return sum(map(tree_cpu_seconds, pids))


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.visitors", description=__doc__)
    parser.add_argument("--visitors", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=31)
    arguments = parser.parse_args()
    # The host inherits the limit. The usual 1,024 open files are too few for it.
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files_max, 65536), files_max))
    with servers() as urls, tempfile.TemporaryDirectory() as data_dir:
        print(json.dumps(measure(urls, arguments, Path(data_dir))))


if __name__ == "__main__":
    main()
