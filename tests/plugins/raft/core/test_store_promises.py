"""What the upgraded store promises: complete watches, leases that never end early, and limits in bytes."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quartet_raft.core import blocks, kv
from quartet_raft.core.store import (
    EXPIRED_MAX,
    FULL,
    TICK_US,
    TIMED_CHANGES,
    Changes,
    Configure,
    Limits,
    Store,
    StoreError,
    Watcher,
    Write,
    encode_changes,
    encode_command,
)
from quartet_raft.core.store.commands import REQUEST
from quartet_raft.core.store.records import (
    FROM_KEY,
    Compact,
    DeleteRange,
    Grant,
    KeepAlive,
    Put,
    Range,
    Revoke,
    TimeToLive,
    Txn,
)
from tests.plugins.raft.core.store_kit import SECOND_US, ask, lead, locked, upgraded


def copy_of(store):
    other = Store()
    other.restore(store.snapshot())
    return other


def test_lease_ends_after_its_lifetime_and_takes_its_keys_in_one_revision():
    early, late = locked(10), locked(10)
    ask(late, Put(b"other", b"", lease=7))
    watcher = Watcher(late, b"a", FROM_KEY)
    lead(early, 1, 0, 10 * SECOND_US + TICK_US)
    lead(late, 1, 0, 10 * SECOND_US + 4 * TICK_US)
    assert len(early) == 1
    assert [(event.key, event.revision, event.record) for event in watcher.take()] == [
        (b"lock", 4, None),
        (b"other", 4, None),
    ]
    assert (late.size_bytes, ask(late, KeepAlive(7))) == (0, "lease-not-found")


def test_time_without_a_leader_does_not_count():
    store = locked(10)
    keeper = lead(store, 1, 0, 5 * SECOND_US)
    for term, hours in ((1, 1), (2, 2)):
        store.apply(keeper.confirmed(term, hours * 3600 * SECOND_US) or b"")
    assert 3000 < store.query(TimeToLive(7)).remaining_ms < 5500


def test_lease_ends_although_the_leader_keeps_changing():
    store = locked(10)
    for term in range(1, 7):
        store = copy_of(store)
        lead(store, term, 0, 3 * SECOND_US)
    assert len(store) == 0


def test_keep_alive_wins_against_an_advance_that_was_made_before_it():
    store = locked(1)
    keeper, now_us = lead(store, 1, 0, SECOND_US), SECOND_US
    while True:
        command, trial = keeper.confirmed(1, now_us) or b"", copy_of(store)
        trial.apply(command)
        if not len(trial):
            break
        store.apply(command)
        now_us += TICK_US
    ask(store, KeepAlive(7))
    store.apply(command)
    assert len(store) == 1


def test_advance_of_a_former_leader_does_not_count_twice():
    store = locked(10)
    keeper = lead(store, 1, 0, 8 * TICK_US)
    late = keeper.confirmed(1, 11 * TICK_US)
    assert late is not None
    lead(store, 2, 0, 2 * SECOND_US)
    clock_ms = store.timers.clock_ms
    store.apply(late)
    assert store.timers.clock_ms == clock_ms


def test_wall_clock_of_an_older_command_ends_nothing_after_the_upgrade():
    store = Store()
    store.apply(encode_changes(Changes(writes=(Write(b"old", b"x", 65_000),))))
    store.apply(encode_command(Configure(*Limits(), 60_000)))
    store.apply(encode_changes(Changes(writes=(Write(b"new", b"x", 8000),)), TIMED_CHANGES))
    store.apply(encode_changes(Changes(now_ms=1 << 50)))
    lead(store, 1, 0, 5 * SECOND_US)
    assert len(store) == 2
    lead(store, 2, 0, 2 * SECOND_US)
    assert list(store.items(b"")) == [(b"new", b"x")]


def test_one_advance_ends_a_limited_number_of_leases():
    store = upgraded()
    for number in range(1, EXPIRED_MAX + 11):
        ask(store, Grant(number, 0))
    lead(store, 1, 0, TICK_US)
    assert store.lease_count == 10


def test_full_store_refuses_growth_and_takes_everything_else():
    store = upgraded(quota_bytes=10_000)
    assert ask(store, Put(b"a", b"x" * 9500)).revision == 2
    big = b"x" * 1000
    before = store.snapshot()
    for request in (Put(b"b", big), Put(b"a", big * 11), Grant(1, 5), Txn((), (Put(b"c"), Put(b"b", big)))):
        assert ask(store, request) == "no-space"
    assert store.apply(kv.encode_operation(kv.Operation("append", b"a", big))) == FULL
    assert store.apply(encode_changes(Changes(writes=(Write(b"c", b""), Write(b"b", big))))) == FULL
    assert store.snapshot() == before
    store.apply(encode_command(Configure(100, 1000, 0)))
    assert ask(store, Put(b"a", b"y" * 9500)).revision == 3
    assert ask(store, Txn((), (Put(b"b", big), DeleteRange(b"a")))).revision == 4
    assert (ask(store, DeleteRange(b"b")).deleted, store.size_bytes) == (1, 0)


def test_full_store_takes_a_write_that_frees_the_lifetime_that_it_needs():
    store = upgraded()

    def change(*writes):
        return store.apply(encode_changes(Changes(writes=writes), TIMED_CHANGES))

    change(Write(b"a", b"me", 5000))
    store.apply(encode_command(Configure(store.size_bytes, 1000, 0)))
    assert change(Write(b"a", b"me", 5000)) == change(Write(b"a", None), Write(b"b", b"me", 5000)) == kv.OK
    assert change(Write(b"b", b"longer", 5000)) == FULL
    assert change(Write(b"b", b"longer")) == kv.OK


def test_key_that_is_rewritten_often_takes_limited_space_and_a_late_watcher_is_told():
    store = upgraded(history_bytes=1_000_000)
    late, prompt = Watcher(store, b"one"), Watcher(store, b"one")
    for number in range(100):
        ask(store, Put(b"one", bytes([number]) * 100_000))
        assert [event.record.value[0] for event in prompt.take()] == [number]
    assert len(store.snapshot()) < 1_200_000
    with pytest.raises(StoreError, match="compacted"):
        late.take()
    assert ask(store, Range(b"one", revision=store.compacted - 1)) == "compacted"
    assert ask(store, Range(b"one", revision=store.compacted)).records[0].mod_revision == store.compacted


def test_watch_from_before_the_upgrade_is_told_that_it_cannot_be_served():
    store = Store()
    store.apply(kv.encode_operation(kv.Operation("put", b"old", b"x")))
    assert ask(store, Put(b"a")) == "not-upgraded"
    store.apply(encode_command(Configure(*Limits(), 0)))
    with pytest.raises(StoreError, match="compacted"):
        Watcher(store, b"old", start_revision=1).take()


@pytest.mark.parametrize("seed", range(5))
def test_past_revisions_and_events_are_the_same_after_any_snapshot(seed, monkeypatch):
    monkeypatch.setattr(blocks, "BLOCK_MAX", 3)
    chance, store, pictures = random.Random(seed), upgraded(), {1: ()}
    everything = Range(b"\0", FROM_KEY)

    def key():
        return bytes([chance.randrange(30)])

    for _ in range(200):
        frozen, then, lease = store.freeze(), store.snapshot(), chance.randrange(3)
        writes = (Put(key(), key(), lease), Put(key()), Put(key()), DeleteRange(key(), key()))
        ask(store, chance.choice((*writes, Txn((), writes[1:]), Grant(lease, 5), Revoke(lease))))
        assert b"".join(frozen) == then
        pictures[store.revision] = store.query(everything).records
        if chance.random() < 0.1:
            size, store = store.size_bytes, copy_of(store)
            assert store.size_bytes == size
    ask(store, Compact(5))
    store = copy_of(store)
    for revision in range(5, store.revision + 1):
        first, end = key(), key()
        found = store.query(Range(first, end, revision=revision))
        wanted = tuple(one for one in pictures[revision] if one.key >= first and (end == FROM_KEY or one.key < end))
        assert (found.records, found.count) == (wanted, len(wanted))
    seen, watcher = {one.key: one for one in pictures[4]}, Watcher(store, b"\0", FROM_KEY, 5)
    while watcher.is_behind:
        for event in watcher.take():
            assert seen.pop(event.key, None) == event.previous
            seen |= {event.key: event.record} if event.record else {}
    assert tuple(sorted(seen.values())) == pictures[store.revision]


@given(st.integers(1, 200), st.binary(min_size=1, max_size=9))
def test_damaged_command_never_raises(place, damage):
    command = encode_command(Txn((), (Put(b"a", b"1"), Txn((), (Range(b"a", b"b"),)), DeleteRange(b"b"))))
    store = locked(1)
    for data in (command[:place] + damage + command[place + len(damage) :], bytes([REQUEST]) + damage):
        assert len(store.apply(data)) == 1
        assert copy_of(store).snapshot() == store.snapshot()
