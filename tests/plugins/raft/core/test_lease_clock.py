"""The lease clock lags behind the true time. None of that lag may count against a holder."""

from quartet_raft.core.blocks import BLOCK_MAX, Blocks
from quartet_raft.core.store import TICK_US, Store
from quartet_raft.core.store.records import Grant, KeepAlive
from tests.plugins.raft.core.store_kit import SECOND_US, ask, lead, locked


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
