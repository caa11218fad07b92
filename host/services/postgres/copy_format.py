"""Rows in the text and the binary format of COPY. Source: PostgreSQL 17, "COPY", "File Formats"."""

import re
import struct
from collections.abc import Sequence
from typing import Any, Final

import psycopg
from psycopg import pq
from psycopg.abc import Buffer, Transformer
from psycopg.adapt import PyFormat

_HEADER: Final = b"PGCOPY\n\xff\r\n\0" + bytes(8)
"""The signature, no flags, no extension."""

_TRAILER: Final = b"\xff\xff"
_NULL: Final = b"\xff\xff\xff\xff"

_ESCAPES: Final = {
    b"\\": b"\\\\",
    b"\b": b"\\b",
    b"\f": b"\\f",
    b"\n": b"\\n",
    b"\r": b"\\r",
    b"\t": b"\\t",
    b"\v": b"\\v",
}
_ESCAPED: Final = {escape: plain for plain, escape in _ESCAPES.items()}
_TO_ESCAPE: Final = re.compile(rb"[\\\b\f\n\r\t\v]")
_TO_PLAIN: Final = re.compile(rb"\\[\\bfnrtv]")


class TextFormat:
    """A line for each row, its fields separated by tabs."""

    wire_format = pq.Format.TEXT

    def __init__(self, transformer: Transformer) -> None:
        self.transformer = transformer

    def write_row(self, row: Sequence[Any]) -> bytes:
        """One row for the server."""
        values = self.transformer.dump_sequence(row, [PyFormat.TEXT] * len(row))
        return b"\t".join([rb"\N" if value is None else _escape(value) for value in values]) + b"\n"

    def end(self) -> bytes:
        """The trailer that follows the last row."""
        return b""

    def read_row(self, data: Buffer) -> tuple[Any, ...] | None:
        """One row of the server's."""
        fields = bytes(data).removesuffix(b"\n").split(b"\t")
        return self.transformer.load_sequence(
            [None if field == rb"\N" else _TO_PLAIN.sub(lambda found: _ESCAPED[found[0]], field) for field in fields]
        )


class BinaryFormat:
    """Each field with its length. The server casts nothing: see `Copy.set_types`."""

    wire_format = pq.Format.BINARY

    def __init__(self, transformer: Transformer) -> None:
        self.transformer = transformer
        self._is_begun = False

    def write_row(self, row: Sequence[Any]) -> bytes:
        """One row for the server."""
        parts: list[Buffer] = [] if self._is_begun else [_HEADER]
        self._is_begun = True
        parts.append(struct.pack("!h", len(row)))
        for value in self.transformer.dump_sequence(row, [PyFormat.BINARY] * len(row)):
            parts += [_NULL] if value is None else [struct.pack("!i", len(value)), value]
        return b"".join(parts)

    def end(self) -> bytes:
        """The trailer that follows the last row."""
        return _TRAILER if self._is_begun else _HEADER + _TRAILER

    def read_row(self, data: Buffer) -> tuple[Any, ...] | None:
        """Parse one row from the server; return None for the trailer."""
        message = bytes(data)
        if not self._is_begun:
            if not message.startswith(_HEADER[:11]):
                raise psycopg.DataError("the data does not begin as COPY in binary format does")
            message = message[len(_HEADER) :]
            self._is_begun = True
        if message == _TRAILER:
            return None
        (count,) = struct.unpack_from("!h", message)
        fields: list[bytes | None] = []
        position = 2
        for _ in range(count):
            (length,) = struct.unpack_from("!i", message, position)
            position += 4
            fields.append(None if length < 0 else message[position : position + length])
            position += max(length, 0)
        return self.transformer.load_sequence(fields)


def _escape(value: Buffer) -> bytes:
    return _TO_ESCAPE.sub(lambda found: _ESCAPES[found[0]], value)
