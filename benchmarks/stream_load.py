"""Clients that keep a number of token streams going, each on a new connection, and time what arrives."""

import gc
import math
import re
import select
import socket
import time
from bisect import bisect
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from statistics import median
from typing import Final

from benchmarks.http_load import LoadError, connect
from benchmarks.stream_shapes import CHUNKS, INTERVAL_S

STARTS_PER_S: Final = 300
"""The rate at which the first streams begin."""
SETTLE_S: Final = 0.7
_BURST_S: Final = 0.001
_LENGTH_S: Final = CHUNKS * INTERVAL_S
_STAMP: Final = re.compile(rb"~(\d+)~")
_END: Final = re.compile(rb"data: \[DONE]|event: message_stop|event: response.completed")


@dataclass(slots=True)
class Stream:
    """One answer. It is examined only after the load, so that the clients take little processor time."""

    sock: socket.socket
    began_s: float
    chunks: int
    reads: list[tuple[float, bytes]] = field(default_factory=list)
    has_ended: bool = False

    def arrivals(self) -> dict[float, float]:
        """The time at which each delta arrived, by the time at which it was sent."""
        found: dict[float, float] = {}
        rest = b""
        for at_s, data in self.reads:
            for sent_us in _STAMP.findall(rest + data):
                # The last events of a response repeat its text.
                found.setdefault(int(sent_us) / 1e6, at_s)
            rest = data[-24:]
        return found

    def is_broken(self) -> bool:
        """Whether it has ended without all its deltas or without its last event."""
        whole = b"".join(data for _, data in self.reads)
        # A relay may begin a new HTTP chunk inside a stamp.
        body = b"".join(whole.partition(b"\r\n\r\n")[2].split(b"\r\n")[1::2])
        return self.has_ended and not (len(set(_STAMP.findall(body))) == self.chunks and _END.search(body))


class Clients:
    """Streams begin on a fixed schedule, however late the relay is. So a slow relay cannot lighten its own load."""

    def __init__(
        self, port: int, request: Callable[[int], bytes], count: int, seconds: float, starts_per_s: int = STARTS_PER_S
    ) -> None:
        self._port, self._request = port, request
        self._epoll = select.epoll()
        self._open: dict[int, Stream] = {}
        self.streams: list[Stream] = []
        now_s, ramp_s, gap_s = time.monotonic(), count / starts_per_s, _LENGTH_S / count
        self.steady_s = now_s + ramp_s + SETTLE_S
        # The first streams are shorter, so that one of them ends whenever a whole one begins.
        first = [(at / starts_per_s, ramp_s + (at + 1) * gap_s) for at in range(count)]
        self._starts = deque((now_s + at_s, min(CHUNKS, round((end_s - at_s) / INTERVAL_S))) for at_s, end_s in first)
        later = range(1, math.ceil((SETTLE_S + seconds) / gap_s) + 1)
        self._starts += ((now_s + ramp_s + at * gap_s, CHUNKS) for at in later)

    def run_until(self, end_s: float) -> None:
        """Begin the streams that are due, and read all of them."""
        while (now_s := time.monotonic()) < end_s:
            while self._starts and self._starts[0][0] <= now_s:
                self._begin(self._starts.popleft()[1])
            next_s = min(end_s, self._starts[0][0]) if self._starts else end_s
            for number, _ in self._epoll.poll(next_s - now_s):
                stream = self._open[number]
                data = stream.sock.recv(65536)
                stream.reads.append((time.monotonic(), data))
                if not data or data.endswith(b"0\r\n\r\n"):
                    stream.has_ended = True
                    self._open.pop(number).sock.close()

    def close(self) -> None:
        """Leave the streams that still run."""
        self._epoll.close()
        for stream in self._open.values():
            stream.sock.close()

    def _begin(self, chunks: int) -> None:
        request, began_s = self._request(chunks), time.monotonic()
        stream = Stream(connect(self._port), began_s, chunks)
        stream.sock.setblocking(True)
        stream.sock.sendall(request)
        self._epoll.register(stream.sock, select.EPOLLIN)
        self._open[stream.sock.fileno()] = stream
        self.streams.append(stream)


def _burst(sent: list[float]) -> float:
    """How many chunks the provider sent in the millisecond around a chunk, as the median. The times are sorted."""
    counts = [bisect(sent, at_s + _BURST_S / 2) - bisect(sent, at_s - _BURST_S / 2) for at_s in sent]
    return median(counts or [0])


def steady_streams(
    port: int,
    request: Callable[[int], bytes],
    count: int,
    seconds: float,
    cpu_seconds: Callable[[], float],
    starts_per_s: int = STARTS_PER_S,
) -> dict[str, float]:
    """The figures of `count` streams in a steady state. `request` asks for so many deltas. Raises `LoadError`."""
    clients = Clients(port, request, count, seconds, starts_per_s)
    gc.disable()
    try:
        clients.run_until(clients.steady_s)
        before_s, began_s = cpu_seconds(), time.monotonic()
        clients.run_until(began_s + seconds)
        ended_s, spent_s = time.monotonic(), cpu_seconds() - before_s
    finally:
        gc.enable()
        clients.close()
    delays, firsts = [], []
    sent: list[float] = []
    for stream in clients.streams:
        if stream.reads and not stream.reads[0][1].startswith(b"HTTP/1.1 200"):
            raise LoadError(f"a stream was refused: {stream.reads[0][1][:600]!r}")
        arrivals = stream.arrivals()
        delays += [at_s - sent_s for sent_s, at_s in arrivals.items() if at_s >= began_s]
        sent += (sent_s for sent_s in arrivals if sent_s >= began_s)
        if stream.began_s >= began_s:
            # A stream that has no token yet has waited at least until the end.
            firsts.append(min(arrivals.values(), default=ended_s) - stream.began_s)
    if not delays:
        raise LoadError("no chunk arrived")
    delays.sort()
    return {
        "chunk_cpu_us": spent_s / len(delays) * 1e6,
        "core_share": spent_s / (ended_s - began_s),
        "delay_p50_ms": median(delays) * 1e3,
        "delay_p99_ms": delays[int(len(delays) * 0.99)] * 1e3,
        "burst": _burst(sorted(sent)),
        "broken": sum(stream.is_broken() for stream in clients.streams),
    } | ({"first_token_ms": median(firsts) * 1e3} if firsts else {})
