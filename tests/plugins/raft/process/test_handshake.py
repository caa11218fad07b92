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


def test_nested_records_travel_as_in_earlier_releases_and_unknown_members_are_ignored():
    body = b"""{"known": {"2": {"address": "a:1", "seen": ["a:1", 2, 3, 4]}}, "founders": [[1, "t"]], "later": 1,
        "founder": ["t", [1, "u"], [[1, "u"], "i", [[1, "t"]]]], "digests": [[5, 1, true, null, "s"]]}"""
    welcome = decode_record(MAGIC + body, Welcome)
    assert welcome.known[2].seen.configuration == 4
    assert welcome.founder.accepted.founders == welcome.founders == ((1, "t"),)
    assert welcome.digests[0].content == ""
    assert decode_record(MAGIC + to_json(welcome), Welcome) == welcome


@pytest.mark.parametrize("body", ['{"member": "x"}', '{"known": {"2": {}}}', f'{{"group": "{"g" * 65}"}}', "[]", "{"])
def test_a_wrong_record_is_refused(body):
    with pytest.raises(WireError, match="cannot be read"):
        decode_record(MAGIC + body.encode(), Welcome)
