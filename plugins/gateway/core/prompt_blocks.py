"""Weighs a prompt in blocks, and remembers the tokens of each block.

An agent sends its whole conversation again in each turn, so nearly all of a prompt was weighed before. Hashing a block
costs a tenth of weighing it. Only hashes and counts stay in memory, and no text.
"""

from collections.abc import Callable, Iterator
from typing import Final

from cachetools import LRUCache

from plugins.gateway.core.text_tokens import json_tokens_max, text_tokens_max

BLOCK_BYTES_MIN: Final = 2048
BLOCKS_KEPT_MAX: Final = 20_000
"""They stand for at least 40 MB of prompts, and take about 7 MB."""
_BETWEEN_ITEMS: Final = b'},{"'
"""Blocks end between two messages, parts or tools. So a longer conversation has the same blocks as its beginning."""

_known: Final[LRUCache[tuple[object, int, int], int]] = LRUCache(BLOCKS_KEPT_MAX)


def prompt_tokens_max(raw: bytes) -> int:
    """The most tokens of the texts in JSON of normal form. Each block may add two to `json_tokens_max`."""
    return sum(_remembered(json_tokens_max, block) for block in _blocks_of(raw))


def encoded_tokens_max(encoded: bytes) -> int:
    """The most tokens that the base64 of a picture or a file would have as text."""
    return _remembered(text_tokens_max, encoded)


def _blocks_of(raw: bytes) -> Iterator[bytes]:
    start = 0
    while (found := raw.find(_BETWEEN_ITEMS, start + BLOCK_BYTES_MIN)) >= 0:
        # No escape has a brace, so the cut after it leaves each escape whole.
        yield raw[start : found + 1]
        start = found + 1
    yield raw[start:]


def _remembered(weigh: Callable[[bytes], int], block: bytes) -> int:
    if len(block) < BLOCK_BYTES_MIN:
        return weigh(block)
    key = weigh, hash(block), len(block)
    tokens = _known.get(key)
    if tokens is None:
        tokens = _known[key] = weigh(block)
    return tokens
