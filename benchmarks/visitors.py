"""A crowd opens the public page of a performance at the same moment.

    python -m benchmarks.visitors [--visitors N] [--rounds N]

Each visitor has its own connection to one host. It asks for the page of a theatre, then for the seat map and the state
of the seats. Static files are left out, and `benchmarks.live_map` measures the live updates. Prints one JSON object:
the median time until the last visitor has everything, the host's processor time per visitor, and the failed requests.
"""

import argparse
import json
import resource
import select
import socket
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import Any, Final

import httpx

from benchmarks.http_load import READ_BYTES, WAIT_S, LoadError, connect, end_of
from benchmarks.servers import cpu_seconds, servers
from host.testing import host_process

GET: Final = "GET {} HTTP/1.1\r\nhost: 127.0.0.1\r\naccept-encoding: gzip\r\naccept-language: de\r\n\r\n"
PATHS: Final = ("/frontrow/events/{}", "/api/frontrow/events/{}/map", "/api/frontrow/events/{}/state")


def visit(port: int, visitors: int, event_id: int) -> int:
    """Let each visitor ask for one path after the other. Returns how many answers were not 200."""
    first, *others = (GET.format(path.format(event_id)).encode() for path in PATHS)
    waiting: dict[int, tuple[socket.socket, bytes, list[bytes]]] = {}
    failed = 0
    with select.epoll() as poll, ExitStack() as stack:
        for _ in range(visitors):
            sock = stack.enter_context(connect(port))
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


def measure(urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path) -> dict[str, Any]:
    """All rounds. The first one meets a host that has never shown the event."""
    where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"], "data_dir": data_dir}
    with host_process({"frontrow": {"samples": False}}, **where) as host:
        event = httpx.post(f"{host.url}/api/frontrow/events", json={"name": "Gala", "sample": "theatre"}, timeout=60)
        event_id, port = event.raise_for_status().json()["id"], int(host.url.rpartition(":")[2])
        failed, rounds_ms, cpu_before = 0, [], cpu_seconds(host.pid)
        for _ in range(arguments.rounds):
            began = time.perf_counter()
            failed += visit(port, arguments.visitors, event_id)
            rounds_ms.append((time.perf_counter() - began) * 1e3)
        cpu_s = cpu_seconds(host.pid) - cpu_before
    return {
        "visitors": arguments.visitors,
        "failed": failed,
        "total_ms": round(median(rounds_ms), 1),
        "first_round_ms": round(rounds_ms[0], 1),
        "host_cpu_ms_per_visitor": round(cpu_s * 1e3 / arguments.visitors / arguments.rounds, 3),
    }


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.visitors", description=__doc__)
    parser.add_argument("--visitors", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    arguments = parser.parse_args()
    # The host inherits the limit. The usual 1,024 open files are too few for it.
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files_max, 65536), files_max))
    with servers() as urls, tempfile.TemporaryDirectory() as data_dir:
        print(json.dumps(measure(urls, arguments, Path(data_dir))))


if __name__ == "__main__":
    main()
