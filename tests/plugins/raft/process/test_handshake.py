"""The records with which two nodes begin a connection."""

import pytest
from pydantic_core import to_json

from quartet_raft.network.handshake import HANDSHAKE_BYTES_MAX, MAGIC, Welcome, decode_record
from quartet_raft.network.wire import WireError


def test_record_needs_the_protocols_mark_and_a_bounded_size():
    welcome = Welcome(member=2)
    body = to_json(welcome)
    largest = (MAGIC + body).ljust(HANDSHAKE_BYTES_MAX)
    assert decode_record(largest, Welcome) == welcome
    for payload in (largest + b" ", b"x" * len(MAGIC) + body):
        with pytest.raises(WireError, match="does not begin with a handshake"):
            decode_record(payload, Welcome)
