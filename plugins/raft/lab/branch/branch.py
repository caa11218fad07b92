"""Continues a recording from one of its steps, in a simulated network and with different faults.

A branch is a recording itself, which begins at that step and replays like any other. The same recording, step, actions,
seed and length give the same branch, bit for bit. What the recording does not hold is settled like this:

- what a node had asked its disk to write by then is on it;
- messages under way are those that were sent and had not arrived; from there on links that are as usual take 1 to 2 ms;
- clients that waited get no answer, as after a broken connection.

A branch of nodes that lack a rule keeps the steps before it, so that the checks know what those nodes have committed.
"""

from dataclasses import replace
from typing import Any, Final

from plugins.raft.lab.branch.outcome import run_to_outcome, usual_link
from plugins.raft.lab.branch.request import BranchRequest
from plugins.raft.lab.branch.simulated import Impossible, SimulatedLab
from plugins.raft.lab.recording.recording import Recording, Step
from plugins.raft.lab.recording.replay_documents import ReplayScene, of_any_file
from quartet_raft.core.effects import Effects
from quartet_raft.core.messages import Message

LATE_US: Final = 100_000
"""A message that should have arrived so long ago never will."""


@of_any_file
def branch_of(recording: Recording, wish: BranchRequest) -> Recording:
    """Go on from step `wish.step`. Takes some 100 µs a step. Raises Impossible, NotFrozen."""
    if wish.step > len(recording.steps):
        raise Impossible(f"the recording has {len(recording.steps)} steps, not {wish.step}")
    scene = ReplayScene(recording)
    under_way = _UnderWay()
    step = wish.step
    if wish.to_outcome and not any(scene.replay.cores.values()):
        step = max(step, 2 * len(scene.replay.cores))  # A node has no disk before its start and first tick.
    for _ in range(step):
        if (played := scene.step()) is not None and played.effects is not None:
            under_way.note(played.event, played.step, played.effects)
    orders = [(action.after_ms * 1000, action) for action in wish.actions]
    timeout_us = int(scene.cluster()["election_timeout_ms"]) * 1000 if wish.to_outcome else 0
    lab = SimulatedLab(scene, under_way.rest(scene.replay.at_us), wish.seed, usual_link(timeout_us))
    branch = lab.run(wish.ms * 1000, orders)
    if wish.to_outcome:
        branch = run_to_outcome(lab, timeout_us)
    if recording.segment.scene.get("rule"):
        return replace(branch, segment=replace(recording.segment, steps=recording.steps[:step] + branch.steps))
    return branch


class _UnderWay:
    """Messages that were sent and have not arrived."""

    def __init__(self) -> None:
        self._messages: list[tuple[int, Message]] = []

    def note(self, event: Any, step: Step, effects: Effects) -> None:
        """A step was played: `event` has arrived, and others were sent."""
        for place, (_, message) in enumerate(self._messages):
            if message == event and type(message) is type(event):
                del self._messages[place]
                break
        for message, takes_us in zip(effects.send, step.takes_us, strict=False):
            if takes_us >= 0:
                self._messages.append((step.at_us + takes_us, message))
        self._messages = [one for one in self._messages if one[0] > step.at_us - LATE_US]

    def rest(self, now_us: int) -> list[tuple[int, Message]]:
        """When, and what will still arrive."""
        return [(max(now_us, at_us), message) for at_us, message in self._messages]
