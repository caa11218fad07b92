"""Weighs a prompt in blocks, and remembers the tokens and the cache markers of each block.

An agent sends its whole conversation again in each turn, so nearly all of a prompt was weighed before. Hashing a block
costs a tenth of weighing it. Only hashes and counts stay in memory, and no text.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Final, NamedTuple

from plugins.gateway.core.text_tokens import json_tokens_max, text_tokens_max
from plugins.gateway.core.windows import contains

BLOCK_BYTES_MIN: Final = 2048
BLOCKS_KEPT_MAX: Final = 20_000
"""They stand for at least 40 MB of prompts, and take about 9 MB."""
ASKS_TO_CACHE: Final = 1
NAMES_AN_HOUR: Final = 2
_BETWEEN_ITEMS: Final = b'},{"'
"""Blocks end between two messages, parts or tools. So a longer conversation has the same blocks as its beginning."""


class Weight(NamedTuple):
    """A number of tokens, and the flags of `cache_markers`."""

    tokens: int
    markers: int = 0


def weigh_prompt(raw: bytes) -> Weight:
    """The most tokens of the texts in JSON of normal form. Each block may add two to `json_tokens_max`."""
    tokens = markers = 0
    for block in _blocks_of(raw):
        weight = _remembered(_weigh_json, block)
        tokens += weight.tokens
        markers |= weight.markers
    return Weight(tokens, markers)


def encoded_tokens_max(encoded: bytes) -> int:
    """The most tokens that the base64 of a picture or a file would have as text."""
    return _remembered(_weigh_text, encoded).tokens


def cache_markers(raw: bytes) -> int:
    """What JSON of normal form asks of a prompt cache. Quotes inside a text are escaped, so only members match."""
    asks = contains(raw, b'"cache_control":') or contains(raw, b'"prompt_cache_')
    return (ASKS_TO_CACHE if asks else 0) | (NAMES_AN_HOUR if contains(raw, b'"ttl":"1h"') else 0)


def _weigh_json(block: bytes) -> Weight:
    return Weight(json_tokens_max(block), cache_markers(block))


def _weigh_text(block: bytes) -> Weight:
    return Weight(text_tokens_max(block))


def _blocks_of(raw: bytes) -> Iterator[bytes]:
    start = 0
    while (found := raw.find(_BETWEEN_ITEMS, start + BLOCK_BYTES_MIN)) >= 0:
        # No escape and no marker has a brace, so the cut after it leaves each of them whole.
        yield raw[start : found + 1]
        start = found + 1
    yield raw[start:]


def _remembered(weigh: Callable[[bytes], Weight], block: bytes) -> Weight:
    if len(block) < BLOCK_BYTES_MIN:
        return weigh(block)
    place = _place_of(weigh, hash(block), len(block))
    if not place:
        place.append(weigh(block))
    return place[0]


@lru_cache(maxsize=BLOCKS_KEPT_MAX)
def _place_of(*key: object) -> list[Weight]:
    """Holds a block's weight, once it is known. A prompt has dozens of blocks, and `LRUCache` is slower to ask."""
    return []
