"""A snapshot that is read in parts gives the store that wrote it, and a range is deleted by blocks."""

import random

import pytest

from quartet_raft.core.blocks import BLOCK_MAX, Blocks
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.store import Store
from quartet_raft.core.store.commands import Advance
from quartet_raft.core.store.records import FROM_KEY, DeleteRange, Grant, Put, Range, Revoke
from tests.plugins.raft.core.store_kit import ask, upgraded

LEASES = (-1, 255, 256, 2**63 - 1)
ALL = Range(FROM_KEY, FROM_KEY)


def filled(count: int) -> Store:
    chance = random.Random(count)
    store = upgraded()
    for lease in LEASES:
        ask(store, Grant(lease, chance.randrange(1000, 9000)))
        if lease == 255:
            ask(store, Advance(0, 10, store.timers.renewals))
    for _ in range(count):
        key = b"k" + chance.randbytes(chance.randrange(1, 4))
        ask(store, Put(key, chance.randbytes(chance.randrange(40)), chance.choice((0, *LEASES))))
    ask(store, DeleteRange(b"k\x10", b"k\x14"))
    return store


def figures_of(store: Store) -> tuple:
    leases = [store.keys_of(lease) for lease in LEASES]
    timers = store.timers.next_deadline_ms, store.timers.has_waiting
    return store.snapshot(), len(store), store.size_bytes, store.history.size_bytes, leases, timers


@pytest.mark.parametrize(("count", "part_bytes"), [(0, 1), (30, 1), (30, 57), (3 * BLOCK_MAX, 5000), (3000, 10**7)])
def test_parts_of_any_size_give_the_same_store(count, part_bytes):
    store, twin = filled(count), filled(5)
    written, read = Sessions(store), Sessions(twin)
    written.clients = {3: (4, b"a result")}
    data, before = written.snapshot(), figures_of(twin)
    loader = read.open_loader()
    for at in range(0, len(data), part_bytes):
        loader.add(data[at : at + part_bytes])
    assert figures_of(twin) == before
    read.restore_loaded(loader)
    assert (figures_of(twin), read.clients) == (figures_of(store), written.clients)
    for each in (store, twin):
        ask(each, Put(b"a", b"before all others"))
        ask(each, Revoke(256))
        ask(each, Advance(1, 5000, each.timers.renewals))
    assert figures_of(twin) == figures_of(store)


def test_a_snapshot_that_ends_within_an_item_is_refused():
    store = upgraded()
    empty = store.snapshot()
    ask(store, Put(b"key", b"value"))
    data = store.snapshot()
    key_bytes = 9 + 3 + 32 + 5
    for size in {*range(1, len(data))} - {len(empty), len(empty) + key_bytes}:
        with pytest.raises(ValueError, match="cut short"):
            Store().restore(data[:size])
    with pytest.raises(ValueError, match="unknown kind 7"):
        Store().restore(data + b"\7" + bytes(8))


def test_loading_and_deleting_touch_few_keys_one_by_one(monkeypatch):
    store = upgraded()
    for number in range(8 * BLOCK_MAX):
        store.put(b"%06d" % number, b"")
    store.commit()
    data, touched = store.snapshot(), []
    for name in ("put", "pop"):
        method = getattr(Blocks, name)
        monkeypatch.setattr(Blocks, name, lambda *given, method=method: touched.append(1) or method(*given))
    store.restore(data)
    assert touched == []
    assert ask(store, DeleteRange(b"0", b"1")).deleted == 8 * BLOCK_MAX
    assert len(touched) <= 2 * BLOCK_MAX


@pytest.mark.parametrize("bounds", [(b"k\x20", b"k\xe0"), (FROM_KEY, FROM_KEY), (b"k\x80", b"k\x20"), (b"j", b"k\x01")])
def test_a_deleted_range_equals_its_keys_deleted_one_by_one(bounds):
    store, twin = filled(4 * BLOCK_MAX), filled(4 * BLOCK_MAX)
    frozen, before = store.freeze(), store.snapshot()
    ask(store, DeleteRange(*bounds))
    for key in twin.keys_in(*bounds):
        twin.delete(key)
    twin.commit()
    assert figures_of(store) == figures_of(twin)
    assert list(ask(store, ALL).records) == list(ask(twin, ALL).records)
    assert b"".join(frozen) == before
