"""Gives signs of life from a thread while one call of the state machine blocks the node's loop.

The thread opens connections of its own, because the loop's may be in the middle of a frame. To the peers, of any
release, its messages look like repeated ones. It cannot run while a call into C code holds the interpreter's lock.
"""

import threading
import time
from contextlib import suppress
from dataclasses import replace
from typing import Final

import trio

from quartet_raft.applier import Applier
from quartet_raft.core.codec import encode
from quartet_raft.core.messages import Message
from quartet_raft.network.handshake import Greeting, call, new_nonce
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.transport import BROKEN, TcpTransport, connect
from quartet_raft.network.wire import WireError, framed

BLOCKED_S_MAX: Final = 30.0
"""A call that takes longer counts as hung, and the others elect a new leader."""


class Pulse:
    """One node's thread. `run` first."""

    def __init__(self, applier: Applier, transport: TcpTransport, options: NodeOptions) -> None:
        self._node = applier.node
        self._busy = applier.busy
        self._transport = transport
        self._options = options
        self._beat_s = options.settings.heartbeat_us / 1_000_000
        self._stopped = threading.Event()

    async def run(self) -> None:
        """Watch the loop until cancelled."""
        try:
            await trio.to_thread.run_sync(
                self._watch, thread_name="raft-pulse", abandon_on_cancel=True, limiter=trio.CapacityLimiter(1)
            )
        finally:
            self._stopped.set()

    def _watch(self) -> None:
        while not self._stopped.wait(self._beat_s):
            with self._busy.lock:
                since_s = self._busy.since_s
                is_needed = self._busy.is_stalled and self._is_alive(since_s)
                signs = (
                    [(one, self._transport.route(one.to)) for one in self._node.signs_of_life()] if is_needed else []
                )
            if signs:
                with suppress(OSError):  # Without a free descriptor, the node merely risks an election.
                    trio.run(self._speak, signs, since_s)

    def _is_alive(self, since_s: float) -> bool:
        return self._busy.since_s == since_s and time.monotonic() < since_s + BLOCKED_S_MAX

    async def _speak(self, signs: list[tuple[Message, tuple[str, Greeting] | None]], since_s: float) -> None:
        async with trio.open_nursery() as nursery:
            for sign, route in signs:
                if route is not None:
                    nursery.start_soon(self._repeat, sign, *route)
            while self._is_alive(since_s):  # noqa: ASYNC110 - another thread changes it
                await trio.sleep(self._beat_s / 2)
            nursery.cancel_scope.cancel(reason="the call has ended, or hangs")

    async def _repeat(self, sign: Message, address: str, greeting: Greeting) -> None:
        with suppress(*BROKEN, WireError):
            async with await connect(address, self._options.tls_client) as stream:
                welcome = await call(stream, replace(greeting, nonce=new_nonce()), self._options.secret)
                while welcome.member == sign.to:
                    await stream.send_all(framed(encode(sign)))
                    await trio.sleep(self._beat_s)
