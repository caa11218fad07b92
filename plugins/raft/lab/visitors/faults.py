"""Remembers which visitor killed which node or split the network, so that these faults can heal without the others."""

from typing import Final, NamedTuple

import trio

from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.view.events import LabEvent
from quartet_raft.core.node import Node

HEALS_AFTER_S: Final = 45.0
"""A fault heals so long after its visitor's last action."""
LASTS_S_MAX: Final = 180.0
"""A fault heals after this time, also while its visitor acts."""

Cuts = frozenset[tuple[int, int]]


class _Kill(NamedTuple):
    visitor: str
    made_at_s: float
    core: Node | None


class _Split(NamedTuple):
    visitor: str
    made_at_s: float
    before: Cuts
    after: Cuts


class VisitorFaults:
    """A fault is forgotten once somebody else has started that node or changed the cuts."""

    def __init__(self, operator: Operator) -> None:
        self._operator = operator
        self._cluster = operator.cluster
        self._kills: dict[int, _Kill] = {}
        self._split: _Split | None = None
        self._acted_at_s: dict[str, float] = {}

    @property
    def heals_at_s(self) -> float | None:
        """When the next fault heals, on Trio's clock."""
        return min(map(self._heals_at_s, self._current()), default=None)

    def _heals_at_s(self, fault: _Kill | _Split) -> float:
        acted_at_s = max(fault.made_at_s, self._acted_at_s.get(fault.visitor, fault.made_at_s))
        return min(acted_at_s + HEALS_AFTER_S, fault.made_at_s + LASTS_S_MAX)

    def note_action(self, visitor: str) -> None:
        """Let the visitor's faults last longer."""
        owners = {fault.visitor for fault in self._current()}
        acted_at_s = self._acted_at_s | {visitor: trio.current_time()}
        self._acted_at_s = {owner: at_s for owner, at_s in acted_at_s.items() if owner in owners}

    def cuts(self) -> Cuts:
        """The links that are cut now."""
        return frozenset(ends for ends, link in self._cluster.network.links.items() if link.is_cut)

    def note_kill(self, visitor: str, number: int, core: Node | None) -> None:
        """Note that a visitor has killed `core`, the node that ran as `number`."""
        self._kills[number] = _Kill(visitor, trio.current_time(), core)

    def note_split(self, visitor: str, before: Cuts) -> None:
        """Note that a visitor has replaced the cuts `before`. An administrator's cuts return when the split heals."""
        if self._split is not None and self._split.after == before:
            before = self._split.before
        self._split = _Split(visitor, trio.current_time(), before, self.cuts())

    async def heal_due(self) -> None:
        """Heal the faults whose time is over."""
        due = [fault for fault in self._current() if self._heals_at_s(fault) <= trio.current_time()]
        await self._heal(due, "a visitor's fault healed by itself")

    async def give_way(self, to: str | None) -> None:
        """Heal the faults of all visitors but one."""
        others = [fault for fault in self._current() if fault.visitor != to]
        await self._heal(others, "a visitor's fault healed, to make way for the next action")

    def _current(self) -> list[_Kill | _Split]:
        nodes = self._cluster.nodes
        self._kills = {
            number: kill
            for number, kill in self._kills.items()
            if number in nodes and nodes[number].runner is None and nodes[number].core is kill.core
        }
        if self._split is not None and self._split.after != self.cuts():
            self._split = None
        return [*self._kills.values(), *([self._split] if self._split else [])]

    async def _heal(self, faults: list[_Kill | _Split], text: str) -> None:
        if not faults:
            return
        cluster = self._cluster
        if self._split is not None and self._split in faults:
            for ends in self._split.before | self._split.after:
                cluster.network.link(*ends).is_cut = ends in self._split.before
            self._split = None
            cluster.links_changed()
        for number in [number for number, kill in self._kills.items() if kill in faults]:
            await self._operator.revive(number)
            self._kills.pop(number, None)
        cluster.say(LabEvent("heal", 0, 0, text))
