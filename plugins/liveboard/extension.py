"""What other plugins may import from Liveboard. docs/plugins/liveboard.md explains it."""

from abc import ABC, abstractmethod
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Literal, TypedDict, Unpack

__all__ = ["Board", "BoardError", "BoardObject", "Boards", "Fields", "Kind"]

Kind = Literal["note", "text", "rectangle", "ellipse", "line", "arrow"]
"""The kinds of object that a plugin can add."""


class BoardError(Exception):
    """Liveboard refused a call, and changed nothing. `code` is "no_board", "no_object", "full" or "frozen"."""

    def __init__(self, message: str, code: str) -> None:
        super().__init__(message)
        self.code = code


class Fields(TypedDict, total=False):
    """What a plugin can set on an object. Lengths are pixels at a zoom of 100 %, and colours are "#rrggbb"."""

    text: str
    x: float
    y: float
    width: float
    height: float
    size: float
    color: str
    fill: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class BoardObject:
    """An object as it was when it was read. `is_own` says that the reader's author added it."""

    id: str
    kind: str
    text: str
    x: float
    y: float
    width: float
    height: float
    size: float
    color: str
    fill: str | None
    is_own: bool


class Board(ABC):
    """A plugin's copy of one board. Each write is saved whole, or not at all, before it returns.

    Methods raise `BoardError`, `ValueError` for a bad field, or `ServiceError`. After the last, open the board again.
    """

    @abstractmethod
    async def read(self) -> list[BoardObject]:
        """The current objects, from back to front."""

    @abstractmethod
    async def changes(self) -> dict[str, BoardObject | None]:
        """Wait for objects that others have changed since the last `read` or `changes`. None is a removed object."""

    @abstractmethod
    async def add(self, kind: Kind, **fields: Unpack[Fields]) -> str:
        """Add an object, and return its id."""

    @abstractmethod
    async def change(self, id: str, **fields: Unpack[Fields]) -> None:
        """Set these fields. Letters that others have typed since the last `read` or `changes` stay."""

    @abstractmethod
    async def remove(self, id: str) -> None:
        """Remove an object."""


class Boards(ABC):
    """Liveboard's service: `ctx.borrow("liveboard", Boards)`."""

    @abstractmethod
    def open(self, name: str, *, author: str, create: bool = False) -> AbstractAsyncContextManager[Board]:
        """Open the board at /liveboard/NAME for the block. `create` makes a missing one, which anybody may edit."""

    async def titles(self) -> dict[str, str]:
        """The title of every board but the demo boards, by name, the latest used first. Raises `ServiceError`."""
        # Not abstract, so that a stand-in in a plugin's tests needs only what it uses.
        raise NotImplementedError
