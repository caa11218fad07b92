"""This node and its group, in etcd's terms. A member's id is its node number."""

from collections.abc import Iterator
from typing import Any, Final

import orjson

from quartet_raft.core.configuration import number_of
from quartet_raft.core.store import Store
from quartet_raft.network.directory import Directory
from quartet_raft.network.members import Members
from quartet_raft.runner import NodeRunner

VERSIONS: Final = {"etcdserver": "3.4.16", "etcdcluster": "3.4.0"}
"""The release of etcd whose answers we give. Clients choose their paths by it."""


class Member:
    """Describes a running node."""

    def __init__(self, runner: NodeRunner, directory: Directory, members: Members, store: Store) -> None:
        self._runner = runner
        self._ids = b'"cluster_id":"%d","member_id":"%d"' % (int(directory.group[:16], 16), directory.number)
        self._members = members
        self._store = store

    @property
    def has_leader(self) -> bool:
        """Whether this node knows a leader."""
        return self._runner.node.leader != 0

    @property
    def election_timeout_s(self) -> float:
        """The shortest time without a leader after which this node starts an election."""
        return self._runner.node.settings.election_timeout_us / 1e6

    def header(self, revision: int) -> bytes:
        """The field that begins every answer. A `revision` of 0 is left out."""
        if not revision:
            return b'"header":{%b,"raft_term":"%d"}' % (self._ids, self._runner.node.term)
        return b'"header":{%b,"revision":"%d","raft_term":"%d"}' % (self._ids, revision, self._runner.node.term)

    def write_members(self) -> Iterator[bytes]:
        """The answer to `cluster/member/list`."""
        members = [
            _without_zeros(
                ID=str(member["id"]),
                name=f"node-{member['id']}",
                peerURLs=member["address"] and [f"tcp://{member['address']}"],
                clientURLs=member["url"] and [member["url"]],
                isLearner=member["role"] == "learner",
            )
            for member in self._members.describe()
        ]
        yield b'{%b,"members":%b}' % (self.header(0), orjson.dumps(members))

    def write_status(self, problem: str) -> Iterator[bytes]:
        """The answer to `maintenance/status`. `problem` says why nothing can commit, or is empty."""
        node, size = self._runner.node, str(self._store.size_bytes)
        errors = [] if self.has_leader else ["etcdserver: no leader"]
        status = _without_zeros(
            version=VERSIONS["etcdserver"],
            dbSize=size,
            leader=str(number_of(node.leader)),
            raftIndex=str(node.commit_index),
            raftTerm=str(node.term),
            raftAppliedIndex=str(node.last_applied),
            errors=[*errors, problem] if problem else errors,
            dbSizeInUse=size,
            isLearner=node.id in node.configuration.learners,
        )
        yield b"{%b,%b" % (self.header(self._store.revision), orjson.dumps(status).removeprefix(b"{"))


def _without_zeros(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value and value != "0"}
