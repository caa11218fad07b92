"""A key-value store as a replicated state machine: a function of the entries applied, nothing else.

Commands and results are bytes. Nodes that applied the same entries have equal `snapshot()`s.
"""

import struct
from typing import Final, Literal, NamedTuple

Kind = Literal["put", "append", "delete", "swap", "get"]
KINDS: Final[tuple[Kind, ...]] = ("put", "append", "delete", "swap", "get")

HEAD: Final = struct.Struct("<BHI")
"""A command begins with its kind, and with the sizes of its key and its value."""

OK: Final = b"+"
MISSING: Final = b"-"
MISMATCH: Final = b"!"
BAD: Final = b"?"
"""First byte of a result: done (and, for a get, the value follows), no such key, a swap's expectation was wrong, not
a command at all."""


class Operation(NamedTuple):
    """An operation on `key`. `swap` writes `value` if the key holds `expected` (b"" also matches no key)."""

    kind: Kind
    key: bytes
    value: bytes = b""
    expected: bytes = b""


def encode_operation(operation: Operation) -> bytes:
    """The bytes for a command."""
    kind, key, value, expected = operation
    return HEAD.pack(KINDS.index(kind), len(key), len(value)) + key + value + expected


def decode_operation(data: bytes) -> Operation | None:
    """The operation in a command; None for bytes that hold none, which every node then answers with `BAD` alike."""
    if len(data) < HEAD.size:
        return None
    kind, key_size, value_size = HEAD.unpack_from(data)
    end = HEAD.size + key_size + value_size
    if kind >= len(KINDS) or end > len(data):
        return None
    middle = HEAD.size + key_size
    return Operation(KINDS[kind], data[HEAD.size : middle], data[middle:end], data[end:])


class KeyValue:
    """The store. `apply` is called once for each committed command, in order."""

    __slots__ = ("values",)

    def __init__(self) -> None:
        self.values: dict[bytes, bytes] = {}

    def apply(self, command: bytes) -> bytes:
        """Execute the command and return its result."""
        operation = decode_operation(command)
        if operation is None:
            return BAD
        kind, key, value, expected = operation
        values = self.values
        if kind == "put":
            values[key] = value
            return OK
        if kind == "get":
            return self.get(key)
        if kind == "append":
            values[key] = values.get(key, b"") + value
            return OK + values[key]
        if kind == "delete":
            return MISSING if values.pop(key, None) is None else OK
        if values.get(key, b"") != expected:
            return MISMATCH
        values[key] = value
        return OK

    def get(self, key: bytes) -> bytes:
        """Read a key: return OK and the value, or MISSING."""
        value = self.values.get(key)
        return MISSING if value is None else OK + value

    def read(self, query: bytes) -> bytes:
        """Like `get`: return the result of a linearizable read of a key."""
        return self.get(query)

    def snapshot(self) -> bytes:
        """The whole store, in the order of the keys."""
        parts = []
        for key in sorted(self.values):
            value = self.values[key]
            parts += [HEAD.pack(0, len(key), len(value)), key, value]
        return b"".join(parts)

    def restore(self, data: bytes) -> None:
        """Become the store that a snapshot was made of. Raises ValueError for any other bytes."""
        values = {}
        at = 0
        while at < len(data):
            if at + HEAD.size > len(data):
                raise ValueError("a snapshot of the store is cut short")
            _, key_size, value_size = HEAD.unpack_from(data, at)
            at += HEAD.size
            end = at + key_size + value_size
            if end > len(data):
                raise ValueError("a snapshot of the store is cut short")
            values[data[at : at + key_size]] = data[at + key_size : end]
            at = end
        self.values = values
