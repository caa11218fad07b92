"""The options of a node."""

import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from quartet_raft.core.settings import SNAPSHOT_EVERY, Settings
from quartet_raft.network.directory import Address

VALUE_BYTES_MAX: Final = 1024 * 1024
ENTRY_BYTES_MAX: Final = 1792 * 1024
"""Leaves room for etcd's largest request of 1.5 MiB."""
SNAPSHOT_BYTES: Final = 64 * 1024 * 1024
NAME_LENGTH_MAX: Final = 1000
PROCESS_SETTINGS: Final = Settings(election_timeout_us=300_000, entry_bytes_max=ENTRY_BYTES_MAX)
"""Twice the lab's patience: processes share their machines with others."""


@dataclass(frozen=True, slots=True)
class NodeOptions:
    """The options of one node. `peers` are all members at the start, this node among them."""

    id: int
    peers: Mapping[int, Address]
    data_dir: Path
    http: Address | None = None
    joins: bool = False
    """The group exists already and will add this node."""
    settings: Settings = PROCESS_SETTINGS
    snapshot_every: int = SNAPSHOT_EVERY
    timeout_s: float = 5.0
    group: str = ""
    """The group's name, the same on all nodes. An empty node founds or joins only a group of this name."""
    listen: Address | None = None
    """Where to listen for peers, when that is not the address by which they reach this node."""
    http_url: str = ""
    """How others reach `http`; "" makes it from the address in `peers`."""
    secret: bytes = b""
    tls_server: ssl.SSLContext | None = None
    tls_client: ssl.SSLContext | None = None
    snapshot_bytes: int = SNAPSHOT_BYTES
    """A log of this size starts a snapshot, however few entries it has."""

    @property
    def peer_port(self) -> Address:
        """The address at which this node listens for its peers."""
        return self.listen or self.peers[self.id]

    def __post_init__(self) -> None:
        object.__setattr__(self, "settings", self.settings.over(PROCESS_SETTINGS))
        problems = self.settings.problems()
        if self.id not in self.peers:
            problems.append(f"node {self.id!r} is not among the peers {list(self.peers)}")
        if not all(0 < number < 1 << 31 for number in self.peers):
            problems.append("node numbers must be from 1 to 2**31 - 1")
        if len(self.group) > NAME_LENGTH_MAX:
            problems.append(f"the name of a group has at most {NAME_LENGTH_MAX} characters")
        if self.snapshot_every < 1:
            problems.append("snapshot_every must be at least 1")
        if self.snapshot_bytes < 1:
            problems.append("snapshot_bytes must be at least 1")
        if problems:
            raise ValueError("; ".join(problems))
