"""Reads the keys and leases of a running etcd into a new group. It uses gRPC, because etcd's JSON may be off."""

from contextlib import suppress
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote
from zlib import crc32

import httpx
from google.protobuf.message import DecodeError

from host.api import HostError
from plugins.raft.process.backup import PART_BYTES, bumped, load_store, make_folder, require_no_log
from plugins.raft.process.etcd.messages import WRITE_BYTES_MAX
from plugins.raft.process.etcd.schema import CLASSES, METHODS
from plugins.raft.process.revision_jump import jump_to_clock
from quartet_raft.core.configuration import Configuration, encode_configuration
from quartet_raft.core.store import Limits, Store
from quartet_raft.core.store.history import STAMP
from quartet_raft.core.store.keyspace import lease_owner
from quartet_raft.core.store.records import FROM_KEY
from quartet_raft.network.directory import Address

PAGE_KEYS: Final = 1000
"""So many of etcd's largest values stay below the 2 GiB of a gRPC message."""
KEYS_NAMED_MAX: Final = 10
KEY_BYTES_SHOWN: Final = 200
ATTEMPTS_MAX: Final = 3
"""Of one request whose connection ends."""
_PREFIX_BYTES: Final = 5
_LIKELY_REASONS: Final = "check the login and its right to read all keys; or etcd has no majority, or just compacted"


def import_etcd(
    client: httpx.Client,
    login: tuple[bytes, bytes] | None,
    folder: Path,
    peers: dict[int, Address],
    name: str,
    bump: int | None,
) -> dict[str, Any]:
    """Make a folder below `folder` for each peer, and return a report. Blocks. Raises HostError, httpx.HTTPError."""
    folders = {number: folder / f"n{number}" for number in peers}
    for own in folders.values():
        require_no_log(own)
    sessions, store = load_store(None)
    too_large: list[str] = []
    missed = _copy(client, login, store, too_large)
    sessions.applied_index = 1
    # The copy lacks the events of etcd's last revision, so the history must begin after that one.
    jump = jump_to_clock(store.revision) if bump is None else missed + max(bump, 1)
    snapshot = bumped(sessions, store, jump, 1, encode_configuration(Configuration(tuple(sorted(peers)))))
    crc = 0
    for at in range(0, len(snapshot.data), PART_BYTES):
        crc = crc32(snapshot.data[at : at + PART_BYTES], crc)
    for number, own in folders.items():
        make_folder(own, number, peers, name, snapshot, crc)
    sizes = {"keys": len(store), "leases": store.lease_count, "bytes": store.size_bytes}
    report = {"folders": list(map(str, folders.values())), **sizes, "revision": store.revision, "missed": missed}
    return report | {"too_large": too_large}


def warnings_of(report: dict[str, Any]) -> list[str]:
    """What an import has copied, but the store would refuse to write again."""
    found = []
    if keys := report.get("too_large"):
        named = ", ".join(map(repr, keys[:KEYS_NAMED_MAX])) + (", …" if len(keys) > KEYS_NAMED_MAX else "")
        found.append(
            f"the store would refuse to write these keys again ({len(keys):,} in all): {named}. Each has more than "
            f"{WRITE_BYTES_MAX:,} bytes with its value. They were copied, and clients can read, shrink and delete them"
        )
    if (size_bytes := report.get("bytes", 0)) > (quota_bytes := Limits().quota_bytes):
        found.append(
            f"the copy has {size_bytes:,} bytes, and the store refuses to grow beyond {quota_bytes:,}: "
            "start each node with a larger --quota-bytes"
        )
    return found


def is_quartet_node(client: httpx.Client) -> bool:
    """Whether the server is `quartet raft node`. etcd has no route `/members`. Blocks."""
    try:
        answer = _send(client, client.build_request("GET", "/members"))
    except httpx.HTTPError:
        return False
    return answer.is_success and b'"identity"' in answer.content


def _copy(client: httpx.Client, login: tuple[bytes, bytes] | None, store: Store, too_large: list[str]) -> int:
    """Fill an empty store with one revision of etcd. Returns the number of revisions that etcd has made since.

    `too_large` gets the keys that etcd took with a raised `--max-request-bytes`, and that the store would refuse.
    """
    if login is not None:
        client.headers["token"] = _call(client, "Auth/Authenticate", name=login[0], password=login[1]).token
    store.upgrade(0)
    store.revision = _revision(client)
    leases = {lease.ID for lease in _call(client, "Lease/LeaseLeases").leases}
    first = FROM_KEY
    while first:
        page = _call(client, "KV/Range", key=first, range_end=FROM_KEY, limit=PAGE_KEYS, revision=store.revision)
        for one in page.kvs:
            stamp = STAMP.pack(one.create_revision, one.mod_revision, one.version, one.lease)
            store.load(one.key, stamp + one.value, one.lease)
            leases.add(one.lease)
            if len(one.key) + len(one.value) > WRITE_BYTES_MAX:
                too_large.append(one.key[:KEY_BYTES_SHOWN].decode(errors="backslashreplace"))
        first = page.kvs[-1].key + b"\0" if page.more else b""
    for lease in sorted(leases - {0}):
        # A lease that has ended meanwhile has no time. It ends with its keys as soon as the group runs.
        store.timers.renew(lease_owner(lease), 1000 * _call(client, "Lease/LeaseTimeToLive", ID=lease).grantedTTL)
    return _revision(client) - store.revision


def _revision(client: httpx.Client) -> int:
    return int(_call(client, "KV/Range", key=FROM_KEY, count_only=True).header.revision)


def _send(client: httpx.Client, request: httpx.Request) -> httpx.Response:
    """Send a request that changes nothing, and again on a new connection if this one ends.

    httpx fails a request that is under way when GOAWAY comes. nginx sends one after 1,000 requests, and a Quartet node
    until it has caught up.
    """
    for _ in range(ATTEMPTS_MAX - 1):
        with suppress(httpx.ProtocolError, httpx.ReadError, httpx.WriteError):
            return client.send(request)
    return client.send(request)


def _call(client: httpx.Client, method: str, **fields: Any) -> Any:
    _, asked, answered = METHODS[path := f"/etcdserverpb.{method}"]
    request = CLASSES[asked](**fields).SerializeToString()
    headers = {"content-type": "application/grpc", "te": "trailers"}
    content = len(request).to_bytes(_PREFIX_BYTES) + request
    answer = _send(client, client.build_request("POST", path, content=content, headers=headers))
    prefix, message = answer.content[:_PREFIX_BYTES], answer.content[_PREFIX_BYTES:]
    if prefix == len(message).to_bytes(_PREFIX_BYTES):
        with suppress(DecodeError):
            return CLASSES[answered].FromString(message)
    # httpx drops trailers, and over TLS etcd names its reason only there.
    reason = unquote(answer.headers.get("grpc-message", _LIKELY_REASONS))
    if reason == "etcdserver: user name is empty":
        reason += ". It needs a login: give --users-file"
    raise HostError(f"etcd refuses {method}: {reason}")
