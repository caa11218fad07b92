"""A watch crosses revisions that the store has dropped by itself, unless it would miss an event."""

import random
from collections import Counter
from itertools import product

import pytest

from plugins.raft.process.backup import bumped
from quartet_raft.core import blocks
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.store import (
    Changes,
    Store,
    Watcher,
    Write,
    encode_changes,
    encode_command,
    gaps,
    history,
    traces,
)
from quartet_raft.core.store.gaps import Interest
from quartet_raft.core.store.history import event_of
from quartet_raft.core.store.keyspace import is_in_range
from quartet_raft.core.store.machine import REFUSED
from quartet_raft.core.store.records import FROM_KEY, Compact, DeleteRange, Done, Grant, Put, Revoke, StoreError, Txn
from tests.plugins.raft.core.store_kit import ask, upgraded

INTERESTS = [Interest(*flags) for flags in product((True, False), repeat=3)]


def watched(store, key, end, start, interest=None):
    """The events of a watch, or None if it ends as compacted."""
    watcher = Watcher(store, key, end, start, interest or Interest())
    events = []
    try:
        while watcher.is_behind:
            events += watcher.take()
    except StoreError:
        return None
    return events


def seen_by(interest, events, kept_from):
    """What a client learns from events, in each revision by key."""
    wanted = [event for event in events if (interest.puts if event.record else interest.deletions)]
    bare = [
        event._replace(index=0, previous=event.previous if event.revision >= kept_from else None) for event in wanted
    ]
    return sorted(bare, key=lambda event: (event.revision, event.key))


def restarted(store):
    sessions = Sessions(Store())
    sessions.restore(b"".join(Sessions(store).freeze()))
    return sessions.machine


def churn(store, keys):
    for key in keys:
        store.put(key, b"")
        store.commit()
        store.delete(key)
        store.commit()


def any_command(chance, names):
    some = chance.choices(names, k=chance.randint(1, 3))
    repeating = Changes((), tuple(Write(key, chance.choice((b"v", b"w", None)), 0) for key in some * 2))
    requests = (
        Put(some[0], b"v", lease=chance.choice((0, 7))),
        Txn((), tuple(Put(key, b"w") for key in dict.fromkeys(some))),
        DeleteRange(some[0]),
        DeleteRange(some[0], some[0][:1] + b"\xff"),
        Grant(7, 9000),
        Revoke(7),
    )
    return chance.choice([*map(encode_command, requests), encode_changes(repeating)])


def _can_be_rebuilt(events, interest, start, kept_from, compaction):
    """Whether a watch must go on: all its dropped changes are puts of different keys at its start, and lack nothing."""
    dropped = [event for event in events if event.revision < kept_from]
    if len({event.key for event in dropped}) < len(dropped):
        return False
    may_lack_previous = not interest.previous_values or start == compaction
    return all(e.revision == start and e.record and (may_lack_previous or not e.previous) for e in dropped)


@pytest.mark.parametrize("lingers", [False, True])
@pytest.mark.parametrize("are_traces_scarce", [False, True])
@pytest.mark.parametrize("seed", range(3))
def test_a_watch_gets_the_events_of_a_whole_history_or_is_told(monkeypatch, seed, are_traces_scarce, lingers):
    """While the history lingers, watches share a baseline that is older than the store."""
    monkeypatch.setattr(blocks, "BLOCK_MAX", 4)
    monkeypatch.setattr(history, "STRETCH_SIZES", (4, 2, 1))
    monkeypatch.setattr(gaps, "STEP_KEYS", 2)
    if are_traces_scarce:
        monkeypatch.setattr(traces, "TRACES_MAX", 8)
        monkeypatch.setattr(traces, "TRACED_KEY_BYTES", 2)
    chance = random.Random(seed)
    names = [bytes([letter]) + tail for letter in b"abcdef" for tail in (b"", b"\0", b"1", b"11", b"12")]
    store = upgraded(history_bytes=2000)
    whole = upgraded()
    outcomes = Counter()
    for step in range(300):
        command = any_command(chance, names)
        if step % 70 == 69:
            command = encode_command(Compact(store.revision - chance.choice((1, 20))))
        store.apply(command)
        whole.apply(command)
        if step % 13 == 0:
            store = restarted(store)
        store.history.lingers = lingers
        if step % 3 == 0:
            store.history.release()
        kept_from = store.history.held_from
        for _ in range(20):
            key = chance.choice(names)
            end = chance.choice((b"", b"", FROM_KEY, key + b"\xff"))
            start = max(1, store.revision - chance.randrange(30))
            interest = chance.choice(INTERESTS)
            got = watched(store, key, end, start, interest)
            if kept_from <= start < whole.compacted:
                continue  # The server refuses such a watch, although its changes linger.
            if start < whole.compacted:
                assert got is None
                continue
            events = [event_of(change) for change in whole.history.all_from(start)]
            events = [event for event in events if is_in_range(event.key, key, end)]
            wanted = seen_by(interest, events, kept_from)
            dropped = [event for event in wanted if event.revision < kept_from]
            if got is None:
                assert any(event.revision < store.compacted for event in wanted) or are_traces_scarce
                assert are_traces_scarce or not _can_be_rebuilt(
                    events, interest, start, store.compacted, whole.compacted
                )
                outcomes["ended"] += 1
            else:
                assert seen_by(interest, got, 0) == wanted
                if interest.previous_values and start != whole.compacted:
                    assert all(event.record and event.record.version == 1 for event in dropped)
                outcomes["rebuilt" if dropped else "crossed"] += start < kept_from
    assert min(outcomes[name] for name in ("ended", "rebuilt", "crossed")) > 5


def test_a_watch_from_the_last_change_of_its_key_gets_that_change_again():
    store = upgraded(history_bytes=0)
    for request in (Put(b"a", b"1"), Put(b"a", b"2"), Put(b"b"), DeleteRange(b"b"), Put(b"z"), Put(b"z")):
        ask(store, request)
    assert [(event.record.value, event.previous) for event in watched(store, b"a", b"", 3)] == [(b"2", None)]
    assert [(event.revision, event.record) for event in watched(store, b"b", b"", 5)] == [(5, None)]
    assert watched(store, b"a", b"", 2) is None


@pytest.mark.parametrize("end", [b"", b"\xff"], ids=["key", "prefix"])
def test_a_watch_that_needs_previous_values_gets_no_rebuilt_event_without_one(end):
    store = upgraded(history_bytes=0)
    for request in (Put(b"a"), Put(b"a"), Put(b"b"), DeleteRange(b"b"), Put(b"c"), Put(b"z"), Put(b"z")):
        ask(store, request)

    def revisions(key, start, **wanted):
        events = watched(store, key, end and key + end, start, Interest(previous_values=True, **wanted))
        return events and [event.revision for event in events]

    assert revisions(b"a", 3) is revisions(b"b", 5) is None
    assert revisions(b"a", 3, puts=False) == revisions(b"b", 5, deletions=False) == revisions(b"a", 4) == []
    assert revisions(b"c", 6) == [6]
    # After a client's compaction, etcd too sends the events of that revision without their previous values.
    for key, start in ((b"a", 3), (b"b", 5)):
        ask(store, Compact(start))
        assert revisions(key, start) == [start]


def test_quiet_prefixes_outlast_any_number_of_deletions_around_them(monkeypatch):
    monkeypatch.setattr(traces, "TRACES_MAX", 512)
    chance = random.Random(0)
    store = upgraded(history_bytes=10_000)
    store.put(b"/locks/8", b"")
    store.commit()
    start = store.revision + 1
    crowded = (b"", b"/locks/", b"/registry/events/one/", b"/registry/events/two/", b"/registry/leases/")
    for _ in range(20):
        churn(store, [chance.choice(crowded) + chance.randbytes(8).hex().encode() for _ in range(500)])
        churn(store, [b"/registry/pods/a-team/web", b"/registry/pods/z-team/web"])
        assert len(store.history.traces) <= traces.TRACES_MAX
    for prefix in (b"/registry/pods/m-team/", b"/registry/events/quiet/", b"/registry/jobs/", b"services/"):
        assert watched(store, prefix, prefix[:-1] + b"0", start) == []
    assert watched(store, b"/locks/8", b"", start) == []
    assert watched(store, b"/locks/", b"/locks0", start) is None


def test_a_prefix_with_few_deletions_leaves_its_room_to_a_crowded_one(monkeypatch):
    monkeypatch.setattr(traces, "TRACES_MAX", 24)
    store = upgraded(history_bytes=0)
    crowded = [b"a/%d/%d" % (team, pod) for team in (0, 1, 2, 3, 5, 6, 7, 8) for pod in range(3)]
    churn(store, [b"x", b"y", *crowded])
    assert len(store.history.traces) < 24
    assert watched(store, b"a/4/", b"a/40", 2) == []


def test_a_revision_that_deleted_a_key_twice_is_not_rebuilt():
    store = upgraded(history_bytes=0)
    ask(store, Put(b"a"))
    store.apply(encode_changes(Changes((), tuple(Write(b"a", value, 0) for value in (None, b"back", None)))))
    ask(store, Put(b"z"))
    assert watched(store, b"a", b"", 3, Interest(puts=False)) is None


def test_a_clients_compaction_is_still_known_after_a_restart():
    store = upgraded()
    churn(store, [b"a"])
    ask(store, Compact(3))
    assert restarted(store).history.requested_compaction == 3


def test_long_keys_leave_short_traces():
    store = upgraded(history_bytes=0)
    churn(store, [b"a" * 100_000, b"z"])
    assert len(store.snapshot_annex()) < 1000
    assert watched(store, b"a" * 100_000, b"", 3) is None


def test_a_large_range_is_searched_in_steps_while_the_history_moves_on(monkeypatch):
    monkeypatch.setattr(gaps, "STEP_KEYS", 10)
    monkeypatch.setattr(blocks, "BLOCK_MAX", 10)
    store = upgraded(history_bytes=5000)
    for number in range(100):
        ask(store, Put(b"a%03d" % number))
    watcher = Watcher(store, b"a", b"b", store.revision + 1)
    churn(store, [b"z"] * 20)
    steps = 0
    while not watcher.take() and watcher.is_crossing:
        steps += 1
        if steps == 1:
            ask(store, Put(b"a099", b"new"))
        ask(store, Put(b"z"))
    assert steps >= 9
    assert [event.record.value for event in watcher.take()] == [b"new"]


def steps_of(store, key, end, start):
    watcher = Watcher(store, key, end, start)
    steps = 0
    while not watcher.take() and watcher.is_crossing:
        steps += 1
    return steps


def test_watches_of_other_ranges_and_revisions_read_no_key_again_until_the_history_moves_on(monkeypatch):
    monkeypatch.setattr(gaps, "STEP_KEYS", 1)
    monkeypatch.setattr(blocks, "BLOCK_MAX", 10)
    store = upgraded(history_bytes=2000)
    for number in range(100):
        ask(store, Put(b"a%03d" % number))
    start = store.revision + 1
    churn(store, [b"z"] * 20)
    store.history.lingers = True
    assert steps_of(store, b"a", b"b", start) > 10
    for number in range(10):
        ask(store, Put(b"a%03d" % (10 * number)))
        assert steps_of(store, b"a%03d" % number, b"b", start + number) == 0


def test_an_unused_baseline_is_freed():
    store = upgraded(history_bytes=0)
    churn(store, [b"z"] * 2)
    assert watched(store, b"a", b"b", 2) == []
    store.history.release()
    assert store.history.has_baseline
    store.history.release()
    assert not store.history.has_baseline


def test_a_long_history_is_indexed_in_steps(monkeypatch):
    monkeypatch.setattr(history, "STRETCH_SIZES", (16, 4, 1))
    store = upgraded(history_bytes=30_000)
    churn(store, [b"z"] * 100)
    watcher = Watcher(store, b"a", b"", 1)
    steps = 0
    while watcher.is_behind:
        watcher.take()
        steps += 1
    assert steps > 5


def test_a_client_can_compact_what_the_store_has_dropped():
    store = upgraded(history_bytes=0)
    churn(store, [b"x", b"y", b"z"])
    compared = store.snapshot()
    assert ask(store, Compact(5)) == Done(7)
    assert store.snapshot() == compared
    assert len(store.history.traces) == 1
    for one in (store, restarted(store)):
        assert one.history.requested_compaction == 5
        assert ask(one, Compact(5)) == "compacted"
        assert watched(one, b"a", b"", 4) is None
        assert watched(one, b"a", b"", 5) == []
    # Nodes of 0.2.0 refuse it, and all nodes must have the same output.
    assert store.apply(encode_command(Compact(6))) == REFUSED


def test_a_store_claims_nothing_about_revisions_that_its_annex_does_not_cover():
    store = upgraded(history_bytes=0)
    churn(store, [b"x"])
    early_annex = store.snapshot_annex()
    churn(store, [b"a", b"z"])
    bare = Store()
    bare.restore(store.snapshot())
    bare.restore_annex(early_annex)
    known_from = bare.revision
    churn(bare, [b"z"])
    assert watched(bare, b"a", b"", 2) is watched(restarted(bare), b"a", b"", 2) is None
    assert watched(restarted(bare), b"a", b"", known_from) == []
    with pytest.raises(ValueError, match="cut short"):
        store.restore_annex(store.snapshot_annex()[:-1])


def test_a_restore_ends_quiet_watches():
    store = upgraded(history_bytes=0)
    churn(store, [b"z"] * 2)
    assert watched(store, b"a", b"", 2) == []
    sessions = Sessions(Store())
    sessions.restore(bumped(Sessions(store), store, 1000, 1, b"").data[:])
    assert watched(sessions.machine, b"a", b"", 2) is None
