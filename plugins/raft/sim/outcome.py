"""The result of a simulation run."""

from typing import NamedTuple


class Outcome(NamedTuple):
    """What came of a run. `trace_hash` is SHA-256 over every input of every node, with its time."""

    violation: str
    detail: str
    at_us: int
    events: int
    elections: int
    committed: int
    operations: int
    trace_hash: str
