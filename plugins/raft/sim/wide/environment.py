"""The interface through which the parts of a wide world use it."""

from collections import Counter
from typing import Protocol

from plugins.raft.sim.disk import Disk
from plugins.raft.sim.environment import Environment
from plugins.raft.sim.invariants import Invariants
from plugins.raft.sim.machine import Machine
from plugins.raft.sim.wide.judge import Judge
from quartet_raft.core.prng import Prng
from quartet_raft.core.store import Store, Timekeeper, Watcher


class WideEnvironment(Environment, Protocol):
    """`WideWorld` implements and documents these members."""

    end_us: int
    prng: Prng
    counts: Counter[str]
    disks: dict[int, Disk]
    invariants: Invariants
    judge: Judge
    store_class: type[Store]
    keeper_class: type[Timekeeper]
    watcher_class: type[Watcher]

    def step(self) -> bool: ...
    def wall_ms(self, number: int) -> int: ...
    def keeper_clock_us(self, machine: Machine) -> int: ...
    def draw_identity(self) -> str: ...
    def assign_disk(self, machine: Machine) -> None: ...
    def start_node(self, machine: Machine) -> None: ...
    def store_at(self, number: int) -> Store: ...
