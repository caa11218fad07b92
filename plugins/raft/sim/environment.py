"""The interface through which clients, faults and the final checks use the world that owns them."""

from collections.abc import Callable
from typing import Any, Protocol

from plugins.raft.sim.history import Seen
from plugins.raft.sim.machine import Machine
from plugins.raft.sim.network import Network
from plugins.raft.sim.oracle import Oracle
from plugins.raft.sim.plan import Plan
from quartet_raft.core.inputs import Input
from quartet_raft.core.settings import Settings

Handler = Callable[[int, Any], None]
"""Takes an event's target and payload."""


class Environment(Protocol):
    """`World` implements and documents these members."""

    plan: Plan
    settings: Settings
    now: int
    heal_us: int
    machines: list[Machine]
    network: Network
    oracle: Oracle
    history: list[Seen]
    operations: int
    answered_index: int

    def put(self, at: int, handler: Handler, target: int, payload: Any = None) -> None: ...
    def wake_client(self, number: int, at: int, attempt: int) -> None: ...
    def leader(self) -> int: ...
    def feed(self, machine: Machine, event: Input) -> None: ...
    def set_timer(self, machine: Machine) -> None: ...
    def take_snapshot(self, machine: Machine) -> None: ...
    def stop(self, machine: Machine) -> None: ...
    def restart(self, machine: Machine) -> None: ...
