"""A large store in a group of three: who leads, and how long reads take, while snapshots of all of it are written.

`python -m benchmarks.raft_large [--keys 1000000] [--value-bytes 1000] [--snapshots 3] [--writes-per-s 500]`

Three processes of `quartet raft node` begin with a backup that holds so many keys. One client overwrites keys at a
steady rate, another reads one every few milliseconds at the leader, until each node has written so many snapshots of
all keys. Then a store with a thousand keys gets equally many reads, since the longest of more reads is longer.
The large store cannot take turns, because it loads for minutes. Its one run is paired with two of the small one.

- `leader_changes`: elections won after the first.
- `read_p50_ms`, `read_p99_ms`, `read_max_ms`: linearizable reads while snapshots are written.
- `small`: the same for a thousand keys.
- `start_s`: from the start of the processes until all follow a leader. `leader_rss_mb`: the leader's final memory.

A million keys of 1,000 bytes need some 8 GB of memory and 10 GB of disk. Prints what it does to stderr, and one JSON
object as the last line of stdout.
"""

import argparse
import json
import os
import random
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import trio

from benchmarks.rounds import Rounds
from host.api import HostError
from plugins.raft.kv_client import command_of
from plugins.raft.process.backup import restore
from plugins.raft.process.local import LocalGroup
from quartet_raft.core.configuration import Configuration, encode_configuration
from quartet_raft.core.kv import Operation, encode_operation
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.store import Store
from quartet_raft.network.lane import Lane
from quartet_raft.requests import Outcome
from quartet_raft.storage import Files
from quartet_raft.storage.snapshot_files import SnapshotWriter

READ_EVERY_S: Final = 0.005
LOOK_EVERY_S: Final = 0.25
SMALL: Final = 1000
PART_KEYS: Final = 1000
START_TIMEOUT_S: Final = 120.0
"""A gigabyte is read before a node stands for election."""


def say(text: str) -> None:
    """Progress, for a person."""
    print(text, file=sys.stderr, flush=True)


def value_of(lot: random.Random, size: int) -> bytes:
    """Any text of so many bytes."""
    return (b"%020d" % lot.getrandbits(62) * (size // 20 + 1))[:size]


def key_of(number: int) -> bytes:
    """The key of a number; in the same order."""
    return b"key-%09d" % number


def write_backup(folder: Path, keys: int, value_bytes: int) -> Path:
    """A backup with so many keys, as `quartet raft backup` makes it."""
    lot = random.Random(1)
    machine = Sessions(Store())
    machine.applied_index = 1

    def parts() -> Iterator[bytes]:
        yield machine.snapshot()
        for first in range(0, keys, PART_KEYS):
            store = Store()
            for number in range(first, min(keys, first + PART_KEYS)):
                store.apply(encode_operation(Operation("put", key_of(number), value_of(lot, value_bytes))))
            yield store.snapshot()

    writer = SnapshotWriter(folder, 1, 1, encode_configuration(Configuration((1, 2, 3))), Files())
    for part in parts():
        writer.write(part)
    writer.finish()
    return next(folder.glob("*.snapshot"))


class Load:
    """Reads and writes at the leader, and watches all nodes."""

    def __init__(self, group: LocalGroup, keys: int, value_bytes: int) -> None:
        self.group = group
        self.keys = keys
        self.leader = group.leader()
        self.terms: set[int] = set()
        self.snapshots: dict[int, set[int]] = {number: set() for number in group.running}
        self.reads_ms: list[float] = []
        self.reads_max: int | None = None
        self.refused = 0
        self._looked = trio.Event()
        self._rng = random.Random(2)
        self._bytes = value_bytes

    async def _lane(self) -> Lane:
        """Connect to the leader, whoever that is by now."""
        while True:
            try:
                return await Lane.open(self.group.peers[self.leader], self.leader)
            except OSError, HostError:
                self.leader = await trio.to_thread.run_sync(self.group.leader)

    async def write(self, per_s: float) -> None:
        """Overwrite keys at a steady rate, for ever."""
        while True:
            lane = await self._lane()
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._write, lane, per_s)
                while (await lane.receive())[-1].outcome == Outcome.APPLIED:
                    pass
                self.refused += 1
                nursery.cancel_scope.cancel()
            await lane.aclose()
            self.leader = await trio.to_thread.run_sync(self.group.leader)

    async def _write(self, lane: Lane, per_s: float) -> None:
        while True:
            operation = Operation("put", key_of(self._rng.randrange(self.keys)), value_of(self._rng, self._bytes))
            await lane.send([(1, command_of(operation, None))])
            await trio.sleep(1 / per_s)

    async def read(self) -> None:
        """Read keys one by one, for ever. A refused read is repeated at the next leader; its time includes the wait."""
        lane = await self._lane()
        while True:
            started = time.perf_counter()
            while True:
                await lane.send_read(1, key_of(self._rng.randrange(self.keys)))
                if (await lane.receive())[0].outcome == Outcome.READY:
                    break
                self.refused += 1
                await lane.aclose()
                self.leader = await trio.to_thread.run_sync(self.group.leader)
                lane = await self._lane()
            self.reads_ms.append((time.perf_counter() - started) * 1000)
            await trio.sleep(READ_EVERY_S)

    async def watch(self) -> None:
        """Note terms and snapshots, for ever."""
        while True:
            for number, found in self.snapshots.items():
                status = await trio.to_thread.run_sync(self.group.status, number)
                if status is not None:
                    if status["term"] not in self.terms or status["snapshot"] not in found:
                        say(
                            f"{time.strftime('%X')} node {number}: term {status['term']}, snapshot {status['snapshot']}"
                        )
                    self.terms.add(status["term"])
                    found.add(status["snapshot"])
            self._looked.set()
            self._looked = trio.Event()
            await trio.sleep(LOOK_EVERY_S)

    async def until_snapshots(self, count: int) -> None:
        """Wait until each node has finished so many."""
        while any(len(found) <= count for found in self.snapshots.values()):
            await self._looked.wait()

    async def until_reads(self, count: int) -> None:
        """Wait for so many reads, and keep no more."""
        while len(self.reads_ms) < count:
            await self._looked.wait()
        self.reads_max = count

    def result(self) -> dict[str, Any]:
        """What was seen."""
        ordered = sorted(self.reads_ms[: self.reads_max])
        shares = {"p50": 0.5, "p99": 0.99, "max": 1.0}
        return {
            "reads": len(ordered),
            **{f"read_{name}_ms": round(ordered[int((len(ordered) - 1) * share)], 2) for name, share in shares.items()},
            "refused": self.refused,
            "leader_changes": len(self.terms) - 1,
            "snapshots": min(len(found) for found in self.snapshots.values()) - 1,
        }


async def run(group: LocalGroup, given: argparse.Namespace, keys: int, reads: int | None) -> dict[str, Any]:
    """Load a group for so many reads, or else until it has written the snapshots or the time is over."""
    load = Load(group, keys, given.value_bytes)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(load.watch)
        nursery.start_soon(load.read)
        nursery.start_soon(load.write, given.writes_per_s)
        if reads:
            await load.until_reads(reads)
        else:
            with trio.move_on_after(given.seconds_max):
                await load.until_snapshots(given.snapshots)
        nursery.cancel_scope.cancel()
    return load.result() | {"leader_rss_mb": rss_mb(group.pid(load.leader))}


def rss_mb(pid: int) -> int:
    """The memory of a process."""
    pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") >> 20


def wait_for_all(group: LocalGroup) -> None:
    """Wait until every node has loaded its keys and caught up. Elections before that belong to the start."""
    until = time.monotonic() + START_TIMEOUT_S
    while time.monotonic() < until:
        group.leader(START_TIMEOUT_S)
        places = {status and (status["term"], status["commit"]) for status in map(group.status, group.peers)}
        if len(places) == 1 and None not in places:
            return
        time.sleep(LOOK_EVERY_S)
    raise SystemExit("the nodes did not catch up with their leader")


def measure(given: argparse.Namespace, keys: int, reads: int | None) -> dict[str, Any]:
    """Begin a group with a backup of `keys` keys, and load it."""
    options = ("--snapshot-every", str(given.snapshot_every))
    with tempfile.TemporaryDirectory(prefix="quartet-raft-") as name:
        folder = Path(name)
        backup = write_backup(folder, keys, given.value_bytes)
        group = LocalGroup(folder, 3, options)
        for number in group.peers:
            restore(backup, folder / f"n{number}", number, group.peers, bump=0)
        say(f"{keys:,} keys are on three disks")
        started = time.monotonic()
        try:
            for number in group.peers:
                group.start(number)
            wait_for_all(group)
            start_s = round(time.monotonic() - started, 1)
            say(f"all nodes follow a leader after {start_s} s")
            return trio.run(run, group, given, keys, reads) | {"start_s": start_s}
        finally:
            for number in group.running:
                group.kill(number)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.raft_large", description=(__doc__ or "").split("\n")[0])
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--snapshots", type=int, default=3, help="that each node writes")
    parser.add_argument("--snapshot-every", type=int, default=5000, help="entries")
    parser.add_argument("--writes-per-s", type=float, default=500)
    parser.add_argument("--seconds-max", type=float, default=180, help="for the snapshots")
    given = parser.parse_args()
    large = measure(given, given.keys, None)
    rounds = Rounds()
    for _ in range(2):
        small = measure(given, SMALL, large["reads"])
        for path in ("read_p50_ms", "read_p99_ms", "read_max_ms"):
            rounds.add(path, large[path])
            rounds.add(f"small.{path}", small[path])
    print(json.dumps(rounds.output({"keys": given.keys, "value_bytes": given.value_bytes} | large | {"small": small})))


if __name__ == "__main__":
    main()
