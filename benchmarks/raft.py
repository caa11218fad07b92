"""How fast the Raft is: real processes with fsync, against etcd; fail-over of the live lab; simulation.

`python -m benchmarks.raft [--seconds 5] [--rounds 3] [--kills 200] [--only commits,etcd,failover,sim]`

- `commits_per_s`: three processes of `quartet raft node` on loopback, each with its log on disk and an fsync before
  every answer; one client over TCP keeps a window of 64-byte commands unanswered at the leader. A commit counts when
  its answer, given after it was applied, is back at the client.
- `commits_per_cpu_s`: the same per second of processor time of all three nodes. `--only pipelined` measures just these
  two beside the release, and prints their ratios.
- `commit_p50_ms`: the same group, one client, one command at a time.
- `pysyncobj_commits_per_s`: three processes of PySyncObj with its defaults (in memory, nothing fsynced), called within
  the leader's process, with the window that was the best in a trial. Only `--only commits,pysyncobj` measures it.
- `puts_per_cpu_s`, `etcd_puts_per_cpu_s`: durable puts of 64 bytes to new keys, per second of processor time of all
  three nodes. 64 clients send `/v3/kv/put` to the leader, each after its last answer. `puts_per_s` is by the clock.
- `put_p50_ms`, `etcd_put_p50_ms`: the same request, one at a time. All groups run and take short turns; the median.
- `failover_p50_ms`, `failover_p99_ms`: the lab's five nodes in this process, time-outs of 150–300 ms; from the end of
  the leader to the moment when another leads a majority. Their floor is `election_timeout_ms`.
- `sim_events_per_s`: simulated events per second of processor time, with invariants and the specification checked.
- `release`: the commits and the simulation with the release's code.

The contestants take turns, and each figure is the median of its rounds.
Prints what it does to stderr, and one JSON object as the last line of stdout.
"""

import argparse
import json
import os
import platform
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, chdir, contextmanager
from pathlib import Path
from typing import Any, Final
from unittest import mock

import trio

from benchmarks import release
from benchmarks.raft_etcd import beside_etcd, group_cpu_seconds
from benchmarks.rounds import Rounds
from plugins.raft.kv_client import command_of
from plugins.raft.lab.live.cluster import Cluster
from plugins.raft.process.local import LocalGroup, local_group
from plugins.raft.settings import Settings
from plugins.raft.sim.days import plan_of
from plugins.raft.sim.world import World
from quartet_raft.core.kv import Operation
from quartet_raft.network.lane import Lane
from quartet_raft.requests import Outcome

COMMAND: Final = command_of(Operation("put", b"benchmark", b"x" * 32), None)
WINDOW: Final = 4096
FRAME: Final = 512
WARM_UP_S: Final = 1.0
TURNS: Final = 500
SHORT_ROUNDS: Final = 5
"""Single commits take so many short turns for each round."""
PREFIXES: Final = {"ours": "", "release": "release."}
"""Where the figures of each version are in the output."""
# The release's `simulation` reads the wall clock. This makes both versions count processor time.
_SIMULATE: Final = """
import json, time, benchmarks.raft
time.perf_counter = time.process_time
print(json.dumps(benchmarks.raft.simulation({})))
"""
# Of 500, 2,000 and 10,000 unanswered calls.
PEER_WINDOWS: Final = (500, 2000, 10_000)

assert len(COMMAND) == 64


def say(text: str) -> None:
    """Progress, for a person."""
    print(text, file=sys.stderr, flush=True)


async def pipelined(group: LocalGroup, seconds: float) -> tuple[float, float]:
    """Commits with a window of unanswered commands at the leader, per second and per second of processor time."""
    number = group.leader()
    lane = await Lane.open(group.peers[number], number)
    answered = refused = 0
    room = trio.Event()
    sent = 0

    async def receive() -> None:
        nonlocal answered, refused, room
        while True:
            for told in await lane.receive():
                if told.outcome == Outcome.APPLIED:
                    answered += 1
                else:
                    refused += 1
            room.set()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(receive)
        counted_from, counted = trio.current_time() + WARM_UP_S, -1
        until = counted_from + seconds
        while (now := trio.current_time()) < until:
            if counted < 0 and now >= counted_from:
                counted, counted_from, cpu_s = answered, now, group_cpu_seconds(group)
            if sent - answered - refused > WINDOW - FRAME:
                room = trio.Event()
                await room.wait()
                continue
            await lane.send([(sent + place, COMMAND) for place in range(FRAME)])
            sent += FRAME
        rate = (answered - counted) / (trio.current_time() - counted_from)
        cpu_rate = (answered - counted) / (group_cpu_seconds(group) - cpu_s)
        nursery.cancel_scope.cancel()
    await lane.aclose()
    if refused:
        raise RuntimeError(f"{refused} commands were refused or lost from sight: a leader changed under load")
    return rate, cpu_rate


async def in_turn(group: LocalGroup, count: int = TURNS) -> list[float]:
    """The latency of single commands, in milliseconds."""
    number = group.leader()
    lane = await Lane.open(group.peers[number], number)
    found = []
    for turn in range(count):
        started = time.perf_counter()
        await lane.send([(turn, COMMAND)])
        (told,) = await lane.receive()
        if told.outcome != Outcome.APPLIED:
            raise RuntimeError(f"a command was not applied: {told}")
        found.append((time.perf_counter() - started) * 1000)
    await lane.aclose()
    return found


def pysyncobj(seconds: float, window: int) -> float:
    """Commits per second of three processes of PySyncObj."""
    from plugins.raft.process.local import free_addresses

    addresses = [f"127.0.0.1:{address.port}" for address in free_addresses(3)]
    processes = []
    try:
        for own in addresses:
            peers = ",".join(other for other in addresses if other != own)
            command = [sys.executable, "-m", "benchmarks.raft_peer", own, peers, str(seconds), str(window)]
            processes.append(
                subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            )
        rates = [json.loads(process.stdout.readline() or b"{}") for process in processes if process.stdout]
        return max((rate["commits_per_s"] for rate in rates if rate), default=0.0)
    finally:
        for process in processes:
            process.kill()
            process.communicate()


@contextmanager
def group_of(name: str) -> Iterator[LocalGroup]:
    """Three processes on fresh folders, with the code of this checkout ("ours") or of the "release"."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quartet-raft-")))
        # A node reads the working directory's config.toml, and the release does not know all keys of ours.
        with chdir(folder), mock.patch.dict(os.environ, release.environment() if name == "release" else {}):
            group = stack.enter_context(local_group(folder))
        yield group


def pipelined_turn(name: str, seconds: float, figures: Rounds) -> float:
    """Add one turn of a new group to `figures`. Returns its commits per second."""
    with group_of(name) as group:
        rate, cpu_rate = trio.run(pipelined, group, seconds)
    figures.add_all(PREFIXES[name], {"commits_per_s": round(rate), "commits_per_cpu_s": round(cpu_rate)})
    return rate


def commits(seconds: float, rounds: int, figures: Rounds | None = None, *, has_peer: bool = False) -> dict[str, Any]:
    """Measure ours, the release's and, if asked, PySyncObj's in turns. The rounds are added to `figures`."""
    figures = figures or Rounds()
    window = max(PEER_WINDOWS, key=lambda window: pysyncobj(seconds / 2, window)) if has_peer else 0
    best = 0.0
    for name in figures.turns([*PREFIXES, *["pysyncobj"] * has_peer], rounds):
        if name == "pysyncobj":
            rate = pysyncobj(seconds, window)
            figures.add("pysyncobj_commits_per_s", round(rate))
        else:
            rate = pipelined_turn(name, seconds, figures)
        best = max(best, rate if name == "ours" else 0)
        say(f"{name}: {rate:,.0f} commits/s")
    latencies = single_commits(figures, rounds * SHORT_ROUNDS)
    others = {
        "commits_per_s_best": round(best),
        "commit_p99_ms": round(latencies[int(len(latencies) * 0.99)], 2),
    }
    if has_peer:
        return figures.output(
            others | {"pysyncobj_window": window, "ratio": figures.ratio("commits_per_s", "pysyncobj_commits_per_s")}
        )
    return figures.output(others)


def single_commits(figures: Rounds, rounds: int) -> list[float]:
    """Both groups run and take short turns. Returns all of our latencies in milliseconds, sorted."""
    ours: list[float] = []
    with ExitStack() as stack:
        groups = {name: stack.enter_context(group_of(name)) for name in PREFIXES}
        for name in figures.turns(groups, rounds):
            latencies = trio.run(in_turn, groups[name], TURNS // SHORT_ROUNDS)
            figures.add(f"{PREFIXES[name]}commit_p50_ms", statistics.median(latencies))
            ours += latencies if name == "ours" else ()
    return sorted(ours)


async def failovers(kills: int) -> dict[str, Any]:
    """Kill the leader of the lab again and again."""
    lot = random.Random(1)
    with tempfile.TemporaryDirectory(prefix="quartet-raft-") as folder:
        cluster = Cluster(Settings(), Path(folder) / "lab", trio.CapacityLimiter(8))
        cluster.failovers = type(cluster.failovers)(maxlen=max(kills, 1))
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            for number in range(kills):
                # At any moment between two heartbeats, and once the killed one has caught up.
                await trio.sleep(0.1 + lot.random() * 0.1)
                old = cluster.leader
                while not old:
                    await cluster.led.wait()
                    old = cluster.leader
                await cluster.stop(old, "killed")
                while not cluster.leader:
                    await cluster.led.wait()
                await cluster.start(old)
                if (number + 1) % 50 == 0:
                    say(f"{number + 1} leaders killed")
            verdict = cluster.checks()["verdict"]
            found = sorted(cluster.failovers)
            nursery.cancel_scope.cancel()
    return {
        "failover_p50_ms": round(statistics.median(found)),
        "failover_p99_ms": round(found[min(len(found) - 1, int(len(found) * 0.99))]),
        "failover_max_ms": round(found[-1]),
        "failovers": len(found),
        "failover_checks": verdict,
    }


def simulation(seconds: float) -> dict[str, Any]:
    """Events of the simulation per second, over as many seeds as fit."""
    events = seeds = 0
    started = time.perf_counter()
    while time.perf_counter() - started < seconds:
        outcome = World(plan_of(seeds)).run()
        if outcome.violation:
            raise RuntimeError(f"seed {seeds} broke {outcome.violation}: {outcome.detail}")
        events += outcome.events
        seeds += 1
    return {"sim_events_per_s": round(events / (time.perf_counter() - started)), "sim_seeds": seeds}


def simulations(figures: Rounds, seconds: float, rounds: int) -> dict[str, Any]:
    """Run our simulation and the release's in turns, each time in a new process and from seed 0."""
    folders = {"ours": Path(__file__).parents[1], "release": release.checkout()}
    seeds = {}
    for name in figures.turns(folders, rounds):
        command = [sys.executable, "-c", _SIMULATE.format(seconds)]
        found = json.loads(subprocess.run(command, cwd=folders[name], stdout=subprocess.PIPE, check=True).stdout)
        figures.add(f"{PREFIXES[name]}sim_events_per_s", found["sim_events_per_s"])
        seeds[name] = found["sim_seeds"]
    return {"sim_seeds": seeds["ours"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--seconds", type=float, default=5.0)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--kills", type=int, default=200)
    parser.add_argument("--only", default="commits,etcd,failover,sim")
    arguments = parser.parse_args()
    chosen = arguments.only.split(",")
    result: dict[str, Any] = {}
    figures = Rounds()
    if "commits" in chosen:
        result |= commits(arguments.seconds, arguments.rounds, figures, has_peer="pysyncobj" in chosen)
    if "pipelined" in chosen:
        for name in figures.turns(PREFIXES, arguments.rounds):
            pipelined_turn(name, arguments.seconds, figures)
        for path in ("commits_per_s", "commits_per_cpu_s"):
            result[f"{path}_of_release"] = figures.ratio(path, f"release.{path}")
    if "etcd" in chosen:
        result |= beside_etcd(arguments.seconds, arguments.rounds, figures)
    if "failover" in chosen:
        result |= trio.run(failovers, arguments.kills)
        # The percentiles need all kills, which therefore are one round.
        figures.add("election_timeout_ms", Settings().election_timeout * 1000)
        for path in ("failover_p50_ms", "failover_p99_ms"):
            figures.add(path, result[path])
    if "sim" in chosen:
        result |= simulations(figures, arguments.seconds / 2, arguments.rounds)
    print(json.dumps(figures.output(result | {"python": platform.python_version(), "machine": platform.machine()})))


if __name__ == "__main__":
    main()
