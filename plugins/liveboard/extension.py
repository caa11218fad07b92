"""What other plugins may import from Liveboard. Its docstrings are shown in docs/plugins/liveboard-classes.md."""

from abc import ABC, abstractmethod
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Literal, TypedDict, Unpack

__all__ = ["Board", "BoardError", "BoardObject", "Boards", "Fields", "Kind"]

Kind = Literal["note", "text", "rectangle", "ellipse", "line", "arrow"]
"""The kinds of object that a plugin can add."""


class BoardError(Exception):
    """Liveboard has refused a call, and has changed nothing."""

    def __init__(self, message: str, code: str) -> None:
        super().__init__(message)
        self.code = code
        """The reason for the refusal.

        - `no_board`: the board does not exist, or was deleted. Check the name, or pass `create=True`.
        - `no_object`: the board, as your plugin last saw it, has no object with this id. Call `read`.
        - `frozen`: the board's owner has frozen the board. Try again later.
        - `full`: the board has reached [a limit](docs/liveboard/limits.md), which the message names.
        """


class Fields(TypedDict, total=False):
    """The keyword arguments of `add` and `change`. `BoardObject` says more about each of them."""

    text: str
    """The text or the label. One call can write up to 4,000 bytes of new text."""
    x: float
    """The left edge."""
    y: float
    """The upper edge."""
    width: float
    """The width."""
    height: float
    """The height."""
    size: float
    """The height of the letters, or the width of the line."""
    color: str
    """The colour, as "#rrggbb"."""
    fill: str | None
    """The colour of the fill, as "#rrggbb", or None for no fill."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BoardObject:
    """An object as it was when it was read. Positions and sizes are in pixels at a zoom of 100%, in steps of 1/8.

    They ignore the object's rotation, and that an arrow's ends follow the objects that it connects. A pen stroke has no
    `text` or `fill`. An image has only a position and a size. The points of strokes, the files of images, comments and
    votes are available only through [the protocol](docs/liveboard/protocol.md).
    """

    id: str
    """A string that never changes."""
    kind: str
    """A `Kind`, "stroke" or "image". A frame appears as a "rectangle", and a polygon as a "line". Later versions may
    add kinds.
    """
    text: str
    """The text of a note or text, or the label of a shape."""
    x: float
    """The left edge. For a straight line or arrow, its start."""
    y: float
    """The upper edge. For a straight line or arrow, its start."""
    width: float
    """The width. A text with the width 0 does not wrap. A straight line ends at `x + width`, `y + height`, so both
    values can be negative.
    """
    height: float
    """The height. It is always 0 for notes and texts, because the browser fits them to their words."""
    size: float
    """For a note or text, the height of its letters. For other objects, the width of the line."""
    color: str
    """The colour, as "#rrggbb"."""
    fill: str | None
    """The colour of the fill, as "#rrggbb", or None."""
    is_own: bool
    """Whether your `author` added the object."""


class Board(ABC):
    """A plugin's copy of one board, from `Boards.open`.

    When `add`, `change` or `remove` returns, the whole change is saved in Postgres, and everybody on the board gets it.
    [The board's limits](docs/liveboard/limits.md) apply, except the limits per IP address. If an author exceeds
    `operations_per_s`, its calls wait. The methods can raise the following errors.

    Raises:
        ValueError: a field is unknown, does not exist for this kind of object, or has an invalid value. Nothing was
            saved.
        BoardError: the board refused the call. Nothing was saved.
        ServiceUnavailable: Postgres is unreachable, Liveboard is stopping, the board was deleted, or the server has
            closed it. Nothing was saved. Open the board again.
        OutcomeUnknown: the confirmation was lost. Either the whole change or nothing was saved, as after a
            cancellation. Open and read the board before you repeat the change.
    """

    @abstractmethod
    async def read(self) -> list[BoardObject]:
        """Return all objects, from back to front.

        While Postgres is unreachable, it returns the last state that this process knows.
        """

    @abstractmethod
    async def changes(self) -> dict[str, BoardObject | None]:
        """Wait until another author has changed something. Return the changed objects by id, with None if removed.

        It reports what has changed since your last call of `open`, `read` or `changes`. It returns only the latest
        state of each object, so a slow plugin does not fall further and further behind. A cancelled call loses no
        change. It also reports an object that got a comment or was rotated, although its fields are the same.
        """

    @abstractmethod
    async def add(self, kind: Kind, **fields: Unpack[Fields]) -> str:
        """Add an object, and return its id.

        Without other `Fields`, the object is at 0, 0, and is 200 wide and 100 high. A text has the width 0. `size` is
        20 for letters and 2 for lines. `color` is almost black, and only a note has a `fill`, which is yellow.
        """

    @abstractmethod
    async def change(self, id: str, **fields: Unpack[Fields]) -> None:
        """Set these fields of an object, and leave the others as they are.

        A new `text` replaces only the part that differs from the text that the plugin last read or wrote. Letters that
        people have typed since then stay. If the plugin and a person change the same position, size or colour, the
        later change wins.
        """

    @abstractmethod
    async def remove(self, id: str) -> None:
        """Remove an object. A removal wins over any change."""


class Boards(ABC):
    """Liveboard's service, which a plugin gets with `ctx.borrow("liveboard", Boards)`."""

    @abstractmethod
    def open(self, name: str, *, author: str, create: bool = False) -> AbstractAsyncContextManager[Board]:
        """Open a board until the end of an `async with` block.

        This makes a copy of the whole board in memory. While the board is open, that copy counts as three more boards
        of that size towards `memory_bytes_max`, and the board counts as being in use.

        Args:
            name: the last part of the board's address, `/liveboard/NAME`.
            author: the name that the plugin's notes show. The same name is the same author on every server and after a
                restart.
            create: if true, a missing board is created, also in place of such a board that has expired. It is a public
                board, so anybody who knows its address can edit it. It is in no list.
        """

    async def titles(self) -> dict[str, str]:
        """Return the title of every board by its name, with the most recently used board first.

        It includes private boards, and leaves out the demo boards. Raises `ServiceError` while Postgres is unreachable.
        """
        # Not abstract, so that a stand-in in a plugin's tests needs only what it uses.
        raise NotImplementedError
