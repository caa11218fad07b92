"""A put of the first release's commands keeps to the quota, to the byte."""

import pytest

from quartet_raft.core.kv import MISSING, OK, Operation, encode_operation
from quartet_raft.core.store import FULL, Configure, Store, encode_command
from quartet_raft.core.store.keyspace import KEY_OVERHEAD_BYTES

QUOTA_BYTES = 1000
FITTING = bytes(QUOTA_BYTES - KEY_OVERHEAD_BYTES - len(b"key"))


@pytest.fixture
def store():
    store = Store()
    store.apply(encode_command(Configure(QUOTA_BYTES, 10_000, 0), 0))
    return store


def put(store, value):
    return store.apply(encode_operation(Operation("put", b"key", value)))


def test_a_put_one_byte_over_the_quota_is_refused_and_changes_nothing(store):
    assert put(store, FITTING + b"!") == FULL
    assert (store.read(b"key"), store.revision, store.size_bytes) == (MISSING, 1, 0)


def test_a_full_store_takes_an_overwrite_that_does_not_grow_it(store):
    assert [put(store, FITTING), put(store, FITTING), put(store, FITTING + b"!")] == [OK, OK, FULL]
    assert store.size_bytes == QUOTA_BYTES
    assert put(store, b"") == OK
    assert store.size_bytes == QUOTA_BYTES - len(FITTING)
