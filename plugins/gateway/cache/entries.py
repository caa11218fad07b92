"""Cache entries: complete answers that can be served whole or as a stream."""

from collections.abc import Callable
from dataclasses import dataclass, field
from io import BytesIO
from typing import Final

from pydantic_core import from_json, to_json

from plugins.gateway.core.chat_forms import frames_of_whole, whole_of_frames, with_null_usage
from plugins.gateway.core.sse import DONE
from plugins.gateway.core.usage import Usage

_CONVERTIBLE: Final = ("chat", "completions")
LEFT_OUT: Final = b"x-quartet-left-out"
ENTRY_OVERHEAD_BYTES: Final = 1024
"""Python's approximate memory overhead per entry."""


def can_convert(endpoint: str, *, to_stream: bool) -> bool:
    """Whether an answer can be given this form, if it came in the other."""
    return endpoint in _CONVERTIBLE or (endpoint == "responses" and not to_stream)


@dataclass(slots=True)
class Entry:
    """One answer. It was given either as `frames` of a stream, or as a `body`; the other form is made when asked for.

    `frames` hold neither the frame of the usage nor the trailer.
    """

    endpoint: str
    provider: str
    model: str
    usage: Usage
    cost_nano_usd: int
    frames: list[bytes] | None = None
    body: bytes | None = None
    usage_frame: bytes = b""
    trailer: bytes = b""
    headers: tuple[tuple[bytes, bytes], ...] = ()
    """The headers sent with a cache hit, set on the first hit."""
    _streams: dict[bool, bytes] = field(default_factory=dict)
    on_growth: Callable[[int], None] = field(default=lambda _: None, compare=False)
    """Gets the number of bytes of each form that is built and kept."""
    left_out: str = ""
    """The parameters that the provider did not get, as the first answer's header named them."""

    @property
    def size_bytes(self) -> int:
        """The entry's size in the cache, including all representations built so far."""
        size = sum(map(len, self.frames or ())) + len(self.body or b"") + len(self.usage_frame) + len(self.left_out)
        return size + sum(map(len, self._streams.values())) + ENTRY_OVERHEAD_BYTES

    def can_be(self, *, stream: bool) -> bool:
        """Whether the answer can be served in this form."""
        has_form = (self.frames if stream else self.body) is not None
        return has_form or can_convert(self.endpoint, to_stream=stream)

    def as_body(self) -> bytes:
        """The whole answer."""
        if self.body is None:
            assert self.frames is not None
            if self.endpoint == "responses":
                last = self.frames[-1].partition(b"data: ")[2]
                self.body = to_json(from_json(last)["response"])
            else:
                self.body = whole_of_frames(self.frames, self.usage, self.usage_frame)
            self.on_growth(len(self.body))
        return self.body

    def as_stream(self, *, include_usage: bool) -> bytes:
        """The entry as a complete stream, with its original chunks."""
        made = self._streams.get(include_usage)
        if made is None:
            made = b"".join(self.stream_parts(include_usage=include_usage))
            if len(self._streams) < 1 or len(made) < ENTRY_OVERHEAD_BYTES:
                self._streams[include_usage] = made
                self.on_growth(len(made))
        return made

    def stream_parts(self, *, include_usage: bool) -> list[bytes]:
        """The entry's stream as a list of frames."""
        if self.frames is None:
            assert self.body is not None
            self.frames, self.usage_frame = frames_of_whole(self.body)
            self.trailer = DONE
            self.on_growth(sum(map(len, self.frames)) + len(self.usage_frame))
        if include_usage and self.endpoint in _CONVERTIBLE:
            return [*map(with_null_usage, self.frames), self.usage_frame, self.trailer]
        return [*self.frames, self.trailer]

    def pack(self) -> bytes:
        """Serialize the entry for another host."""
        head = {
            "surface": self.endpoint,
            "provider": self.provider,
            "model": self.model,
            "usage": [self.usage.input_tokens, self.usage.output_tokens, self.usage.cached_tokens],
            "cost": self.cost_nano_usd,
            "frames": None if self.frames is None else [len(frame) for frame in self.frames],
            "sizes": [len(self.usage_frame), len(self.trailer)],
            "left_out": self.left_out,
        }
        tail = b"".join([self.usage_frame, self.trailer, *(self.frames or ()), self.body or b""])
        return to_json(head) + b"\n" + tail

    @classmethod
    def unpack(cls, data: bytes) -> "Entry":
        """Deserialize the output of `pack`. Raises `ValueError` for any other data."""
        packed = BytesIO(data)
        try:
            head = from_json(packed.readline())
            usage_frame, trailer = (packed.read(size) for size in head["sizes"])
            frames = None if head["frames"] is None else [packed.read(size) for size in head["frames"]]
            tokens = Usage(*head["usage"])
            body = packed.read() or None
            return cls(
                head["surface"],
                head["provider"],
                head["model"],
                tokens,
                head["cost"],
                frames,
                body,
                usage_frame,
                trailer,
                left_out=head.get("left_out", ""),
            )
        except (KeyError, TypeError, OverflowError) as error:
            raise ValueError(f"not an entry of the cache: {error!r}") from error
