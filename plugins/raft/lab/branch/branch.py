"""Continues a recording from one of its steps, in a simulated network and with different faults.

A branch is a recording itself, which begins at that step and replays like any other. The same recording, step, actions,
seed and length give the same branch, bit for bit. What the recording does not hold is settled like this:

- what a node had asked its disk to write by then is on it;
- messages under way are those that were sent and had not arrived; from there on links that are as usual take 1 to 2 ms;
- clients that waited get no answer, as after a broken connection.
"""

from typing import Any, Final

from plugins.raft.lab.branch.request import BranchRequest
from plugins.raft.lab.branch.simulated import Impossible as Impossible
from plugins.raft.lab.branch.simulated import SimulatedLab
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
    if recording.segment.scene.get("rule"):
        raise Impossible("nodes that lack a rule do not go on otherwise: choose a recording with all rules")
    scene = ReplayScene(recording)
    under_way = _UnderWay()
    for _ in range(wish.step):
        if (played := scene.step()) is not None and played.effects is not None:
            under_way.note(played.event, played.step, played.effects)
    orders = [(action.after_ms * 1000, action) for action in wish.actions]
    return SimulatedLab(scene, under_way.rest(scene.replay.at_us), wish.seed).run(wish.ms * 1000, orders)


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
