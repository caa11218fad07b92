"""Reads from one node's replies which nodes the cluster has, and which slots they serve."""

from dataclasses import dataclass
from typing import Any, Final

from redis.crc import REDIS_CLUSTER_HASH_SLOTS

from host.base.errors import ServiceUnavailable
from host.services.redis.url import RedisAddress
from host.services.redis.verbs import pack_words

SLOTS: Final = REDIS_CLUSTER_HASH_SLOTS
CLUSTER_INFO: Final = pack_words(("CLUSTER", "INFO"))
# `read_topology` takes the replies to these commands.
QUESTIONS: Final = (CLUSTER_INFO, pack_words(("CLUSTER", "SLOTS")), pack_words(("CLUSTER", "MYID")))
# A node announces this when it is told to announce host names and has none.
UNKNOWN_HOST: Final = "?"


@dataclass(frozen=True, slots=True)
class SlotRange:
    """The slots from `first` to `last`, both included, and their primary."""

    first: int
    last: int
    primary: RedisAddress


@dataclass(frozen=True, slots=True)
class Topology:
    """The cluster as the node at `source` sees it. `ranges` is sorted, and None if the node refuses CLUSTER SLOTS."""

    source: RedisAddress
    is_down: bool
    ranges: tuple[SlotRange, ...] | None = None
    replicas: tuple[RedisAddress, ...] = ()

    @property
    def slots_served(self) -> int:
        """How many slots have a primary, alive or not."""
        return sum(slots.last - slots.first + 1 for slots in self.ranges or ())


def read_topology(source: RedisAddress, info: Any, slots: Any, own_id: Any) -> Topology:
    """Read the replies to `QUESTIONS`.

    Raises:
        ServiceUnavailable: the node cannot answer now, or its reply is malformed.
    """
    if isinstance(slots, ServiceUnavailable):
        raise slots
    if isinstance(slots, Exception):
        return Topology(source, says_down(info))
    try:
        # The only primary is reached as the URL says, also where a forwarded port hides the node's own address.
        is_alone = _is_only_primary(own_id, slots)
        ranges = [
            SlotRange(first, last, source if is_alone else _address(source, *primary))
            for first, last, primary, *_ in slots
        ]
        replicas = [_address(source, *replica) for _, _, _, *replicas in slots for replica in replicas]
        if not all(0 <= slots.first <= slots.last < SLOTS for slots in ranges):
            raise ValueError("a slot is out of range")
    except (TypeError, ValueError, AttributeError) as error:
        raise ServiceUnavailable(f"its reply to CLUSTER SLOTS is malformed: {error}") from error
    ranges.sort(key=lambda slots: slots.first)
    return Topology(source, says_down(info), tuple(ranges), tuple(dict.fromkeys(replicas)))


def says_down(info: object) -> bool:
    """Whether a reply to CLUSTER INFO says that the node refuses all keys."""
    return isinstance(info, bytes) and b"cluster_state:fail" in info


def announced(source: RedisAddress, host: str, port: int) -> RedisAddress:
    """The address of a node that the node at `source` names. An empty host means the host of `source`."""
    return source.at(host.strip("[]") or source.host, port)


def _is_only_primary(own_id: Any, slots: Any) -> bool:
    """Whether the node that was asked serves all slots. If it does not tell its ID, no other node may be listed."""
    if isinstance(own_id, bytes):
        return all(primary[2:3] == [own_id] for _, _, primary, *_ in slots)
    return len({(node[0], node[1]) for _, _, *nodes in slots for node in nodes}) == 1


def _address(source: RedisAddress, host: bytes | None, port: int, _id: bytes = b"", more: Any = ()) -> RedisAddress:
    name = (host or b"").decode()
    if name == UNKNOWN_HOST:
        name = dict(zip(more[::2], more[1::2], strict=False)).get(b"ip", b"").decode()
    return announced(source, name, int(port))
