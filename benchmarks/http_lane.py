"""Requests per second of the native engine, uvicorn, granian and hypercorn on a bare ASGI app, with and without TLS.

    python -m benchmarks.http_lane [--seconds N] [--rounds N] [--only NAME]

Each server runs alone in a process of its own on one core; the load comes from the other: wrk where it is installed,
else a small generator of our own, both without pipelining. The servers take turns, round by round, and the best round
of each counts: noise only ever takes away. `cpu_us` is the processor time for each request, which noise touches least.
With two workers (`_2`) a server may use all cores; on two cores it shares them with the load.
Prints one line for each round, then one JSON object.
"""

import argparse
import itertools
import json
import os
import platform
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib.util import find_spec
from pathlib import Path

import trustme

from benchmarks.http_servers import BODY, SERVERS
from benchmarks.http_servers import pin as pin

CONNECTIONS = 32
REQUEST = b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
_UNITS_MS = {"us": 1e-3, "ms": 1.0, "s": 1e3}


def on_core(core: int) -> list[str]:
    """What stands before a command so that it stays on one core."""
    return ["taskset", "-c", str(core)] if shutil.which("taskset") and (os.cpu_count() or 1) > 1 else []


@contextmanager
def served(name: str, folder: str | None, workers: int = 1) -> Iterator[tuple[int, int]]:
    """A server in a process of its own, over TLS with the certificate of a folder; its port and process id."""
    command = [sys.executable, "-m", "benchmarks.http_servers", name, str(workers), *([folder] if folder else [])]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        try:
            port = int(process.stdout.readline())
            wait_until_served(port)
            yield port, process.pid
        finally:
            for pid in (process.pid, *children_of(process.pid)):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


def wait_until_served(port: int) -> None:
    """Return once a connection is accepted."""
    for _ in range(100):
        try:
            socket.create_connection(("127.0.0.1", port), timeout=1).close()
            return
        except OSError:
            time.sleep(0.05)
    raise RuntimeError(f"nothing listens on port {port}")


def cpu_s(pid: int) -> float:
    """The processor time that a process has used; 0 where the system has no /proc."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return 0.0
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def children_of(pid: int) -> list[int]:
    """The processes that a process has started."""
    listed = subprocess.run(["ps", "-A", "-o", "pid=,ppid="], capture_output=True, text=True, check=True).stdout
    return [int(child) for child, parent in map(str.split, listed.splitlines()) if int(parent) == pid]


def cost_s(pid: int) -> float:
    """The processor time of a server and its workers."""
    return cpu_s(pid) + sum(map(cpu_s, children_of(pid)))


def load(port: int, seconds: float, context: ssl.SSLContext | None) -> tuple[float, float]:
    """Requests a second, and the 99th percentile of their time in milliseconds."""
    return load_with_wrk(port, seconds, context) if shutil.which("wrk") else load_with_sockets(port, seconds, context)


def load_with_wrk(port: int, seconds: float, context: ssl.SSLContext | None) -> tuple[float, float]:
    """By wrk: one thread, as many connections as the benchmark has."""
    url = f"{'https' if context else 'http'}://127.0.0.1:{port}/"
    command = [*on_core(1), "wrk", "-t1", f"-c{CONNECTIONS}", f"-d{seconds:g}s", "--latency", url]
    out = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    rate = re.search(r"Requests/sec:\s+([\d.]+)", out)
    p99 = re.search(r"99%\s+([\d.]+)(us|ms|s)", out)
    assert rate, out
    assert p99, out
    assert "Non-2xx" not in out, out
    return float(rate[1]), float(p99[1]) * _UNITS_MS[p99[2]]


def load_with_sockets(port: int, seconds: float, context: ssl.SSLContext | None) -> tuple[float, float]:
    """By sockets of our own, for machines without wrk."""
    poll = select.poll()
    sockets = {}
    began = {}
    for _ in range(CONNECTIONS):
        sock = socket.create_connection(("127.0.0.1", port))
        if context is not None:
            sock = context.wrap_socket(sock, server_hostname="localhost")
        sockets[sock.fileno()] = sock
        poll.register(sock, select.POLLIN)
        began[sock.fileno()] = time.perf_counter()
        sock.send(REQUEST)
    times = []
    start = now = time.perf_counter()
    while now < start + seconds:
        for number, _ in poll.poll(1000):
            assert BODY in sockets[number].recv(65536)
            now = time.perf_counter()
            times.append(now - began[number])
            began[number] = now
            sockets[number].send(REQUEST)
    for sock in sockets.values():
        sock.close()
    times.sort()
    return len(times) / (now - start), times[int(len(times) * 0.99)] * 1e3


def main() -> None:
    """Run the comparison and print it."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=4, help="how long each round loads each server")
    parser.add_argument("--rounds", type=int, default=3, help="rounds, of which the best counts")
    parser.add_argument("--only", choices=SERVERS, action="append", help="leave the other servers out; may be repeated")
    parser.add_argument("--workers", type=int, action="append", help="1 and 2 by default; may be repeated")
    options = parser.parse_args()
    # granian comes with the group `benchmarks`; the report says what was not measured.
    servers = options.only or [name for name in SERVERS if name == "native" or find_spec(name)]
    best: dict[str, tuple[float, float]] = {}
    least_us: dict[str, float] = {}
    with tempfile.TemporaryDirectory() as folder:
        context = certify(Path(folder))
        for number in range(options.rounds):
            for workers, name, is_tls in itertools.product(options.workers or (1, 2), servers, (False, True)):
                with served(name, folder if is_tls else None, workers) as (port, pid):
                    load(port, 1, context if is_tls else None)
                    began_s = cost_s(pid)
                    rps, p99_ms = load(port, options.seconds, context if is_tls else None)
                    cost_us = (cost_s(pid) - began_s) / (rps * options.seconds) * 1e6
                label = name + ("_tls" if is_tls else "") + (f"_{workers}" if workers > 1 else "")
                print(
                    f"round {number + 1}: {label:>15} {rps:8.0f} requests/s, p99 {p99_ms:.2f} ms,"
                    f" {cost_us:.1f} µs of processor time each",
                    flush=True,
                )
                best[label] = max(best.get(label, (0.0, 0.0)), (rps, p99_ms))
                least_us[label] = min(least_us.get(label, cost_us), cost_us)
    document = {
        "benchmark": "http_lane",
        "connections": CONNECTIONS,
        **{f"{label}_rps": round(rps) for label, (rps, _) in best.items()},
        **{f"{label}_p99_ms": round(p99_ms, 2) for label, (_, p99_ms) in best.items()},
        "cpu_us": {label: round(us, 1) for label, us in least_us.items()},
        "rounds": options.rounds,
        "seconds": options.seconds,
        "load": "wrk" if shutil.which("wrk") else "own sockets",
        "python": platform.python_version(),
        "cores": os.cpu_count(),
    }
    if {"native", "hypercorn"} <= best.keys():
        document["tls_times_hypercorn"] = round(best["native_tls"][0] / best["hypercorn_tls"][0], 1)
    if "native" in best:
        document["tls_share"] = round(best["native_tls"][0] / best["native"][0], 2)
    print(json.dumps(document))


def certify(folder: Path) -> ssl.SSLContext:
    """Write a certificate for the servers; what a client trusts it with."""
    authority = trustme.CA()
    issued = authority.issue_cert("localhost")
    issued.cert_chain_pems[0].write_to_path(folder / "cert.pem")
    issued.private_key_pem.write_to_path(folder / "key.pem")
    context = ssl.create_default_context()
    authority.configure_trust(context)
    return context


if __name__ == "__main__":
    main()
