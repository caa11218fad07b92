"""The invariants across all events: they hold after everything that may happen, and each sees what breaks it."""

import uuid
from types import SimpleNamespace

import psycopg
import pytest
import structlog
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from plugins.frontrow.core.sale_invariants import COUNT_ALL, SALE_INVARIANTS
from plugins.frontrow.office.audit import Auditor
from plugins.frontrow.seats.wall_clock import WallClock
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.visitors import client_of, only_loopback
from tests.waiting import eventually

pytestmark = pytest.mark.usefixtures("real_money")


@pytest.fixture
async def shop(front_row):
    """A house in which everything has happened: sold, refunded, given up, a place on the floor, and a limit."""
    shop = await opened(front_row, most=6)
    await shop.pay(await shop.order(0, 1))
    refunded = await shop.order(2, buyer="bob")
    await shop.pay(refunded)
    await front_row.orders.checkout.refund(refunded["id"], "ill")
    await shop.client.delete((await shop.order(3))["url"])
    await shop.pay(await shop.order(area=shop.area, quantity=2, buyer="cy"))
    await shop.order(4, buyer="dee")
    return shop


def broken(audit):
    return {finding["name"] for finding in audit["invariants"] if not finding["holds"]}


async def test_a_visitor_learns_which_invariant_is_broken_but_not_by_how_many_orders(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path, authorize=only_loopback) as front_row:
        shop = await opened(front_row)
        await shop.pay(await shop.order(0))
        await front_row.ctx.postgres.execute("UPDATE frontrow.orders SET price = price + 1")
        admin, visitor = client_of(front_row), client_of(front_row, 1)
        audits = [(await client.post("/invariants")).json() for client in (admin, visitor)]
        audits += (await visitor.get("/invariants?limit=1")).json()["audits"]
    found = [each["found"] for audit in audits for each in audit["invariants"] if each["name"] == "money_balances"]
    assert found == [1, None, None]


async def test_all_hold_after_everything_that_may_happen_and_are_kept(shop):
    audit = (await shop.client.post("/api/frontrow/invariants")).json()
    assert (audit["verdict"], broken(audit), len(audit["invariants"])) == ("holds", set(), len(SALE_INVARIANTS))
    latest = (await shop.client.get("/api/frontrow/invariants?limit=1")).json()["audits"][0]
    assert latest == audit


async def test_house_is_audited_on_a_timer(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path, audit_interval=0.05) as front_row:

        async def twice():
            return len(await front_row.office.auditor.latest(2)) == 2

        await eventually(twice)


@pytest.fixture
def mock_clock():
    return MockClock()


@pytest.mark.parametrize(("age_s", "audits_at_once"), [(None, 1), (90, 1), (3600, 0)])
async def test_audit_after_a_long_stop_lets_overdue_orders_end_first(mock_clock, age_s, audits_at_once):
    causes = []

    async def age_of_newest_audit(_statement):
        return age_s

    async def check(cause):
        causes.append(cause)

    auditor = Auditor(SimpleNamespace(fetch_value=age_of_newest_audit), structlog.get_logger(), 60.0, WallClock())
    auditor.check = check
    async with trio.open_nursery() as nursery:
        nursery.start_soon(auditor.run)
        await wait_all_tasks_blocked()
        assert len(causes) == audits_at_once
        mock_clock.jump(59)
        await wait_all_tasks_blocked()
        assert causes == ["timer"]
        nursery.cancel_scope.cancel()


BREAKERS = {
    "one_sale_per_seat": """
        DROP INDEX frontrow.booking_seats_one_live_sale;
        INSERT INTO frontrow.booking_seats (booking_id, seat_id)
        SELECT (SELECT id FROM frontrow.bookings WHERE buyer = 'cy'), seat_id FROM frontrow.booking_seats
         WHERE released_at IS NULL LIMIT 1""",
    "seats_and_sales_agree": "UPDATE frontrow.seats SET booking_id = NULL",
    "nothing_appears_or_vanishes": "DELETE FROM frontrow.seats WHERE booking_id IS NULL AND is_blocked",
    "blocked_is_unsold": """
        ALTER TABLE frontrow.seats DROP CONSTRAINT seats_blocked_is_unsold;
        UPDATE frontrow.seats SET is_blocked = true WHERE booking_id IS NOT NULL""",
    "areas_within_capacity": "UPDATE frontrow.areas SET sold = sold + 1",
    "buyers_within_limits": "UPDATE frontrow.buyer_counts SET places = places + 1",
    "money_balances": "UPDATE frontrow.orders SET refunded = 1 WHERE state = 'confirmed'",
    "refunded_has_happened": "UPDATE frontrow.refunds SET state = 'pending'",
    "exchanges_add_up": "INSERT INTO frontrow.exchanges SELECT id, id, id, '{}', 1, 1 FROM frontrow.orders",
    "cancelled_keeps_nothing": """
        INSERT INTO frontrow.performances (event_id, cancelled_at)
        SELECT DISTINCT event_id, now() - interval '1 hour' FROM frontrow.orders""",
    "invoices_add_up": "DELETE FROM frontrow.invoices WHERE kind = 'credit_note'",
    "places_add_up": "UPDATE frontrow.sold_places SET tax_rate = tax_rate + 1",
    "numbers_have_no_gaps": """
        INSERT INTO frontrow.invoices (number, kind, year, nth, order_id, issued_at, total, content)
        SELECT 'gap', kind, year, 99, order_id, issued_at, 0, content FROM frontrow.invoices LIMIT 1""",
    "paid_has_its_seats": "UPDATE frontrow.orders SET state = 'voided', captured = 0 WHERE state = 'confirmed'",
    "confirmed_has_its_event": "DELETE FROM frontrow.outbox",
    "promised_is_booked": f"""
        INSERT INTO frontrow.idempotency_keys (buyer, route, key, request_sha256, booking_id, status)
        VALUES ('ann', '/api/frontrow/bookings', 'k', '', '{uuid.uuid4()}', 201)""",
    "no_phantom_sold": f"""
        INSERT INTO frontrow.idempotency_keys (buyer, route, key, request_sha256, booking_id, status, answer)
        SELECT 'ann', '/api/frontrow/bookings', 'k', '', '{uuid.uuid4()}', 409,
               jsonb_build_object('type', 'sold', 'seats', jsonb_build_array(id))
          FROM frontrow.seats WHERE booking_id IS NULL ORDER BY id LIMIT 1""",
    "nothing_stands_still": """
        UPDATE frontrow.orders SET pay_by = now() - interval '1 hour', changed_at = now() - interval '1 hour'
         WHERE state = 'held'""",
    "last_line_stands": "DROP INDEX frontrow.outbox_one_confirmation",
}


def test_every_invariant_is_broken_once():
    assert set(BREAKERS) == {statement.name for statement in SALE_INVARIANTS}


async def test_each_sees_what_breaks_it(shop):
    """One fault after the other in one database, each undone."""
    for name, sql in BREAKERS.items():
        async with shop.front_row.ctx.postgres.transaction() as connection:
            for statement in sql.split(";"):
                await connection.execute(statement)
            row = await (await connection.execute(COUNT_ALL)).fetchone()
            found = {statement.name for statement, count in zip(SALE_INVARIANTS, row, strict=True) if count}
            assert name in found, name
            raise psycopg.Rollback
