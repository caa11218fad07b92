"""This node and its group, in etcd's terms. A member's id is its node number."""

import math
from typing import Any, Final

import trio

from plugins.raft.process.etcd.calls import Fields
from plugins.raft.process.etcd.errors import NO_LEADER, EtcdError
from plugins.raft.process.etcd.protobuf import varint
from quartet_raft.core.configuration import number_of
from quartet_raft.core.store import Store
from quartet_raft.network.directory import Directory
from quartet_raft.network.members import Members
from quartet_raft.runner import NodeRunner

VERSIONS: Final = {"etcdserver": "3.5.24", "etcdcluster": "3.5.0"}
"""The release of etcd whose answers we give. kubeadm refuses an older one."""
LEADERLESS_TIMEOUTS_MAX: Final = 3
"""A stream that requires a leader ends after this many election timeouts without one, as in etcd."""


class Member:
    """Describes a running node."""

    def __init__(self, runner: NodeRunner, directory: Directory, members: Members, store: Store) -> None:
        self._runner = runner
        self.number = directory.number
        self._cluster_id = int(directory.group[:16], 16)
        self._ids = b'"cluster_id":"%d","member_id":"%d"' % (self._cluster_id, self.number)
        self._binary_ids = b"\x08%b\x10%b" % (varint(self._cluster_id), varint(self.number))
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
        """The field that begins every answer, in JSON. A `revision` of 0 is left out."""
        if not revision:
            return b'"header":{%b,"raft_term":"%d"}' % (self._ids, self._runner.node.term)
        return b'"header":{%b,"revision":"%d","raft_term":"%d"}' % (self._ids, revision, self._runner.node.term)

    def binary_header(self, revision: int) -> bytes:
        """The field that begins every answer, in protobuf."""
        fields = b"%b\x18%b\x20%b" % (self._binary_ids, varint(revision), varint(self._runner.node.term))
        return b"\x0a%c%b" % (len(fields), fields)

    def header_fields(self, revision: int) -> Fields:
        """The header of an answer."""
        term = self._runner.node.term
        return {"cluster_id": self._cluster_id, "member_id": self.number, "revision": revision, "raft_term": term}

    def answer(self, revision: int | None = None, **fields: Any) -> Fields:
        """These fields behind a header. None stands for the store's revision."""
        return {"header": self.header_fields(self._store.revision if revision is None else revision), **fields}

    def members(self) -> Fields:
        """The answer to `cluster/member/list`."""
        members = [
            {
                "ID": member["id"],
                "name": f"node-{member['id']}",
                "peerURLs": [f"tcp://{member['address']}"] if member["address"] else [],
                "clientURLs": [member["url"]] if member["url"] else [],
                "isLearner": member["role"] == "learner",
            }
            for member in self._members.describe()
        ]
        return self.answer(0, members=members)

    def status(self, problem: str) -> Fields:
        """The answer to `maintenance/status`. `problem` says what is wrong, or is empty."""
        node, size = self._runner.node, self._store.size_bytes
        errors = [] if self.has_leader else ["etcdserver: no leader"]
        return self.answer(
            version=VERSIONS["etcdserver"],
            dbSize=size,
            leader=number_of(node.leader),
            raftIndex=node.commit_index,
            raftTerm=node.term,
            raftAppliedIndex=node.last_applied,
            errors=[*errors, problem] if problem else errors,
            dbSizeInUse=size,
            isLearner=node.id in node.configuration.learners,
        )


class LeaderGuard:
    """Ends a stream whose client `needs_leader` once the node has lost its leader."""

    def __init__(self, member: Member, *, needs_leader: bool) -> None:
        self._member = member
        self._needs_leader = needs_leader
        self._leader_seen_at = trio.current_time()

    def next_check_at(self) -> float:
        """The time until which the stream may sleep."""
        return trio.current_time() + self._member.election_timeout_s if self._needs_leader else math.inf

    def check(self) -> None:
        """Raise EtcdError if the leader is lost."""
        now = trio.current_time()
        if not self._needs_leader or self._member.has_leader:
            self._leader_seen_at = now
        elif now - self._leader_seen_at > LEADERLESS_TIMEOUTS_MAX * self._member.election_timeout_s:
            raise EtcdError(*NO_LEADER)
