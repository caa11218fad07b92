"""A node's identity, group and peer addresses, stored in `node.json` in the node's folder.

Operators number nodes. The algorithm must tell a node from its predecessor, whose disk was lost and who may have voted:
a *member* is therefore the number, with a generation above its lowest 32 bits. The first members of a group have
generation 0; each later one draws its own when its folder is made.
"""

import json
import secrets
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from hashlib import sha256
from ipaddress import ip_address
from pathlib import Path
from typing import Any, Final, NamedTuple

from host.api import sync_file, sync_folder
from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.identity import Founder, Founders, Group, Proposal
from quartet_raft.storage.errors import StorageDamaged, StorageFailed
from quartet_raft.storage.files import create_folder
from quartet_raft.storage.names import segments_in

FILE: Final = "node.json"
FOUNDER_FILE: Final = "founding.json"
"""Exists while the node helps to choose its group's identity."""
TOO_OLD: Final = "KEEP THIS FOLDER: it needs a later version than 0.1.1"
"""As a key among the peers, this makes release 0.1.1 refuse the folder, whose log it would misread."""


class Address(NamedTuple):
    """Where a node listens for its peers."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_loopback(self) -> bool:
        """Whether only this machine reaches the address. Of all names, only localhost counts."""
        with suppress(ValueError):
            return ip_address(self.host).is_loopback
        return self.host.lower().rstrip(".").rpartition(".")[2] == "localhost"


def parse_address(text: str) -> Address:
    """The address in "host:port" or "[host]:port". Raises ValueError."""
    host, colon, port = text.rpartition(":")
    if not colon or not host or "/" in host or not port.isascii() or not port.isdigit() or int(port) > 65_535:
        raise ValueError(f"{text!r} is not an address: write host:port")
    return Address(host.strip("[]"), int(port))


def new_member(number: int) -> int:
    """A member that has not existed before, with this number."""
    return (1 + secrets.randbelow((1 << 30) - 1)) << 32 | number


def new_id() -> str:
    """A random identity for a group, or token for a founder."""
    return secrets.token_hex(16)


def group_of(numbers: tuple[int, ...], name: str = "") -> str:
    """The origin of the group that these nodes found: all of them find the same. Earlier versions used it as its id."""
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


class Sighting(NamedTuple):
    """A member was at this address in one of its starts. `configuration` is a log index at which it was a member."""

    address: str
    member: int
    starts: int
    configuration: int

    def is_later_than(self, other: "Sighting | None") -> bool:
        """Compare two sightings under one number. A member that took another's place did so later in the log."""
        if other is None:
            return True
        if self.member == other.member:
            return self.starts > other.starts
        return self.configuration > other.configuration


@dataclass(slots=True)
class Directory:
    """The file's contents. Modify them through the methods, then call `save`."""

    member: int
    group: str
    peers: dict[int, Peer] = field(default_factory=dict)
    was_member: bool = False
    """Whether the group has counted this node among its members."""
    identity: str = ""
    """Empty until `upgrade` has given an old group one. See `identity.Group` for this field and the next two."""
    origin: str = ""
    founders: Founders = ()
    name: str | None = None
    """None when it is not known: earlier versions did not store it."""
    is_restored: bool = False
    """The folder was made from a backup, and its group is not founded yet."""
    starts: int = 0
    """How often this member has started since its group has an identity."""
    peer_starts: dict[int, int] = field(default_factory=dict)
    """The same for each peer, by number, as it last said."""
    leaders: dict[int, int] = field(default_factory=dict)
    """By term, the run of its leader. See `core.leaders`."""
    outvoted_at: int = 0
    """The index at which a majority had another state than this node, unless it has agreed since."""
    sightings: dict[int, Sighting] = field(default_factory=dict)
    """By number, the latest that this node knows."""

    @property
    def own_group(self) -> Group:
        """This node's group."""
        return Group(self.group, self.identity, self.origin or self.group, self.founders)

    def enter(self, group: Group) -> None:
        """Make `group` this node's group."""
        self.group, self.identity, self.origin, self.founders = group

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
        self.peers[number] = Peer(address or known.address, url or known.url, member or known.member)
        return self.peers[number] != known

    def hear(self, number: int, address: str, url: str, seen: Sighting | None) -> bool:
        """Take an address that another node tells, unless this node knows a later one. Return whether it was taken."""
        is_later = seen is not None and seen.is_later_than(self.sightings.get(number))
        if number in self.peers and not is_later:
            return False
        self.learn(number, address, url)
        if seen is not None:
            self.sightings[number] = seen
        return True

    def suggest(self, number: int, address: str) -> None:
        """Take an address from `--peers`, unless the group has ever seen a node with this number."""
        known = self.peers.get(number)
        if number not in self.sightings and (known is None or not known.member):
            self.learn(number, address)

    def save(self, folder: Path) -> None:
        """Write the file atomically. Blocks. Raises StorageFailed."""
        document = asdict(self)
        document["peers"][TOO_OLD] = {}
        _write(folder / FILE, document)


def load_directory(folder: Path) -> Directory | None:
    """The directory in a folder; None when it has none. Blocks. Raises StorageDamaged."""
    path = folder / FILE
    try:
        document = _read(path)
        return Directory(
            int(document["member"]),
            str(document["group"]),
            {int(number): Peer(**peer) for number, peer in document["peers"].items() if number != TOO_OLD},
            bool(document["was_member"]),
            identity=str(document.get("identity", "")),
            origin=str(document.get("origin", "")),
            founders=_founders(document.get("founders", ())),
            name=document.get("name"),
            is_restored=bool(document.get("is_restored")),
            starts=int(document.get("starts", 0)),
            peer_starts={int(number): int(count) for number, count in document.get("peer_starts", {}).items()},
            leaders={int(term): int(run) for term, run in document.get("leaders", {}).items()},
            outvoted_at=int(document.get("outvoted_at", 0)),
            sightings={int(number): Sighting(*seen) for number, seen in document.get("sightings", {}).items()},
        )
    except FileNotFoundError:
        return None
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise StorageDamaged(
            f"{path} cannot be read: {error} — if a majority of the other nodes runs, rename the folder, and the group "
            "refills it. If not, `quartet raft recover` keeps this node's data"
        ) from None


def holds_a_log(folder: Path) -> bool:
    """Whether a node has run in this folder."""
    return bool(segments_in(folder))


def save_founder(folder: Path, origin: str, founder: Founder) -> None:
    """Write the record atomically. Blocks. Raises StorageFailed."""
    _write(folder / FOUNDER_FILE, {"origin": origin, "founder": founder})


def open_founder(folder: Path, origin: str) -> Founder:
    """The folder's record for this origin; a new one is saved if it has none. Blocks. Raises StorageError."""
    path = folder / FOUNDER_FILE
    try:
        document = _read(path)
        if document["origin"] == origin:
            token, promised, accepted = document["founder"]
            proposal = accepted and Proposal(tuple(accepted[0]), accepted[1], _founders(accepted[2]))
            return Founder(token, tuple(promised), proposal)
    except FileNotFoundError, NotADirectoryError:
        pass
    except (OSError, ValueError, LookupError, TypeError) as error:
        raise StorageDamaged(f"{path} cannot be read: {error} — delete this file") from None
    founder = Founder(new_id())
    save_founder(folder, origin, founder)
    return founder


def forget_founder(folder: Path) -> None:
    """Delete the record, so that its token cannot prove later that the node took no part yet. Blocks."""
    try:
        (folder / FOUNDER_FILE).unlink(missing_ok=True)
    except OSError as error:
        raise StorageFailed(f"cannot write to {folder}: {error.strerror or error}") from error


def _founders(pairs: Any) -> Founders:
    return tuple((int(number), str(token)) for number, token in pairs)


def _checksum(document: object) -> str:
    return sha256(json.dumps(document).encode()).hexdigest()[:16]


def _read(path: Path) -> Any:
    """Raises OSError, ValueError, TypeError. Files of releases up to 0.1.3 have no checksum."""
    document = dict(json.loads(path.read_text()))
    if "checksum" in document and document.pop("checksum") != _checksum(document):
        raise ValueError("its checksum does not match")
    return document


def _write(path: Path, document: dict[str, Any]) -> None:
    folder, temporary = path.parent, path.with_name(f"{path.name}.new")
    try:
        create_folder(folder)
        with temporary.open("w") as file:
            json.dump(document | {"checksum": _checksum(document)}, file, indent=1)
            file.flush()
            sync_file(file.fileno())
        temporary.rename(path)
        sync_folder(folder)
    except OSError as error:
        raise StorageFailed(f"cannot write to {folder}: {error.strerror or error}") from error
