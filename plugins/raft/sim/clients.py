"""Clients: each opens a session, then does one operation after the other, and asks again until it knows the outcome."""

import struct
from abc import ABC, abstractmethod
from typing import Final

from plugins.raft.sim.environment import Environment
from plugins.raft.sim.history import OPEN_US, Seen
from plugins.raft.sim.plan import MS
from plugins.raft.sim.violation import Violation
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Accepted, Answer, ReadReady, Refused
from quartet_raft.core.inputs import Propose, Read
from quartet_raft.core.kv import Operation, encode_operation
from quartet_raft.core.prng import Prng
from quartet_raft.core.sessions import EXPIRED, REGISTERED, register_command, session_command

PATIENCE_US: Final = 300 * MS
"""A request that has no answer by then is made again, somewhere else."""


class Caller(ABC):
    """How a client reaches the group. `attempt` numbers its requests: it waits only for the answer to the latest."""

    def __init__(self, number: int, world: Environment, prng: Prng) -> None:
        self.number = number
        self.world = world
        self.prng = prng
        self.attempt = 0
        self.session = 0
        self.sequence = 0
        self.target = 1 + prng.below(world.plan.nodes)
        self.home = 1 + number % world.plan.voters if number < world.plan.stubborn else 0
        """Where a stubborn client reads, and does nothing else, until all is well again; 0 is anywhere."""
        self.is_busy = False
        """An operation is outstanding."""
        self.command: bytes | None = None
        """What the operation writes into the log; None for a read."""
        self.called_us = 0
        self.floor = 0
        """The highest index that anybody was answered from when the operation was called: a read must see as much."""
        self.is_asking = False
        """A request is under way, and has not been answered yet."""

    @property
    def is_done(self) -> bool:
        """Whether no operation is outstanding."""
        return not self.is_busy and self.session != 0

    @abstractmethod
    def _begin(self) -> bytes | None:
        """Choose the next operation. Return its command, or None for a read."""

    @abstractmethod
    def _read(self, node: int, index: int) -> None:
        """Serve the read on a node that has applied up to `index`."""

    @abstractmethod
    def _written(self, index: int, result: bytes, command: bytes) -> None:
        """Take the result of the operation's command, or of a copy of it, at `index`."""

    @abstractmethod
    def give_up(self) -> None:
        """End the run, leaving in-flight operations open."""

    def wake(self) -> None:
        """Go on: begin an operation, or make the request that is due again."""
        world = self.world
        if self.session and not self.is_busy:
            if world.now >= world.heal_us:
                return
            self.sequence += 1
            command = self._begin()
            self.command = None if command is None else session_command(self.session, self.sequence, command)
            if self.prng.chance(300):
                self.target = 1 + self.prng.below(world.plan.nodes)
            self.is_busy, self.called_us, self.floor = True, world.now, world.answered_index
        self._request()

    def _request(self) -> None:
        """Ask the target; ask another after a while if there is no answer."""
        world = self.world
        self.attempt += 1
        world.wake_client(self.number, world.now + PATIENCE_US, self.attempt)
        if world.now >= world.heal_us:
            self.home = 0
        self.is_asking = True
        command = self.command if self.is_busy else register_command()
        machine = world.machines[self.home if command is None and self.home else self.target]
        if machine.node is None:
            return
        if world.now < machine.paused_until:
            self.is_asking = False
            world.wake_client(self.number, machine.paused_until, self.attempt)
            return
        request = (self.number << 32) | self.attempt
        if command is None:
            world.feed(machine, Read(request, bool(self.home) or self.prng.chance(500)))
        else:
            world.feed(machine, Propose(((request, command),)))

    def timed_out(self) -> None:
        """There was no answer: try another node."""
        self.target = 1 + self.prng.below(self.world.plan.nodes)
        self.wake()

    def answered(self, node: int, answer: Answer) -> None:
        """A node answers the present request."""
        world = self.world
        if isinstance(answer, Accepted):
            world.machines[node].waiting[answer.index] = (answer.term, self.number, self.attempt)
        elif isinstance(answer, ReadReady):
            index = world.machines[node].applied
            if index < self.floor:
                raise Violation(
                    "StaleRead",
                    f"node {node} served client {self.number} from index {index}, after somebody had seen {self.floor}",
                )
            self._read(node, index)
        elif isinstance(answer, Refused):
            self._again(number_of(answer.leader))

    def applied(self, index: int, result: bytes, command: bytes) -> None:
        """The command of the present request was applied at `index`."""
        if not self.is_busy:
            if result[:1] == REGISTERED:
                (self.session,) = struct.unpack("<q", result[1:])
                self._rest()
            return
        if result[:1] == EXPIRED:
            self.session = 0  # never in a run: there are fewer clients than sessions
        self._written(index, result, command)

    def lost(self) -> None:
        """The entry of the present request was replaced by another: it never happens."""
        self._again(0)

    def _done(self, index: int) -> None:
        """End the operation, which saw the state at `index`."""
        self.world.answered_index = max(self.world.answered_index, index)
        self.world.operations += 1
        self.is_busy = False
        self._rest()

    def _again(self, leader: int) -> None:
        self.is_asking = False
        self.target = leader or 1 + self.prng.below(self.world.plan.nodes)
        self.attempt += 1
        self.world.wake_client(self.number, self.world.now + (1 + self.prng.below(20)) * MS, self.attempt)

    def _rest(self) -> None:
        self.is_asking = False
        self.attempt += 1
        self.world.wake_client(self.number, self.world.now + self._pause_us(), self.attempt)

    def _pause_us(self) -> int:
        return 1 + self.prng.below(self.world.plan.think_ms * MS)


class Client(Caller):
    """A client of `kv.KeyValue`. Its operations go into the world's history."""

    operation = Operation("get", b"")

    def _begin(self) -> bytes | None:
        prng = self.prng
        key = b"k%d" % prng.below(self.world.plan.keys)
        dice = prng.below(10)
        value = b"%d.%d" % (self.number, self.sequence)
        if self.home or dice < 5:
            self.operation = Operation("get", key)
            if self.home or dice:
                return None
        elif dice < 8:
            self.operation = Operation("put", key, value)
        elif dice == 8:
            self.operation = Operation("append", key, b"," + value)
        else:
            last = self.world.oracle.read(key, len(self.world.oracle.entries))
            self.operation = Operation("swap", key, value, last[1:])
        return encode_operation(self.operation)

    def _read(self, node: int, index: int) -> None:
        self._seen(self.world.oracle.read(self.operation.key, index), 2 * index + 1)

    def _written(self, index: int, result: bytes, command: bytes) -> None:
        self._seen(result, 2 * self.world.oracle.first_index.get(command, index))

    def _seen(self, output: bytes, order: int) -> None:
        self.world.history.append(Seen(self.number, self.operation, self.called_us, self.world.now, output, order))
        self._done(order >> 1)

    def give_up(self) -> None:
        """End the run, leaving in-flight operations open."""
        if self.is_busy and self.command is not None and self.operation.kind != "get":
            order = 2 * self.world.oracle.first_index.get(self.command, 0)
            self.world.history.append(Seen(self.number, self.operation, self.called_us, OPEN_US, b"", order))
            self.world.operations += 1
