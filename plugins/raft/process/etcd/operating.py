"""The calls with which etcd's tools operate a node: backups, defragmenting, moving the leader, login and health."""

from contextlib import suppress
from enum import IntEnum
from typing import Final

import trio

from host.api import OutcomeUnknown, Scope
from plugins.raft.process.backup import backup_parts, sealed
from plugins.raft.process.etcd.calls import Asked, Call, Channel, Fields
from plugins.raft.process.etcd.errors import FAILED_PRECONDITION, NOT_FOUND, PERMISSION_DENIED, UNAVAILABLE, EtcdError
from plugins.raft.process.etcd.fields import described
from plugins.raft.process.etcd.member import Member
from plugins.raft.process.login import knows_secret
from quartet_raft.core.configuration import number_of
from quartet_raft.health import POLL_S
from quartet_raft.replica import Replica
from quartet_raft.requests import NotTaken
from quartet_raft.snapshot_task import RENEW_POLL_S, freeze

_Serving = IntEnum("_Serving", ("SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"))
_MOVE: Final = described("MoveLeaderRequest", "MoveLeader")
_PROBE: Final = described("HealthCheckRequest", "Probe")
_NOTHING: Final = described("the request", "Nothing")
_NEEDS_SECRET: Final = (
    "this needs the group's secret in the header Authorization, which etcdctl 3.4 cannot send (3.7 has "
    "--auth-jwt-token). Use curl, or `quartet raft backup --secret-file` for a backup"
)


class Operating:
    """`calls` has each call of a running node under its path in the JSON API."""

    def __init__(self, replica: Replica, member: Member, *, has_login: bool) -> None:
        assert replica.runner is not None
        assert replica.health is not None
        self._replica, self._runner, self._health = replica, replica.runner, replica.health
        self._member = member
        self._has_login = has_login
        self.calls = {
            "maintenance/snapshot": Call(self._snapshot, is_stream=True, admit=self._admit),
            "maintenance/defragment": Call(self._defragment),
            "maintenance/transfer-leadership": Call(self._move_leader, admit=self._admit),
            "auth/status": Call(self._auth_status, is_open=True),
            "health/check": Call(self._check_health, is_open=True),
            "health/watch": Call(self._watch_health, is_stream=True, is_open=True),
        }

    def _admit(self, scope: Scope) -> None:
        if (secret := self._replica.options.secret) and not knows_secret(scope, secret):
            raise EtcdError(PERMISSION_DENIED, _NEEDS_SECRET)

    async def _snapshot(self, channel: Channel, *, needs_leader: bool) -> None:
        _NOTHING.read(next(iter(await channel.receive()), None))
        await self._replica.read(b"", self._replica.options.timeout_s)
        for part in sealed(backup_parts(freeze(self._runner.node, self._runner.machine))):
            await channel.answer({"blob": part})
            await trio.lowlevel.checkpoint()

    async def _defragment(self, asked: Asked) -> Fields:
        """Replace this node's snapshot and its log by a new snapshot, which lacks what was deleted or compacted."""
        _NOTHING.read(asked.document)
        await self._runner.snapshots.renew()
        # The write that refers to the new snapshot deletes the old files.
        token = self._runner.node.token
        while self._runner.persisted < token:  # noqa: ASYNC110 - rare; an event would cost every write
            await trio.sleep(RENEW_POLL_S)
        return {}

    async def _move_leader(self, asked: Asked) -> Fields:
        target, timeout_s = _MOVE.read(asked.document).get("targetID", 0), self._replica.options.timeout_s
        voters = {number_of(voter): voter for voter in self._runner.node.configuration.voters}
        if not self._replica.is_leader:
            raise EtcdError(FAILED_PRECONDITION, "etcdserver: not leader")
        if target not in voters or voters[target] in self._health.differences():
            raise EtcdError(FAILED_PRECONDITION, "etcdserver: bad leader transferee")
        with suppress(NotTaken, OutcomeUnknown):
            await self._runner.transfer(voters[target], timeout_s)
        # The read waits for the end of the election.
        await self._replica.read(b"", timeout_s)
        if self._runner.node.leader != voters[target]:
            raise EtcdError(UNAVAILABLE, f"node {target} did not take over: check its /readyz")
        return {}

    async def _auth_status(self, asked: Asked) -> Fields:
        _NOTHING.read(asked.document)
        return self._member.answer(enabled=self._has_login, authRevision=1)

    async def _check_health(self, asked: Asked) -> Fields:
        if (status := self._status(asked.document)) is _Serving.SERVICE_UNKNOWN:
            raise EtcdError(NOT_FOUND, "unknown service")
        return {"status": status}

    async def _watch_health(self, channel: Channel, *, needs_leader: bool) -> None:
        request, told = next(iter(await channel.receive()), None), None
        while True:
            if (status := self._status(request)) is not told:
                await channel.answer({"status": (told := status)})
            await trio.sleep(POLL_S)

    def _status(self, request: Fields | None) -> _Serving:
        """Like etcd, the node answers only for the empty name, which stands for all services."""
        if _PROBE.read(request).get("service"):
            return _Serving.SERVICE_UNKNOWN
        return _Serving.NOT_SERVING if self._health.problem else _Serving.SERVING
