"""The store of `quartet raft node`, through etcd's API, the node's own routes and the operator's commands."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from itertools import batched
from typing import Any, Final

import grpc
import httpx

from benchmarks.sweep.session import Sweep
from plugins.raft.process.etcd.schema import CLASSES, METHODS
from tests.ports import free_port

KEYS: Final = 10_000
LEASES: Final = 1_000
VALUE_BYTES_MAX: Final = 400
WAIT_S: Final = 120.0
_TXN_KEYS: Final = 125
_CLIENTS: Final = 100
_ALL: Final = {"key": b"/sweep/", "range_end": b"/sweep0"}
_CALLS: Final = {path.rpartition("/")[2]: (path, *names) for path, (_, *names) in METHODS.items() if "etcd" in path}
_CHANNEL: Final = (("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1))


class Node:
    """A node's process, and untimed calls to it."""

    def __init__(self, sweep: Sweep, number: int) -> None:
        self._sweep = sweep
        self._running = ExitStack()
        self.number = number
        self.address = f"127.0.0.1:{free_port()}"
        self._http = f"127.0.0.1:{free_port()}"
        self.url = f"http://{self._http}"
        self.own_options = ("--id", str(number), "--data-dir", f"node-{number}")

    def start(self, peers: str, *options: str, ready: str = "/readyz") -> None:
        words = ["raft", "node", *self.own_options, "--peers", peers, "--http", self._http, *options]
        self._running.enter_context(self._sweep.started("quartet", *words))
        deadline = time.monotonic() + WAIT_S
        while not self._answers(ready):
            assert time.monotonic() < deadline, "the node did not start"
            time.sleep(0.1)
        self._channel = self._running.enter_context(grpc.insecure_channel(self._http, _CHANNEL))

    def stop(self) -> None:
        self._running.close()

    def call(self, method: str, **fields: Any) -> Any:
        path, asked, answer = _CALLS[method]
        send = self._channel.unary_unary(path, CLASSES[asked].SerializeToString, CLASSES[answer].FromString)
        return send(CLASSES[asked](**fields), timeout=WAIT_S)

    def stream(self, method: str, **fields: Any) -> Any:
        path, asked, answer = _CALLS[method]
        send = self._channel.stream_stream(path, CLASSES[asked].SerializeToString, CLASSES[answer].FromString)
        return send(iter([CLASSES[asked](**fields)]), timeout=WAIT_S)

    def timed(self, variant: str, method: str, *, bulk: bool = False, **fields: Any) -> Any:
        with self._sweep.timed(f"etcd {method} ({variant})", bulk=bulk) as cost:
            answer = self.call(method, **fields)
        cost.size = answer.ByteSize()
        return answer

    def _answers(self, path: str) -> bool:
        with suppress(httpx.TransportError):
            return httpx.get(self.url + path, trust_env=False).is_success
        return False


@contextmanager
def _open_node(sweep: Sweep, number: int) -> Iterator[Node]:
    node = Node(sweep, number)
    try:
        yield node
    finally:
        node.stop()


def run(sweep: Sweep) -> None:
    with _open_node(sweep, 1) as node:
        peers = f"1={node.address}"
        node.start(peers)
        with sweep.timed("etcd Txn (all keys, with the node's snapshots)", bulk=True):
            _fill(sweep, node, b"/sweep/", KEYS * sweep.scale)
        node.stop()
        with sweep.timed("quartet raft node", bulk=True) as cost:
            node.start(peers)
        # Nobody is served before the node is ready.
        cost.stall_s = 0
        with sweep.timed("node (the seconds after its start)"):
            time.sleep(3)
        _read(sweep, node)
        _copy(sweep, node)
        _add_a_member(sweep, node)
        _end_leases(sweep, node)
        node.timed("one key", "Put", key=b"one", value=b"1")
        node.timed("all keys", "DeleteRange", bulk=True, **_ALL)
        with sweep.timed("etcd Txn (while that deletion leaves the history)", bulk=True):
            _fill(sweep, node, b"/later/", KEYS * sweep.scale // 2)
        node.timed("all history", "Compact", bulk=True, revision=node.call("Status").header.revision)
    sweep.command("raft", "recover", *node.own_options, "--yes", bulk=True)


def _fill(sweep: Sweep, node: Node, prefix: bytes, count: int, lease: int = 0) -> None:
    for first in range(0, count, _TXN_KEYS):
        puts = []
        for _ in range(min(_TXN_KEYS, count - first)):
            key = prefix + sweep.random.randbytes(8).hex().encode()
            value = sweep.random.randbytes(sweep.random.randrange(VALUE_BYTES_MAX))
            puts.append({"request_put": {"key": key, "value": value, "lease": lease}})
        node.call("Txn", success=puts)


def _read(sweep: Sweep, node: Node) -> None:
    page = node.timed("100 keys", "Range", limit=100, **_ALL)
    node.timed("count", "Range", count_only=True, **_ALL)
    node.timed("all keys", "Range", **_ALL)
    node.timed("100 keys by revision", "Range", bulk=True, limit=100, sort_order=2, sort_target=3, **_ALL)
    node.timed("100 keys at an old revision", "Range", bulk=True, limit=100, revision=page.header.revision // 2, **_ALL)
    node.timed("all keys", "HashKV", bulk=True)
    for method in ("Status", "MemberList", "Alarm"):
        node.timed("node", method)
    node.timed("all keys", "Defragment", bulk=True)
    with sweep.timed("etcd Watch (all changes from an old revision)", bulk=True):
        answers = node.stream("Watch", create_request={"start_revision": 2, **_ALL})
        for answer in answers:
            if answer.canceled or (answer.events and answer.events[-1].kv.mod_revision == page.header.revision):
                answers.cancel()
                break
    with httpx.Client(base_url=node.url, trust_env=False) as http:
        for path in ("/kv?prefix=/sweep/", "/status", "/metrics", "/members"):
            with sweep.timed(f"node GET {path.partition('?')[0]}"):
                http.get(path).raise_for_status()


def _copy(sweep: Sweep, node: Node) -> None:
    sweep.command("raft", "backup", "store.backup", "--url", node.url, bulk=True)
    with sweep.timed("etcd Snapshot (all keys)", bulk=True):
        for _ in node.stream("Snapshot"):
            pass
    peers = ("--peers", f"1={node.address}")
    sweep.command("raft", "restore", "store.backup", "--id", "1", *peers, "--data-dir", "restored", bulk=True)
    sweep.command("raft", "import", node.url, *peers, "--data-dir", "imported", bulk=True)


def _add_a_member(sweep: Sweep, leader: Node) -> None:
    with _open_node(sweep, 2) as node:
        node.start(f"1={leader.address},2={node.address}", "--join", ready="/livez")
        time.sleep(3)
        sweep.command("raft", "member", "add", "2", node.address, "--url", leader.url, bulk=True)
        sweep.command("raft", "member", "list", "--url", leader.url)
        sweep.command("raft", "member", "remove", "2", "--url", leader.url)


def _end_leases(sweep: Sweep, node: Node) -> None:
    count = LEASES * sweep.scale
    shared = node.timed("one lease", "LeaseGrant", TTL=600).ID
    _fill(sweep, node, b"/leased/", count, shared)
    node.timed("with its keys", "LeaseTimeToLive", ID=shared, keys=True)
    node.timed("with its keys", "LeaseRevoke", bulk=True, ID=shared)
    leases = range(1, count + 1)
    # All leases end within a few seconds, after their keys are written.
    ttl_s = 5 + count // 500
    with ThreadPoolExecutor(_CLIENTS) as clients:
        list(clients.map(lambda lease: node.call("LeaseGrant", ID=lease, TTL=ttl_s), leases))
    for some in batched(leases, _TXN_KEYS, strict=False):
        node.call("Txn", success=[{"request_put": {"key": b"/leased/%d" % each, "lease": each}} for each in some])
    node.timed("all leases", "LeaseLeases")
    with sweep.timed("node (all leases expire)", bulk=True):
        while node.call("Range", key=b"/leased/", range_end=b"/leased0", count_only=True).count:
            time.sleep(0.5)
