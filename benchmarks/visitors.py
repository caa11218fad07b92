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


def ask_all(sockets: list[socket.socket], path: str) -> int:
    """Send the same request on every socket and read all answers. Returns how many were not 200."""
    waiting = {sock.fileno(): (sock, b"") for sock in sockets}
    failed = 0
    with select.epoll() as poll:
        for sock in sockets:
            poll.register(sock, select.EPOLLIN)
            sock.sendall(GET.format(path).encode())
        while waiting:
            if not (ready := poll.poll(WAIT_S)):
                raise LoadError(f"no answer within {WAIT_S:g} s")
            for number, _ in ready:
                sock, data = waiting.pop(number)
                if not (more := sock.recv(READ_BYTES)):
                    raise LoadError("the host closed a connection")
                if end_of(data := data + more) is None:
                    waiting[number] = sock, data
                else:
                    poll.unregister(number)
                    failed += not data.startswith(b"HTTP/1.1 200")
    return failed


def measure(urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path) -> dict[str, Any]:
    """All rounds. The first one meets a host that has never shown the event."""
    where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"], "data_dir": data_dir}
    with host_process({"frontrow": {"samples": False}}, **where) as host, ExitStack() as stack:
        event = httpx.post(f"{host.url}/api/frontrow/events", json={"name": "Gala", "sample": "theatre"}, timeout=60)
        event_id, port = event.raise_for_status().json()["id"], int(host.url.rpartition(":")[2])
        sockets = [stack.enter_context(connect(port)) for _ in range(arguments.visitors)]
        failed, rounds_ms, cpu_before = 0, [], cpu_seconds(host.pid)
        for _ in range(arguments.rounds):
            began = time.perf_counter()
            failed += sum(ask_all(sockets, path.format(event_id)) for path in PATHS)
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
