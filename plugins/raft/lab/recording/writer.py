"""Writes recordings of simulation runs and lessons."""

from collections.abc import Sequence
from typing import Any

from pydantic_core import to_json

from plugins.raft.lab.recording.recording import (
    BOOT,
    INPUT,
    MARK,
    STOP,
    RecordedNode,
    Recording,
    Segment,
    Step,
    chained,
    encode_boot,
)
from plugins.raft.lab.view.events import LabEvent
from plugins.raft.lab.view.state_document import Look
from plugins.raft.sim.plan import NODE_VERSION
from quartet_raft.core.codec import encode
from quartet_raft.core.effects import Effects
from quartet_raft.core.inputs import Input
from quartet_raft.core.node import Durable
from quartet_raft.core.settings import Settings

STEPS_MAX = 20_000
"""The maximum number of steps per recording; later steps are omitted."""


class StepWriter:
    """Builds a recording from steps that are added in order."""

    def __init__(self, numbers: Sequence[int], settings: Settings, rule: str, node_version: int = NODE_VERSION) -> None:
        cluster: dict[str, Any] = {"leader": 0, "led": False, "term": 0, "commit": 0, "viewers": 0}
        cluster |= {"voters": list(numbers), "outgoing": [], "learners": []}
        for name in ("elections", "survived", "leaderless_total_ms", "failovers", "acknowledged", "lost"):
            cluster[name] = 0
        for name in ("leaderless_since", "failover_ms", "failover_p50_ms", "heals_at"):
            cluster[name] = None
        for name in ("pre_vote", "check_quorum", "lease_reads"):
            cluster[name] = getattr(settings, name)
        cluster["election_timeout_ms"] = settings.election_timeout_us // 1000
        cluster["heartbeat_ms"] = settings.heartbeat_us // 1000
        looks = {str(number): Look("down", None).fields() for number in numbers}
        scene = {"looks": looks, "links": {}, "cluster": cluster, "clocks": {}, "rule": rule, "is_simulated": True}
        scene["node_version"] = node_version
        nodes = {number: RecordedNode(None, None, False) for number in numbers}
        self._segment = Segment(0, bytes(32), nodes, scene, [])
        self._hash = bytes(32)
        self._settings = settings

    @property
    def is_full(self) -> bool:
        """Whether the recording is full and accepts no more steps."""
        return len(self._segment.steps) >= STEPS_MAX

    def started(self, at_us: int, node: int, clock_us: int, durable: Durable, seed: int) -> None:
        """A node starts from its disk."""
        self._add(Step(BOOT, at_us, node, clock_us, encode_boot(durable, seed, self._settings)), None)

    def stopped(self, at_us: int, node: int) -> None:
        """A node stops."""
        self._add(Step(STOP, at_us, node, 0, b""), None)

    def fed(self, at_us: int, node: int, clock_us: int, event: Input, effects: Effects) -> None:
        """Record a node's input. `sent` reports the delays of its messages afterwards."""
        self._add(Step(INPUT, at_us, node, clock_us, encode(event), (0,) * len(effects.send)), effects)

    def sent(self, takes_us: Sequence[int]) -> None:
        """How long the messages of the last input are under way; -1 for those that are lost."""
        if not self.is_full:
            self._segment.steps[-1] = self._segment.steps[-1]._replace(takes_us=tuple(takes_us))

    def say(self, at_us: int, kind: str, text: str, node: int = 0) -> None:
        """A line that no step of a node tells."""
        self._mark(at_us, {"event": list(LabEvent(kind, node, 0, text))})

    def links(self, at_us: int, cut: Sequence[tuple[int, int]]) -> None:
        """These links are cut, in one direction each; all others pass."""
        self._mark(at_us, {"links": {f"{a}>{b}": {"cut": True} for a, b in cut}})

    def _mark(self, at_us: int, document: dict[str, Any]) -> None:
        self._add(Step(MARK, at_us, 0, 0, to_json(document)), None)

    def _add(self, step: Step, effects: Effects | None) -> None:
        if self.is_full:
            return
        if step.kind != MARK:
            self._hash = chained(self._hash, step, effects)
        self._segment.steps.append(step)

    def recording(self, at_us: int) -> Recording:
        """The complete recording."""
        return Recording(self._segment, self._hash, at_us)
