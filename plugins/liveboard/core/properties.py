"""Operations that change an existing mark: its text, box, points, order and other properties.

For each property the latest operation that was not undone wins. Text is the exception: each letter has an id, so
concurrent edits merge (see `words`).

Boxes and points exclude moves, so a concurrent move and resize both apply.
"""

from dataclasses import dataclass
from typing import Final, NamedTuple

from plugins.liveboard.core.ids import OpId

CUTS_MAX: Final = 512
INSERTS_MAX: Final = 64
TURN_MAX: Final = 35_999
ANCHOR_MAX: Final = 1000
KEY_BYTES_MAX: Final = 64
RANK_MAX: Final = 2**52 - 1
FEATURES: Final = {
    "rank": 1, "group": 2, "locked": 4, "turn": 8, "letters": 16, "dash": 32, "heads": 64, "frame": 128,
}  # fmt: skip
"""The features that `Arrange` sets, each with its bit."""
FEATURE_RANGES: Final = {
    "rank": (-RANK_MAX, RANK_MAX),
    "group": (0, 1),
    "locked": (0, 1),
    "turn": (0, TURN_MAX),
    "letters": (0, 65_535),
    "dash": (0, 2),
    "heads": (0, 3),
    "frame": (0, 1),
}


class Letters(NamedTuple):
    """Letters of an operation: `length` of them behind the first `start`. Counted in code points."""

    site: bytes
    seq: int
    start: int
    length: int


class Insert(NamedTuple):
    """New letters behind the first `at` letters of an operation; `at` 0 of the mark itself is the beginning."""

    site: bytes
    seq: int
    at: int
    text: str


class Anchor(NamedTuple):
    """A place on a mark, in thousandths of its box."""

    site: bytes
    seq: int
    x: int
    y: int


@dataclass(frozen=True, slots=True)
class Write:
    """Takes letters out of a mark's words and puts others in. `targets` is the one mark.

    The letters put in are numbered through all of `inserts`.
    """

    targets: tuple[OpId, ...]
    cuts: tuple[Letters, ...]
    inserts: tuple[Insert, ...]


@dataclass(frozen=True, slots=True)
class Resize:
    """Sets marks' boxes: (x0, y0, x1, y1) for each target, as corners or ends. A text takes its width from it."""

    targets: tuple[OpId, ...]
    boxes: tuple[tuple[int, int, int, int], ...]


@dataclass(frozen=True, slots=True)
class Reshape:
    """Sets the points of a stroke, a line or an arrow. `targets` is the one mark."""

    targets: tuple[OpId, ...]
    points: tuple[int, ...]
    pressures: tuple[int, ...] | None = None


@dataclass(frozen=True, slots=True)
class Arrange:
    """Sets the fields that are not None.

    `rank` is where in the pile a mark lies, among the clocks of the marks that have none; `group` 1 makes the targets
    a group of this operation's name; `turn` is in hundredths of a degree, clockwise about the middle of the box;
    `letters` is the height of words in or on a mark that is no text; `dash` 1 is dashed, 2 dotted; `heads` 1 is an
    arrow's head at the start, 2 at the end, 3 both; `frame` makes a rectangle a frame, whose words are its title.
    """

    targets: tuple[OpId, ...]
    rank: int | None = None
    group: int | None = None
    locked: int | None = None
    turn: int | None = None
    letters: int | None = None
    dash: int | None = None
    heads: int | None = None
    frame: int | None = None


@dataclass(frozen=True, slots=True)
class Bind:
    """Ties ends of lines and arrows to marks, which they then follow: `ends` are 1 the start, 2 the end, 3 both.

    `anchor` None unties them.
    """

    targets: tuple[OpId, ...]
    ends: int
    anchor: Anchor | None


@dataclass(frozen=True, slots=True)
class Attach:
    """Attaches data, such as a comment, vote or timer, to marks, or to the board if it has no targets. Only its
    author can remove it, by hiding it. Clients define the meaning of keys."""

    targets: tuple[OpId, ...]
    key: str
    value: str


@dataclass(frozen=True, slots=True)
class StandIn:
    """Declares server marks as stand-ins for other marks, as (server seq, original mark) pairs; see `picture`."""

    marks: tuple[tuple[int, OpId], ...]


Property = Write | Resize | Reshape | Arrange | Bind | Attach
PROPERTIES: Final = (Write, Resize, Reshape, Arrange, Bind, Attach)
