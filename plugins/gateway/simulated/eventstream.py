"""Writes Amazon's event streams, which botocore can only read.

A message is: its length and that of its headers (4 bytes each, big-endian), the CRC-32 of these eight bytes, headers,
payload, and the CRC-32 of all before it. Source: Amazon Transcribe's developer guide, "Event stream encoding".
"""

import struct
from collections.abc import Mapping
from typing import Final
from zlib import crc32

from pydantic_core import to_json

CONTENT_TYPE: Final = b"application/vnd.amazon.eventstream"
_CRC: Final = struct.Struct("!I")
_OVERHEAD_BYTES: Final = 16
_TEXT: Final = 7


def encode_message(headers: Mapping[str, str], payload: bytes) -> bytes:
    """One message, with headers of text."""
    block = b"".join(
        bytes([len(name)]) + name.encode("ascii") + bytes([_TEXT]) + struct.pack("!H", len(value)) + value
        for name, value in ((name, value.encode()) for name, value in headers.items())
    )
    lengths = struct.pack("!II", len(block) + len(payload) + _OVERHEAD_BYTES, len(block))
    message = lengths + _CRC.pack(crc32(lengths)) + block + payload
    return message + _CRC.pack(crc32(message))


def encode_event(kind: str, document: object, *, message_type: str = "event") -> bytes:
    """One event, or with `message_type` "exception" one of these, its payload as JSON."""
    headers = {f":{message_type}-type": kind, ":content-type": "application/json", ":message-type": message_type}
    return encode_message(headers, to_json(document))
