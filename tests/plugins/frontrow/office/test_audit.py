"""The invariants across all events: they hold after everything that may happen, and each sees what breaks it."""

import uuid
from types import SimpleNamespace

import psycopg
import pytest
import structlog
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from plugins.frontrow.core.sale_invariants import COUNT_ALL, COUNT_CHANGES, SALE_INVARIANTS
from plugins.frontrow.office.audit import _SCOPES, _TAKE_CHANGES, Auditor
from plugins.frontrow.seats.wall_clock import WallClock
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.sizes_kit import add_orders, counting_rows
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


# Each changes one table, in a way that the faults above do not.
FURTHER_FAULTS = (
    "DELETE FROM frontrow.booking_seats WHERE released_at IS NULL",
    "UPDATE frontrow.booking_seats SET released_at = NULL",
    "UPDATE frontrow.booking_areas SET quantity = 1",
    "DELETE FROM frontrow.bookings WHERE buyer = 'cy'",
    "UPDATE frontrow.bookings SET buyer = 'eve'",
    "UPDATE frontrow.bookings SET state = 'void'",
    "UPDATE frontrow.seats SET booking_id = gen_random_uuid() WHERE position = 7",
    "UPDATE frontrow.seats SET event_id = NULL WHERE position = 7",
    "UPDATE frontrow.events SET places_per_buyer_max = 1",
    "UPDATE frontrow.events SET seats_planned = 1",
    "UPDATE frontrow.orders SET seats = '{}'",
    "UPDATE frontrow.outbox SET kind = 'other'",
    "UPDATE frontrow.refunds SET items = '[]'",
    "DELETE FROM frontrow.refunds",
    "DELETE FROM frontrow.sold_places",
)
RARE_FAULTS = (
    "TRUNCATE frontrow.refunds",
    "INSERT INTO frontrow.lost_numbers VALUES ('invoice', 2000, '', 5)",
    "DELETE FROM frontrow.invoices WHERE kind = 'invoice' AND nth = 1",
)


async def broken_by(connection, sql):
    """What the full count and the count of the changes find after a fault, and whether the audit would count all."""
    async with connection.transaction(force_rollback=True):
        for statement in sql.split(";"):
            await connection.execute(statement)
        is_all, *scopes = await (await connection.execute(_TAKE_CHANGES)).fetchone()
        found = []
        for count, values in ((COUNT_ALL, None), (COUNT_CHANGES, dict(zip(_SCOPES, scopes, strict=True)))):
            row = await (await connection.execute(count, values)).fetchone()
            found.append({statement.name for statement, count in zip(SALE_INVARIANTS, row, strict=True) if count})
        return *found, is_all


async def test_each_sees_what_breaks_it_among_all_rows_and_among_the_changes(shop):
    """One fault after the other in one database, each undone."""
    await shop.front_row.orders.invoices.issue_due()
    assert (await shop.front_row.office.auditor.check("test"))["verdict"] == "holds"
    async with shop.front_row.ctx.postgres.transaction() as connection:
        for name, sql in (*BREAKERS.items(), *((None, sql) for sql in (*FURTHER_FAULTS, *RARE_FAULTS))):
            of_all, of_changes, counts_all = await broken_by(connection, sql)
            assert name in of_all if name else of_all, sql
            assert counts_all if sql in RARE_FAULTS or name == "invoices_add_up" else of_changes == of_all, sql
        raise psycopg.Rollback


async def test_fault_stays_in_each_audit_until_it_is_repaired(shop):
    auditor, postgres = shop.front_row.office.auditor, shop.front_row.ctx.postgres
    verdicts = []
    for change in (0, 1, 0, -1):
        if change:
            await postgres.execute("UPDATE frontrow.areas SET sold = sold + %s", [change])
        verdicts.append((await auditor.check("test"))["verdict"])
    assert verdicts == ["holds", "broke", "broke", "holds"]


async def test_fault_that_has_bypassed_the_triggers_is_found_when_no_full_audit_is_kept(shop, monkeypatch):
    monkeypatch.setattr("plugins.frontrow.office.audit.AUDITS_KEPT", 2)
    auditor, postgres = shop.front_row.office.auditor, shop.front_row.ctx.postgres
    await auditor.check("test", is_full=True)
    await postgres.execute("ALTER TABLE frontrow.areas DISABLE TRIGGER USER")
    await postgres.execute("UPDATE frontrow.areas SET sold = sold + 1")
    assert [(await auditor.check("test"))["verdict"] for _ in range(3)] == ["holds", "holds", "broke"]


async def test_audit_reads_the_changed_orders_and_not_the_others(shop):
    await add_orders(shop, ["Ann"] * 3000)
    await shop.front_row.office.auditor.check("test")
    await shop.front_row.ctx.postgres.execute("VACUUM frontrow.unaudited")
    await shop.pay(await shop.order(7, buyer="eve"))
    async with counting_rows(shop) as counted:
        auditor = Auditor(counted.postgres, structlog.get_logger(), 60.0, WallClock())
        assert (await auditor.check("test"))["verdict"] == "holds"
    assert counted.rows < 1000
