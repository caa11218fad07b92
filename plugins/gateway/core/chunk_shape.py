"""Recognises, without parsing, chunks that differ from the previous one only in their text.

Nearly all chunks are like that, in every API. Comparing the bytes around the text costs far less than parsing and
checking the chunk.
"""

import re
from collections.abc import Callable
from functools import cache, lru_cache
from typing import Final

from pydantic_core import from_json

from plugins.gateway.core.reading import ReaderState

LESSONS_MAX: Final = 8
"""Stop learning after this many unused shapes in a row. Some providers put a count or a time into each chunk."""
_GAPS: Final = {
    "text": rb'"(?:[^"\\]++|\\.)++"',
    "padding": rb'"[0-9A-Za-z]*+"',
    "number": rb"(?:0|[1-9][0-9]{0,17})",
    "spaces": rb" *+\} *+\n\n",
}
"""What may differ between two chunks. Providers add padding or spaces to hide the text's length from eavesdroppers."""

_Match = Callable[[bytes, int], re.Match[bytes] | None]


class ChunkShape:
    """The bytes around the text of the newest delta. Chunks are whole frames, up to their empty line."""

    __slots__ = ("_fixed", "_groups", "_lessons", "_match")

    def __init__(self) -> None:
        self._match: _Match | None = None
        self._groups: tuple[int, ...] = ()
        self._fixed: tuple[bytes, ...] = ()
        self._lessons = LESSONS_MAX

    def split(self, data: bytes, at: int) -> tuple[list[bytes], list[str], int]:
        """The chunks of the known shape that follow each other from `at`, their texts, and where they end."""
        match, size, chunks, texts = self._match, len(data), [], []
        while match and at < size and (found := match(data, at)) and found.group(*self._groups) == self._fixed:
            try:
                texts.append(from_json(found["text"]))
            except ValueError:
                # The reader has to say what is wrong with it.
                break
            chunks.append(found[0])
            at, self._lessons = found.end(), LESSONS_MAX
        return chunks, texts, at

    def text_of(self, chunk: bytes) -> str | None:
        """The text of a chunk of the known shape, None for any other."""
        _, texts, end = self.split(chunk, 0)
        return texts[0] if len(texts) == 1 and end == len(chunk) else None

    def forget(self) -> None:
        """Discard the learned shape, which a different kind of chunk may have invalidated."""
        self._match = None

    def learn(self, chunk: bytes, text: str, member: str = "content") -> None:
        """`chunk` holds valid JSON with `text` in `member`, and another like it would only add its own text."""
        if not self._lessons or not text:
            return
        self._lessons -= 1
        fixed, layout, texts, at = [], [], [], 0
        for found in _gaps_of(member).finditer(chunk):
            gap = str(found.lastgroup)
            fixed.append(chunk[at : found.start(gap)])
            layout.append((len(fixed[-1]), gap))
            at = found.end()
            if gap == "text":
                texts.append(from_json(found[gap]))
        if texts != [text] or len(layout) >= len(_GAPS):
            return
        rest = chunk[at:]
        has_end = rest.endswith(b"\n\n") and (bare := rest[:-2].rstrip(b" ")).endswith(b"}")
        fixed.append(bare[:-1].rstrip(b" ") if has_end else rest)
        self._fixed = tuple(fixed)
        self._match, self._groups = _pattern_of((*layout, (len(fixed[-1]), "spaces" if has_end else "")))


class ShapeReader(ReaderState):
    """The base of readers that pass deltas of a known shape on as they came."""

    __slots__ = ("_shape",)

    def __init__(self, trailer: bytes = b"") -> None:
        super().__init__(trailer)
        self._shape = ChunkShape()

    def quick(self, framed: bytes) -> list[bytes] | None:
        """Read one chunk of the known shape, and return its frame. For anything else, do nothing and return None."""
        if (text := self._shape.text_of(framed)) is None:
            return None
        self.output_bytes += len(text.encode())
        return [framed]

    def read_known(self, data: bytes, at: int) -> tuple[list[bytes], int]:
        """Read on from `at` while the chunks have the known shape. Returns their frames and their end."""
        chunks, texts, end = self._shape.split(data, at)
        for text in texts:
            self.output_bytes += len(text.encode())
        return chunks, end


@cache
def _gaps_of(member: str) -> re.Pattern[bytes]:
    """Finds the values that may differ. In valid JSON, a quote without a backslash is never inside a string."""
    names = {"text": member.encode(), "padding": b"(?:obfuscation|p)", "number": b"sequence_number"}
    values = (b'%b": ?(?P<%b>%b)' % (name, gap.encode(), _GAPS[gap]) for gap, name in names.items())
    return re.compile(rb'"(?<!\\")(?:%b)(?=[ ,}])' % b"|".join(values))


@lru_cache(maxsize=256)
def _pattern_of(layout: tuple[tuple[int, str], ...]) -> tuple[_Match, tuple[int, ...]]:
    """Matches fixed parts of these lengths, each with its gap, and returns the groups of the fixed parts.

    Their bytes hold the answer's id. They stay out of the pattern, so that it is not compiled again for each answer.
    """
    gaps = _GAPS | {"text": b"(?P<text>%b)" % _GAPS["text"], "": b""}
    pattern = re.compile(b"".join(b"(.{%d})%b" % (length, gaps[gap]) for length, gap in layout), re.DOTALL)
    return pattern.match, tuple(each for each in range(1, pattern.groups + 1) if each != pattern.groupindex["text"])
