"""Sends messages to peers over TCP, with one connection and one writer per peer. Reconnects without limit.

A peer that takes nothing fills its buffer; what comes then is lost, which Raft mends, and the core is told.

A notice is a message that only tells a follower of a new commit index. After one has left, further ones wait for up to
`NOTICE_PAUSE_S`, because the next entries usually bring the same news first.
"""

import os
import random
import ssl
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

import trio

from host.api import backoff_s
from quartet_raft.core.codec import encode
from quartet_raft.core.configuration import number_of
from quartet_raft.core.messages import AppendEntries, InstallSnapshot, Message
from quartet_raft.network.directory import parse_address
from quartet_raft.network.handshake import Greeting, Refused, Welcome, call
from quartet_raft.network.tls import TlsFailed, shake_hands
from quartet_raft.network.wire import WireError, framed

BUFFER_BYTES_MAX: Final = 16 * 1024 * 1024
CONNECT_TIMEOUT_S: Final = 2.0
SEND_TIMEOUT_S: Final = 5.0
SEND_BYTES: Final = 256 * 1024
"""Reconnect to a peer that does not accept this many bytes in that time."""
CHUNK_PAUSE_S: Final = 1.0
"""The core repeats a snapshot's chunk with each heartbeat. The copies would fill a slow link, so they are this rare."""
PAUSE_S: Final = (0.02, 0.5)
"""The first and the longest pause between two attempts; each is drawn from half to all of it."""
NOTICE_PAUSE_S: Final = 0.01
BROKEN: Final = (OSError, trio.BrokenResourceError, trio.ClosedResourceError, trio.EndOfChannel, trio.TooSlowError)


@dataclass(slots=True, eq=False)
class _Peer:
    address: str
    parts: list[bytes] = field(default_factory=list)
    size: int = 0
    last: tuple[int, int, int] = (0, 0, 0)
    """The term, round and commit index of the last `AppendEntries`."""
    chunk: tuple[int, int, int] = (0, 0, 0)
    chunk_at_s: float = 0.0
    notice: AppendEntries | None = None
    wake: trio.Event = field(default_factory=trio.Event)
    idle: trio.SocketStream | None = None
    """The connection while its writer has nothing to send, unless it uses TLS."""
    is_connected: bool = False
    member: int = 0
    """The member that last responded at this address; 0 if none."""
    greeting: Greeting | None = None
    complaint: str = ""
    scope: trio.CancelScope = field(default_factory=trio.CancelScope)

    def add(self, message: Message) -> None:
        payload = encode(message)
        self.parts.append(framed(payload))
        self.size += len(payload)

    def add_notice(self) -> None:
        if self.notice is not None:
            self.add(self.notice)
            self.notice = None


async def connect(address: str, tls: ssl.SSLContext | None) -> trio.abc.Stream:
    """Connect to a node, using TLS if a context is given. Raises one of the errors in `BROKEN`."""
    where = parse_address(address)
    with trio.fail_after(CONNECT_TIMEOUT_S):
        stream: trio.abc.Stream = await trio.open_tcp_stream(*where)
        if tls is not None:
            try:
                return await shake_hands(stream, tls, where.host)
            except BaseException:
                await trio.aclose_forcefully(stream)
                raise
    return stream


class TcpTransport:
    """Sends for one node. `run` first; `keep` and `drop` say to whom there are connections."""

    def __init__(
        self,
        greeting: Callable[[int], Greeting],
        unreachable: Callable[[int], None],
        log: Callable[[str], None],
        *,
        secret: bytes = b"",
        tls: ssl.SSLContext | None = None,
        welcomed: Callable[[int, Welcome], None] = lambda number, welcome: None,
        removed: Callable[[str], None] = lambda reason: None,
    ) -> None:
        """`greeting` builds the greeting for a node number; `removed` is called when peers drop this node."""
        self._greeting = greeting
        self._unreachable = unreachable
        self._log = log
        self._secret = secret
        self._tls = tls
        self._welcomed = welcomed
        self._removed = removed
        self._peers: dict[int, _Peer] = {}
        self._nursery: trio.Nursery | None = None
        self._noticed = trio.Event()
        self._holds_notices = False
        self.lost = 0
        """Messages that did not leave."""
        self.lost_to: Counter[int] = Counter()
        """The same, by node number."""
        self.unknown_at_s: dict[int, float] = {}
        """By node number, when a message was last dropped because no connection to that node is kept."""

    def send(self, message: Message) -> None:
        """Queue a message without blocking. Drop it if the queue is full or the peer is unknown."""
        peer = self._peers.get(number_of(message.to))
        if peer is None or not peer.is_connected or peer.member != message.to:
            if peer is None:
                self.unknown_at_s[number_of(message.to)] = trio.current_time()
            self._count_lost(message)
            return
        if peer.size > BUFFER_BYTES_MAX:
            self._count_lost(message)
            self._unreachable(message.to)
            return
        if type(message) is AppendEntries:
            term, round_, commit = peer.last
            peer.last = (message.term, message.round, message.commit)
            if message.commit >= commit:
                peer.notice = None
            # A sign of life has the round 0, and must not wait.
            if not message.entries and message.commit > commit and 0 < message.round == round_ and message.term == term:
                self._noticed.set()
                if self._holds_notices:
                    peer.notice = message
                    return
        elif type(message) is InstallSnapshot:
            chunk, now_s = (message.term, message.index, message.offset), trio.current_time()
            if chunk == peer.chunk and now_s < peer.chunk_at_s + CHUNK_PAUSE_S:
                return
            peer.chunk, peer.chunk_at_s = chunk, now_s
        peer.add_notice()
        peer.add(message)

    def _count_lost(self, message: Message) -> None:
        self.lost += 1
        self.lost_to[number_of(message.to)] += 1

    def send_notices(self) -> None:
        """Send the notices that wait, because a follower needs the commit index now."""
        for peer in self._peers.values():
            peer.add_notice()
        self.flush()

    def flush(self) -> None:
        """Send what the sockets take at once, and leave the rest to the writers."""
        for peer in self._peers.values():
            if not peer.parts:
                continue
            if peer.idle is not None:
                data = b"".join(peer.parts)
                try:
                    # Trio has no send that does not wait. The writer finds any error again.
                    rest = data[os.write(peer.idle.socket.fileno(), data) :]
                except OSError:
                    rest = data
                peer.parts, peer.size = [rest] if rest else [], len(rest)
            if peer.parts:
                peer.idle = None
                peer.wake.set()

    def connected(self) -> dict[int, bool]:
        """Which numbers can be reached."""
        return {number: peer.is_connected for number, peer in self._peers.items()}

    def refusals(self) -> dict[int, str]:
        """By number, why a peer refused this node, or this node the peer, since they were last connected."""
        return {number: peer.complaint for number, peer in self._peers.items() if peer.complaint}

    def member_at(self, number: int) -> int:
        """The member currently responding under this node number; 0 if none."""
        peer = self._peers.get(number)
        return peer.member if peer is not None and peer.is_connected else 0

    def route(self, member: int) -> tuple[str, Greeting] | None:
        """The address and the greeting for a second connection to a member; None unless there is a first one."""
        peer = self._peers.get(number_of(member))
        return (peer.address, peer.greeting) if peer and peer.greeting and peer.is_connected else None

    def keep(self, number: int, address: str) -> None:
        """Keep a connection to this node from now on, at this address."""
        assert self._nursery is not None, "the transport does not run"
        known = self._peers.get(number)
        if known is not None:
            if known.address == address:
                return
            known.scope.cancel(reason="the node has another address")
        peer = self._peers[number] = _Peer(address)
        self._nursery.start_soon(self._keep, number, peer)

    def drop(self, number: int) -> None:
        """Keep no connection to this node any more."""
        peer = self._peers.pop(number, None)
        if peer is not None:
            peer.scope.cancel(reason="the node is no longer a member")

    @property
    def numbers(self) -> tuple[int, ...]:
        """To whom there are connections, or attempts."""
        return tuple(self._peers)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Keep the connections until cancelled."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            task_status.started()
            while True:
                if not self._noticed.is_set():  # Even a set event would cost a turn of the loop.
                    await self._noticed.wait()
                self._noticed, self._holds_notices = trio.Event(), True
                await trio.sleep(NOTICE_PAUSE_S)
                self._holds_notices = False
                self.send_notices()

    async def _keep(self, number: int, peer: _Peer) -> None:
        attempt = 1
        with peer.scope:
            while True:
                if await self._connect_once(number, peer):
                    attempt = 1
                    self._unreachable(peer.member)
                await trio.sleep(backoff_s(attempt, random.random(), first_s=PAUSE_S[0], max_s=PAUSE_S[1]))
                attempt += 1

    async def _connect_once(self, number: int, peer: _Peer) -> bool:
        """Connect, and send until the connection ends. Says whether there was one."""
        try:
            stream = await connect(peer.address, self._tls)
        except TlsFailed as error:
            self._complain(number, peer, error)
            return False
        except BROKEN:
            return False
        try:
            with trio.fail_after(CONNECT_TIMEOUT_S):
                await self._greet(stream, number, peer)
            peer.complaint = ""
            await self._write(stream, peer)
        except (WireError, TlsFailed) as error:
            self._complain(number, peer, error)
            return False
        except BROKEN:
            return False
        finally:
            # Whatever waits may begin in the middle of a frame, and was meant for a state of the peer that may be gone.
            peer.is_connected, peer.parts, peer.size, peer.notice = False, [], 0, None
            await trio.aclose_forcefully(stream)
        return True

    async def _greet(self, stream: trio.abc.Stream, number: int, peer: _Peer) -> None:
        greeting = peer.greeting = self._greeting(number)
        welcome = await call(stream, greeting, self._secret)
        peer.member = welcome.member
        self._welcomed(number, welcome)
        peer.is_connected = True

    def _complain(self, number: int, peer: _Peer, error: WireError | TlsFailed) -> None:
        """Say once, until it changes, why a node is not talked to."""
        if isinstance(error, Refused) and error.welcome.is_removed:
            self._removed(str(error))
        is_starting = isinstance(error, Refused) and error.welcome.is_starting
        if str(error) != peer.complaint and not is_starting:
            peer.complaint = str(error)
            self._log(f"node {number} at {peer.address}: {error}")

    async def _write(self, stream: trio.abc.Stream, peer: _Peer) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(_until_closed, stream, nursery.cancel_scope)
            try:
                while True:
                    if not peer.parts:
                        peer.wake = trio.Event()
                        peer.idle = stream if isinstance(stream, trio.SocketStream) else None
                        try:
                            await peer.wake.wait()
                        finally:
                            peer.idle = None
                    data = b"".join(peer.parts)
                    peer.parts, peer.size = [], 0
                    for at in range(0, len(data), SEND_BYTES):
                        with trio.fail_after(SEND_TIMEOUT_S):
                            await stream.send_all(data[at : at + SEND_BYTES])
            except BROKEN:
                nursery.cancel_scope.cancel(reason="the connection broke")


async def receive_some(stream: trio.abc.Stream, bytes_max: int) -> bytes:
    """As `stream.receive_some`, but cheaper for a socket that is usually empty: Trio first tries a read that fails."""
    if type(stream) is not trio.SocketStream:
        return bytes(await stream.receive_some(bytes_max))
    while (descriptor := stream.socket.fileno()) >= 0:
        await trio.lowlevel.wait_readable(descriptor)
        try:
            return os.read(stream.socket.fileno(), bytes_max)
        except BlockingIOError:
            continue
        except OSError as error:
            raise trio.BrokenResourceError(str(error)) from error
    raise trio.ClosedResourceError("the connection is closed")


async def _until_closed(stream: trio.abc.Stream, scope: trio.CancelScope) -> None:
    """A peer sends nothing back on this connection; its end is the end of the connection."""
    try:
        while await stream.receive_some(1024):
            pass
    except BROKEN:
        pass
    scope.cancel(reason="the peer closed the connection")
