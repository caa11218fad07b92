"""Accepts TCP connections from peers and from pipelining clients."""

import ssl
from collections.abc import Callable
from typing import Final, Protocol

import trio

from quartet_raft.core.codec import Malformed, decode_message
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Reason
from quartet_raft.core.messages import AppendEntries, AppendResponse, InstallSnapshot, Message, RequestVote
from quartet_raft.network.handshake import (
    Greeting,
    Welcome,
    challenge_caller,
    decode_record,
    encode_record,
    next_payload,
)
from quartet_raft.network.tls import Answerer
from quartet_raft.network.transport import TcpTransport, receive_some
from quartet_raft.network.wire import Frames, Told, WireError, decode_request, frame_answers
from quartet_raft.requests import Outcome
from quartet_raft.runner import NodeRunner, NodeStopped

PEER_READ_BYTES: Final = 96 * 1024
"""A chunk of a snapshot fits. From 128 KiB on, the C library may map new memory for each read."""
READ_BYTES: Final = PEER_READ_BYTES
HELLO_TIMEOUT_S: Final = 5.0
UNANSWERED_MAX: Final = 16_384
"""Commands of one client without an answer; then it is read no more until some are answered."""
SEND_TIMEOUT_S: Final = 10.0
COMPLAINT_PAUSE_S: Final = 60.0
COMPLAINTS_MAX: Final = 100


def _shows_a_leader(message: Message) -> bool:
    """Whether a message is from or to its term's leader. A rejection may answer the leader of an earlier term."""
    return message.success if type(message) is AppendResponse else type(message) in (AppendEntries, InstallSnapshot)


class Host(Protocol):
    """The node that a server answers for. `runner` is None until it runs."""

    runner: NodeRunner | None
    transport: TcpTransport | None

    def answer_to(self, greeting: Greeting) -> Welcome:
        """Take note of a caller, and say whether it is welcome."""
        ...

    async def meet(self, greeting: Greeting) -> None:
        """Write down that a peer was met, before it can count on this node."""
        ...

    def note_leader(self, message: Message, greeting: Greeting) -> None:
        """Take note of a term's first message from or to a leader. Raises WireError when the term had another."""
        ...


class Server:
    """Serves connections for one node."""

    def __init__(self, host: Host, log: Callable[[str], None], *, secret: bytes, tls: ssl.SSLContext | None) -> None:
        self._host = host
        self._log = log
        self._secret = secret
        self._answerer = None if tls is None else Answerer(tls, log)
        self._complaints: dict[str, float] = {}
        self._connections: dict[trio.CancelScope, int] = {}
        """Each with the member that calls as a peer, or 0."""

    async def serve(self, stream: trio.abc.Stream) -> None:
        """Serve one connection to its end. Whatever it sends, nothing else is hurt."""
        with trio.CancelScope() as scope:
            self._connections[scope] = 0
            try:
                await self._serve(stream, scope)
            finally:
                del self._connections[scope]

    def disconnect(self, member: int) -> None:
        """End a peer's connections. It then greets again, and the answer tells it of its removal."""
        for scope, caller in self._connections.items():
            if caller == member:
                scope.cancel(reason="the caller is no longer a member")

    def disconnect_all(self) -> None:
        """End all connections, so that each caller must identify itself again."""
        for scope in self._connections:
            scope.cancel(reason="all callers must identify themselves again")

    async def _serve(self, stream: trio.abc.Stream, scope: trio.CancelScope) -> None:
        frames = Frames()
        try:
            with trio.fail_after(HELLO_TIMEOUT_S):
                if self._answerer is not None:
                    stream = await self._answerer.shake_hands(stream)
                payloads = await next_payload(stream, frames)
                greeting = await self._greeted(stream, frames, payloads.pop(0))
            runner = self._host.runner
            if greeting.kind == "peer" and runner is not None:
                self._connections[scope] = greeting.member
                await self._serve_peer(runner, stream, frames, greeting, payloads)
            elif greeting.kind == "client" and runner is not None:
                await _ClientConnection(runner, stream, self._host.transport).serve(frames, payloads)
        except* (WireError, Malformed) as errors:
            self._complain(str(errors.exceptions[0]))
        except* trio.BrokenResourceError, trio.ClosedResourceError, trio.EndOfChannel, trio.TooSlowError:
            pass

    async def _greeted(self, stream: trio.abc.Stream, frames: Frames, payload: bytes) -> Greeting:
        """Find out who calls: what for, and as which member. Raises WireError for those who are not welcome."""
        greeting = decode_record(payload, Greeting)
        await challenge_caller(stream, frames, greeting, self._secret)
        welcome = self._host.answer_to(greeting)
        if greeting.kind == "peer" and not welcome.refused:
            await self._host.meet(greeting)
        await stream.send_all(encode_record(welcome))
        if welcome.is_starting:
            raise trio.EndOfChannel(welcome.refused)
        if welcome.refused:
            raise WireError(f"node {number_of(greeting.member)} at {greeting.address}: {welcome.refused}")
        return greeting

    async def _serve_peer(
        self, runner: NodeRunner, stream: trio.abc.Stream, frames: Frames, greeting: Greeting, payloads: list[bytes]
    ) -> None:
        sender = greeting.member
        noted_term = 0
        while True:
            messages = [decode_message(payload) for payload in payloads]
            for message in messages:
                if message.sender != sender:
                    raise WireError(f"node {sender} speaks for node {message.sender}")
                if message.term != noted_term and _shows_a_leader(message):
                    noted_term = message.term
                    self._host.note_leader(message, greeting)
                if type(message) is RequestVote and self._host.answer_to(greeting).is_removed:
                    # Nobody sends a removed member the entry that says so. It is told when it connects again.
                    raise trio.EndOfChannel(f"node {sender} is no longer a member")
            runner.receive_now(messages)
            if not (data := await receive_some(stream, PEER_READ_BYTES)):
                return
            payloads = frames.feed(data)

    def _complain(self, text: str) -> None:
        """Log a message, rate-limiting duplicates because rejected callers retry immediately."""
        now = trio.current_time()
        if now >= self._complaints.get(text, 0.0):
            if len(self._complaints) > COMPLAINTS_MAX:
                self._complaints.clear()
            self._complaints[text] = now + COMPLAINT_PAUSE_S
            self._log(f"closed a connection: {text}")


class _ClientConnection:
    """One client. Answers gather while the writer is busy, and leave together."""

    def __init__(self, runner: NodeRunner, stream: trio.abc.Stream, transport: TcpTransport | None) -> None:
        self._runner = runner
        self._transport = transport
        self._stream = stream
        self._answers: list[Told] = []
        self._wake = trio.Event()
        self._room = trio.Event()
        self._unanswered = 0
        self._is_over = False

    async def serve(self, frames: Frames, payloads: list[bytes]) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._write)
            try:
                while True:
                    for payload in payloads:
                        self._take(payload)
                    while self._unanswered > UNANSWERED_MAX:
                        self._room = trio.Event()
                        await self._room.wait()
                    data = await receive_some(self._stream, READ_BYTES)
                    if not data:
                        return
                    payloads = frames.feed(data)
            finally:
                self._is_over = True
                nursery.cancel_scope.cancel(reason="the client left")

    def _take(self, payload: bytes) -> None:
        request = decode_request(payload)
        runner = self._runner
        if runner.is_withdrawn:
            raise trio.EndOfChannel("this node's state differs from the majority's")
        if request and isinstance(request[0], int):
            tag, key = request
            self._unanswered += 1
            try:
                runner.read_into(key, self.finish, tag)
            except NodeStopped:
                self.finish(tag, Outcome.REFUSED, 0, "no-leader", 0)
            return
        self._unanswered += len(request)
        runner.submit_all(request, self.finish)

    def finish(self, tag: int, outcome: Outcome, index: int, value: bytes | Reason, leader: int) -> None:
        """A request has its answer (`requests.Sink`)."""
        if self._is_over:
            return
        data = value.encode() if isinstance(value, str) else value
        if not self._answers:
            self._wake.set()
        # `tuple.__new__` skips the Python function that `Told(…)` calls.
        self._answers.append(tuple.__new__(Told, (tag, outcome, index, leader and number_of(leader), data)))

    async def _write(self) -> None:
        while True:
            if not self._answers:
                self._wake = trio.Event()
                await self._wake.wait()
            answers, self._answers = self._answers, []
            self._unanswered -= len(answers)
            if self._unanswered <= UNANSWERED_MAX:
                self._room.set()
            if self._transport is not None:
                # A follower that forwarded a command may wait until it has applied the command itself.
                self._transport.send_notices()
            for frame in frame_answers(answers):
                with trio.fail_after(SEND_TIMEOUT_S):
                    await self._stream.send_all(frame)
