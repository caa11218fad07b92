"""The lease clock lags behind the true time. None of that lag may count against a holder."""

import pytest

from quartet_raft.core.blocks import BLOCK_MAX, Blocks
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.inputs import Campaign, Persisted, Propose
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.settings import Settings
from quartet_raft.core.store import TICK_US, Store, Timekeeper
from quartet_raft.core.store.records import Grant, KeepAlive
from tests.plugins.raft.core.store_kit import SECOND_US, TIMEOUT_US, ask, lead, locked


def go_on(store, keeper, term, from_us, to_us):
    for now_us in range(from_us, to_us, TICK_US):
        store.apply(keeper.confirmed(term, now_us) or b"")


def test_lease_counts_from_its_grant_and_not_from_the_last_advance():
    store = locked(600)
    keeper = lead(store, 1, 0, 8 * TICK_US)
    ask(store, Grant(8, 1000))
    go_on(store, keeper, 1, 8 * TICK_US, 8 * TICK_US + SECOND_US)
    assert store.lease_count == 2


def test_advance_does_not_start_a_timer_that_was_renewed_after_it_was_made():
    store = locked(1)
    delayed = lead(store, 1, 0, 9 * TICK_US).confirmed(1, 11 * TICK_US)
    ask(store, KeepAlive(7))
    store.apply(delayed)
    assert (store.timers.advances, store.timers.has_waiting) == (2, True)


def test_leader_that_is_elected_again_forgets_the_time_of_its_earlier_term():
    store = locked(1)
    keeper = lead(store, 1, 0, 9 * TICK_US)
    ask(store, KeepAlive(7))
    lead(store, 2, 0, TICK_US)
    go_on(store, keeper, 3, SECOND_US, 2 * SECOND_US)
    assert store.lease_count == 1


def lifetime_s(is_synced, refused=()):
    """How long a lease of 20 s lasts on a busy node whose disk finishes its writes only at some ticks."""
    store = locked(20)
    node = Node(1, Settings(TIMEOUT_US), Durable.first(Configuration((1,))), Prng(1), 0)
    for event in (Campaign(), Persisted(1), Persisted(2)):
        node.handle(0, event)
    keeper = Timekeeper(store, TIMEOUT_US)
    for tick in range(2000):
        command = keeper.look(node, tick * TICK_US) or b""
        if tick not in refused:
            node.handle(0, Propose(((tick, command),)))
        for entry in node.handle(0, Persisted(node.token)).apply if is_synced(tick) else ():
            store.apply(entry.data)
        if not store.lease_count:
            break
    return tick * TICK_US / SECOND_US


@pytest.mark.parametrize("ticks", range(1, 46))
def test_slow_commits_delay_the_end_of_a_lease_but_do_not_slow_its_clock(ticks):
    assert 20 <= lifetime_s(lambda tick: tick % ticks == 0) <= 20.4 + 5 * ticks / 10
    # This disk is quick for a second between its slow writes.
    assert 20 <= lifetime_s(lambda tick: tick % (ticks + 10) <= 10) <= 20.4 + 5 * ticks / 10


@pytest.mark.parametrize("first", range(50, 60))
def test_hung_disk_is_an_outage(first):
    assert 24 - 0.8 <= lifetime_s(lambda tick: not first <= tick < first + 40) <= 24.4


def test_refused_advance_loses_no_time():
    assert 20 <= lifetime_s(lambda _: True, refused=range(50, 100)) <= 20.4


def test_deadlines_that_move_on_leave_no_empty_blocks():
    queue = Blocks()
    for number in range(8 * BLOCK_MAX):
        queue.put(b"%08d" % number, b"")
        queue.pop(b"%08d" % (number - 2 * BLOCK_MAX))
    assert len(queue.freeze()) <= 6


def test_store_from_an_older_snapshot_knows_no_earlier_changes():
    store = Store()
    store.index = lambda: 20
    store.restore(b"")
    assert (store.history.next_after(19), store.history.next_after(20)) == (None, [])
