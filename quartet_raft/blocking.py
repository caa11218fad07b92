"""A replica for programs without an event loop."""

import threading
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from quartet_raft.arguments import AddressLike, options_of
from quartet_raft.core.sessions import Machine
from quartet_raft.health import Health
from quartet_raft.replica import Replica
from quartet_raft.thread import NodeThread

T = TypeVar("T")


class BlockingReplica:
    """The calls of `Replica` without `await`. Any number of threads can use it."""

    def __init__(self, replica: Replica) -> None:
        if replica.thread is None:
            raise TypeError("this replica runs on your Trio loop: call it from a thread with trio.from_thread.run")
        self._replica = replica
        self._thread = replica.thread
        self.options = replica.options

    def propose(self, command: bytes, timeout_s: float = 10.0) -> bytes:
        """Apply a command once on all nodes and return its result. Raises NotTaken, OutcomeUnknown, MachineError."""
        return self._wait(self._replica.propose, command, timeout_s)

    def read(self, query: bytes, timeout_s: float = 10.0) -> bytes:
        """Query the local state machine, linearizably. Raises NotTaken when no majority answers in time."""
        return self._wait(self._replica.read, query, timeout_s)

    def add_member(self, number: int, address: AddressLike) -> None:
        """On the leader, add a node that runs with `joins=True`. Raises MembershipError, NotTaken, OutcomeUnknown."""
        self._wait(self._replica.add_member, number, address)

    def remove_member(self, number: int) -> None:
        """On the leader, remove a member. Raises MembershipError, NotTaken, OutcomeUnknown."""
        self._wait(self._replica.remove_member, number)

    def leadership(self) -> Iterator[bool]:
        """Yield True when this node gains the leadership and False when it loses it, until the node stops."""
        return iter(self._replica.leadership())

    @property
    def is_leader(self) -> bool:
        """Whether this node leads. Another may lead already without this one knowing."""
        return self._replica.is_leader

    @property
    def health(self) -> Health | None:
        """None until the node has a group."""
        return self._replica.health

    def _wait(self, method: Callable[..., Awaitable[T]], *arguments: object) -> T:
        if threading.current_thread() is self._thread:
            raise RuntimeError("a state machine cannot call its replica: the node would wait for itself")
        return self._thread.submit(partial(method, *arguments)).result()


@contextmanager
def open_blocking_replica(
    number: int, peers: Mapping[int, AddressLike], data_dir: str | Path, machine: Machine, **options: Any
) -> Iterator[BlockingReplica]:
    """Run a node in its own thread for the block. The arguments are those of `open_replica`."""
    replica = Replica(options_of(number, peers, data_dir, options), machine)
    replica.thread = NodeThread(replica.running())
    with replica.thread.for_threads():
        yield BlockingReplica(replica)
