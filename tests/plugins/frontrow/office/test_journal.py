"""The entries of an order add up to what it was paid less what it gave back."""

from datetime import UTC, datetime
from decimal import Decimal

from hypothesis import given
from hypothesis import strategies as some

from plugins.frontrow.core.shares import shares
from plugins.frontrow.office.journal import Entry, Part, entries_of

STEPS = "held@1000 authorised@2000 claimed@2000 captured@3000 confirmed@3000 "
RATES = some.sampled_from([Decimal(0), Decimal("5.5"), Decimal(19)])
AMOUNTS = some.integers(0, 10**7)


def at(ms):
    return datetime.fromtimestamp(ms / 1000, UTC)


def test_payment_is_split_by_its_taxes():
    kept = [Part(5000, Decimal("5.5")), Part(1500, Decimal("20.000")), Part(1000, Decimal(20))]
    found = list(entries_of("a", 7500, 0, STEPS, kept, kept, []))
    assert found == [Entry(at(3000), "a", 5000, Decimal("5.5")), Entry(at(3000), "a", 2500, Decimal(20))]
    assert [(entry.tax, entry.net) for entry in found] == [(261, 4739), (417, 2083)]


def test_part_and_rest_are_refunded_on_their_own_days():
    part = Part(1500, Decimal(20), at(9000))
    steps = f"{STEPS}refunding@12000 refunded@13000 "
    found = list(entries_of("a", 6500, 6500, steps, [Part(6500, Decimal(20))], [Part(5000, Decimal(20))], [part]))
    assert [(entry.at, entry.gross) for entry in found] == [(at(3000), 6500), (at(9000), -1500), (at(13000), -5000)]


def test_free_and_unpaid_orders_have_no_entries():
    assert list(entries_of("a", 0, 0, STEPS, [Part(0, Decimal(0))], [], [])) == []


@given(kept=some.lists(some.tuples(AMOUNTS, RATES), max_size=5), gone=some.lists(some.tuples(AMOUNTS, RATES)), all_=...)
def test_entries_add_up(kept: list, gone: list, all_: bool):
    parts = [Part(amount, rate, at(5000)) for amount, rate in gone]
    given_back, price = sum(part.amount for part in parts), sum(amount for amount, _ in kept)
    captured, refunded = given_back + price, given_back + price * all_
    staying = [Part(*each) for each in kept]
    found = list(entries_of("a", captured, refunded, STEPS, staying + parts, staying, parts))
    assert sum(entry.gross for entry in found) == captured - refunded
    assert all(entry.net + entry.tax == entry.gross for entry in found)


@given(total=AMOUNTS, weights=some.lists(AMOUNTS, min_size=1))
def test_shares_lose_nothing(total, weights):
    found = shares(total, weights)
    assert (sum(found), min(found) >= 0, len(found)) == (total, True, len(weights))
