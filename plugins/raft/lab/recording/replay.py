"""Replays a recording's steps from its initial state and compares the hash."""

import struct
from collections.abc import Iterator
from typing import Final, NamedTuple

from plugins.raft.lab.recording import serialization
from plugins.raft.lab.recording.recording import BOOT, INPUT, MARK, STOP, Recording, Step, chained
from plugins.raft.lab.recording.serialization import NotFrozen
from plugins.raft.sim.rules import node_class
from quartet_raft.core.codec import Malformed, decode
from quartet_raft.core.effects import Effects
from quartet_raft.core.inputs import Input
from quartet_raft.core.kv import KeyValue
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import Settings

NONSENSE: Final = (
    ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError, struct.error
)  # fmt: skip
"""Errors that nodes and pages raise when an untrusted file drives them in ways no runner would."""


class Played(NamedTuple):
    """A step and its result. `event` and `effects` are None unless the step is an input."""

    number: int
    step: Step
    event: Input | None
    effects: Effects | None


class Replay:
    """Feeds a recording's steps to copies of its nodes. It uses no clock, and is not for concurrent use."""

    def __init__(self, recording: Recording) -> None:
        """Raises NotFrozen if the recording needs a node that this version does not have."""
        self.recording = recording
        segment = recording.segment
        self.is_simulated = bool(segment.scene.get("is_simulated"))
        try:
            self.node_class = node_class(str(segment.scene.get("rule", "")), recording.node_version)
        except NONSENSE as error:
            raise NotFrozen(f"the recording cannot be played: {error}") from None
        self.hash = segment.hash
        self.at_us = segment.start_us
        self.done = 0
        """Steps played so far."""
        self.results: list[bytes] = []
        """The state machine's results for the entries of the last step."""
        self.cores: dict[int, Node | None] = {}
        self.machines: dict[int, Sessions] = {}
        self.is_up: dict[int, bool] = {}
        for number, lab_node in segment.nodes.items():
            self.cores[number] = serialization.copy(lab_node.core)
            self.machines[number] = (
                serialization.copy(lab_node.machine) if lab_node.machine is not None else Sessions(KeyValue())
            )
            self.is_up[number] = lab_node.is_up

    @property
    def is_same(self) -> bool:
        """Whether all was played, and came to the same."""
        return self.done == len(self.recording.steps) and self.hash == self.recording.hash

    def play(self, steps: int | None = None) -> Iterator[Played]:
        """Continue the replay to the end, or for `steps` steps.

        Raises:
            NotFrozen: a step makes no sense: the file was not made by the lab, or not left as it was.
        """
        end = len(self.recording.steps) if steps is None else min(len(self.recording.steps), self.done + steps)
        while self.done < end:
            step = self.recording.steps[self.done]
            try:
                played = self._play(step)
            except NONSENSE as error:
                raise NotFrozen(f"step {self.done:,} cannot be played: {type(error).__name__} {error}") from None
            self.done += 1
            yield played

    def run(self) -> bool:
        """Play to the end; says whether it came to the same."""
        for _ in self.play():
            pass
        return self.is_same

    def _play(self, step: Step) -> Played:
        event: Input | None = None
        effects: Effects | None = None
        self.at_us = step.at_us
        if step.kind == INPUT:
            core = self.cores[step.node]
            if core is None or not self.is_up[step.node]:
                raise ValueError(f"node {step.node} is not up")
            event = decode(step.data)
            effects = core.handle(step.clock_us, event)
            self.results = carry_out(self.machines[step.node], effects, is_simulated=self.is_simulated)
        elif step.kind == BOOT:
            self._boot(step)
        elif step.kind == STOP:
            self.is_up[step.node] = False
        elif step.kind != MARK:
            raise Malformed(f"there is no step of kind {step.kind}")
        if step.kind != MARK:
            self.hash = chained(self.hash, step, effects)
        return Played(self.done, step, event, effects)

    def _boot(self, step: Step) -> None:
        durable, seed, settings = serialization.decode(step.data)
        if type(durable) is not Durable or type(settings) is not Settings:
            raise Malformed("a node starts from its disk and its settings")
        self.cores[step.node] = self.node_class(step.node, settings, durable, Prng(seed), step.clock_us)
        self.machines[step.node] = Sessions(KeyValue())
        self.is_up[step.node] = True


def carry_out(machine: Sessions, effects: Effects, *, is_simulated: bool = False) -> list[bytes]:
    """Let a state machine follow the effects, as a runner does. Returns the results.

    Snapshots of the simulation hold no store: what was in it is not known afterwards, and neither are the results.
    """
    if is_simulated:
        if effects.restore is not None:
            machine.restore(b"")
            machine.applied_index = effects.restore.index
        for entry in effects.apply:
            machine.apply(entry)
        return [b""] * len(effects.apply)
    if effects.restore is not None:
        machine.restore(effects.restore.data[:])
        if not effects.restore.data:
            machine.applied_index = effects.restore.index
    return [machine.apply(entry) for entry in effects.apply]
