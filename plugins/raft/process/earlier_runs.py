"""Records outside a node's data folder that the node has been a member of a group.

An empty folder looks like a first start, also if a disk is not mounted or a path is mistyped. A majority of such nodes
would found a new, empty group at the addresses of the old one. With the record, a node only joins.
"""

from pathlib import Path
from urllib.parse import quote

from host.api import sync_folder
from quartet_raft.network.directory import Address


def record_of(folder: Path, number: int, address: Address) -> Path | None:
    """The file for this node. None on loopback, where trials and tests make new groups at the same addresses."""
    return None if address.is_loopback else folder / f"node-{number}-at-{quote(str(address), safe='')}"


def write_record(record: Path) -> None:
    """Blocks. Raises OSError."""
    record.touch()
    sync_folder(record.parent)


def why_it_only_joins(record: Path, data_dir: Path) -> str:
    """The line for the log of a node that has the record and no data."""
    return (
        f"this node has run before, and {data_dir.absolute()} holds no data. It waits for its group to refill it. "
        f"Check --data-dir, and that its disk is mounted. To begin a new, empty store, delete {record} and restart"
    )
