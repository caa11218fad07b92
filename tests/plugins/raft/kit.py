"""Groups of runners whose network, disks and clocks a test controls."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from itertools import cycle
from pathlib import Path

import trio
import trio.testing

from plugins.raft.kv_client import command_of
from plugins.raft.process.local import free_addresses
from quartet_raft import Machine, Replica, open_replica
from quartet_raft.clock import Clock
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.effects import Role
from quartet_raft.core.kv import KeyValue, Operation
from quartet_raft.core.messages import Message
from quartet_raft.core.node import Durable
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import Settings
from quartet_raft.runner import NodeRunner
from quartet_raft.storage import Files, Storage
from tests.plugins.raft.process.nodes import PATIENT


async def three(stack: AsyncExitStack, folder: Path, machine: type[Machine]) -> list[Replica]:
    peers = {number: str(address) for number, address in enumerate(free_addresses(3), start=1)}
    replicas = [open_replica(n, peers, folder / f"n{n}", machine(), settings=PATIENT, snapshot_every=5) for n in peers]
    return [await stack.enter_async_context(replica) for replica in replicas]


STEADY = Settings(election_timeout_us=600_000_000, heartbeat_us=10_000, snapshot_trailing_entries=5)
"""No election timer runs out by itself, however busy the machine is. Tests move the clocks and start the elections."""
PUT = command_of(Operation("put", b"k", b"v"), None)


class JumpingClock(Clock):
    """A clock that a test can move forward."""

    ahead_us = 0

    def read(self) -> int:
        return super().read() + self.ahead_us

    def true_us(self, clock_us: int) -> int:
        return super().true_us(clock_us - self.ahead_us)


class Wires:
    """Delivers at once; `cut` nodes neither send nor hear. Notes what was sent."""

    def __init__(self) -> None:
        self.runners: dict[int, NodeRunner] = {}
        self.cut: set[int] = set()
        self.sent: list[Message] = []

    def send(self, message: Message) -> None:
        self.sent.append(message)
        if message.sender not in self.cut and message.to not in self.cut and message.to in self.runners:
            self.runners[message.to].receive(message)

    def flush(self) -> None:
        pass


class GatedFiles(Files):
    """A disk whose fsync fails when it is told to, and waits when it is told to."""

    def __init__(self) -> None:
        self.fails = False
        self.gate: trio.Event | None = None

    def sync(self, descriptor: int) -> None:
        if self.gate is not None:
            trio.from_thread.run(self.gate.wait)
        if self.fails:
            raise OSError(5, "Input/output error")


class Group:
    """Runners in a nursery."""

    def __init__(self, folder: Path, size: int, snapshot_every: int, in_background: bool = False) -> None:
        self.wires = Wires()
        self.files = {number: GatedFiles() for number in range(1, size + 1)}
        group = Configuration(tuple(self.files))
        for number, files in self.files.items():
            storage, durable = Storage.open(folder / f"n{number}", number, first=Durable.first(group), files=files)
            self.wires.runners[number] = NodeRunner(
                STEADY,
                storage,
                durable,
                self.wires,
                Sessions(KeyValue()),
                seed=number,
                clock=JumpingClock(),
                snapshot_every=snapshot_every,
                in_background=in_background,
            )

    def time_out(self, *numbers: int) -> None:
        """Let the election timeout of these nodes pass."""
        for number in numbers:
            runner = self.wires.runners[number]
            runner.clock.ahead_us += 2 * STEADY.election_timeout_us
            runner.unreachable(0)  # any input wakes it

    async def elect(self, *numbers: int) -> NodeRunner:
        """Let these nodes time out in turn until one of them leads."""
        for number in cycle(numbers):
            self.time_out(number)
            await trio.testing.wait_all_tasks_blocked()
            nodes = [self.wires.runners[each].node for each in numbers]
            if any(node.role in (Role.CANDIDATE, Role.LEADER) for node in nodes):
                break
        return await self.leader(*set(self.files) - set(numbers))

    async def leader(self, *others: int) -> NodeRunner:
        """Wait for a leader that is none of `others` and has committed in its term."""
        with trio.fail_after(20):
            while True:
                for runner in self.wires.runners.values():
                    node = runner.node
                    if (
                        runner.id not in others
                        and node.role is Role.LEADER
                        and node.commit_index == node.log.last_index > 0
                    ):
                        return runner
                await trio.sleep(0.005)


@asynccontextmanager
async def group_of(
    folder: Path,
    size: int = 3,
    snapshot_every: int = 1000,
    in_background: bool = False,
) -> AsyncIterator[Group]:
    group = Group(folder, size, snapshot_every, in_background)
    try:
        async with trio.open_nursery() as nursery:
            for runner in group.wires.runners.values():
                await nursery.start(runner.run)
            await group.elect(*group.files)
            yield group
            nursery.cancel_scope.cancel(reason="the test is over")
    finally:
        for runner in group.wires.runners.values():
            runner.storage.close()
