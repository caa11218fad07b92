"""Watches and reads at old revisions agree with a plain model, and cost what they return."""

import random
import sys

import pytest

from quartet_raft.core.store import Watcher, history
from quartet_raft.core.store.records import FROM_KEY, Compact, DeleteRange, Put, Range, StoreError, Txn
from tests.plugins.raft.core.store_kit import ask, upgraded


def numbered(**limits):
    store = upgraded(**limits)
    store.index = lambda: store.revision
    return store


def events_of(store, *watched):
    watcher, events = Watcher(store, *watched), []
    while watcher.is_behind:
        events += watcher.take()
    return [(event.revision, event.key) for event in events]


@pytest.mark.parametrize("lingers", [False, True])
def test_the_past_equals_copies_of_each_revision(monkeypatch, lingers):
    for name, value in {"STRETCH_SIZES": (32, 8, 2), "PASS_MAX": 3, "SEARCHED_MAX": 70}.items():
        monkeypatch.setattr(history, name, value)
    chance, store, plain = random.Random(1), numbered(history_bytes=50_000), numbered(history_bytes=50_000)
    store.history.lingers = lingers
    names, copies = [bytes([letter]) + tail for letter in b"abcdefg" for tail in (b"", b"\0")], {1: {}}
    for step in range(600):
        puts = Txn((), tuple(Put(key, b"%d" % step) for key in sorted(chance.sample(names, chance.randint(1, 4)))))
        others = DeleteRange(*chance.sample(names, 2)), Compact(store.revision - 20)
        [request] = chance.choices((puts, *others), (70, 30, 1))
        assert ask(store, request) == ask(plain, request)
        copies[store.revision] = {record.key: record for record in store.records(FROM_KEY, FROM_KEY)}
        if step % 17 == 0:
            assert store.snapshot() == plain.snapshot()
            store.history.release()

        key, end = chance.choice(names), chance.choice((b"", FROM_KEY, chance.choice(names)))
        inside = [name for name in names if name >= key and (end == FROM_KEY or name < end)] if end else [key]
        past = chance.randint(max(store.compacted, 1), store.revision)
        then = [copies[past][name] for name in inside if name in copies[past]]
        found = store.query(Range(key, end, limit=5, revision=past))
        assert (list(found.records), found.count) == (then[:5], len(then))
        start = chance.randint(max(store.history.held_from, 2), store.revision + 1)
        later = [(at, name) for at in range(start, store.revision + 1) for name in inside]
        changed = [(at, name) for at, name in later if copies[at].get(name) != copies[at - 1].get(name)]
        assert events_of(store, key, end, start) == changed
    store.history.release()
    store.history.release()
    with pytest.raises(StoreError, match="compacted"):
        events_of(store, FROM_KEY, FROM_KEY, store.compacted - 2)


def test_a_resumed_watch_and_an_old_page_skip_the_changes_that_they_do_not_return():
    store, changes, calls = numbered(), 20_000, []
    for number in range(changes):
        store.put(b"%04d" % (number % 1000), b"")
        store.commit()

    def read():
        page = store.query(Range(FROM_KEY, FROM_KEY, limit=3, revision=501))
        assert (page.count, len(events_of(store, b"0007", b"", 1))) == (500, 20)

    read()
    sys.setprofile(lambda frame, event, _: calls.append(event))
    try:
        read()
    finally:
        sys.setprofile(None)
    assert calls.count("call") < changes / 5
