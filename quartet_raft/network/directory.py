"""A node's identity, group and peer addresses, stored in `node.json` in the node's folder.

Operators number nodes. The algorithm must tell a node from its predecessor, whose disk was lost and who may have voted:
a *member* is therefore the number, with a generation above its lowest 32 bits. The first members of a group have
generation 0; each later one draws its own when its folder is made.
"""

import json
import secrets
from dataclasses import asdict, dataclass, field
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple

from host.api import sync_file, sync_folder
from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.storage.errors import StorageDamaged, StorageFailed

FILE: Final = "node.json"


class Address(NamedTuple):
    """Where a node listens for its peers."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_address(text: str) -> Address:
    """The address in "host:port" or "[host]:port". Raises ValueError."""
    host, colon, port = text.rpartition(":")
    if not colon or not host or not port.isascii() or not port.isdigit() or int(port) > 65_535:
        raise ValueError(f"{text!r} is not an address: write host:port")
    return Address(host.strip("[]"), int(port))


def new_member(number: int) -> int:
    """A member that has not existed before, with this number."""
    return (1 + secrets.randbelow((1 << 30) - 1)) << 32 | number


def group_of(numbers: tuple[int, ...], name: str = "") -> str:
    """The id of the group that these nodes form at their first start: all of them find the same."""
    return sha256(f"{name}:{','.join(map(str, sorted(numbers)))}".encode()).hexdigest()[:16]


def numbers_in(configuration: Configuration) -> tuple[int, ...]:
    """The numbers of all members."""
    return tuple(sorted({number_of(member) for member in configuration.members}))


@dataclass(slots=True)
class Peer:
    """Another node. `member` is 0 until it said who it is: a node that was never met took no part in anything."""

    address: str
    url: str = ""
    member: int = 0


@dataclass(slots=True)
class Directory:
    """The file's contents. Modify them through the methods, then call `save`."""

    member: int
    group: str
    peers: dict[int, Peer] = field(default_factory=dict)
    was_member: bool = False
    """Whether the group has counted this node among its members."""

    @property
    def number(self) -> int:
        """This node's number."""
        return number_of(self.member)

    def learn(self, number: int, address: str, url: str = "", member: int = 0) -> bool:
        """Update a node's details, ignoring empty values. Return whether anything changed."""
        known = self.peers.get(number)
        if known is None:
            self.peers[number] = Peer(address, url, member)
            return True
        new = Peer(address or known.address, url or known.url, member or known.member)
        if new == known:
            return False
        self.peers[number] = new
        return True

    def save(self, folder: Path) -> None:
        """Write the file atomically. Blocks. Raises StorageFailed."""
        try:
            self._write(folder)
        except OSError as error:
            raise StorageFailed(f"cannot write to {folder}: {error.strerror or error}") from error

    def _write(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        temporary = folder / f"{FILE}.new"
        with temporary.open("w") as file:
            json.dump(asdict(self), file, indent=1)
            file.flush()
            sync_file(file.fileno())
        temporary.rename(folder / FILE)
        sync_folder(folder)


def load_directory(folder: Path) -> Directory | None:
    """The directory in a folder; None when it has none. Blocks. Raises StorageDamaged."""
    path = folder / FILE
    try:
        document = json.loads(path.read_text())
        peers = {int(number): Peer(**peer) for number, peer in document["peers"].items()}
        return Directory(int(document["member"]), str(document["group"]), peers, bool(document["was_member"]))
    except FileNotFoundError:
        return None
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise StorageDamaged(f"{path} cannot be read: {error} — delete the folder, and the group refills it") from None


def holds_a_log(folder: Path) -> bool:
    """Whether a node has run in this folder."""
    return any(folder.glob("*.wal"))
