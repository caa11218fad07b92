"""Runs the simulation's checks on the live cluster and on replays, and collects their findings for the page.

A cluster that lives for weeks remembers only a window of its past. Only a node that was away as long could contradict
an older entry, and such a node gets a snapshot.
"""

from collections import defaultdict
from collections.abc import ValuesView
from typing import Any, Final

from plugins.raft.lab.checks.spec_actions import Explainer
from plugins.raft.sim.invariants import Invariants
from quartet_raft.core.effects import Effects
from quartet_raft.core.inputs import Input
from quartet_raft.core.node import Node

WINDOW: Final = 8192
"""Entries, terms and votes that are remembered."""

STATEMENTS: Final = {
    "ElectionSafety": "at most one leader in a term",
    "VoteOnce": "a node votes for one candidate in a term, restarts included",
    "LeaderAppendOnly": "a leader replaces or removes no entry of its log",
    "LogMatching": "an index and a term name one entry, and one entry before it",
    "LeaderCompleteness": "what was committed is in the logs of the leaders of all later terms",
    "CommitDurable": "what a leader commits is on the disks of a quorum",
    "CommitStable": "an index is committed with one term for ever",
    "StateMachineSafety": "all nodes apply the same entries, and come to the same results",
    "Specification": "every step is one that the published TLA+ specification allows",
    "Order": "term and commit never go back, each index is applied once, in order",
}


class _Life:
    """A node since its latest start. The lab cannot see into a real disk, so it asks the node what is durable."""

    def __init__(self, node: Node | None = None) -> None:
        self.node = node
        self.term = self.commit = self.last = self.applied = self.led_term = self.awaited = self.awaited_ticks = 0
        if node is not None:
            self.term, self.commit = node.term, node.commit_index
            self.last, self.applied = node.log.last_index, node.last_applied

    def holds(self, index: int, term: int) -> bool:
        """Whether the entry is durable, in the log or in a snapshot."""
        if self.node is None:
            return False
        log = self.node.log
        return index <= log.start_index or (index <= log.durable and log.term_at(index) == term)


class Watch:
    """The observations so far. `found` maps each violated guarantee's name to its first violation."""

    def __init__(self) -> None:
        self.found: dict[str, str] = {}
        self.explainer = Explainer()
        self._lives: defaultdict[int, _Life] = defaultdict(_Life)
        self._broken: list[tuple[str, str]] = []
        # Unlike `dict.values`, this view can be copied.
        self._invariants = Invariants(self._lives, ValuesView(self._lives), window=WINDOW, report=self._report)
        self.checked = self._invariants.checked

    @property
    def newest_commit(self) -> int:
        """The highest index that any node knew to be committed."""
        return self._invariants.newest_commit

    def started(self, node: Node) -> None:
        """A node begins from its disk."""
        self._lives[node.id] = _Life(node)
        if denied := self.explainer.started(node):
            self._report("Specification", denied)

    def joined(self, nodes: list[Node]) -> None:
        """Begin to observe nodes that already run. They did not start now, so their past is not checked."""
        self._lives.update({node.id: _Life(node) for node in nodes})
        self.explainer.join(nodes)

    def stopped(self, number: int) -> None:
        """A node is gone. What it had made durable still counts."""
        self._lives[number].led_term = 0

    def removed(self, number: int) -> None:
        """A node and its disk are gone for good."""
        self._lives.pop(number, None)
        self._invariants.disk_replaced(number)
        self.explainer.removed(number)

    def check(self, node: Node, event: Input, effects: Effects, results: list[bytes]) -> list[tuple[str, str]]:
        """`node` took a step, and its machine gave these results. Returns the promises that it broke: name, detail."""
        life, invariants = self._lives[node.id], self._invariants
        self._broken = []
        self.checked["Specification"] += 1
        if denied := self.explainer.step(node, event, effects):
            self._report("Specification", denied)
        if effects.restore is not None:
            life.applied = max(life.applied, effects.restore.index)
        invariants.check_sent(node.id, effects.send)
        invariants.check(life, node, effects)
        if effects.apply:
            invariants.check_applied(node.id, effects.apply, results)
        return self._broken[:]

    def _report(self, name: str, detail: str) -> None:
        self.found.setdefault(name, detail)
        self._broken.append((name, detail))

    def document(self) -> list[dict[str, Any]]:
        """The checks, their counts and their findings, for display on a page."""
        return [
            {
                "name": name,
                "statement": statement,
                "holds": name not in self.found,
                "checked": self.checked[name],
                "found": self.found.get(name, ""),
            }
            for name, statement in STATEMENTS.items()
        ]
