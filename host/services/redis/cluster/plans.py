"""Turns commands into requests for one node each, and merges their replies as a single server would. It has no I/O."""

import math
import random
import zlib
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Any, Final

from redis.crc import key_slot
from redis.exceptions import ClusterCrossSlotError, ResponseError

from host.base.errors import HostError, OutcomeUnknown
from host.services.redis.cluster.keys import KeyFinder, as_bytes
from host.services.redis.cluster.node import Node
from host.services.redis.cluster.topology import SLOTS
from host.services.redis.verbs import Verb, pack, pack_words, verb_of

Merge = Callable[[list[Any]], Any]

HASH_TAG_REMEDY: Final = "give the keys the same hash tag, as in {user:7}:cart and {user:7}:orders"
_MULTI: Final = pack_words(("MULTI",))
_EXEC: Final = pack_words(("EXEC",))
_FINGERPRINTS: Final = 2**32


class CrossSlot(HostError, ClusterCrossSlotError):
    """What must be atomic has keys in several slots of a Redis Cluster. Nothing was sent."""


@dataclass(slots=True, eq=False)
class Request:
    """One command or one transaction for one node.

    Attributes:
        due: the number of replies. With more than one, `reply` is their list.
        slot: None for a request without keys, which goes to the home.
        pinned: the node that must answer. Its redirections are not followed.
        asked: the node that an ASK has named. The request goes there after ASKING.
        reply: the outcome, perhaps an exception. While `is_open`, the error to report when the time is up.
    """

    packed: bytes
    slot: int | None = None
    keys: Sequence[bytes] = ()
    due: int = 1
    pinned: Node | None = None
    asked: Node | None = None
    answered_by: Node | None = None
    is_open: bool = True
    reply: Any = None


@dataclass(slots=True)
class Command:
    """A command with its keys. `name` is in capitals, and `words` are all that is sent."""

    name: str
    words: Sequence[Any]
    keys: list[bytes]
    packed: bytes

    @property
    def needs_all_primaries(self) -> bool:
        """Whether it concerns the whole cluster."""
        return self.name in _ON_ALL or self.name == "SCAN"


@dataclass(slots=True)
class Plan:
    """The requests of one command. Without `merge` there is one request, whose reply is the command's."""

    name: str
    requests: list[Request]
    merge: Merge | None = None

    def reply(self) -> Any:
        """The command's reply, after all requests are settled; perhaps an exception."""
        if self.merge is None:
            return self.requests[0].reply
        replies = [request.reply for request in self.requests]
        errors = [reply for reply in replies if isinstance(reply, Exception)]
        if not errors:
            return self.merge(replies)
        if self.name.endswith(" KILL") and len(errors) < len(replies):
            return b"OK"
        if len(errors) < len(replies) and self.name not in _READS:
            return OutcomeUnknown(f"{self.name} was carried out on a part of the cluster only: {errors[0]}")
        return next((error for error in errors if isinstance(error, OutcomeUnknown)), errors[0])


def _first(replies: list[Any]) -> Any:
    return replies[0]


def _union(replies: list[Any]) -> Any:
    return list(dict.fromkeys(chain.from_iterable(replies)))


def _any_key(replies: list[Any]) -> Any:
    return random.choice([key for key in replies if key is not None] or [None])


def _on_each(replies: list[Any]) -> Any:
    return [min(flags) for flags in zip(*replies, strict=True)]


def _subscribers(replies: list[Any]) -> Any:
    return [sum(words) if place % 2 else words[0] for place, words in enumerate(zip(*replies, strict=True))]


_ON_ALL: Final[dict[str, Merge]] = {
    "DBSIZE": sum,
    "KEYS": _union,
    "RANDOMKEY": _any_key,
    "SCRIPT EXISTS": _on_each,
    "PUBSUB CHANNELS": _union,
    "PUBSUB NUMSUB": _subscribers,
    "PUBSUB NUMPAT": sum,
    **dict.fromkeys(("FLUSHALL", "FLUSHDB", "SCRIPT FLUSH", "SCRIPT KILL", "SCRIPT LOAD"), _first),
    **dict.fromkeys((f"FUNCTION {word}" for word in ("DELETE", "FLUSH", "KILL", "LOAD", "RESTORE")), _first),
}
# The commands that are split by slot, with the number of words per key.
_SPLIT: Final = {"MGET": 1, "MSET": 2, "DEL": 1, "UNLINK": 1, "EXISTS": 1, "TOUCH": 1}
# Of the commands for several nodes, these change no data.
_READS: Final = frozenset(
    {"MGET", "EXISTS", "TOUCH", "DBSIZE", "KEYS", "RANDOMKEY", "SCAN", "SCRIPT EXISTS"}
    | {"PUBSUB CHANNELS", "PUBSUB NUMSUB", "PUBSUB NUMPAT"}
)


def command_of(finder: KeyFinder, verb: Verb, args: tuple[Any, ...], packed: bytes) -> Command:
    """Find the name and the keys of a command that `pack` has accepted."""
    words = (*verb.words, *args[1:]) if verb.words else args
    name = finder.name_of(verb, words)
    return Command(name, words, finder.keys_of(name, words), packed)


def plan_by_keys(command: Command) -> Plan:
    """Plan a command for the slot of its keys, or split it by slot.

    Raises:
        CrossSlot: it has keys in several slots, and splitting would change its meaning.
    """
    name, keys = command.name, command.keys
    slots = [key_slot(key) for key in keys]
    if len(slots) < 2 or len(set(slots)) == 1:
        return Plan(name, [Request(command.packed, slots[0] if slots else None, keys)])
    if (step := _SPLIT.get(name)) is None:
        raise CrossSlot(f"{name} has keys in several slots of the Redis Cluster: {HASH_TAG_REMEDY}")
    if (len(command.words) - 1) % step:
        return Plan(name, [Request(command.packed, slots[0], keys)])
    places: dict[int, list[int]] = {}
    for place, slot in enumerate(slots):
        places.setdefault(slot, []).append(place)
    requests = []
    for slot, group in places.items():
        words = chain.from_iterable(command.words[1 + place * step : 1 + (place + 1) * step] for place in group)
        requests.append(Request(pack(verb_of(name), (name, *words)), slot, [keys[place] for place in group]))

    def in_order(replies: list[Any]) -> Any:
        values = dict(zip(chain.from_iterable(places.values()), chain.from_iterable(replies), strict=True))
        return [values[place] for place in range(len(keys))]

    return Plan(name, requests, in_order if name == "MGET" else _first if name == "MSET" else sum)


def plan_for_all(command: Command, primaries: Sequence[Node]) -> Plan:
    """Plan a command that `needs_all_primaries`."""
    if command.name == "SCAN":
        return _plan_scan(command, primaries)
    return Plan(command.name, [Request(command.packed, pinned=node) for node in primaries], _ON_ALL[command.name])


def plan_transaction(commands: Sequence[Command]) -> Request:
    """One request with MULTI, the commands and EXEC.

    Raises:
        CrossSlot: the commands do not fit in one slot.
    """
    remedy = "use `pipeline(transaction=False)` if the commands need not be atomic"
    for command in commands:
        if command.needs_all_primaries:
            raise CrossSlot(f"{command.name} needs all nodes of the Redis Cluster, and a transaction has one: {remedy}")
    slots = {key_slot(key) for command in commands for key in command.keys}
    if len(slots) > 1:
        raise CrossSlot(f"a transaction has keys in several slots of the Redis Cluster: {HASH_TAG_REMEDY}, or {remedy}")
    return within_multi([command.packed for command in commands], min(slots, default=None))


def within_multi(packed: Sequence[bytes], slot: int | None) -> Request:
    """One request for commands that share `slot`."""
    return Request(b"".join([_MULTI, *packed, _EXEC]), slot, due=len(packed) + 2)


def waves_of(requests: Iterable[Request]) -> list[list[Request]]:
    """Group the requests of a pipeline. A wave is sent after the one before it is settled; most pipelines need one.

    While a slot moves, a node refuses a request that lacks one of its keys. A later request with only the other keys
    would overtake it, so it waits for the next wave. So does a request without keys: PUBLISH may announce the writes
    before it. A request for all primaries is ordered against everything.
    """
    waves: list[list[Request]] = []
    latest: dict[bytes, tuple[int, frozenset[bytes]]] = {}
    floor, keyed, keyless = 0, -1, 0
    for request in requests:
        if request.pinned is not None:
            joins_last = waves and floor == len(waves) and waves[-1][0].packed is request.packed
            wave = len(waves) - 1 if joins_last else len(waves)
            floor = wave + 1
        elif not request.keys:
            wave = keyless = max(floor, keyless, keyed + 1)
        else:
            keys = frozenset(request.keys)
            earlier = [latest[key] for key in keys if key in latest]
            wave = max([floor, *(number + (not others <= keys) for number, others in earlier)])
            latest.update(dict.fromkeys(keys, (wave, keys)))
            keyed = max(keyed, wave)
        if wave == len(waves):
            waves.append([])
        waves[wave].append(request)
    return waves


def _plan_scan(command: Command, primaries: Sequence[Node]) -> Plan:
    """Scan one primary after the other.

    The cursor holds the node's cursor, the node's place, and a fingerprint of all primaries. A cursor means nothing to
    another server, so the scan starts again when the primaries have changed. SCAN may return a key twice anyway.
    """
    nodes = sorted(primaries, key=lambda node: node.address.hosts_text)
    fingerprint = zlib.crc32(" ".join(node.address.hosts_text for node in nodes).encode()) or 1
    text = as_bytes(command.words[1]) if len(command.words) > 1 else b""
    if not text.isdigit() or len(text) > math.log10(2**64 * SLOTS * _FINGERPRINTS) + 1:
        return Plan("SCAN", [Request(b"", is_open=False, reply=ResponseError("invalid cursor"))])
    position, found = divmod(int(text), _FINGERPRINTS)
    cursor, place = divmod(position, SLOTS)
    if found != fingerprint or place >= len(nodes):
        cursor = place = 0

    def merge(replies: list[Any]) -> Any:
        following, keys = int(replies[0][0]), replies[0][1]
        if not following and place + 1 == len(nodes):
            return [b"0", keys]
        position = following * SLOTS + place if following else place + 1
        return [b"%d" % (position * _FINGERPRINTS + fingerprint), keys]

    packed = pack(verb_of("SCAN"), ("SCAN", cursor, *command.words[2:]))
    return Plan("SCAN", [Request(packed, pinned=nodes[place])], merge)
