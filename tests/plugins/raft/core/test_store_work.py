"""No single command makes every node do work, or hold memory, that is many times the store's size."""

import random
import tracemalloc

import pytest

from quartet_raft.core.store import EXPIRED_MAX, encode_command, keyspace, ranges, transactions
from quartet_raft.core.store.commands import Advance
from quartet_raft.core.store.records import (
    FROM_KEY,
    GREATER,
    Compare,
    DeferredRange,
    DeleteRange,
    Grant,
    Put,
    Range,
    Txn,
)
from tests.plugins.raft.core.store_kit import ask, upgraded

VALUE_BYTES = 100_000
KEYS = 20
EVERYTHING = (FROM_KEY, FROM_KEY)


def filled(**limits):
    store = upgraded(**limits)
    for number in range(KEYS):
        ask(store, Put(b"%02d" % number, b"x" * VALUE_BYTES))
    return store


def peak_bytes(work):
    tracemalloc.start()
    try:
        work()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def read_out(result):
    if type(result) is DeferredRange:
        return list(result.steps)[-1]
    return result._replace(results=tuple(map(read_out, result.results))) if hasattr(result, "results") else result


@pytest.mark.parametrize(
    "command", [Txn((), (Put(b"new"), *[Range(*EVERYTHING)] * 20)), DeleteRange(*EVERYTHING, prev_kv=True)]
)
def test_node_that_nobody_asked_copies_no_values(command):
    store = filled()
    assert peak_bytes(lambda: store.apply(encode_command(command))) < VALUE_BYTES


def test_node_that_was_asked_copies_no_values_while_it_applies_a_transaction():
    store = filled()
    store.range_reader = ranges.defer_range
    reads = (Range(*EVERYTHING), Range(b"00"), Range(*EVERYTHING, revision=5)) * 5
    assert peak_bytes(lambda: ask(store, Txn((), (Put(b"new"), *reads)))) < VALUE_BYTES


def test_deferred_ranges_equal_those_that_are_read_at_once():
    chance, prompt, late = random.Random(1), upgraded(history_bytes=5000), upgraded(history_bytes=5000)
    late.range_reader = ranges.defer_range

    def operation():
        key, end = bytes([chance.randrange(1, 20)]), chance.choice((b"", FROM_KEY, bytes([chance.randrange(20)])))
        past = chance.choice((0, prompt.revision - chance.randrange(4)))
        put = Put(key, bytes([chance.randrange(9)]))
        return chance.choice((put, put, put, Range(key, end, revision=past), Range(key, end), DeleteRange(key, end)))

    answers = []
    for _ in range(400):
        txn = Txn((), (operation(), operation(), Txn((), (operation(), operation())), operation()))
        answers.append((ask(prompt, txn), ask(late, txn)))
    assert [read_out(deferred) for _, deferred in answers] == [whole for whole, _ in answers]


def test_range_of_large_values_is_read_in_steps_and_keeps_no_value_for_keys_only(monkeypatch):
    monkeypatch.setattr(ranges, "STEP_BYTES", VALUE_BYTES)
    store = filled()
    assert len(list(ranges.scan(store, Range(*EVERYTHING)))) >= KEYS
    assert peak_bytes(lambda: store.query(Range(*EVERYTHING, keys_only=True))) < 5 * VALUE_BYTES


def test_transaction_that_compares_too_many_keys_is_refused(monkeypatch):
    monkeypatch.setattr(transactions, "COMPARED_KEYS_MAX", 2000)
    store, compare = filled(), Compare(*EVERYTHING, result=GREATER)
    assert ask(store, Txn((compare,) * 3, (Put(b"new"),))) == "too-many-comparisons"
    assert store.value_of(b"new") is None
    assert ask(store, Txn((compare,) * 2, (Put(b"new"),))).succeeded


def test_overlapping_deletions_make_room_once_and_list_each_key_once(monkeypatch):
    store, listed, keys_in = filled(quota_bytes=KEYS * (VALUE_BYTES + 200)), [], keyspace.Keyspace.keys_in
    monkeypatch.setattr(keyspace.Keyspace, "keys_in", lambda *range: listed.extend(keys_in(*range)) or keys_in(*range))
    deletions = (DeleteRange(b"01", b"04"), DeleteRange(b"02"), DeleteRange(b"00", b"03"), DeleteRange(b"09"))
    assert ask(store, Txn((), (*deletions, Put(b"new", b"x" * 6 * VALUE_BYTES)))) == "no-space"
    assert listed == [b"00", b"01", b"02", b"03", b"09"]
    assert ask(store, Txn((), (*deletions, Put(b"new", b"x" * 5 * VALUE_BYTES)))).succeeded


def test_one_advance_deletes_a_limited_number_of_keys():
    store = upgraded()
    for lease in (1, 2, 3):
        ask(store, Grant(lease, 0))
        for number in range(EXPIRED_MAX // 2):
            ask(store, Put(b"%d/%d" % (lease, number), lease=lease))
    ask(store, Advance(0, 0, store.timers.renewals))
    assert (store.lease_count, store.timers.is_behind) == (1, True)
    ask(store, Advance(1, 0, 0))
    assert (store.lease_count, len(store)) == (0, 0)
