"""Assembles `moves` frames from each person's encoded presence."""

from collections.abc import Iterable

from plugins.liveboard.core.frames import NUMBERS, Moves
from plugins.liveboard.core.octets import varint_bytes


def move_bytes(person: int, state: bytes, inks: Iterable[bytes]) -> bytes:
    """One person's part of a `Moves` frame."""
    blocks = [varint_bytes(len(ink)) + ink for ink in inks]
    return b"".join((varint_bytes(person), varint_bytes(len(state)), state, varint_bytes(len(blocks)), *blocks))


def moves_bytes(moves: list[bytes]) -> bytes:
    """A `Moves` frame of such parts."""
    return b"".join((bytes([NUMBERS[Moves]]), varint_bytes(len(moves)), *moves))
