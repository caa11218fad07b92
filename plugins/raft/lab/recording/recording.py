"""Keeps the last minutes of the live cluster's inputs in a ring buffer, and defines the file format.

A step is one input of a node with the reading of its clock, or the start or stop of a node. A SHA-256 hash chain covers
all steps and their effects:

    hash(n) = SHA-256(hash(n - 1), step n, effects of step n)

The buffer consists of segments. Each begins with a copy of all nodes and of the hash. A recording joins the last few
segments. A replay feeds its steps to the copied nodes, and must arrive at the recorded hash.
"""

import hashlib
import struct
import zlib
from collections import deque
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from plugins.raft.lab.recording import serialization
from plugins.raft.lab.recording.serialization import FORMAT, NotFrozen
from plugins.raft.sim.rules import FIRST_NODE_VERSION
from quartet_raft.core.codec import encode, encode_entries, encode_persist
from quartet_raft.core.effects import Accepted, Changed, Effects, ReadReady, Refused
from quartet_raft.core.inputs import Input
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.sessions import Sessions

MAGIC: Final = b"QRAFTREC1\n"
SEGMENT_US: Final = 5_000_000
SEGMENT_STEPS: Final = 5000
STEPS_MAX: Final = 120_000
"""Steps in the ring. Five minutes of a quiet lab have 60,000. Under a flood it covers less time, never more memory."""
BYTES_MAX: Final = 64 * 1024 * 1024
"""The maximum decompressed size of a file."""

INPUT, BOOT, STOP, MARK = range(4)
"""Kinds of steps. A mark changes no node: it tells a page of faults, and is not in the chain."""

_STEP: Final = struct.Struct("<BqBq")
_STATUS: Final = struct.Struct("<qBqq")
_ANSWER: Final = struct.Struct("<Bqq")


class Step(NamedTuple):
    """`at_us` is the lab's time, `clock_us` the node's. `takes_us`: how long each message sent will be under way."""

    kind: int
    at_us: int
    node: int
    clock_us: int
    data: bytes
    takes_us: tuple[int, ...] = ()


class RecordedNode(NamedTuple):
    """A node at the beginning of a segment; `core` is None when it never ran. `is_up` says whether it runs."""

    core: Node | None
    machine: Sessions | None
    is_up: bool


@dataclass(slots=True)
class Segment:
    """Steps and their starting state. `scene` holds the data a page needs besides the nodes."""

    start_us: int
    hash: bytes
    nodes: dict[int, RecordedNode]
    scene: dict[str, Any]
    steps: list[Step] = field(default_factory=list)
    actors: dict[str, int] = field(default_factory=dict)
    """When each caller first acted in this segment of the live lab. It is in no file."""


@dataclass(slots=True)
class Recording:
    """An initial state and the steps that followed. `hash` is the hash after the last step."""

    segment: Segment
    hash: bytes
    end_us: int

    @property
    def steps(self) -> list[Step]:
        """All steps."""
        return self.segment.steps

    @property
    def node_version(self) -> int:
        """The version of the node that made the recording, and that replays it (`rules.NODES`)."""
        return int(self.segment.scene.get("node_version", FIRST_NODE_VERSION))


def chained(before: bytes, step: Step, effects: Effects | None) -> bytes:
    """The hash after a step."""
    head = _STEP.pack(step.kind, 0, step.node, step.clock_us)
    return hashlib.sha256(before + head + step.data + (b"" if effects is None else effects_bytes(effects))).digest()


def effects_bytes(effects: Effects) -> bytes:
    """All that effects say, as bytes."""
    persist, send, restore, apply, answers, status = effects
    parts = [encode(message) for message in send]
    if persist is not None:
        parts.append(b"P" + encode_persist(persist))
    if restore is not None:
        parts.append(b"R" + struct.pack("<qq", restore.index, restore.term) + restore.data[:])
    if apply:
        parts.append(b"A" + encode_entries(apply))
    for answer in answers:
        if type(answer) is Changed:
            parts.append(_ANSWER.pack(4, answer.request_id, 0))
            continue
        if type(answer) is Accepted:
            parts.append(_ANSWER.pack(1, answer.index, answer.term))
        elif type(answer) is Refused:
            parts.append(_ANSWER.pack(2, answer.leader, 0) + answer.reason.encode())
        else:
            assert type(answer) is ReadReady
            parts.append(_ANSWER.pack(3, answer.index, 0))
        parts.append(struct.pack(f"<{len(answer.request_ids)}q", *answer.request_ids))
    if status is not None:
        parts.append(b"S" + _STATUS.pack(*status))
    return b"".join(parts)


def encode_boot(durable: Durable, seed: int, settings: tuple[Any, ...]) -> bytes:
    """The content of a BOOT step."""
    return serialization.encode((durable, seed, settings))


class Recorder:
    """The ring buffer of segments. Call its methods only from the lab's loop."""

    def __init__(self, seconds: float) -> None:
        self.hash = bytes(32)
        self.steps = 0
        self._keep_us = int(seconds * 1_000_000)
        self._segments: deque[Segment] = deque()

    def begin(self, at_us: int, nodes: dict[int, RecordedNode], scene: dict[str, Any]) -> None:
        """Begin a segment with the nodes as they are now. The copies are made here."""
        twins = {
            number: RecordedNode(
                serialization.copy(lab_node.core), serialization.copy(lab_node.machine), lab_node.is_up
            )
            for number, lab_node in nodes.items()
        }
        self._segments.append(Segment(at_us, self.hash, twins, scene))
        held = sum(len(segment.steps) for segment in self._segments)
        while len(self._segments) > 1 and (self._segments[1].start_us <= at_us - self._keep_us or held > STEPS_MAX):
            held -= len(self._segments.popleft().steps)

    def is_due(self, at_us: int) -> bool:
        """Whether the next segment should begin."""
        if not self._segments:
            return True
        last = self._segments[-1]
        return at_us - last.start_us >= SEGMENT_US or len(last.steps) >= SEGMENT_STEPS

    def add(self, step: Step, effects: Effects | None) -> None:
        """Record a step."""
        if step.kind != MARK:
            self.hash = chained(self.hash, step, effects)
        self.steps += 1
        self._segments[-1].steps.append(step)

    def fed(self, at_us: int, node: int, clock_us: int, event: Input, effects: Effects, takes: tuple[int, ...]) -> None:
        """Record an input."""
        self.add(Step(INPUT, at_us, node, clock_us, encode(event), takes), effects)

    def note_actor(self, at_us: int, actor: str) -> None:
        """Note that a caller is about to act on the lab."""
        self._segments[-1].actors.setdefault(actor, at_us)

    def seconds_of_run(self, at_us: int, actor: str) -> float:
        """How long ago the caller's first action in the ring was; 0 without one."""
        times_us = (segment.actors[actor] for segment in self._segments if actor in segment.actors)
        return (at_us - next(times_us, at_us)) / 1_000_000

    def export(self, at_us: int, seconds: float) -> Recording:
        """Export the last `seconds` seconds, extended back to the start of a segment."""
        start_us = at_us - int(seconds * 1_000_000)
        first = 0
        for place, segment in enumerate(self._segments):
            if segment.start_us <= start_us:
                first = place
        chosen = [self._segments[place] for place in range(first, len(self._segments))]
        steps = [step for segment in chosen for step in segment.steps]
        begin = chosen[0]
        return Recording(Segment(begin.start_us, begin.hash, begin.nodes, begin.scene, steps), self.hash, at_us)


def encode_recording(recording: Recording) -> bytes:
    """The file."""
    segment = recording.segment
    document = (
        FORMAT,
        segment.start_us,
        recording.end_us,
        segment.hash,
        recording.hash,
        {number: tuple(lab_node) for number, lab_node in segment.nodes.items()},
        _plain(segment.scene),
        [tuple(step) for step in segment.steps],
    )
    return MAGIC + zlib.compress(serialization.encode(document), 6)


def decode_recording(data: bytes) -> Recording:
    """Decode a recording file. Raises NotFrozen with the reason."""
    if not data.startswith(MAGIC):
        raise NotFrozen("this is no recording of the lab")
    unpacker = zlib.decompressobj()
    try:
        plain = unpacker.decompress(data[len(MAGIC) :], BYTES_MAX)
    except zlib.error as error:
        raise NotFrozen(f"the recording is damaged: {error}") from None
    if not unpacker.eof:
        raise NotFrozen("the recording is cut short, or larger than any that is made here")
    format = plain[10:26].decode("latin-1")
    if format not in serialization.FORMATS:
        raise NotFrozen("the recording was made by another version of the lab")
    document = serialization.decode(plain, format)
    try:
        _, start_us, end_us, begin_hash, end_hash, nodes, scene, steps = document
        # Without the view, a number in place of a hash would become that many bytes.
        segment = Segment(
            int(start_us),
            bytes(memoryview(begin_hash)),
            {int(number): RecordedNode(*lab_node) for number, lab_node in nodes.items()},
            dict(scene),
            [Step(*step) for step in steps],
        )
        return Recording(segment, bytes(memoryview(end_hash)), int(end_us))
    except (TypeError, ValueError, AttributeError) as error:
        raise NotFrozen(f"the recording has the wrong form: {error}") from None


def _plain(value: Any) -> Any:
    """Reduce a scene to values that the format supports."""
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    return value
