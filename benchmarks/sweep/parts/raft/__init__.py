"""Raft: the lab of a host, the store of real nodes, and the library with a state machine of its own."""

from typing import Final

from benchmarks.sweep.parts.raft import lab, library, store
from benchmarks.sweep.session import Sweep

SIZES: Final = (
    f"The usual lab has taken {lab.WRITES} writes, which are in its recording. The usual store has {store.KEYS:,} keys "
    f"of up to {store.VALUE_BYTES_MAX} bytes, and {store.LEASES:,} leases. "
    f"The library's machine has {library.ITEMS:,} items."
)
LEFT_OUT: Final = {
    "quartet raft member replace": "It sends the request of `member add`, and the group then does the same work.",
}
REASONS: Final[dict[str, str]] = {}


def run(sweep: Sweep) -> None:
    lab.run(sweep)
    store.run(sweep)
    library.run(sweep)
