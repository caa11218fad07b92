"""Hashes a state machine, and says what two hashes of the same log position prove.

Equal states may have snapshots with different bytes, because each process has its own order of a set. So different
bytes prove a difference only if they come from `canonical_state`. Nothing here looks into a snapshot.
"""

from collections.abc import Generator, Iterable
from enum import Enum, auto
from hashlib import sha256
from typing import Final, NamedTuple

STEP_BYTES: Final = 64 * 1024


class Digest(NamedTuple):
    """The hashes of one replica after the entry at `index`."""

    index: int  # type: ignore[assignment]
    version: int
    is_canonical: bool
    results: int | None
    """A checksum of the results since the previous comparison; None if a snapshot replaced some of those entries."""
    state: str = ""
    content: str = ""
    """Always empty. A digest travels as an array, and one with the six items of 0.4.0 must stay readable."""


class Relation(Enum):
    """What two digests prove."""

    EQUAL = auto()
    OTHER_STATE = auto()
    OTHER_RESULTS = auto()
    INCOMPARABLE = auto()


def relate(one: Digest, other: Digest) -> Relation:
    """Compare two digests of the same index. Two versions of a machine may write one state in different formats."""
    if one.state == other.state:
        return Relation.EQUAL
    if one.is_canonical and other.is_canonical and one.version == other.version:
        return Relation.OTHER_STATE
    if None not in (one.results, other.results) and one.results != other.results:
        return Relation.OTHER_RESULTS
    return Relation.INCOMPARABLE


def hash_in_steps(head: Digest, parts: Iterable[bytes]) -> Generator[Digest | None]:
    """Yield None after each short step, and at last `head` with the hash of `parts`."""
    state = sha256()
    for part in parts:
        for at in range(0, len(part), STEP_BYTES):
            state.update(part[at : at + STEP_BYTES])
            yield None
    yield head._replace(state=state.hexdigest()[:32])
