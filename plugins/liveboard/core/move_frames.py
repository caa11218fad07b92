"""Assembles `moves` frames from each person's encoded presence."""

from collections.abc import Iterable

from plugins.liveboard.core.frames import MOVE, NUMBERS, Moves
from plugins.liveboard.core.octets import Writer


def move_bytes(person: int, state: bytes, inks: Iterable[bytes]) -> bytes:
    """One person's part of a `Moves` frame."""
    writer = Writer()
    MOVE[0](writer, (person, state, tuple(inks)))
    return bytes(writer.data)


def moves_bytes(moves: list[bytes]) -> bytes:
    """A `Moves` frame of such parts."""
    writer = Writer()
    writer.byte(NUMBERS[Moves])
    writer.varint(len(moves))
    return bytes(writer.data) + b"".join(moves)
