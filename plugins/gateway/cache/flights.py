"""Flights: upstream calls that identical requests share.

A flight runs in the plugin's nursery and writes frames into a log. Each subscriber reads the log from the start, at
its own pace. The flight is cancelled when its last subscriber leaves.

A flight stays within `WINDOW_BYTES` of its fastest reader. An answer above `log_bytes_max` can no longer be cached
or joined. The log then drops the frames that everybody has read, and cuts off readers that lag behind the others by
more than that limit.
"""

from collections.abc import Callable
from typing import Final

import trio

from plugins.gateway.cache.entries import LEFT_OUT, Entry, can_convert
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Reader, Whole
from plugins.gateway.upstream.calls import Call, FramesNow, Meta, Outcome, StreamInterrupted
from plugins.gateway.upstream.pipeline import Pipeline
from plugins.gateway.upstream.storing import storing

WINDOW_BYTES: Final = 64 * 1024


class Flight:
    """One call of an upstream and its log. It is the sink of that call."""

    def __init__(
        self,
        key: bytes,
        call: Call,
        log_bytes_max: int,
        *,
        on_answer: "Callable[[Flight, Outcome], None]",
        on_over: "Callable[[Flight], None]",
    ) -> None:
        self._on_answer = on_answer
        self._on_over = on_over
        self.key = key
        self.call, call.after_bill = call, []
        self.meta: Meta | None = None
        self.entry: Entry | None = None
        self.failure: Exception | None = None
        """Why the answer is missing or incomplete. Anything but an `ApiError` is a bug, which the readers raise."""
        self.is_over = False
        self.is_whole = True
        """Whether the log still has the answer from its beginning."""
        self.body: bytes | None = None
        self.scope = trio.CancelScope()
        self.subscribers: set[Subscriber] = set()
        self._log: list[bytes] = []
        self._dropped_frames = 0
        self._log_bytes = 0
        self._written_bytes = 0
        self._log_bytes_max = log_bytes_max
        self._news = trio.lowlevel.ParkingLot()
        self._room = trio.lowlevel.ParkingLot()

    async def run(self, pipeline: Pipeline) -> None:
        """Carry out the call. `on_answer` is called when the answer is complete, `on_over` last of all, whatever
        happened. Cancelled, it tells its readers that the gateway is stopping.
        """
        try:
            with self.scope:
                try:
                    await pipeline.execute(self.call, storing(self.call, self))
                except StreamInterrupted as interrupted:
                    self.failure = interrupted.failure.error
                except Exception as error:
                    # Raised in the plugin's nursery, it would end all other answers.
                    self.failure = error
        finally:
            if self.failure is None and self.entry is None:
                self.failure = ApiError(503, "shutting_down", "the gateway is stopping", retry_after_s=1.0)
            self.is_over = True
            self._news.unpark_all()
            self._on_over(self)

    def stop(self, error: ApiError) -> None:
        """End the call; its readers get the error."""
        self.failure = error
        self.scope.cancel("it was stopped")

    @property
    def can_be_joined(self) -> bool:
        """Whether one more reader would get all of the answer, as far as is known."""
        return self.is_whole and not (self.scope.cancel_called or self.failure)

    def can_be(self, *, stream: bool) -> bool:
        """Whether a reader can get the answer in this form."""
        return stream == self.call.stream or can_convert(self.call.endpoint, to_stream=stream)

    def join(self) -> "Subscriber":
        """Become a reader of the answer, from its beginning."""
        assert self.is_whole
        subscriber = Subscriber(self)
        self.subscribers.add(subscriber)
        return subscriber

    # As a sink.

    async def begin(self, meta: Meta) -> None:
        self.meta = meta
        self._news.unpark_all()

    async def whole(self, whole: Whole) -> None:
        self.body = whole.body

    async def frames(self, frames: list[bytes]) -> None:
        """See `Sink`. Waits while every reader is more than the window behind."""
        size = sum(map(len, frames))
        self._log += frames
        self._log_bytes += size
        self._written_bytes += size
        self._news.unpark_all()
        if self._log_bytes > self._log_bytes_max:
            self._forget()
        while self._is_far_ahead():
            await self._room.park()

    def frames_now(self, frames: list[bytes]) -> list[bytes]:
        """Log frames and send them to all readers, if each waits at the end of the log. See `FramesNow`."""
        size, end = sum(map(len, frames)), self._dropped_frames + len(self._log)
        if self._log_bytes + size > self._log_bytes_max:
            return frames
        for reader in self.subscribers:
            if reader.frames_now is None or reader.position != end or reader.unsent:
                return frames
        self._log += frames
        self._log_bytes += size
        self._written_bytes += size
        for reader in self.subscribers:
            assert reader.frames_now is not None
            reader.position += len(frames)
            reader.read_bytes += size
            if unsent := reader.frames_now(frames):
                reader.unsent = unsent
                reader.read_bytes -= sum(map(len, unsent))
                self._news.unpark_all()
        return []

    async def end(self, reader: Reader | None, outcome: Outcome) -> None:
        target = outcome.meta.target
        self.entry = Entry(
            self.call.endpoint,
            target.provider.name,
            target.model,
            outcome.usage,
            outcome.cost_nano_usd,
            frames=None if reader is None else self._log,
            body=self.body,
            usage_frame=reader.usage_frame if reader is not None else b"",
            trailer=reader.trailer if reader is not None else b"",
            left_out=dict(outcome.meta.headers).get(LEFT_OUT, b"").decode("ascii", "replace"),
        )
        # The end of the upstream's connection is still to come, and no reader needs to wait for it.
        self.is_over = True
        self._news.unpark_all()
        self._on_answer(self, outcome)

    # As seen by its subscribers.

    def leave(self, subscriber: "Subscriber") -> None:
        """A reader is gone; with the last one the call ends."""
        self.subscribers.discard(subscriber)
        if not self.subscribers and not self.is_over:
            self.scope.cancel("the last reader has left")
        self._room.unpark_all()

    async def news(self) -> None:
        """Wait until something has happened."""
        await self._news.park()

    def read_from(self, position: int) -> list[bytes]:
        """The frames from this one on, by their number in the whole answer."""
        return self._log[position - self._dropped_frames :]

    def has_fallen_out(self, position: int) -> bool:
        """Whether the frame at this position is no longer there."""
        return position < self._dropped_frames

    def made_room(self) -> None:
        """A reader has read on."""
        self._room.unpark_all()

    def _is_far_ahead(self) -> bool:
        return bool(self.subscribers) and all(
            self._written_bytes - reader.read_bytes > WINDOW_BYTES for reader in self.subscribers
        )

    def _forget(self) -> None:
        """Too long to keep: drop what all have read, and cut those who are too far behind others."""
        self.is_whole = False
        fastest = max((reader.position for reader in self.subscribers), default=0)
        behind = [
            reader
            for reader in self.subscribers
            if reader.position < fastest and self._written_bytes - reader.read_bytes > self._log_bytes_max
        ]
        for reader in behind:
            reader.is_cut = True
        slowest = min((reader.position for reader in self.subscribers if not reader.is_cut), default=fastest)
        count = slowest - self._dropped_frames
        if count > 0:
            self._log_bytes -= sum(map(len, self._log[:count]))
            self._log = self._log[count:]
            self._dropped_frames = slowest


class Subscriber:
    """One reader of a flight."""

    def __init__(self, flight: Flight) -> None:
        self.flight = flight
        self.position = 0
        self.read_bytes = 0
        self.is_cut = False
        self.frames_now: FramesNow | None = None
        """Set while the reader waits for frames, which the flight may then send for it."""
        self.unsent: list[bytes] = []
        """The frames that `frames_now` has left for the reader's own task."""

    async def wait_begun(self) -> None:
        """Wait until a target starts to respond or it is clear that none will."""
        flight = self.flight
        while flight.meta is None and not flight.is_over:
            await flight.news()

    async def wait_over(self) -> None:
        """Wait for the end of the answer. The frames count as read, or the flight would wait for this reader."""
        while frames := await self.next_frames():
            self.sent(sum(map(len, frames)))

    async def next_frames(self, frames_now: FramesNow | None = None) -> list[bytes]:
        """The frames since the last call, waiting for some; [] once the answer is over, well or not.

        Frames that `frames_now` takes during the wait are left out, and count as sent.
        """
        flight = self.flight
        while True:
            if self.unsent:
                frames, self.unsent = self.unsent, []
                return frames
            if self.is_cut or flight.has_fallen_out(self.position):
                self.is_cut = True
                return []
            frames = flight.read_from(self.position)
            if frames or flight.is_over:
                self.position += len(frames)
                return frames
            self.frames_now = frames_now
            try:
                await flight.news()
            finally:
                self.frames_now = None

    def sent(self, size: int) -> None:
        """Record that the client has consumed `size` bytes."""
        self.read_bytes += size
        self.flight.made_room()

    def leave(self) -> None:
        """Read no more."""
        self.flight.leave(self)
