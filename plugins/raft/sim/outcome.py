"""The result of a simulation run."""

from typing import NamedTuple


class Outcome(NamedTuple):
    """The result of a run. `trace_hash` is the SHA-256 of every input to every node, with its time."""

    violation: str
    detail: str
    at_us: int
    events: int
    elections: int
    committed: int
    operations: int
    trace_hash: str
    exercised: tuple[tuple[str, int], ...] = ()
    """How often a wide run met each feature and fault."""
