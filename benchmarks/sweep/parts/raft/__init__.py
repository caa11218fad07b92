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
REASONS: Final = {
    r"etcd (DeleteRange|LeaseRevoke|Compact)|etcd Txn \(while": (
        "Every node must apply a command in one piece, and drops a revision from its history in one piece. "
        "The manual advises to delete large ranges in parts."
    ),
    r"quartet raft (node|restore|recover|import|member add)|etcd Txn \(all": "It builds a store, which is in memory.",
    r"etcd Range \(100 keys at an old": "The first read of an old revision indexes the history since then.",
    "library propose many": "The program starts 100 writers in one turn of the loop, and each opens a session.",
    r"POST /api/raft/recordings$": "A child process replays the recording, which holds at most five minutes.",
}


def run(sweep: Sweep) -> None:
    lab.run(sweep)
    store.run(sweep)
    library.run(sweep)
