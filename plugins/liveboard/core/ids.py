"""Operation ids."""

from typing import Final, NamedTuple

SITE_BYTES: Final = 8
INTEGER_MAX: Final = 2**53 - 1
"""The largest integer that JavaScript's numbers hold exactly."""

STAND_IN_SITE: Final = b"stand-in"
"""The site of stand-ins, which stored boards may hold; see `picture`."""
MOVER_SITE: Final = b"old-move"
"""The site of moves that count for nothing, which stored boards may hold. It also names a lean client's balance."""
SERVER_SITES: Final = frozenset({STAND_IN_SITE, MOVER_SITE})


class OpId(NamedTuple):
    """The name of an operation. Tuples compare as the board orders: bytes, then number."""

    site: bytes
    seq: int


class Order(NamedTuple):
    """An operation's position on the board; tuple comparison matches the board's order."""

    lamport: int
    site: bytes
    seq: int
