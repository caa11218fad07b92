"""Maps the first release's field names to today's, so that its recordings still open."""

from typing import Any, Final

from plugins.raft.sim.first_node import FirstNode
from quartet_raft.core.progress import Progress
from quartet_raft.core.rounds import ReadRounds
from quartet_raft.core.transfer import Transfer

FORMAT: Final = "6ff3c8ae3811c667"
"""The format identifier in first-release recordings."""
_NODE: Final = """
    _answers _campaign_token _change_request _configurations _forwarded _gathering _handed_over _hard_dirty
    _heartbeat_deadline_us _held _incoming _install _leader_deadline_us _own_ready _pending _quorum_deadline_us
    _reset _restore _round _round_group _round_index _round_of_group _round_times _sends _snapshot_dirty _status
    _term_start _token _transfer_deadline_us _transfer_request _transfer_target _transferred _uncommitted_bytes
    commit configuration configuration_index delivered election_deadline_us election_timeout_us heard_us id leader
    lease_until_us log now_us prng progress role settings snapshot term vote votes"""
_PROGRESS: Final = "acked_round id inflight is_active is_paused match next offset snapshot state"
SLOTS: Final[dict[type[Any], tuple[str, ...]]] = {FirstNode: tuple(_NODE.split()), Progress: tuple(_PROGRESS.split())}
"""The first-release fields of classes that have since changed, in serialization order."""
_ADDED: Final[dict[type[Any], dict[str, Any]]] = {
    FirstNode: {"_checks_behind": 0, "_compact_to": 0, "_committed_at_check": 0},
    Progress: {"heard_us": 0},
}
_RENAMED: Final = {"commit": "commit_index", "delivered": "last_applied"}
_OF_READS: Final = {
    "_gathering": "gathering",
    "_round": "number",
    "_round_group": "group",
    "_round_index": "group_index",
    "_round_of_group": "group_round",
    "_round_times": "_began",
}
_OF_TRANSFER: Final = {
    "_handed_over": "is_handed_over",
    "_transfer_deadline_us": "deadline_us",
    "_transfer_request": "request_id",
    "_transfer_target": "target",
}


def fields_of(kind: type[Any], found: dict[str, Any]) -> dict[str, Any]:
    """The fields that an object has now, from those that it had then."""
    fields = found | _ADDED.get(kind, {})
    if kind is FirstNode:
        reads, transfer = ReadRounds(), Transfer()
        for part, names in ((reads, _OF_READS), (transfer, _OF_TRANSFER)):
            for then, now in names.items():
                # A node that had never led lacked most of them.
                if then in fields:
                    setattr(part, now, fields.pop(then))
        fields = {_RENAMED.get(name, name): value for name, value in fields.items()}
        fields |= {"reads": reads, "transfer": transfer}
    return fields
