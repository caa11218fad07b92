"""Requests per second of the native engine, uvicorn, granian and hypercorn on a bare ASGI app, with and without TLS.

    python -m benchmarks.http_lane [--seconds N] [--rounds N] [--only NAME]

Each server runs alone in a process of its own on one core; the load comes from the other: wrk where it is installed,
else a small generator of our own, both without pipelining. The servers take turns in short rounds. `release` is the
native engine of the last release. `cpu_us` is the processor time for each request, which noise touches least.
With two workers (`_2`) a server may use all cores; on two cores it shares them with the load.
Prints one line for each turn, then one JSON object.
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
from contextlib import ExitStack, contextmanager, suppress
from importlib.util import find_spec
from pathlib import Path

import trustme

from benchmarks import release
from benchmarks.http_servers import BODY, SERVERS
from benchmarks.http_servers import pin as pin
from benchmarks.rounds import Rounds

CONNECTIONS = 32
REQUEST = b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
_UNITS_MS = {"us": 1e-3, "ms": 1.0, "s": 1e3}
_EXTRAS = {"uvicorn": "zttp", "granian": "granian"}
"""What each peer needs from the group `benchmarks`. The report says which peer was not measured."""


def on_core(core: int) -> list[str]:
    """What stands before a command so that it stays on one core."""
    return ["taskset", "-c", str(core)] if shutil.which("taskset") and (os.cpu_count() or 1) > 1 else []


@contextmanager
def served(name: str, folder: str | None, workers: int = 1) -> Iterator[tuple[int, int]]:
    """A server in a process of its own, over TLS with the certificate of a folder; its port and process id."""
    name, checkout = ("native", release.checkout()) if name == "release" else (name, None)
    command = [sys.executable, "-m", "benchmarks.http_servers", name, str(workers), *([folder] if folder else [])]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=checkout) as process:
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


def compare(rounds: Rounds, servers: list[str], workers: int, options: argparse.Namespace) -> None:
    """Start the servers with so many workers, with and without TLS, and load them in turns."""
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        trusting = certify(Path(folder))
        contestants = []
        for context, name in itertools.product((None, trusting), servers):
            label = name + ("_tls" if context else "") + (f"_{workers}" if workers > 1 else "")
            port, pid = stack.enter_context(served(name, folder if context else None, workers))
            load(port, 1, context)
            contestants.append((label, port, pid, context))
        for label, port, pid, context in rounds.turns(contestants, options.rounds):
            began_s = cost_s(pid)
            rps, p99_ms = load(port, options.seconds, context)
            cost_us = (cost_s(pid) - began_s) / max(rps * options.seconds, 1) * 1e6
            rounds.add_all("", {f"{label}_rps": rps, f"{label}_p99_ms": p99_ms, f"cpu_us.{label}": cost_us})
            print(f"{label:>15} {rps:8.0f} requests/s, p99 {p99_ms:.2f} ms, {cost_us:.1f} µs each", flush=True)


def main() -> None:
    """Run the comparison and print it."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    # The release is closest in speed, so its turn comes right beside ours.
    names = ["release", *SERVERS]
    parser.add_argument("--seconds", type=int, default=1, help="how long each round loads each server")
    parser.add_argument("--rounds", type=int, default=19)
    parser.add_argument("--only", choices=names, action="append", help="leave the other servers out; may be repeated")
    parser.add_argument("--workers", type=int, action="append", help="1 and 2 by default; may be repeated")
    options = parser.parse_args()
    servers = options.only or [name for name in names if name not in _EXTRAS or find_spec(_EXTRAS[name])]
    rounds = Rounds()
    workers = options.workers or (1, 2)
    for count in workers:
        compare(rounds, servers, count, options)
    document = {
        "benchmark": "http_lane",
        "connections": CONNECTIONS,
        "rounds": options.rounds,
        "seconds": options.seconds,
        "load": "wrk" if shutil.which("wrk") else "own sockets",
        "python": platform.python_version(),
        "cores": os.cpu_count(),
    }
    if "native" in servers and 1 in workers:
        document["tls_share"] = rounds.ratio("native_tls_rps", "native_rps")
        if "hypercorn" in servers:
            document["tls_times_hypercorn"] = rounds.ratio("native_tls_rps", "hypercorn_tls_rps")
    print(json.dumps(rounds.output(document)))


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
