"""The stampede as a person gets it: a press of the button on a whole host that was idle, from gun to last verdict.

    python -m benchmarks.stampede [--runs N] [--starts N] [--pause SECONDS] [--buyers N] [--seats N]

A press sends the request of the page. Presses and the floor take turns, each after the pause, because an idle machine
is slower than one in a loop. Prints one line per turn, then one JSON object. Each figure is a median:

- `median_ms`: an administrator's press, as after `make run`. `release.median_ms` is the same on the last release.
- `visitor_ms`: a visitor's press, which gets new connections to Postgres and Redis.
- `redis_floor_ms`: the same SET NX PX, each with an owner's mark of its own as each buyer has, packed by hiredis,
  written as one pipeline to a raw socket, their replies read and parsed. It has no commit. `ratio_to_floor` is the
  median of the paired ratios to it.
- `redis_wire_ms`: the same with the packing done beforehand.
- `first`: the first stampede on new servers, with its own floor.

Workers in the host carry the buyers; the clock covers no HTTP.
"""

import argparse
import json
import secrets
import socket
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import hiredis
import httpx
import psycopg

from benchmarks import release
from benchmarks.rounds import Rounds
from benchmarks.servers import servers
from host.testing import host_process
from plugins.frontrow.core.history import percentile
from plugins.frontrow.seats.box_office import new_nonce

_TOKEN: Final = secrets.token_hex(24)


def redis_floors_ms(url: str, commands: int) -> tuple[float, float]:
    """Milliseconds of the pipeline with the packing of its commands, and without it."""
    path = url.removeprefix("unix://").partition("?")[0]
    key = f"frontrow:{secrets.token_hex(6)}:{{1}}:1"
    requests = [("SET", key, new_nonce(), "NX", "PX", 300_000) for _ in range(commands)]
    reader = hiredis.Reader()
    left = commands
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(path)
        began_ns = time.perf_counter_ns()
        data = b"".join(hiredis.pack_command(request) for request in requests)
        packed_ns = time.perf_counter_ns()
        connection.sendall(data)
        while left:
            reader.feed(connection.recv(65536))
            while reader.gets() is not False:
                left -= 1
        ended_ns = time.perf_counter_ns()
    return (ended_ns - began_ns) / 1e6, (ended_ns - packed_ns) / 1e6


@contextmanager
def whole_host(*, is_release: bool = False) -> Iterator[tuple[httpx.Client, str]]:
    """A client of a host with all plugins on new servers, and the address of its Redis."""
    start = release.host_process if is_release else host_process
    with servers() as urls, tempfile.TemporaryDirectory() as folder:
        with psycopg.connect(urls["postgres_url"]) as postgres:
            for name in ("fsync", "synchronous_commit"):
                if postgres.execute("SELECT current_setting(%s)", [name]).fetchone() != ("on",):
                    raise SystemExit(f"{name} must be on")
        token_file = Path(folder) / "token"
        token_file.write_text(_TOKEN)
        where = {name: urls[name] for name in ("postgres_url", "redis_url")}
        with (
            start(data_dir=Path(folder), sets=(f'admin.token={{file="{token_file}"}}',), **where) as host,
            httpx.Client(base_url=host.url, timeout=130) as client,
        ):
            yield client, urls["redis_url"]


def press(client: httpx.Client, arguments: argparse.Namespace, *, is_visitor: bool = False) -> dict[str, Any]:
    """Run a stampede, and return its result."""
    headers = {} if is_visitor else {"authorization": f"Bearer {_TOKEN}"}
    wish = {"buyers": arguments.buyers, "seats": arguments.seats}
    result: dict[str, Any] = client.post("/api/frontrow/stampede", json=wish, headers=headers).raise_for_status().json()
    return result


def measure(arguments: argparse.Namespace) -> dict[str, Any]:
    """The first press after each start, then all presses in turns with the floor."""
    results: list[dict[str, Any]] = []
    rounds = Rounds()

    def add_press(path: str, client: httpx.Client) -> None:
        time.sleep(arguments.pause)
        result = press(client, arguments, is_visitor=path == "visitor_ms")
        rounds.add(path, result["elapsed_ms"])
        print(path, result["elapsed_ms"], *(f"{key}={result[key]}" for key in ("booked", "rejected", "oversold")))
        if not path.startswith("release."):
            results.append(result)

    def add_floor(prefix: str, redis_url: str) -> None:
        time.sleep(arguments.pause)
        floor_ms, wire_ms = redis_floors_ms(redis_url, arguments.buyers)
        rounds.add_all(prefix, {"redis_floor_ms": floor_ms, "redis_wire_ms": wire_ms})
        print(f"{prefix}redis_floor_ms {floor_ms:.3f}")

    for prefix in rounds.turns(["first.", "release.first."], arguments.starts):
        with whole_host(is_release=prefix != "first.") as (client, redis_url):
            add_press(f"{prefix}median_ms", client)
            add_floor(prefix, redis_url)
    with whole_host() as (ours, redis_url), whole_host(is_release=True) as (released, _):
        clients = {"median_ms": ours, "visitor_ms": ours, "release.median_ms": released}
        for path in rounds.turns([*clients, "floor"], arguments.runs):
            if path in clients:
                add_press(path, clients[path])
            else:
                add_floor("", redis_url)
    return rounds.output(
        {
            "runs": len(results),
            "buyers": arguments.buyers,
            "seats": arguments.seats,
            **{key: sum(each[key] for each in results) for key in ("booked", "rejected", "oversold", "undersold")},
            "verdicts": sorted({result["verdict"] for result in results}),
            "p99_ms": percentile(sorted(result["elapsed_ms"] for result in results), 99),
            "ratio_to_floor": rounds.ratio("median_ms", "redis_floor_ms"),
            "host": results[0]["host"],
        }
    )


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.stampede", description=__doc__)
    parser.add_argument("--runs", type=int, default=20)
    parser.add_argument("--starts", type=int, default=5)
    parser.add_argument("--pause", type=float, default=2.0, metavar="SECONDS")
    parser.add_argument("--buyers", type=int, default=1000)
    parser.add_argument("--seats", type=int, default=1)
    print(json.dumps(measure(parser.parse_args())))


if __name__ == "__main__":
    main()
