"""Commands for the store, applied without a group."""

from quartet_raft.core.store import TICK_US, Configure, Limits, Store, StoreError, Timekeeper, encode_command
from quartet_raft.core.store.records import Grant, Put

TIMEOUT_US = 300_000
SECOND_US = 1_000_000


def upgraded(**limits):
    store = Store()
    store.apply(encode_command(Configure(*Limits(**limits), 0)))
    return store


def ask(store, request):
    """The result of a request, or the reason why it was refused."""
    results = []
    store.waiting[1] = results.append
    store.apply(encode_command(request, 1))
    return results[0].reason if isinstance(results[0], StoreError) else results[0]


def lead(store, term, from_us, to_us):
    """A leader that is confirmed at every tick."""
    keeper = Timekeeper(store, TIMEOUT_US)
    for now_us in range(from_us, to_us, TICK_US):
        if command := keeper.confirmed(term, now_us):
            store.apply(command)
    return keeper


def locked(ttl_s):
    store = upgraded()
    ask(store, Grant(7, ttl_s * 1000))
    ask(store, Put(b"lock", b"mine", lease=7))
    return store
