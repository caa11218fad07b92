"""The numbers and types of the fields in etcd's gRPC calls, and the `protobuf` classes that are built from them."""

from typing import Any, Final

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

# A field is `name:type`, or only `name` for bytes. `*` repeats it, and `|` puts it into the message's one-of group.
# Fields count from 1, and `=N` jumps to N. Enums travel as int32. Message names do not travel, so these are ours.
_HEADER: Final = "header:Header"
MESSAGES: Final = {
    "Nothing": "",
    "Header": "cluster_id:uint64 member_id:uint64 revision:int64 raft_term:uint64",
    "Done": _HEADER,
    "Record": "key create_revision:int64 mod_revision:int64 version:int64 value lease:int64",
    "Range": "key range_end limit:int64 revision:int64 sort_order:int32 sort_target:int32 serializable:bool "
    "keys_only:bool count_only:bool min_mod_revision:int64 max_mod_revision:int64 min_create_revision:int64 "
    "max_create_revision:int64",
    "RangeResult": f"{_HEADER} *kvs:Record more:bool count:int64",
    "Put": "key value lease:int64 prev_kv:bool ignore_value:bool ignore_lease:bool",
    "PutResult": f"{_HEADER} prev_kv:Record",
    "Delete": "key range_end prev_kv:bool",
    "DeleteResult": f"{_HEADER} deleted:int64 *prev_kvs:Record",
    "Compare": "result:int32 target:int32 key |version:int64 |create_revision:int64 |mod_revision:int64 |value "
    "|lease:int64 range_end=64",
    "Operation": "|request_range:Range |request_put:Put |request_delete_range:Delete |request_txn:Txn",
    "Result": "|response_range:RangeResult |response_put:PutResult |response_delete_range:DeleteResult "
    "|response_txn:TxnResult",
    "Txn": "*compare:Compare *success:Operation *failure:Operation",
    "TxnResult": f"{_HEADER} succeeded:bool *responses:Result",
    "Compact": "revision:int64 physical:bool",
    "Watch": "|create_request:WatchCreate |cancel_request:WatchCancel |progress_request:Nothing",
    "WatchCreate": "key range_end start_revision:int64 progress_notify:bool *filters:int32 prev_kv:bool "
    "watch_id:int64 fragment:bool",
    "WatchCancel": "watch_id:int64",
    "Event": "type:int32 kv:Record prev_kv:Record",
    "Events": f"{_HEADER} watch_id:int64 created:bool canceled:bool compact_revision:int64 cancel_reason:string "
    "fragment:bool *events:Event=11",
    "Grant": "TTL:int64 ID:int64",
    "LeaseId": "ID:int64",
    "Lease": f"{_HEADER} ID:int64 TTL:int64",
    "TimeToLive": "ID:int64 keys:bool",
    "Lifetime": f"{_HEADER} ID:int64 TTL:int64 grantedTTL:int64 *keys",
    "Leases": f"{_HEADER} *leases:LeaseId",
    "ListMembers": "linearizable:bool",
    "Member": "ID:uint64 name:string *peerURLs:string *clientURLs:string isLearner:bool",
    "Members": f"{_HEADER} *members:Member",
    "Status": f"{_HEADER} version:string dbSize:int64 leader:uint64 raftIndex:uint64 raftTerm:uint64 "
    "raftAppliedIndex:uint64 *errors:string dbSizeInUse:int64 isLearner:bool",
    "Revision": "revision:int64",
    "Hash": f"{_HEADER} hash:uint32",
    "KeysHash": f"{_HEADER} hash:uint32 compact_revision:int64",
    "AskAlarms": "action:int32 memberID:uint64 alarm:int32",
    "Alarm": "memberID:uint64 alarm:int32",
    "Alarms": f"{_HEADER} *alarms:Alarm",
    "Blob": f"{_HEADER} remaining_bytes:uint64 blob",
    "MoveLeader": "targetID:uint64",
    "Probe": "service:string",
    "Serving": "status:int32",
    "LoginStatus": f"{_HEADER} enabled:bool authRevision:uint64",
    "Login": "name:string password:string",
    "Token": f"{_HEADER} token:string",
    "Lock": "name lease:int64",
    "Locked": f"{_HEADER} key",
    "Unlock": "key",
    "Campaign": "name lease:int64 value",
    "Office": "name key rev:int64 lease:int64",
    "Elected": f"{_HEADER} leader:Office",
    "Proclaim": "leader:Office value",
    "Resign": "leader:Office",
    "Election": "name",
    "Leader": f"{_HEADER} kv:Record",
}
METHODS: Final = {
    "/grpc.health.v1.Health/Check": ("health/check", "Probe", "Serving"),
    "/grpc.health.v1.Health/Watch": ("health/watch", "Probe", "Serving"),
    "/etcdserverpb.KV/Range": ("kv/range", "Range", "RangeResult"),
    "/etcdserverpb.KV/Put": ("kv/put", "Put", "PutResult"),
    "/etcdserverpb.KV/DeleteRange": ("kv/deleterange", "Delete", "DeleteResult"),
    "/etcdserverpb.KV/Txn": ("kv/txn", "Txn", "TxnResult"),
    "/etcdserverpb.KV/Compact": ("kv/compaction", "Compact", "Done"),
    "/etcdserverpb.Watch/Watch": ("watch", "Watch", "Events"),
    "/etcdserverpb.Lease/LeaseGrant": ("lease/grant", "Grant", "Lease"),
    "/etcdserverpb.Lease/LeaseRevoke": ("lease/revoke", "LeaseId", "Done"),
    "/etcdserverpb.Lease/LeaseKeepAlive": ("lease/keepalive", "LeaseId", "Lease"),
    "/etcdserverpb.Lease/LeaseTimeToLive": ("lease/timetolive", "TimeToLive", "Lifetime"),
    "/etcdserverpb.Lease/LeaseLeases": ("lease/leases", "Nothing", "Leases"),
    "/etcdserverpb.Cluster/MemberList": ("cluster/member/list", "ListMembers", "Members"),
    "/etcdserverpb.Maintenance/Status": ("maintenance/status", "Nothing", "Status"),
    "/etcdserverpb.Maintenance/Hash": ("maintenance/hash", "Nothing", "Hash"),
    "/etcdserverpb.Maintenance/HashKV": ("maintenance/hashkv", "Revision", "KeysHash"),
    "/etcdserverpb.Maintenance/Alarm": ("maintenance/alarm", "AskAlarms", "Alarms"),
    "/etcdserverpb.Maintenance/Defragment": ("maintenance/defragment", "Nothing", "Done"),
    "/etcdserverpb.Maintenance/Snapshot": ("maintenance/snapshot", "Nothing", "Blob"),
    "/etcdserverpb.Maintenance/MoveLeader": ("maintenance/transfer-leadership", "MoveLeader", "Done"),
    "/etcdserverpb.Auth/AuthStatus": ("auth/status", "Nothing", "LoginStatus"),
    "/etcdserverpb.Auth/Authenticate": ("auth/authenticate", "Login", "Token"),
    "/v3lockpb.Lock/Lock": ("lock/lock", "Lock", "Locked"),
    "/v3lockpb.Lock/Unlock": ("lock/unlock", "Unlock", "Done"),
    "/v3electionpb.Election/Campaign": ("election/campaign", "Campaign", "Elected"),
    "/v3electionpb.Election/Proclaim": ("election/proclaim", "Proclaim", "Done"),
    "/v3electionpb.Election/Leader": ("election/leader", "Election", "Leader"),
    "/v3electionpb.Election/Observe": ("election/observe", "Election", "Leader"),
    "/v3electionpb.Election/Resign": ("election/resign", "Resign", "Done"),
}
"""For each method: the call that serves it, its request and its answer."""


def _describe(message: descriptor_pb2.DescriptorProto, fields: str) -> None:
    if "|" in fields:
        message.oneof_decl.add(name="choice")
    for place, text in enumerate(fields.split(), start=1):
        typed, _, number = text.lstrip("*|").partition("=")
        name, _, kind = typed.partition(":")
        field = message.field.add(name=name, number=int(number or place), oneof_index=0 if text[0] == "|" else None)
        field.label = field.LABEL_REPEATED if text[0] == "*" else field.LABEL_OPTIONAL
        if kind in MESSAGES:
            field.type, field.type_name = field.TYPE_MESSAGE, f".store.{kind}"
        else:
            field.type = field.Type.Value(f"TYPE_{kind.upper() or 'BYTES'}")


def _build() -> dict[str, Any]:
    file = descriptor_pb2.FileDescriptorProto(name="store", package="store", syntax="proto3")
    for name, fields in MESSAGES.items():
        _describe(file.message_type.add(name=name), fields)
    classes = message_factory.GetMessages([file], descriptor_pool.DescriptorPool())
    return {name: classes[f"store.{name}"] for name in MESSAGES}


CLASSES: Final = _build()
