"""The store for millions of keys does what the small one does, and a frozen state does not change."""

from hypothesis import given, settings
from hypothesis import strategies as st

from plugins.raft.process.backup import load_store
from quartet_raft.core import blocks
from quartet_raft.core.kv import BAD, KINDS, MISMATCH, OK, KeyValue, Operation, encode_operation
from quartet_raft.core.messages import COMMAND, Entry, Snapshot
from quartet_raft.core.sessions import session_command
from quartet_raft.core.store import (
    EXPIRED_MAX,
    Changes,
    Configure,
    Limits,
    Store,
    Write,
    decode_changes,
    encode_changes,
    encode_command,
)

keys = st.binary(min_size=1, max_size=2).filter(lambda key: key[0] != 0)
operations = st.builds(Operation, st.sampled_from(KINDS), keys, st.binary(max_size=3), st.binary(max_size=3))


def restored(snapshot: bytes) -> Store:
    store = Store()
    store.restore(snapshot)
    return store


@settings(deadline=None)
@given(st.lists(operations, max_size=80), st.integers(0, 80))
def test_store_answers_as_the_small_one_and_its_frozen_state_stays(done: list[Operation], at: int) -> None:
    small, store = KeyValue(), Store()
    frozen, then = store.freeze(), small.snapshot()
    limit, blocks.BLOCK_MAX = blocks.BLOCK_MAX, 3  # type: ignore[misc]
    try:
        for number, operation in enumerate(done):
            if number == at:
                frozen, then = store.freeze(), small.snapshot()
            command = encode_operation(operation)
            assert store.apply(command) == small.apply(command)
        assert list(store.items(b"")) == sorted(small.values.items())
        assert store.snapshot() == restored(small.snapshot()).snapshot()
        assert b"".join(frozen) == restored(then).snapshot()
        assert len(store) == len(small.values)
    finally:
        blocks.BLOCK_MAX = limit  # type: ignore[misc]


def changed(
    store: Store, *writes: Write, conditions: tuple[tuple[bytes, bytes | None], ...] = (), now: int = 0
) -> bytes:
    return store.apply(encode_changes(Changes(conditions, writes, now)))


def test_changes_are_made_together_or_not_at_all() -> None:
    store = Store()
    assert changed(store, Write(b"a", b"1"), Write(b"b", b"2"), conditions=((b"a", None),)) == OK
    assert changed(store, Write(b"a", None), conditions=((b"b", b"2"), (b"a", b"other"))) == MISMATCH + b"a"
    assert changed(store, Write(b"a", None), Write(b"c", b""), conditions=((b"b", b"2"), (b"a", b"1"))) == OK
    assert list(store.items(b"")) == [(b"b", b"2"), (b"c", b"")]
    assert store.apply(encode_changes(Changes(writes=(Write(b"a", b"1"),)))[:-1]) == BAD


def test_lifetimes_end_alike_on_a_node_that_was_restored() -> None:
    store, again = Store(), Store()
    for number in range(EXPIRED_MAX + 10):
        changed(store, Write(b"%05d" % number, b"old", 5), Write(b"%05d" % number, b"x", 10 + number % 7))
    changed(store, Write(b"kept", b"x", 10), Write(b"kept", b"y"))
    again.restore(store.snapshot())
    for now in (9, 12, 12, 99):
        changed(store, now=now)
        changed(again, now=now)
        assert store.snapshot() == again.snapshot()
    assert list(store.items(b"")) != []
    changed(store, now=99)
    assert list(store.items(b"")) == [(b"kept", b"y")]


def test_old_log_ends_in_the_same_store_wherever_a_snapshot_replaces_its_beginning() -> None:
    commands = [
        encode_operation(Operation("put", b"plain", b"1")),
        encode_changes(Changes(writes=(Write(b"early", b"2", 50), Write(b"late", b"3", 500)))),
        encode_changes(Changes(now_ms=60)),
        encode_command(Configure(*Limits(), now_ms=100)),
        encode_operation(Operation("append", b"plain", b"4")),
    ]
    entries = tuple(Entry(index, 1, COMMAND, session_command(-1, 0, one)) for index, one in enumerate(commands, 1))
    _, whole = load_store(None, entries)
    assert (whole.revision, whole.timers.next_deadline_ms) == (3, 500)
    assert list(whole.items(b"")) == [(b"late", b"3"), (b"plain", b"14")]
    for index in range(1, len(entries)):
        sessions, _ = load_store(None, entries[:index])
        snapshot = Snapshot(index, 1, b"", sessions.snapshot())
        # A watch by index must learn that the changes before the snapshot are gone.
        assert load_store(snapshot)[1].history.next_after(index - 1) is None
        assert load_store(snapshot, entries[index:])[1].snapshot() == whole.snapshot()


@given(st.binary(max_size=60))
def test_any_bytes_are_changes_or_refused(data: bytes) -> None:
    changes = decode_changes(data)
    assert changes is None or isinstance(changes, Changes)
