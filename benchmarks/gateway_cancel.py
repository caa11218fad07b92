"""How long the gateway takes to let go of a request whose client has left, in every phase of it.

    python -m benchmarks.gateway_cancel [--rounds N]

Plays the matrix that the tests assert (`tests.plugins.gateway.cancel_matrix`): phase, endpoint, streamed or not, shared
or alone, each on real sockets with client, host and upstream in one process. Prints a line for each phase, then one
JSON object, in milliseconds:

- `upstream_...`: from the close of the client's connection until the upstream sees its own closed, in the phases in
  which it has the request; 50 ms are promised;
- `gateway_...`: until the gateway has nothing of the request any more. The host closes its end of the connection 25 ms
  later: a client that has closed its side may only have said that its request is over;
- `ours`, `floor`: the medians over the rounds of the first figure. The floor takes turns with the gateway. It is the
  smallest forwarding app, which the engine cancels 20 ms after its client has left.
"""

import argparse
import json
import platform
import sys
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import trio

from benchmarks.gateway_floors import Call
from benchmarks.gateway_kill import percentile
from benchmarks.http_load import post
from benchmarks.rounds import Rounds
from host.http.server.engine import bind
from host.http.server.serve import serve
from host.testing_servers import embedded_servers
from tests.plugins.gateway.cancel_matrix import Left, cells, open_matrix

PROMISED_MS: Final = 50
FLOOR_CLIENTS: Final = 50
"""Clients that leave the floor in each round, one after the other."""


async def measure(folder: Path, redis_url: str, rounds: int, paired: Rounds | None = None) -> dict[str, list[Left]]:
    """Play all cells so many times; what each phase cost. `paired` gets each round's figures, and the floor's."""
    left: dict[str, list[Left]] = defaultdict(list)
    paired = paired or Rounds()
    async with open_matrix(folder, redis_url) as matrix:
        for name in paired.turns(["ours", "floor"], rounds):
            if name == "floor":
                seen_s = await leave_floor()
            else:
                played = [(cell.phase, await matrix.leave(cell)) for cell in cells()]
                for phase, each in played:
                    left[phase].append(each)
                seen_s = [each.upstream_s for _, each in played if each.upstream_s is not None]
            for figure, share in (("upstream_p50_ms", 0.5), ("upstream_p99_ms", 0.99)):
                paired.add(f"{name}.{figure}", percentile([seconds * 1000 for seconds in seen_s], share) or 0.0)
    return left


async def leave_floor() -> list[float]:
    """The seconds from each client's close until the upstream of the smallest forwarding app sees its own."""
    tell, told = trio.open_memory_channel[float](2)

    async def hang(stream: trio.SocketStream) -> None:
        """Tell when the request has come, and when its connection has ended."""
        async with stream:
            await stream.receive_some()
            tell.send_nowait(trio.current_time())
            while await stream.receive_some():
                pass
            tell.send_nowait(trio.current_time())

    seen_s = []
    async with trio.open_nursery() as nursery:
        [upstream] = await nursery.start(partial(trio.serve_tcp, hang, 0, host="127.0.0.1"))
        sockets = bind("127.0.0.1", 0)
        await nursery.start(serve, Call(upstream.socket.getsockname()[1]), sockets)
        for _ in range(FLOOR_CLIENTS):
            async with await trio.open_tcp_stream(*sockets[0].getsockname()) as client:
                await client.send_all(post("/v1/chat/completions", b"{}"))
                await told.receive()
                left_at = trio.current_time()
            seen_s.append(await told.receive() - left_at)
        nursery.cancel_scope.cancel("all have left")
    return seen_s


def summary(left: Sequence[Left]) -> dict[str, Any]:
    """Percentiles of a phase, or of all."""
    seen = [each.upstream_s * 1000 for each in left if each.upstream_s is not None]
    gone = [each.gateway_s * 1000 for each in left]
    return {
        "cells": len(left),
        "upstream_p50_ms": percentile(seen, 0.5),
        "upstream_p99_ms": percentile(seen, 0.99),
        "upstream_max_ms": percentile(seen, 1),
        "gateway_p50_ms": percentile(gone, 0.5),
        "gateway_p99_ms": percentile(gone, 0.99),
        "late": sum(each > PROMISED_MS for each in seen),
    }


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.gateway_cancel")
    parser.add_argument("--rounds", type=int, default=10)
    rounds = parser.parse_args().rounds
    paired = Rounds()
    with tempfile.TemporaryDirectory() as folder, embedded_servers("--redis") as servers:
        left = trio.run(measure, Path(folder), servers["redis_url"], rounds, paired)
    phases = {phase: summary(of_phase) for phase, of_phase in left.items()}
    for phase, figures in phases.items():
        print(f"{phase:<18} {figures}")
    total = summary([each for of_phase in left.values() for each in of_phase])
    print(json.dumps(paired.output({"python": platform.python_version(), "rounds": rounds, **total, "phases": phases})))
    return 0


if __name__ == "__main__":
    sys.exit(main())
