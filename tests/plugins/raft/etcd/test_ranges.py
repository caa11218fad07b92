"""Large ranges are read in steps."""

import random

import pytest

from quartet_raft.core.blocks import Blocks
from quartet_raft.core.store import Configure, Limits, Store, encode_command, ranges
from quartet_raft.core.store.records import CREATE, DESCEND, FROM_KEY, KEY, MOD, VALUE, VERSION, DeleteRange, Put, Range


def filled(choose: random.Random) -> Store:
    store = Store()
    store.apply(encode_command(Configure(*Limits(), 0)))
    for _ in range(120):
        store.apply(encode_command(Put(b"%02d" % choose.randrange(60), b"%d" % choose.randrange(5))))
    return store


def test_a_range_in_steps_equals_the_range_in_one_step(monkeypatch: pytest.MonkeyPatch) -> None:
    choose = random.Random(1)
    store = filled(choose)
    for _ in range(300):
        wanted = Range(
            b"1",
            FROM_KEY,
            limit=choose.choice((0, 1, 7, 8, 20)),
            revision=choose.choice((0, 80)),
            sort_order=choose.randrange(DESCEND + 1),
            sort_target=choose.choice((KEY, VERSION, CREATE, MOD, VALUE)),
            min_mod_revision=choose.choice((0, 60)),
        )
        monkeypatch.setattr(ranges, "STEP_KEYS", 1000)
        (whole,) = ranges.scan(store, wanted)
        monkeypatch.setattr(ranges, "STEP_KEYS", 7)
        assert ranges.read_range(store, wanted) == whole


def test_writes_between_the_steps_do_not_show_in_the_range(monkeypatch: pytest.MonkeyPatch) -> None:
    choose = random.Random(2)
    store, wanted = filled(choose), Range(FROM_KEY, FROM_KEY)
    expected = store.query(wanted)
    monkeypatch.setattr(ranges, "STEP_KEYS", 7)
    steps = []
    for step in ranges.scan(store, wanted):
        steps.append(step)
        store.apply(encode_command(Put(b"%02d" % choose.randrange(99), b"new")))
        store.apply(encode_command(DeleteRange(b"%02d" % choose.randrange(60))))
    assert len(steps) > 7
    assert steps[-1] == expected


def test_pages_follow_a_dictionary_through_splits_deletions_and_copies() -> None:
    choose, maps = random.Random(3), [(Blocks(4), dict[bytes, bytes]())]
    for step in range(3000):
        blocks, model = choose.choice(maps)
        key, first, end = (b"%02d" % choose.randrange(40) for _ in range(3))
        if step % 700 == 699:
            maps.append((blocks.copy(), dict(model)))
        elif choose.random() < 0.5:
            assert blocks.pop(key) == model.pop(key, None)
        else:
            model[key] = b"%d" % step
            blocks.put(key, model[key])
        inside, limit = sorted(one for one in model if first <= one < end), choose.randrange(12)
        assert blocks.page(first, end, limit) == (inside[:limit], [model[one] for one in inside[:limit]], len(inside))
        assert list(blocks.items_from(b"")) == sorted(model.items())


def test_a_page_equals_the_range_in_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ranges, "_PAGE_KEYS_MAX", 8)
    choose = random.Random(4)
    store, pages = filled(choose), 0
    for _ in range(500):
        key, end = (b"%02d" % choose.randrange(62) for _ in range(2))
        wanted = Range(key, choose.choice((b"", end, FROM_KEY)), choose.choice((-1, 0, 1, 8, 9)))
        wanted = wanted._replace(**{choose.choice(Range._fields[3:]): choose.choice((0, 0, 1, 2))})
        page = ranges.read_page(store, wanted)
        assert page in (None, ranges.read_range(store, wanted))
        pages += page is not None
    assert pages > 100
