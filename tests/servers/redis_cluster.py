"""A real Redis Cluster on loopback, whose nodes a test kills, freezes, adds and removes, and whose slots it moves.

Everything here blocks, and talks to the nodes through redis-py. It needs no pytest.

    with redis_cluster(primaries=3, replicas=1) as cluster:
        cluster.owner("some key").kill()
"""

import itertools
import socket
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import redis
from redis.crc import REDIS_CLUSTER_HASH_SLOTS as SLOTS
from redis.crc import key_slot

from host.services.embedded.binaries import find_redis
from host.services.embedded.owner import server_user
from tests.servers.redis_process import RedisProcess

PATIENCE_S = 60.0
# Redis before 7 has no setting for the port of the cluster bus.
BUS_OFFSET = 10_000
# Below the ports that the system hands out to clients, also with `BUS_OFFSET` on top.
_FREE_PORTS = range(10_000, 11_000)


class Node(RedisProcess):
    """One server. It keeps its identity, but not its data, when it is killed and started again."""

    def __init__(self, cluster: "Cluster", port: int) -> None:
        super().__init__(cluster.host, port, cluster.password, uses_tls=cluster.tls is not None, timeout_s=PATIENCE_S)
        self.id = ""
        self._cluster = cluster

    @property
    def url(self) -> str:
        """A URL with this node as the only seed."""
        return self._cluster.url_of([self])

    @property
    def is_primary(self) -> bool:
        """What the node says of itself."""
        return bool(self.call("ROLE")[0] == b"master")

    def start(self) -> None:
        """Start the server, and wait until it answers."""
        cluster = self._cluster
        folder = cluster.folder / str(self.port)
        folder.mkdir(exist_ok=True)
        words = ["--bind", cluster.host, "--dir", folder, "--logfile", "log", "--save", "", "--cluster-enabled", "yes"]
        words += ["--cluster-node-timeout", cluster.node_timeout_ms, "--cluster-replica-validity-factor", 0]
        words += ["--repl-diskless-sync-delay", 0, "--repl-ping-replica-period", 1]
        words += ["--cluster-allow-replica-migration", "no"]
        if cluster.password is not None:
            words += ["--requirepass", cluster.password, "--masterauth", cluster.password]
        if cluster.tls is None:
            words += ["--port", self.port]
        else:
            certificate, key = cluster.tls
            words += ["--port", 0, "--tls-port", self.port, "--tls-cluster", "yes", "--tls-replication", "yes"]
            words += ["--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file", certificate]
            words += ["--tls-auth-clients", "no"]
        self._spawn([str(word) for word in (cluster.program, *words, *cluster.options)])
        wait_until(lambda: self._answers(folder / "log"), f"the node on port {self.port} answers")
        self.id = self.call("CLUSTER", "MYID").decode()


@dataclass(frozen=True)
class Migration:
    """A slot on its way from one primary to another."""

    cluster: "Cluster"
    slot: int
    source: Node
    target: Node

    def move(self, *keys: str | bytes) -> None:
        """Move these keys."""
        login = ("AUTH", self.cluster.password) if self.cluster.password else ()
        self.source.call("MIGRATE", self.cluster.host, self.target.port, "", 0, 30_000, *login, "KEYS", *keys)

    def move_some(self, count: int = 1) -> int:
        """Move up to `count` keys, and return how many there were."""
        if keys := self.source.call("CLUSTER", "GETKEYSINSLOT", self.slot, count):
            self.move(*keys)
        return len(keys)

    def finish(self) -> None:
        """Move the remaining keys, and give the slot to the target."""
        while self.move_some(100):
            pass
        for node in dict.fromkeys([self.target, self.source, *self.cluster.primaries]):
            node.call("CLUSTER", "SETSLOT", self.slot, "NODE", self.target.id)


@dataclass
class Cluster:
    """The nodes of one cluster; `redis_cluster` explains the fields."""

    folder: Path
    program: Path
    host: str
    ports: Iterator[int]
    node_timeout_ms: int
    password: str | None
    tls: tuple[Path, Path] | None
    options: Sequence[str]
    nodes: list[Node]
    stack: ExitStack

    @property
    def url(self) -> str:
        """A URL with all nodes as seeds. `nodes[0].url` has a single seed."""
        return self.url_of(self.nodes)

    @property
    def primaries(self) -> list[Node]:
        """The primaries that are up."""
        return [node for node in self.nodes if node.is_up and node.is_primary]

    def url_of(self, seeds: Iterable[Node]) -> str:
        """A URL with these seeds."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        login = f":{self.password}@" if self.password else ""
        hosts = ",".join(f"{host}:{node.port}" for node in seeds)
        return f"rediss://{login}{hosts}?ssl_ca_certs={self.tls[0]}" if self.tls else f"redis://{login}{hosts}"

    def owner(self, key: str | bytes | int) -> Node:
        """The primary of a key or a slot, as the first node that is up sees it."""
        slot = slot_of(key)
        ranges = next(node for node in self.nodes if node.is_up).call("CLUSTER", "SLOTS")
        name = next(primary[2] for first, last, primary, *_ in ranges if first <= slot <= last)
        return next(node for node in self.nodes if node.id == name.decode())

    def replicas_of(self, primary: Node) -> list[Node]:
        """The replicas of `primary` that are up."""
        roles = {node: node.call("ROLE") for node in self.nodes if node.is_up}
        return [node for node, role in roles.items() if role[0] == b"slave" and role[2] == primary.port]

    def key_on(self, node: Node, prefix: str = "key") -> str:
        """A key that `node` owns now."""
        return next(key for n in itertools.count() if self.owner(key := f"{prefix}{n}") is node)

    def add_node(self, replica_of: Node | None = None) -> Node:
        """Start a node without slots, and wait until all know it."""
        node = self.start_node()
        node.call("CLUSTER", "MEET", self.host, next(other for other in self.nodes if other.is_up).port)
        self.wait_until_settled()
        if replica_of is not None:
            node.call("CLUSTER", "REPLICATE", replica_of.id)
            self.wait_until_settled()
        return node

    def start_node(self) -> Node:
        """Start a node that knows no other."""
        node = Node(self, next(port for port in self.ports if _is_free(self.host, port)))
        self.stack.callback(node.kill)
        node.start()
        self.nodes.append(node)
        return node

    def remove_node(self, node: Node) -> None:
        """End a node that has no slots, and let the others forget it."""
        node.kill()
        self.nodes.remove(node)
        for other in self.nodes:
            other.call("CLUSTER", "FORGET", node.id)

    def begin_migration(self, key: str | bytes | int, target: Node | None = None) -> Migration:
        """Mark the slot of a key as migrating, by default to the next primary. No key has moved yet."""
        slot, source, primaries = slot_of(key), self.owner(key), self.primaries
        target = target or primaries[(primaries.index(source) + 1) % len(primaries)]
        target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        return Migration(self, slot, source, target)

    def move_slot(self, key: str | bytes | int, target: Node | None = None) -> None:
        """Move the slot of a key with all that is in it."""
        self.begin_migration(key, target).finish()

    def fail_over(self, primary: Node) -> Node:
        """Let a replica take over with CLUSTER FAILOVER, and return it."""
        replica = self.replicas_of(primary)[0]
        replica.call("CLUSTER", "FAILOVER")
        wait_until(lambda: replica.is_primary and not primary.is_primary, "the replica has taken over")
        return replica

    def wait_until_settled(self) -> None:
        """Wait until the nodes that are up agree that nodes which are up serve all slots, and replicas are in sync."""

        def is_settled() -> bool:
            up = [node for node in self.nodes if node.is_up]
            views = [_view(node) for node in up]
            names = {node.id for node in up}
            return (
                all(view == views[0] and view.keys() >= names for view in views)
                and all(name in names for name, (_, slots) in views[0].items() if slots)
                and all(b"cluster_state:ok" in node.call("CLUSTER", "INFO") for node in up)
                and all(node.is_primary or node.call("ROLE")[3] == b"connected" for node in up)
            )

        wait_until(is_settled, "the cluster has settled")


@contextmanager
def redis_cluster(
    primaries: int = 3,
    replicas: int = 0,
    *,
    ports: Iterable[int] | None = None,
    node_timeout_ms: int = 2000,
    password: str | None = None,
    host: str = "127.0.0.1",
    tls: tuple[Path, Path] | None = None,
    options: Sequence[str] = (),
    program: Path | str | None = None,
) -> Iterator[Cluster]:
    """Start a cluster with `replicas` per primary, and kill all its nodes at the end. A failover needs three primaries.

    The nodes take free ones of `ports`, each with its bus `BUS_OFFSET` higher. `tls` is a self-signed certificate and
    its key. `options` go to every server. `program` is another server than the product's own.
    """
    with tempfile.TemporaryDirectory(prefix="redis-cluster-") as folder, ExitStack() as stack:
        free = iter(ports) if ports is not None else _reserved_ports(stack)
        server = Path(program or _own_program())
        cluster = Cluster(Path(folder), server, host, free, node_timeout_ms, password, tls, options, [], stack)
        nodes = [cluster.start_node() for _ in range(primaries * (1 + replicas))]
        for place, node in enumerate(nodes):
            node.call("CLUSTER", "SET-CONFIG-EPOCH", place + 1)
            if place < primaries:
                node.call("CLUSTER", "ADDSLOTS", *range(SLOTS * place // primaries, SLOTS * (place + 1) // primaries))
        for node, other in itertools.combinations(nodes, 2):
            node.call("CLUSTER", "MEET", host, other.port)
        wait_until(lambda: all(_view(node).keys() == {n.id for n in nodes} for node in nodes), "the nodes have met")
        for place, node in enumerate(nodes[primaries:]):
            node.call("CLUSTER", "REPLICATE", nodes[place % primaries].id)
        cluster.wait_until_settled()
        yield cluster


def slot_of(key: str | bytes | int) -> int:
    """The slot of a key; a number is a slot already."""
    return key if isinstance(key, int) else key_slot(key.encode() if isinstance(key, str) else key)


def wait_until(is_true: Callable[[], bool], what: str) -> None:
    """Ask until the answer is yes. A node that cannot be reached counts as no."""
    until_s = time.monotonic() + PATIENCE_S
    while time.monotonic() < until_s:
        with suppress(redis.ConnectionError):
            if is_true():
                return
        time.sleep(0.02)
    raise TimeoutError(f"not within {PATIENCE_S:g} s: {what}")


@cache
def _own_program() -> Path:
    return find_redis(server_user()).program


def _view(node: Node) -> dict[str, tuple[str, list[str]]]:
    """The primary and the slots of each node, as `node` sees them."""
    lines = [line.split() for line in node.call("CLUSTER", "NODES").decode().splitlines()]
    return {words[0]: (words[3], [slots for slots in words[8:] if slots[0] != "["]) for words in lines}


def _reserved_ports(stack: ExitStack) -> Iterator[int]:
    """Ports that no other cluster of this kit takes, even while their node is dead: a UDP socket holds the number."""
    for port in _FREE_PORTS:
        holder = socket.socket(type=socket.SOCK_DGRAM)
        try:
            holder.bind(("127.0.0.1", port))
        except OSError:
            holder.close()
        else:
            stack.enter_context(holder)
            yield port


def _is_free(host: str, port: int) -> bool:
    try:
        for number in (port, port + BUS_OFFSET):
            socket.create_server((host, number), family=socket.AF_INET6 if ":" in host else socket.AF_INET).close()
    except OSError:
        return False
    return True
