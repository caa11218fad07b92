"""The calls that describe a node and its group: members, status, hashes and alarms."""

import struct
from enum import IntEnum
from typing import Final, NamedTuple
from zlib import crc32

import trio

from plugins.raft.process.etcd import messages
from plugins.raft.process.etcd.calls import Asked, Fields, Uint32
from plugins.raft.process.etcd.errors import FAILED_PRECONDITION, UNIMPLEMENTED, EtcdError
from plugins.raft.process.etcd.fields import described, enum
from plugins.raft.process.etcd.member import Member
from plugins.raft.process.store_client import StoreClient
from quartet_raft.core.configuration import number_of
from quartet_raft.core.store import Store
from quartet_raft.core.store.ranges import STEP_BYTES, STEP_KEYS, check_revision
from quartet_raft.core.store.records import FROM_KEY, Range
from quartet_raft.health import Health

Alarm = IntEnum("Alarm", ("NONE", "NOSPACE", "CORRUPT"), start=0)
_GET, _ACTIVATE, _DEACTIVATE = range(3)
_ACTION: Final = enum(GET=_GET, ACTIVATE=_ACTIVATE, DEACTIVATE=_DEACTIVATE)
_ALARM: Final = described("AlarmRequest", "AskAlarms", action=_ACTION, alarm=enum(**Alarm.__members__))
_HASH: Final = described("HashRequest", "Revision")
_HASHED_NUMBERS: Final = struct.Struct("<6q")


class Raised(NamedTuple):
    """An alarm, and the number of the member that has its cause."""

    member: int
    alarm: Alarm


def raised_alarms(member: Member, store: Store, health: Health) -> list[Raised]:
    """The alarms whose cause this node knows of now."""
    raised = [Raised(number_of(other), Alarm.CORRUPT) for other in sorted(health.differences())]
    if not store.has_room_for(min(messages.WRITE_BYTES_MAX, store.limits.quota_bytes // 10)):
        raised.append(Raised(member.number, Alarm.NOSPACE))
    return raised


class Maintenance:
    """Answers from this node's own state, so it needs no majority."""

    def __init__(self, client: StoreClient, member: Member, health: Health) -> None:
        self._client = client
        self._store = client.store
        self._member = member
        self._health = health

    async def members(self, asked: Asked) -> Fields:
        """List the members."""
        if messages.MEMBER_LIST.read(asked.document).get("linearizable"):
            await self._client.execute(Range(b"members", count_only=True))
        return self._member.members()

    async def status(self, asked: Asked) -> Fields:
        """Describe this node."""
        messages.STATUS.read(asked.document)
        status = self._member.status(self._health.problem or self._health.difference)
        for member, alarm in raised_alarms(self._member, self._store, self._health):
            status["errors"].append(f"memberID:{member} alarm:{alarm.name} ")
        return status

    async def hash(self, asked: Asked) -> Fields:
        """A checksum of all keys as they were at a revision, with their values, revisions and leases."""
        store, wanted = self._store, _HASH.read(asked.document).get("revision", 0)
        check_revision(store, wanted)
        revision, checksum, size = store.revision, 0, 0
        for step, (key, value, *numbers) in enumerate(store.records(FROM_KEY, FROM_KEY, wanted, is_frozen=True)):
            checksum = crc32(_HASHED_NUMBERS.pack(len(key), len(value), *numbers) + key + value, checksum)
            size += len(key) + len(value)
            if step % STEP_KEYS == 0 or size >= STEP_BYTES:
                size = 0
                await trio.lowlevel.checkpoint()
        return self._member.answer(revision, hash=Uint32(checksum))

    async def hash_keys(self, asked: Asked) -> Fields:
        """The same, with the revision of the last compaction."""
        return await self.hash(asked) | {"compact_revision": self._store.compacted}

    async def alarms(self, asked: Asked) -> Fields:
        """List the alarms. Each lasts as long as its cause, so a client can neither raise nor clear one."""
        fields, health = _ALARM.read(asked.document), self._health
        action, kind = fields.get("action", _GET), fields.get("alarm", Alarm.NONE)
        raised = raised_alarms(self._member, self._store, health)
        alarms = [{"memberID": number, "alarm": alarm} for number, alarm in raised if kind in (Alarm.NONE, alarm)]
        if action == _ACTIVATE:
            raise EtcdError(UNIMPLEMENTED, "only the store raises alarms")
        if action == _DEACTIVATE and alarms:
            cause = health.difference if alarms[0]["alarm"] == Alarm.CORRUPT else "delete keys, or raise --quota-bytes"
            raise EtcdError(FAILED_PRECONDITION, f"an alarm ends when its cause is gone: {cause}")
        return self._member.answer(alarms=alarms)
