"""Raft for Trio, asyncio and threads: your state machine on several machines, which survives the loss of a minority.

    class Counter:
        value = 0

        def apply(self, command: bytes) -> bytes:       # on all nodes, in the same order
            self.value += int(command)
            return b"%d" % self.value

        def read(self, query: bytes) -> bytes: return b"%d" % self.value
        def snapshot(self) -> bytes: return b"%d" % self.value
        def restore(self, data: bytes) -> None: self.value = int(data or 0)

    peers = {1: "10.0.0.1:7101", 2: "10.0.0.2:7101", 3: "10.0.0.3:7101"}
    async with open_replica(1, peers, "data", Counter(), secret=os.environ["RAFT_SECRET"]) as replica:
        print(await replica.propose(b"1"), await replica.read(b""))

docs/raft/library.md is the manual. `core` is the algorithm without I/O, `runner` runs it, `storage` keeps its
log, `network` connects the nodes, `replica` puts them together.
"""

from typing import TYPE_CHECKING

from host.api import OutcomeUnknown as OutcomeUnknown
from host.api import lazy_names

if TYPE_CHECKING:
    from quartet_raft.blocking import BlockingReplica as BlockingReplica
    from quartet_raft.blocking import open_blocking_replica as open_blocking_replica
    from quartet_raft.core.sessions import Machine as Machine
    from quartet_raft.core.settings import Settings as Settings
    from quartet_raft.machine import MachineError as MachineError
    from quartet_raft.network.folder import NodeRemoved as NodeRemoved
    from quartet_raft.network.folder import NotThisGroup as NotThisGroup
    from quartet_raft.network.members import MembershipError as MembershipError
    from quartet_raft.replica import Replica as Replica
    from quartet_raft.replica import open_replica as open_replica
    from quartet_raft.requests import NotTaken as NotTaken
    from quartet_raft.thread import ReplicaStopped as ReplicaStopped
else:
    # Commands import small parts of the library, which must not bring Trio.
    __getattr__, __dir__ = lazy_names(
        globals(),
        {
            ".blocking": "BlockingReplica open_blocking_replica",
            ".core.sessions": "Machine",
            ".core.settings": "Settings",
            ".machine": "MachineError",
            ".network.folder": "NodeRemoved NotThisGroup",
            ".network.members": "MembershipError",
            ".replica": "Replica open_replica",
            ".requests": "NotTaken",
            ".thread": "ReplicaStopped",
        },
    )

__all__ = [
    "BlockingReplica",
    "Machine",
    "MachineError",
    "MembershipError",
    "NodeRemoved",
    "NotTaken",
    "NotThisGroup",
    "OutcomeUnknown",
    "Replica",
    "ReplicaStopped",
    "Settings",
    "open_blocking_replica",
    "open_replica",
]
