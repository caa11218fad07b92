"""Redis decides who waits. Each held seat is a key whose value is the owner's nonce.

One seat is one `SET NX PX`, several are one script, all or nothing. To give a hold back, or to lengthen it, compares
the nonce first, so nobody touches a hold that has passed to somebody else. Losing Redis, or anything in it, costs
fairness and never a seat: whenever it cannot be asked the answer is UNPROTECTED, and Postgres alone decides. What is
given back meanwhile is told to it as soon as it answers again.
"""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final

import trio
from redis.exceptions import RedisError

from host.api import Redis, ServiceError, ServiceUnavailable, next_tick
from plugins.frontrow.core.breaker import Breaker
from plugins.frontrow.core.tokens import MARK_BYTES, SEATS_MAX, Hold
from plugins.frontrow.seats.breakers import Breakers
from plugins.frontrow.seats.place_scripts import PLACE_SCRIPTS, Places
from plugins.frontrow.seats.releases import RECEIPT_MS, Release, Releases, with_receipt
from plugins.frontrow.settings import Settings

GRANTED: Final = 1
"""The seats are held for us."""
TAKEN: Final = 2
"""Somebody else holds one of the seats, or it is sold."""
UNPROTECTED: Final = 3
"""Redis was unavailable: continue to Postgres without a hold."""
KEPT: Final = 4
"""The hold was still ours, and lasts long enough to be booked."""
RETAKEN: Final = 5
"""The hold was lost, but its seats were still free and it was reacquired."""

_SOLD: Final = "sold"
_NOT_HELD: Final = frozenset({None, _SOLD, _SOLD.encode()})
_NO_EVENT: Final = 0
"""Stands for an event in calls about keys that belong to none."""
_TELL_INTERVAL_S: Final = 0.2
_LOOK_AT: Final = 5000
"""Keys in one MGET: about a millisecond of the server's."""

# Errors that mean "Redis cannot be asked": no connection, no answer, or a server that is loading, read-only or full.
_AWAY: Final = (ServiceError, RedisError)

_HOLD_ALL: Final = """
for _, key in ipairs(KEYS) do
  if redis.call('EXISTS', key) == 1 then return 0 end
end
for _, key in ipairs(KEYS) do
  redis.call('SET', key, ARGV[1], 'PX', ARGV[2])
end
return 1
"""
# 1 kept, 2 retaken, 0 not ours. Never shortens what is left.
KEEP_SCRIPT: Final = """
local retaken = false
for _, key in ipairs(KEYS) do
  local owner = redis.call('GET', key)
  if not owner then retaken = true
  elseif owner ~= ARGV[1] then return 0 end
end
for _, key in ipairs(KEYS) do
  if redis.call('PTTL', key) < tonumber(ARGV[2]) then
    redis.call('SET', key, ARGV[1], 'PX', ARGV[2])
  end
end
return retaken and 2 or 1
"""
RELEASE_SCRIPT: Final = """
local released = 0
for _, key in ipairs(KEYS) do
  if redis.call('GET', key) == ARGV[1] then released = released + redis.call('DEL', key) end
end
return released
"""
_LOOK: Final = """
local answer = {}
for _, key in ipairs(KEYS) do
  answer[#answer + 1] = redis.call('GET', key) or ''
  answer[#answer + 1] = redis.call('PTTL', key)
end
return answer
"""


@dataclass(slots=True)
class HoldTally:
    """Counters of Redis's answers. They never decrease."""

    holds_granted: int = 0
    holds_refused: int = 0
    holds_missing: int = 0
    """Requests that went on to Postgres without a hold, because Redis could not be asked."""


@dataclass(frozen=True, slots=True)
class HoldRequest:
    """A hold, and the command that asks for it. Made before it is sent, and the same however often it is."""

    hold: Hold
    command: Callable[..., Awaitable[Any]]
    arguments: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class HoldState:
    """A seat's state in Redis: its holder and the milliseconds remaining (0 if not held)."""

    is_ours: bool
    is_sold: bool
    is_others: bool
    left_ms: int


class SeatHolds:
    """Grants, keeps and releases holds. Any number of tasks may use it at once.

    `namespace` keeps the keys of different databases apart. Cancelled while Redis is asked, a hold may have been
    granted all the same; it lapses by itself.
    """

    def __init__(
        self, redis: Redis, namespace: str, settings: Settings, *, scripts: dict[str, str] | None = None
    ) -> None:
        self._redis = redis
        self._execute = redis.execute_command
        self._namespace = namespace
        self.ttl_ms = round(settings.hold_ttl * 1000)
        self._margin_ms = round(settings.checkout_margin * 1000)
        self._sold_ms = round(settings.sold_mark_ttl * 1000)
        self._breakers = Breakers(settings)
        seats = {"hold_all": _HOLD_ALL, "keep": KEEP_SCRIPT, "release": RELEASE_SCRIPT, "look": _LOOK}
        texts = seats | PLACE_SCRIPTS | (scripts or {})
        texts |= {name: with_receipt(texts[name]) for name in ("release", "drop_places")}
        self._scripts = {name: redis.register_script(text) for name, text in texts.items()}
        self.tally = HoldTally()
        self._releases = Releases()
        self._receipt_ms = 0
        """Only `run` repeats releases. Without it, as in trials, they leave no receipts."""

    @property
    def breaker(self) -> Breaker:
        """The breaker that is in the worst state. Each event has its own."""
        return self._breakers.worst()

    async def run(self) -> None:
        """Send Redis the releases that it missed or may have lost in a failover, until cancelled."""
        self._receipt_ms = RECEIPT_MS
        losses = self._redis.statistics().connections_lost_total
        while True:
            earlier, losses = losses, self._redis.statistics().connections_lost_total
            if losses != earlier:
                self._releases.repeat()
            self._releases.forget_old(trio.current_time())
            self._breakers.forget_idle()
            await self._releases.send(self._send_queued)
            await next_tick(_TELL_INTERVAL_S)

    def key(self, event_id: int, seat: int) -> str:
        """The key of a seat. The braces put all seats of an event into one slot of a Redis cluster."""
        return f"frontrow:{self._namespace}:{{{event_id}}}:{seat}"

    def request(self, hold: Hold) -> HoldRequest:
        """The command for a hold: SET NX PX for one seat, the script for several."""
        keys = self._keys(hold)
        self._releases.forget(hold.nonce)
        if len(keys) == 1:
            return HoldRequest(hold, self._execute, ("SET", keys[0], hold.nonce, "NX", "PX", self.ttl_ms))
        return HoldRequest(hold, self._scripts["hold_all"], (keys, (hold.nonce, self.ttl_ms)))

    async def hold(self, request: HoldRequest) -> int:
        """Hold all seats under the hold's nonce, or none. GRANTED and UNPROTECTED may book; TAKEN is rejected."""
        event_id, was_probe = request.hold.event_id, False
        if self._breakers.failing:
            is_admitted, was_probe = self._breakers.admit(event_id)
            if not is_admitted:
                await trio.lowlevel.checkpoint()
                self.tally.holds_missing += 1
                return UNPROTECTED
        try:
            reply = await request.command(*request.arguments)
        except _AWAY as error:
            reply = error
        return self._verdict(event_id, reply, was_probe)

    async def hold_each(self, event_id: int, requests: Iterable[HoldRequest]) -> list[int]:
        """`hold` for many requests of one seat each. All commands are sent before a reply is read.

        They are no transaction: each has its own reply and its own verdict.
        """
        commands = [request.arguments for request in requests]
        count = len(commands)
        is_admitted, was_probe = self._breakers.admit(event_id)
        if not is_admitted:
            await trio.lowlevel.checkpoint()
            self.tally.holds_missing += count
            return [UNPROTECTED] * count
        try:
            replies = await self._redis.execute_many(commands)
        except _AWAY as error:
            replies = [error] * count
        if not any(replies) and not self._breakers.failing:
            self.tally.holds_refused += count
            return [TAKEN] * count
        # Only the first is the probe: each failed probe doubles the breaker's pause.
        return [self._verdict(event_id, reply, was_probe and not at) for at, reply in enumerate(replies)]

    def _verdict(self, event_id: int, reply: Any, was_probe: bool) -> int:
        """Count the reply to a request for a hold, or the error in its place, and say what it means."""
        if isinstance(reply, Exception):
            self._breakers.failed(event_id, reply, was_probe=was_probe)
            self.tally.holds_missing += 1
            return UNPROTECTED
        if self._breakers.failing:
            self._breakers.succeeded(event_id, was_probe=was_probe)
        if reply:
            self.tally.holds_granted += 1
            return GRANTED
        self.tally.holds_refused += 1
        return TAKEN

    async def keep(self, hold: Hold) -> int:
        """Make sure that the hold is ours for as long as a booking takes. KEPT, RETAKEN, TAKEN or UNPROTECTED.

        A hold that expired or got lost is taken again if the seats are still free: to come late is no reason to lose
        a seat that nobody wants. If one of them has passed to somebody else, the hold is over.
        """
        return await self.extend(hold, self._margin_ms)

    async def extend(self, hold: Hold, ttl_ms: int) -> int:
        """Make the hold last at least `ttl_ms` from now on; see `keep`."""
        self._releases.forget(hold.nonce)
        if hold.area:
            reply = await self._ask("keep_places", hold, hold.nonce, hold.quantity, ttl_ms)
        else:
            reply = await self._ask("keep", hold, hold.nonce, ttl_ms)
        return {None: UNPROTECTED, 0: TAKEN, 1: KEPT, 2: RETAKEN}[reply]

    async def release(self, hold: Hold) -> int:
        """Give the seats back that are still held under this nonce. How many those were; 0 when Redis is away."""
        script = "drop_places" if hold.area else "release"
        return await self._give_back(script, self._keys(hold), hold.nonce) or 0

    def release_later(self, hold: Hold) -> None:
        """Release a hold with all that is counted of it, without waiting for it."""
        script = "drop_places" if hold.area else "release"
        self._releases.add(Release(hold.event_id, script, tuple(self._keys(hold)), hold.nonce))
        self._releases.add(Release(hold.event_id, "drop_places", (self.buyer_key(hold),), hold.nonce))

    async def take_places(self, key: str, nonce: str, quantity: int, room: int, ttl_ms: int) -> Places | None:
        """Hold `quantity` of the `room` places that `key` counts (an area's, or those that a buyer may have).

        Repeated under the same nonce it is the same hold. None when Redis is away.
        """
        self._releases.forget(nonce)
        reply = await self._call(_event_of(key), self._scripts["take_places"], [key], (nonce, quantity, ttl_ms, room))
        return None if reply is None else Places(bool(reply[0]), int(reply[1]), int(reply[2]))

    async def drop_places(self, key: str, nonce: str) -> None:
        """Give places back that were held under a nonce."""
        await self._give_back("drop_places", [key], nonce)

    async def extend_places(self, key: str, nonce: str, quantity: int, ttl_ms: int) -> None:
        """Make places that are counted under `key` last at least `ttl_ms` from now on."""
        await self._call(_event_of(key), self._scripts["keep_places"], [key], (nonce, quantity, ttl_ms))

    def area_key(self, event_id: int, area_id: int) -> str:
        """The key that counts the places held in an area."""
        return f"frontrow:{self._namespace}:{{{event_id}}}:area:{area_id}"

    def buyer_key(self, hold: Hold) -> str:
        """The key that counts the places that a hold's buyer holds."""
        return f"frontrow:{self._namespace}:{{{hold.event_id}}}:buyer:{hold.nonce[: 2 * MARK_BYTES]}"

    def visitor_key(self, event_id: int, visitor: str) -> str:
        """The key that counts the places that a visitor holds of a sample event."""
        return f"frontrow:{self._namespace}:{{{event_id}}}:visitor:{visitor}"

    async def look(self, hold: Hold) -> list[HoldState] | None:
        """The state of each seat in a hold, as seen by its owner. None if Redis is unavailable."""
        reply = await self._ask("look", hold)
        if reply is None:
            return None
        owners = map(_text, reply[::2])
        return [
            HoldState(owner == hold.nonce, owner == _SOLD, owner not in ("", hold.nonce, _SOLD), max(left_ms, 0))
            for owner, left_ms in zip(owners, reply[1::2], strict=True)
        ]

    async def held_among(self, event_id: int, seats: Sequence[int]) -> list[bool]:
        """Whether each seat is held; all False if Redis is unavailable. Queries thousands at a time.

        What is marked as sold is held by nobody: whether it is sold is for Postgres to say.
        """
        held: list[bool] = []
        for start in range(0, len(seats), _LOOK_AT):
            some = seats[start : start + _LOOK_AT]
            reply = await self._call(event_id, self._execute, "MGET", *(self.key(event_id, seat) for seat in some))
            held += [False] * len(some) if reply is None else [value not in _NOT_HELD for value in reply]
        return held

    async def unmark_sold(self, event_id: int, seats: Sequence[int]) -> None:
        """Tell Redis that seats which were sold are for sale again."""
        for start in range(0, len(seats), SEATS_MAX):
            some = tuple(sorted(seats[start : start + SEATS_MAX]))
            await self._give_back("release", [self.key(event_id, seat) for seat in some], _SOLD)

    async def mark_sold(self, event_id: int, seats: Sequence[int]) -> None:
        """Tell Redis, after the commit, that these seats are sold, so that it turns buyers away for good.

        Only ever a hint: when it is lost, the next buyer gets a hold and hears "sold" from Postgres.
        """
        unit = self._redis.pipeline(transaction=False)
        for seat in seats:
            unit.execute_command("SET", self.key(event_id, seat), _SOLD, "PX", self._sold_ms)
        await self._call(event_id, unit.execute)

    async def set_once(self, name: str, value: str, ttl_ms: int) -> str | None:
        """Set `name` to `value` if unset. Returns the stored value, or None if Redis is unavailable."""
        key = f"frontrow:{self._namespace}:key:{name}"
        if await self._call(_NO_EVENT, self._execute, "SET", key, value, "NX", "PX", ttl_ms):
            return value
        return _text(await self._call(_NO_EVENT, self._execute, "GET", key))

    async def set_value(self, name: str, value: str, ttl_ms: int) -> None:
        """Keep `value` under `name`, whatever is there."""
        await self._call(_NO_EVENT, self._execute, "SET", f"frontrow:{self._namespace}:key:{name}", value, "PX", ttl_ms)

    async def get_value(self, name: str) -> str | None:
        """The value stored under `name`, or None if it is unset or Redis is unavailable."""
        return _text(await self._call(_NO_EVENT, self._execute, "GET", f"frontrow:{self._namespace}:key:{name}"))

    async def ping(self) -> None:
        """Ask Redis for a sign of life, past the breaker. Raises whatever keeps it from protecting holds."""
        await self._redis.check_health()
        if problem := self._breakers.problem():
            raise ServiceUnavailable(f"holds are unprotected: {problem}")

    def _keys(self, hold: Hold) -> list[str]:
        if hold.area:
            return [self.area_key(hold.event_id, hold.area)]
        return [self.key(hold.event_id, seat) for seat in hold.seats]

    async def _give_back(self, script: str, keys: list[str], owner: str) -> Any:
        """Release the holds of `owner`, now or as soon as Redis responds. Returns None if deferred."""
        release = Release(_event_of(keys[0]), script, tuple(keys), owner)
        reply = await self._send(release)
        if reply is None:
            self._releases.add(release)
        return reply

    async def _send_queued(self, release: Release) -> bool:
        return await self._send(release) is not None

    async def _send(self, release: Release) -> Any:
        event_id, script, keys, owner, is_repeat = release
        # A sold mark that returns is harmless, because Postgres is asked about every marked seat.
        receipt_ms = 0 if owner == _SOLD else self._receipt_ms
        arguments = (owner, receipt_ms, int(is_repeat))
        reply = await self._call(event_id, self._scripts[script], (release.receipt, *keys), arguments, if_rejected=0)
        if reply and receipt_ms:
            self._releases.remember(release, trio.current_time())
        return reply

    async def _ask(self, script: str, hold: Hold, *arguments: Any) -> Any:
        return await self._call(hold.event_id, self._scripts[script], self._keys(hold), arguments)

    async def _call(self, event_id: int, command: Any, *arguments: Any, if_rejected: Any = None) -> Any:
        """The reply, `if_rejected` for an error reply, or None when the breaker is open or Redis gives no answer."""
        is_admitted, was_probe = self._breakers.admit(event_id)
        if not is_admitted:
            await trio.lowlevel.checkpoint()
            return None
        try:
            reply = await command(*arguments)
        except _AWAY as error:
            self._breakers.failed(event_id, error, was_probe=was_probe)
            return if_rejected if isinstance(error, RedisError) else None
        self._breakers.succeeded(event_id, was_probe=was_probe)
        return reply


def _event_of(key: str) -> int:
    """The event in a key's hash tag."""
    tag = key.partition("{")[2].partition("}")[0]
    return int(tag) if tag.isdecimal() else _NO_EVENT


def _text(value: bytes | str | None) -> str | None:
    return value.decode() if isinstance(value, bytes) else value
