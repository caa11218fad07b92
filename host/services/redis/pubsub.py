"""Redis Pub/Sub on a connection of its own. It reports gaps in the messages.

Redis delivers at most once: what is published while a subscriber is away, or too slow, is gone (Redis documentation,
"Pub/Sub", delivery semantics). A reader here is told so, in its place among the messages: it receives `Missed` and
should then read the state anew from where that is kept. Sharded channels (Redis 7's SSUBSCRIBE) are not offered.
"""

import math
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from dataclasses import dataclass
from time import monotonic
from typing import Final, Literal

import trio
from redis.exceptions import NoPermissionError

from host.base.errors import ServiceUnavailable
from host.services.redis.calls import ConnectionLost
from host.services.redis.connection import BROKEN, Connection, reconnect_delay_s
from host.services.redis.verbs import pack_words

# A peer that has vanished sends no FIN: after this long without a word it is asked for one.
PING_INTERVAL_S: Final = 2.0
# Redis does not announce a new right, so a refused subscription is asked for again after this time.
REFUSAL_RETRY_S: Final = 3.0
# A reader lets other tasks run after this many queued items. A busy event loop may have fewer turns than messages.
RECEIVES_PER_TURN: Final = 64

_Kind = Literal["SUBSCRIBE", "PSUBSCRIBE"]
_UNDO: Final[dict[_Kind, str]] = {"SUBSCRIBE": "UNSUBSCRIBE", "PSUBSCRIBE": "PUNSUBSCRIBE"}
_Name = tuple[_Kind, bytes]


@dataclass(frozen=True, slots=True)
class PubSubMessage:
    """One published message."""

    channel: str
    """The channel on which it was published."""
    data: bytes
    """The message."""
    pattern: str | None = None
    """The pattern that it matched, or None if you subscribed to the channel by its name."""


@dataclass(frozen=True, slots=True)
class Missed:
    """Marks a possible gap in a subscriber's messages. Reload your state after it."""

    reason: Literal["reconnected", "overflow"]
    """"reconnected" if the connection was lost, or the subscription took effect only now. "overflow" if the reader was
    too slow.
    """
    dropped: int | None = None
    """The number of lost messages, or None if it is unknown."""


@dataclass(frozen=True, slots=True)
class PubSubStatistics:
    """`messages` received and `dropped` of them; `queued` items and bytes wait for the reader."""

    is_connected: bool
    subscriptions: int
    messages: int
    dropped: int
    reconnections: int
    queued: int
    queued_peak: int
    queued_bytes: int


class PubSub:
    """A subscriber: `subscribe`, then `async for item in pubsub`, each a `PubSubMessage` or a `Missed`. For one reader.

    The queue between Redis and the reader holds `queue_items` and `queue_bytes`. When it is full the oldest
    messages are dropped, and a `Missed` with their number stands in their place: Redis itself is never held up,
    which would make it close the connection (client-output-buffer-limit pubsub).
    """

    def __init__(
        self,
        connect: Callable[[], Awaitable[Connection]],
        *,
        timeout_s: float,
        queue_items: int,
        queue_bytes: int,
        ping_interval_s: float = PING_INTERVAL_S,
    ) -> None:
        assert queue_items > 0, "a queue that holds nothing"
        assert queue_bytes > 0, "a queue that holds nothing"
        self._connect = connect
        self._timeout_s = timeout_s
        self._ping_interval_s = ping_interval_s
        self._queue_items = queue_items
        self._queue_bytes = queue_bytes
        self._queue: deque[PubSubMessage | Missed] = deque()
        self._queued_bytes = self._queued_peak = 0
        # What has made room at the front of the queue: how many messages, and whether a `Missed` was among them.
        self._overflown = 0
        self._overflown_gap = False
        self._messages = self._dropped = self._reconnections = self._receives = 0
        self._wanted: set[_Name] = set()
        self._subscribed: set[_Name] = set()
        # The commands that await their reply, oldest first: a name and whether it is subscribed, or None for a PING.
        self._awaited: deque[tuple[_Name, bool] | None] = deque()
        # The names last asked for on this connection, and the server's words for those that it has refused.
        self._asked: set[_Name] = set()
        self._refused: dict[_Name, str] = {}
        # Confirmations still due on this connection, by name: a name is settled when there are none.
        self._unconfirmed: dict[_Name, int] = {}
        self._is_connected = False
        self._gap_due = False
        self._heard_at_s = -math.inf
        self._scope = trio.CancelScope()
        self._connected = trio.CancelScope()
        self._is_closed = False
        self._readable = trio.lowlevel.ParkingLot()
        self._settled = trio.lowlevel.ParkingLot()
        self._wake_sender = trio.Event()

    async def subscribe(self, *channels: str) -> None:
        """Subscribe to channels; they are in effect when it returns, and again after every reconnection.

        Cancelled or failed, the wish stands: when it is granted later, a `Missed` says so. `unsubscribe` takes it
        back.

        Raises:
            ServiceUnavailable: not confirmed within the time-out of a command; Redis is down, most likely. Or, at
                once: Redis refuses one of the channels to this user. The other channels are not affected.
        """
        await self._want("SUBSCRIBE", channels)

    async def psubscribe(self, *patterns: str) -> None:
        """Subscribe to the channels that match glob patterns; otherwise as `subscribe`."""
        await self._want("PSUBSCRIBE", patterns)

    def unsubscribe(self, *channels: str) -> None:
        """Give up channels, without waiting. What has been received already, or is on its way, may still be read."""
        self._give_up(_names("SUBSCRIBE", channels))

    def punsubscribe(self, *patterns: str) -> None:
        """Give up patterns; otherwise as `unsubscribe`."""
        self._give_up(_names("PSUBSCRIBE", patterns))

    async def receive(self) -> PubSubMessage | Missed:
        """Wait for the next item. Cancelled, it takes none.

        Raises:
            ServiceUnavailable: the subscriber is closed and its queue is empty.
        """
        self._receives += 1
        if self._receives % RECEIVES_PER_TURN:
            await trio.lowlevel.checkpoint_if_cancelled()
        else:
            await trio.lowlevel.checkpoint()
        while not self._queue and not self._overflown and not self._overflown_gap:
            if self._is_closed:
                raise ServiceUnavailable("this subscriber is closed")
            await self._readable.park()
        if self._overflown or self._overflown_gap:
            missed = Missed("overflow", None if self._overflown_gap else self._overflown)
            self._overflown, self._overflown_gap = 0, False
            return missed
        item = self._queue.popleft()
        self._queued_bytes -= _bytes_of(item)
        return item

    def __aiter__(self) -> AsyncIterator[PubSubMessage | Missed]:
        return self

    async def __anext__(self) -> PubSubMessage | Missed:
        return await self.receive()

    def statistics(self) -> PubSubStatistics:
        """A snapshot."""
        return PubSubStatistics(
            is_connected=self._is_connected,
            subscriptions=len(self._wanted),
            messages=self._messages,
            dropped=self._dropped,
            reconnections=self._reconnections,
            queued=len(self._queue),
            queued_peak=self._queued_peak,
            queued_bytes=self._queued_bytes,
        )

    def reconnect(self, reason: str) -> None:
        """Leave the connection for a new one."""
        self._connected.cancel(reason=reason)

    def report_gap(self) -> None:
        """Tell the reader that messages may be lost although the connection stands."""
        if self._subscribed & self._wanted:
            self._put(Missed("reconnected"))

    def close(self) -> None:
        """Close at once; a waiting reader gets `ServiceUnavailable`."""
        self._is_closed = True
        self._scope.cancel(reason="the subscriber was closed")
        self._readable.unpark_all()
        self._settled.unpark_all()

    async def run(self) -> None:
        """Keep the connection, for ever, until `close`. For the nursery of the `Redis` that made it."""
        failures = 0
        try:
            with self._scope:
                while True:
                    try:
                        connection = await self._connect()
                    except ServiceUnavailable:
                        failures += 1
                    else:
                        failures = 1
                        await self._serve(connection)
                    await trio.sleep(reconnect_delay_s(failures))
        finally:
            self.close()

    async def _want(self, kind: _Kind, names: Iterable[str]) -> None:
        wished = _names(kind, names)
        self._wanted |= wished
        self._asked -= {name for name in wished if name in self._refused}
        self._wake_sender.set()
        is_answered = False
        try:
            with trio.move_on_after(self._timeout_s):
                await trio.lowlevel.checkpoint()
                while not self._is_closed and not (is_answered := self._has_answered(wished)):
                    await self._settled.park()
        finally:
            self._gap_due = self._gap_due or not is_answered
        if not is_answered:
            raise ServiceUnavailable("the subscription was not confirmed in time; it will be made when Redis is there")
        if refused := min((name for name in wished if name in self._refused), default=None):
            raise ServiceUnavailable(
                f"Redis refuses the subscription to {_text(refused[1])!r}: {self._refused[refused]}"
                " — it will be made when the user has the right"
            )

    def _give_up(self, names: set[_Name]) -> None:
        self._wanted -= names
        for name in names:
            if self._refused.pop(name, None) is not None and name not in self._unconfirmed:
                self._asked.discard(name)
        self._wake_sender.set()

    def _has_answered(self, wished: set[_Name]) -> bool:
        """Whether all of them still wished for are in effect or refused; `unsubscribe` may have taken some back."""
        return all(
            name not in self._unconfirmed
            and (name in self._subscribed or (name in self._refused and name in self._asked))
            for name in wished & self._wanted
        )

    async def _serve(self, connection: Connection) -> None:
        self._is_connected = True
        self._heard_at_s = monotonic()
        # What is wished for and confirmed nowhere yet has missed nothing: `subscribe` still waits for it.
        self._gap_due = self._gap_due or bool(self._subscribed & self._wanted)
        self._reconnections += bool(self._subscribed)
        self._subscribed.clear()
        self._unconfirmed.clear()
        self._awaited.clear()
        self._asked.clear()
        try:
            async with trio.open_nursery() as nursery:
                self._connected = nursery.cancel_scope
                nursery.start_soon(self._send, connection)
                nursery.start_soon(self._receive, connection)
        except* BROKEN:
            pass  # `run` connects again, and the reader gets a `Missed`.
        finally:
            self._is_connected = False
            connection.close()

    async def _send(self, connection: Connection) -> None:
        """Sync the server's subscriptions with the desired ones; ping if the connection is silent."""
        retry_at_s = monotonic() + REFUSAL_RETRY_S
        while True:
            self._wake_sender = trio.Event()
            now_s = monotonic()
            silent_s, was_awaiting = now_s - self._heard_at_s, bool(self._awaited)
            if was_awaiting and silent_s >= self._timeout_s:
                raise ConnectionLost(f"Redis has been silent for {silent_s:.0f} s")
            if now_s >= retry_at_s:
                retry_at_s = now_s + REFUSAL_RETRY_S
                self._asked -= self._refused.keys() - self._unconfirmed.keys()
            commands = self._changes()
            if not self._awaited and silent_s >= self._ping_interval_s:
                commands.append(("PING",))
                self._awaited.append(None)
            if commands and not was_awaiting:
                # The server is not to blame for the time in which nobody asked it.
                self._heard_at_s = now_s
            if commands:
                with trio.move_on_after(self._timeout_s) as patience:
                    await connection.transport.send_all(b"".join([pack_words(args) for args in commands]))
                if patience.cancelled_caught:
                    raise ConnectionLost("Redis takes nothing any more")
            patience_s = self._timeout_s if self._awaited else self._ping_interval_s
            with trio.move_on_after(max(0, min(self._heard_at_s + patience_s - monotonic(), self._ping_interval_s))):
                await self._wake_sender.wait()

    def _changes(self) -> list[tuple[str | bytes, ...]]:
        """The commands that bring the server up to date. Each has one name, so that a refusal hits only that name."""
        commands: list[tuple[str | bytes, ...]] = []
        for names, is_new in ((self._wanted - self._asked, True), (self._asked - self._wanted, False)):
            for kind, name in sorted(names):
                commands.append((kind if is_new else _UNDO[kind], name))
                self._awaited.append(((kind, name), is_new))
                self._unconfirmed[kind, name] = self._unconfirmed.get((kind, name), 0) + 1
        self._asked = set(self._wanted)
        return commands

    async def _receive(self, connection: Connection) -> None:
        while True:
            reply = await connection.receive()
            self._heard_at_s = monotonic()
            kind = reply[0] if isinstance(reply, list) and reply else None
            if kind == b"message":
                if ("SUBSCRIBE", reply[1]) in self._wanted:
                    self._put(PubSubMessage(_text(reply[1]), reply[2]))
            elif kind == b"pmessage":
                if ("PSUBSCRIBE", reply[1]) in self._wanted:
                    self._put(PubSubMessage(_text(reply[2]), reply[3], _text(reply[1])))
            elif isinstance(reply, ServiceUnavailable) and not isinstance(reply, NoPermissionError):
                raise ConnectionLost(str(reply))
            elif self._awaited and (command := self._awaited.popleft()):
                refusal = str(reply).rpartition("NOPERM ")[2] if isinstance(reply, Exception) else None
                self._settle(*command, refusal)

    def _settle(self, key: _Name, is_new: bool, refusal: str | None) -> None:
        """Note the reply to a command. After a refused UNSUBSCRIBE the messages still come, and are ignored."""
        if is_new and refusal is None:
            self._subscribed.add(key)
            self._gap_due = self._refused.pop(key, None) is not None or self._gap_due
        else:
            self._subscribed.discard(key)
        if is_new and refusal is not None and key in self._wanted:
            self._refused[key] = refusal
        due = self._unconfirmed.pop(key, 0) - 1
        if due > 0:
            self._unconfirmed[key] = due
        if self._gap_due and not self._unconfirmed:
            self._gap_due = False
            self._put(Missed("reconnected"))
        self._settled.unpark_all()

    def _put(self, item: PubSubMessage | Missed) -> None:
        self._messages += isinstance(item, PubSubMessage)
        self._queue.append(item)
        self._queued_bytes += _bytes_of(item)
        while len(self._queue) > self._queue_items or self._queued_bytes > self._queue_bytes:
            dropped = self._queue.popleft()
            self._queued_bytes -= _bytes_of(dropped)
            if isinstance(dropped, PubSubMessage):
                self._overflown += 1
                self._dropped += 1
            else:
                self._overflown_gap = True
        self._queued_peak = max(self._queued_peak, len(self._queue))
        self._readable.unpark()


def _names(kind: _Kind, names: Iterable[str]) -> set[_Name]:
    return {(kind, name.encode("utf-8", "surrogateescape")) for name in names}


def _text(name: bytes) -> str:
    return name.decode("utf-8", "surrogateescape")


def _bytes_of(item: PubSubMessage | Missed) -> int:
    return len(item.data) + len(item.channel) if isinstance(item, PubSubMessage) else 0
