"""Remembers the header blocks that a connection repeats, because coding them in Python costs more than most apps.

A block that only points into the table (RFC 7541 §6.1) means the same until another kind of block changes the table.
"""

import re
from collections.abc import Iterator
from typing import TypeVar

from hpack import Decoder, HPACKError
from hpack.hpack import decode_integer

_BLOCKS_MAX = 16
_BLOCK_BYTES_MAX = 32
# The first bit of an indexed field. Every other representation has a byte without it.
_INDEXED = 0x80
# The first bits of a field that enters the table, and of a new size of the table.
_INDEXING, _RESIZING = 0x40, 0x20
_CALL_BYTES_MAX = 1024
_FIELDS_MAX = 64
# A literal `grpc-timeout`, in Huffman's code or plain, with a value of up to nine bytes.
_TIMEOUT = re.compile(
    b"[\0\x10\x40](?:\x89\x9a\xca\xc8\xb2\x4d\x49\x4f\x6a\x7f|\x0cgrpc-timeout)(?:%b)"
    % b"|".join(b"[%c%c].{%d}" % (size, 0x80 | size, size) for size in range(1, 10)),
    re.DOTALL,
)

Key = TypeVar("Key")
Value = TypeVar("Value")


def remember(known: dict[Key, Value], key: Key, value: Value, block: bytes) -> None:
    """Keep the result of coding `block`, or forget all results if the block may have changed the table."""
    if 0 < len(block) <= _BLOCK_BYTES_MAX and min(block) >= _INDEXED and len(known) < _BLOCKS_MAX:
        known[key] = value
    else:
        known.clear()


class CallHeaders:
    """Decodes the blocks of a gRPC client whose table has the size 0, and leaves out `grpc-timeout`.

    Each call has another timeout. In a table, these would move all other fields, so that no block ever repeats.
    Without a table, equal bytes always mean the same.
    """

    def __init__(self, decoder: Decoder) -> None:
        self._decoder = decoder
        self._blocks: dict[tuple[bytes, ...], list[tuple[bytes, bytes]]] = {}
        self._fields: dict[bytes, list[tuple[bytes, bytes]]] = {}

    def decode(self, block: bytes) -> list[tuple[bytes, bytes]] | None:
        """The fields of a block. None leaves it to the library, which also names its faults."""
        if len(block) > _CALL_BYTES_MAX:
            return None
        parts = tuple(_TIMEOUT.split(block, 1))
        if (fields := self._blocks.get(parts)) is None:
            if len(self._blocks) >= _BLOCKS_MAX or len(self._fields) >= _FIELDS_MAX:
                self._blocks, self._fields = {}, {}
            try:
                # A timeout inside another field leaves that field cut short.
                fields = self._blocks[parts] = [field for part in parts for field in self._fields_in(part)]
            except HPACKError:
                return None
        return fields

    def _fields_in(self, rest: bytes) -> Iterator[tuple[bytes, bytes]]:
        """Decode field by field, so that a header that differs in each call costs only itself (RFC 7541 §6)."""
        while rest:
            if _RESIZING <= (kind := rest[0]) < _INDEXING:
                raise HPACKError("the table's size changes")
            index, end = decode_integer(rest, 7 if kind >= _INDEXED else 6 if kind >= _INDEXING else 4)
            for _ in range(0 if kind >= _INDEXED else 1 if index else 2):
                end += sum(decode_integer(rest[end:], 7))
            field, rest = rest[:end], rest[end:]
            if field not in self._fields:
                self._fields[field] = list(self._decoder.decode(field, raw=True))
            yield from self._fields[field]
