"""The stampede on real embedded servers: 1,000 buyers, 1 seat, the plugin's own code, from gun to last verdict.

    python -m benchmarks.stampede [--runs N] [--buyers N] [--seats N]

Prints one line a run, then one JSON object. The runs and the floors take turns in the same process, on the same
servers. Each figure is a median:

- `redis_floor_ms`: the same SET NX PX, each with an owner's mark of its own as each buyer has, packed by hiredis,
  written as one pipeline to a raw socket, their replies read and parsed. `ratio_to_floor` is the median of
  the paired ratios to it.
- `redis_wire_ms`: the same with the packing done beforehand.
- `task_floor_ms`: Trio wakes a task for each buyer twice. That is the least that one task per buyer would cost.
- `commit_floor_ms`: one claim of a free seat through the same pool, alone, until its commit is answered (fsync on).

Workers in this process carry the buyers; there is no HTTP in it.
"""

import argparse
import gc
import json
import platform
import secrets
import socket
import tempfile
import time
import uuid
from os import cpu_count
from pathlib import Path
from statistics import median
from typing import Any

import hiredis
import trio

from benchmarks.frontrow_kit import front_row
from benchmarks.rounds import Rounds
from benchmarks.servers import servers
from plugins.frontrow.core.history import percentile
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.seats.claims import BatchedClaims, Claim
from plugins.frontrow.service import FrontRow
from plugins.frontrow.stampede.gate import Gate
from plugins.frontrow.stampede.run_store import RunStore

WARM_UP_RUNS = 5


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


async def task_floor_ms(buyers: int) -> float:
    """Milliseconds in which Trio wakes so many waiting tasks twice."""
    gate = Gate()

    async def buyer() -> None:
        while True:
            await gate.wait()

    async def until_all_wait() -> None:
        while len(gate) < buyers:
            await trio.lowlevel.checkpoint()

    async with trio.open_nursery() as nursery:
        for _ in range(buyers):
            nursery.start_soon(buyer)
        await until_all_wait()
        gc.collect(0)
        began_ns = time.perf_counter_ns()
        for _ in range(2):
            gate.release(buyers)
            await until_all_wait()
        ended_ns = time.perf_counter_ns()
        nursery.cancel_scope.cancel()
    return (ended_ns - began_ns) / 1e6


async def commit_floor_ms(store: RunStore, desk: BatchedClaims) -> float:
    """One claim of a free seat and its commit, nothing else going on."""
    new_run = await store.begin(secrets.token_hex(6), seed=0, buyers=1, seats=1, timeout_s=60)
    claim = Claim(str(uuid.uuid4()), new_run.event_id, new_run.seat_ids, "floor")
    began_ns = time.perf_counter_ns()
    assert await desk.claim(claim) == "won"
    return (time.perf_counter_ns() - began_ns) / 1e6


async def measure(urls: dict[str, Any], arguments: argparse.Namespace, data_dir: Path) -> dict[str, Any]:
    """All runs, in turns with the floors."""
    results: list[dict[str, Any]] = []
    rounds = Rounds()
    async with front_row(urls, data_dir) as (plugin, postgres):
        durable = [await postgres.fetch_value(f"SHOW {name}") for name in ("fsync", "synchronous_commit")]
        if durable != ["on", "on"]:
            raise SystemExit(f"fsync and synchronous_commit must be on: {durable}")
        desk = plugin.sale.box_office.claims
        for _ in range(WARM_UP_RUNS):
            await _run(plugin, arguments)
        for name in rounds.turns(["stampede", "redis", "commit", "tasks"], arguments.runs):
            if name == "stampede":
                results.append(result := await _run(plugin, arguments))
                rounds.add("median_ms", result["elapsed_ms"])
                shown = ("booked", "rejected", "oversold", "verdict", "elapsed_ms")
                print(len(results), *(f"{key}={result[key]}" for key in shown))
            elif name == "redis":
                floor_ms, wire_ms = redis_floors_ms(urls["redis_url"], arguments.buyers)
                rounds.add("redis_floor_ms", floor_ms)
                rounds.add("redis_wire_ms", wire_ms)
            elif name == "commit":
                rounds.add("commit_floor_ms", await commit_floor_ms(plugin.stampede.store, desk))
            else:
                rounds.add("task_floor_ms", await task_floor_ms(arguments.buyers))
        version = await postgres.fetch_value("SHOW server_version")
    elapsed = sorted(result["elapsed_ms"] for result in results)
    host = {"python": platform.python_version(), "trio": trio.__version__, "cores": cpu_count(), "postgres": version}
    return rounds.output(
        {
            "runs": len(results),
            "buyers": arguments.buyers,
            "seats": arguments.seats,
            **{key: sum(each[key] for each in results) for key in ("booked", "rejected", "oversold", "undersold")},
            "verdicts": sorted({result["verdict"] for result in results}),
            "p99_ms": round(percentile(elapsed, 99), 3),
            "min_ms": elapsed[0],
            "winner_median_ms": round(median(result["winners"]["p50_ms"] for result in results), 3),
            "ratio_to_floor": rounds.ratio("median_ms", "redis_floor_ms"),
            "host": host,
        }
    )


async def _run(plugin: FrontRow, arguments: argparse.Namespace) -> dict[str, Any]:
    live = await plugin.stampede.runs.start(arguments.buyers, arguments.seats, None)
    # The run prunes old runs after its verdict, which must not fall into the next turn.
    await live.decided.wait()
    assert live.document is not None
    return live.document


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.stampede", description=__doc__)
    parser.add_argument("--runs", type=int, default=50)
    parser.add_argument("--buyers", type=int, default=1000)
    parser.add_argument("--seats", type=int, default=1)
    arguments = parser.parse_args()
    with servers() as urls, tempfile.TemporaryDirectory() as data_dir:
        print(json.dumps(trio.run(measure, urls, arguments, Path(data_dir))))


if __name__ == "__main__":
    main()
