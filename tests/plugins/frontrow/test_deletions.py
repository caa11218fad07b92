"""Writers that meet a deletion of their rows. Each deletion stays open until the writer waits for it."""

import uuid
from dataclasses import replace
from datetime import UTC, datetime
from decimal import Decimal

import httpx
import pytest
import trio

from plugins.frontrow.core.ticket_code import TicketPlace
from plugins.frontrow.door.admissions import Admissions
from plugins.frontrow.office.prices import Tier
from plugins.frontrow.orders import deletion, demo_reset, statements
from plugins.frontrow.orders.demo_reset import DemoReset
from plugins.frontrow.orders.payment_reports import Report
from plugins.frontrow.orders.simulated.server import serve_loopback
from plugins.frontrow.orders.store import NewOrder, NoOrder
from plugins.frontrow.seats.claims import Claim
from plugins.frontrow.stampede.strategies import comparison
from tests.plugins.frontrow.sale.samples_kit import (
    ALL_REPORTED,
    OPENING_NIGHT,
    book,
    buy,
    hold,
    make_due,
    site,
    theatre,
)
from tests.plugins.frontrow.visitors import client_of
from tests.waiting import eventually

__all__ = ["site"]

WAITING = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
DEVICE = str(uuid.UUID(int=1))


@pytest.fixture(autouse=True)
def _reset_only_on_request(monkeypatch):
    monkeypatch.setattr(demo_reset, "INTERVAL_S", 3600)


async def during(postgres, deletion, values, write):
    """The result of `write`, which starts while the deletion is uncommitted."""
    results = []

    async def run():
        results.append(await write())

    async with trio.open_nursery() as nursery, postgres.transaction() as connection:
        await connection.execute(deletion, values)
        nursery.start_soon(run)
        await eventually(lambda: postgres.fetch_value(WAITING))
    return results[0]


async def demo_orders(site, count):
    sample = await theatre(site)
    ids = [await buy(site, client_of(site, 1), sample, place) for place in range(count)]
    await eventually(lambda: site.ctx.postgres.fetch_value(ALL_REPORTED))
    return [await site.orders.checkout.store.find(each) for each in ids]


def report_of(order, **sums):
    report = Report(f"evt_{order.id}", "payment.captured", order.payment_id, order.id, *[order.price] * 3, 0)
    return replace(report, **sums)


@pytest.mark.parametrize(("more", "others"), [(0, 0), (1, 0), (0, 1)], ids=["no news", "news", "in a batch"])
async def test_report_for_an_order_that_is_being_deleted_finds_no_order(site, more, others):
    gone, *kept = await demo_orders(site, 1 + others)
    reports = [report_of(gone, authorised=gone.price + more), *map(report_of, kept)]
    postgres, checkout = site.ctx.postgres, site.orders.checkout
    answers = await during(postgres, deletion._DELETE, {"id": gone.id}, lambda: checkout.accept_reports(reports))
    assert [type(answer) for answer in answers] == [NoOrder] + [bool] * others
    noted = "SELECT count(*) FROM frontrow.payment_events WHERE id = ANY(%s)"
    assert await postgres.fetch_value(noted, [[report.id for report in reports]]) == others


async def test_order_that_is_deleted_between_the_steps_of_its_report_fails_no_other_report(site, monkeypatch):
    gone, kept = await demo_orders(site, 2)
    store, apply_all = site.orders.checkout.store, site.orders.checkout.store.apply_all

    async def apply_and_delete(transitions):
        answers = await apply_all(transitions)
        await site.ctx.postgres.execute(deletion._DELETE, {"id": gone.id})
        return answers

    monkeypatch.setattr(store, "apply_all", apply_and_delete)
    answers = await site.orders.checkout.accept_reports([report_of(gone, refunded=1), report_of(kept)])
    assert [type(answer) for answer in answers] == [NoOrder, bool]


async def test_hold_whose_order_is_deleted_while_it_is_ordered_again_fails_no_other_order(site, monkeypatch):
    (gone,) = await demo_orders(site, 1)
    postgres, fetch_all = site.ctx.postgres, site.ctx.postgres.fetch_all

    async def delete_first(sql, *values):
        if sql == statements.OF_HOLDS:
            await postgres.execute(deletion._DELETE, {"id": gone.id})
        return await fetch_all(sql, *values)

    monkeypatch.setattr(postgres, "fetch_all", delete_first)
    holds = gone.hold, replace(gone.hold, nonce="other")
    again, other = await site.orders.checkout.store._make(
        [NewOrder(str(uuid.uuid4()), each, "ann", "EUR", 1, "card", 60) for each in holds]
    )
    assert (again, other.state) == (None, "held")


@pytest.mark.parametrize("is_offline", [False, True])
async def test_scan_of_a_booking_that_is_being_deleted_admits_nobody(site, is_offline):
    (order,) = await demo_orders(site, 1)
    postgres, place = site.ctx.postgres, TicketPlace(uuid.UUID(order.id).bytes, order.seats[0])

    async def scan():
        if is_offline:
            await Admissions(postgres).sync(order.event_id, DEVICE, "A", 0, [(place, datetime.now(UTC))])
        else:
            assert (await Admissions(postgres).admit(order.event_id, place, "A")).verdict == "invalid"

    await during(postgres, deletion._DELETE, {"id": order.id}, scan)
    assert await postgres.fetch_value("SELECT count(*) FROM frontrow.admissions") == 0


async def test_organiser_who_takes_a_sample_over_waits_for_the_reset(site, monkeypatch):
    (order,) = await demo_orders(site, 1)
    postgres = site.ctx.postgres
    await make_due(postgres)
    monkeypatch.setattr(deletion, "_GIVE_WAY", "SELECT")

    async def two_wait():
        return await postgres.fetch_value(WAITING) == 2

    async with trio.open_nursery() as nursery, postgres.transaction() as connection:
        # The reset stops here, after it has locked the order.
        await connection.execute("SELECT FROM frontrow.bookings FOR UPDATE")
        nursery.start_soon(DemoReset(postgres, site.sale.hold_service).delete_due)
        await eventually(lambda: postgres.fetch_value(WAITING))
        nursery.start_soon(site.office.prices.save, order.event_id, "EUR", [Tier("back", "B", 1, Decimal(0))], "ann")
        await eventually(two_wait)
    assert await postgres.fetch_value("SELECT count(*) FROM frontrow.orders") == 0


async def test_reset_gives_way_to_a_transaction_that_holds_rows_of_its_sale(site):
    await demo_orders(site, 1)
    postgres, reset = site.ctx.postgres, DemoReset(site.ctx.postgres, site.sale.hold_service)
    await make_due(postgres)
    async with postgres.transaction() as connection:
        await connection.execute("SELECT FROM frontrow.idempotency_keys FOR UPDATE")
        with trio.fail_after(20):
            assert await reset.delete_due() == 0
    assert await reset.delete_due() == 1


async def test_relay_skips_a_subscription_that_is_being_deleted(site):
    postgres, admin = site.ctx.postgres, client_of(site)
    await site.outbox.webhooks.subscribe("http://127.0.0.1:9/", [])
    held = await hold(site, admin, OPENING_NIGHT, 0)
    await during(postgres, "DELETE FROM frontrow.subscriptions", None, lambda: book(admin, held))
    await eventually(lambda: postgres.fetch_value("SELECT bool_and(sent_at IS NOT NULL) FROM frontrow.outbox"))


async def test_account_that_is_being_removed_cannot_sign_in(site):
    accounts, scope = site.office.accounts, {"type": "http", "client": ("127.0.0.1", 1), "headers": []}
    await accounts.add("ann", "a long enough password", "organiser")
    deletion = "DELETE FROM frontrow.accounts"
    cookie = await during(
        site.ctx.postgres, deletion, None, lambda: accounts.sign_in(scope, "ann", "a long enough password")
    )
    assert cookie is None


async def test_claim_of_an_event_that_is_being_deleted_is_settled_as_lost(site):
    claim = Claim(str(uuid.uuid4()), OPENING_NIGHT, (1,), "ann")
    deletion, claims = "DELETE FROM frontrow.events", site.seats.box_office.claims
    assert await during(site.ctx.postgres, deletion, None, lambda: claims.settle(claim)) == "lost"


async def test_waiting_room_that_is_being_removed_at_its_opening_is_no_room(site):
    postgres, rooms = site.ctx.postgres, site.sale.rooms
    await rooms.make(OPENING_NIGHT, 4e9, 1, 1.0)
    await postgres.execute("UPDATE frontrow.rooms SET opens_at = now()")
    assert await during(postgres, "DELETE FROM frontrow.rooms", None, lambda: rooms.room(OPENING_NIGHT)) is None


async def test_comparison_that_may_still_run_on_another_host_is_not_deleted(site):
    postgres = site.ctx.postgres
    await postgres.execute("INSERT INTO frontrow.trials VALUES ('running', now()), ('left', now() - interval '1 day')")
    await postgres.execute(comparison._PRUNE, {"kept": 9, "kept_each": 9, "newest": "other"})
    assert await postgres.fetch_all("SELECT id FROM frontrow.trials") == [("running",)]


async def test_error_in_one_request_does_not_end_the_simulated_providers_server(nursery):
    async def handle(method, target, headers, body):
        return 200, 1 / int(body)

    port = await nursery.start(lambda **started: serve_loopback(handle, **started))
    async with httpx.AsyncClient(trust_env=False) as client:
        answers = [await client.post(f"http://127.0.0.1:{port}/", content=body) for body in ("0", "1")]
    assert [answer.status_code for answer in answers] == [500, 200]
