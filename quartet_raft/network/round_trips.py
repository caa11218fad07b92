"""Measures the time for a message to each peer and back. Raft's own answers cannot tell it, as they wait for a disk."""

from contextlib import suppress
from typing import Final

import trio

from host.api import Durations
from quartet_raft.network.handshake import Greeting, call, new_nonce
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.transport import BROKEN, TcpTransport, connect
from quartet_raft.network.wire import WireError

PAUSE_S: Final = 5.0
_TIMEOUT_S: Final = 10.0
_HANDSHAKE_ROUND_TRIPS: Final = 2
_WEIGHT: Final = 1 / 8
"""The share of a new measurement in the smoothed time, as in TCP and in etcd."""
_BOUNDS_S: Final = tuple(0.0001 * 2**power for power in range(16))
"""From 0.1 ms to 3 s, as in etcd."""


class RoundTrips:
    """Times the handshake of a probe. `run` first."""

    def __init__(self, transport: TcpTransport, options: NodeOptions) -> None:
        self._transport = transport
        self._options = options
        self._smoothed_s: dict[int, float] = {}
        self.durations: dict[int, Durations] = {}
        """By node number, the smoothed time after each measurement."""

    async def run(self) -> None:
        """Measure until cancelled."""
        while True:
            await trio.sleep(PAUSE_S)
            async with trio.open_nursery() as nursery:
                for number in self._transport.numbers:
                    nursery.start_soon(self._measure, number)

    async def _measure(self, number: int) -> None:
        if (route := self._transport.route(number)) is None:
            return
        address, _ = route
        greeting = Greeting(kind="probe", to=number, nonce=new_nonce(), member=self._options.id)
        with suppress(*BROKEN, WireError), trio.fail_after(_TIMEOUT_S):
            async with await connect(address, self._options.tls_client) as stream:
                began_s = trio.current_time()
                await call(stream, greeting, self._options.secret)
                self._note(number, (trio.current_time() - began_s) / _HANDSHAKE_ROUND_TRIPS)

    def _note(self, number: int, took_s: float) -> None:
        before_s = self._smoothed_s.get(number, took_s)
        self._smoothed_s[number] = before_s + _WEIGHT * (took_s - before_s)
        self.durations.setdefault(number, Durations(_BOUNDS_S)).add(self._smoothed_s[number])
