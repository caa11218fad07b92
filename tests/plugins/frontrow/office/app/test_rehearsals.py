"""A theatre rehearses, goes live and keeps books that hold only real money."""

import csv
import io
import json
from argparse import Namespace
from contextlib import asynccontextmanager
from datetime import UTC, datetime

import pytest
import trio
from pypdf import PdfReader

from host.api import OutcomeUnknown, Secret
from plugins.frontrow.office.commands import _audit
from plugins.frontrow.orders import payment_mode
from plugins.frontrow.orders.payment_mode import PaymentMode
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.reconciliation import reconcile
from plugins.frontrow.shared_service import SharedFrontRow
from tests.plugins.frontrow.office.app.kit import address, balances, details, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.mail_kit import IS_QUIET
from tests.plugins.frontrow.office.app.mail_kit import mail_server as mail_server
from tests.plugins.frontrow.office.app.rehearsal_kit import theatre as theatre
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.orders.stripe.steps import go_to_pay
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.plugins.frontrow.stripe_mock import KEY, TEST_KEY
from tests.waiting import eventually

YEAR = datetime.now(UTC).year


async def refuse(*_):
    raise Refused("No such payment")


@asynccontextmanager
async def earlier_release(theatre, key, monkeypatch):
    """Books test payments as real money, and stores nothing about their mode."""

    async def is_rehearsing(self):
        return False

    with monkeypatch.context() as patch:
        patch.setattr(PaymentMode, "is_rehearsing", is_rehearsing)
        async with theatre.running(key) as shop:
            yield shop
            await shop.front_row.orders.invoices.issue_due()
            await shop.front_row.ctx.postgres.execute("UPDATE frontrow.stripe_sessions SET livemode = NULL")


@pytest.mark.parametrize("key", [None, TEST_KEY], ids=["simulated", "test mode"])
async def test_books_hold_only_real_money_after_a_rehearsal(theatre, key):
    async with theatre.running(key) as shop:
        online = await theatre.buy(0)
        assert await theatre.numbers(online["id"]) == [f"TEST-{YEAR}-1"]
        practice = await sell(theatre.office, shop, 1, rehearsal="1")
        assert "This order is a rehearsal" in theatre.office.text
        cash = await sell(theatre.office, shop, 2)
        assert "This order is a rehearsal" not in theatre.office.text
        assert online["is_rehearsal"]
        assert await theatre.numbers(practice) == [f"TEST-{YEAR}-2"]
        assert await theatre.numbers(cash) == [f"{YEAR}-1"]
        assert await balances(shop) == {"cash": 5000}
        exported = "".join([part async for part in shop.front_row.office.operators.export(None)])
        marks = {row["id"]: row["is_rehearsal"] for row in csv.DictReader(io.StringIO(exported))}
        assert marks == {online["id"]: "True", practice: "True", cash: "False"}
        assert "Payments are real now" not in await theatre.office.see("/")
    async with theatre.running(KEY) as shop:
        real = await theatre.buy(6)
        assert not real["is_rehearsal"]
        assert await theatre.numbers(real["id"]) == [f"{YEAR}-2"]
        assert sorted(row["Gross"] for row in await theatre.sheet("Journal")) == [15, 50]
        assert len(await theatre.sheet("Invoices")) == 2
        assert "Still to come: 15.00 EUR" in await theatre.office.see("/money")
        assert "Rehearsals that these sums leave out: 2." in theatre.office.text
        assert "All 1 orders agree" in await theatre.compare()
        exported = "".join([part async for part in shop.front_row.office.operators.export(None)])
        assert [each in exported for each in (online["id"], practice, cash, real["id"])] == [False, False, True, True]
        assert "This sale is a rehearsal" not in await theatre.office.see(f"/performances/{shop.event_id}/sell")

        assert "left from rehearsals: 2." in await theatre.office.see("/")
        assert "Total 2 100.00 EUR" in await theatre.office.see("/rehearsals")
        assert "Rehearsals removed: 2." in await theatre.office.send("/rehearsals/remove")
        assert [await shop.owner(place) for place in (0, 1, 2, 6)] == [None, None, cash, real["id"]]
        assert (await shop.client.get(online["url"])).status_code == 404
        assert (await theatre.buy(0, 1))["price"] == 10000
        assert "rehearsals" not in await theatre.office.see("/")
        assert await holds_all(shop)


async def test_removal_takes_exchanges_reservations_refunds_and_unpaid_orders_along(theatre):
    async with theatre.running(TEST_KEY) as shop:
        other = await opened(shop.front_row, name="Matinee")
        await other.client.aclose()
        first = await theatre.buy(6, 7)
        moved = await exchange(theatre.office, address(first["id"], [shop.seats[6]], other, 0), method="cash")
        assert "This order is a rehearsal" in theatre.office.text
        assert await theatre.numbers(first["id"]) == [f"TEST-{YEAR}-1", f"TEST-C-{YEAR}-1"]
        assert f"/orders/{moved}" in (await theatre.office.http.get("/frontrow/office/rehearsals")).text
        await sell(theatre.office, shop, 11, method="reserved", name="School", until="2031-01-01T12:00", rehearsal="1")
        await theatre.office.send(f"/orders/{(await theatre.buy(0))['id']}/refund")
        await go_to_pay(shop, await shop.order(1))
        assert await balances(shop) == {}

        assert "Rehearsals removed: 5." in await theatre.office.send("/rehearsals/remove")
        for table in ("orders", "bookings", "invoices", "invoices_due", "refunds"):
            assert await shop.value(f"SELECT count(*) FROM frontrow.{table}") == 0, table
        assert await shop.value("SELECT is_blocked FROM frontrow.seats WHERE id = %s", shop.seats[11])
        await theatre.buy(0, 1, 6, 7)
        assert await holds_all(shop)


@pytest.mark.parametrize(("before", "after"), [(None, TEST_KEY), (None, KEY), (TEST_KEY, KEY), (TEST_KEY, None)])
async def test_rehearsal_can_be_refunded_after_its_provider_is_gone(theatre, before, after):
    async with theatre.running(before):
        order = await theatre.buy(0, 1)
    async with theatre.running(after) as shop:
        await theatre.office.send(f"/orders/{order['id']}/places", seat=shop.seats[0])
        await theatre.office.send(f"/orders/{order['id']}/refund")
        assert (await shop.until(order, "refunded"))["refunded"] == 10000
        assert not theatre.stripe.refunds
        assert await balances(shop) == {}
        assert await holds_all(shop)


async def test_plugin_does_not_hear_of_a_removed_rehearsal_as_a_lost_event(theatre):
    async with theatre.running() as shop:
        shared = SharedFrontRow(lambda: shop.front_row.ctx.postgres, lambda: shop.front_row.orders.checkout)
        await shared.subscribe("books")
        practice = await theatre.buy(0)
        real = await sell(theatre.office, shop, 1)
        assert (await shared.read_booking(practice["id"])).is_rehearsal
        await theatre.office.send("/rehearsals/remove")
        assert [event.booking_id for event in await shared.read_events("books")] == [real]


async def test_unpaid_rehearsal_takes_no_real_money(theatre):
    async with theatre.running(TEST_KEY) as shop:
        order = await shop.order(0)
    async with theatre.running(KEY) as shop:
        answer = await shop.pay(order)
        assert (answer.status_code, answer.json()["order"]["reason"]) == (409, "the rehearsal is over")
        assert not theatre.stripe.sessions
        await theatre.buy(0)


async def test_order_of_a_live_host_becomes_a_rehearsal_when_a_test_card_pays_it(theatre):
    async with theatre.running(KEY) as shop:
        order = await shop.order(0)
    async with theatre.running() as shop:
        assert (await shop.pay(order)).json()["is_rehearsal"]


async def test_order_of_free_places_is_no_rehearsal(theatre):
    async with theatre.running() as shop:
        await shop.front_row.ctx.postgres.execute("UPDATE frontrow.tiers SET price = 0 WHERE code = 'gold'")
    async with theatre.running() as shop:
        answer = await shop.client.post(ORDERS, json={"token": await shop.hold(0), "buyer": "ann", "name": "Ann"})
        assert not (await shop.pay(answer.json())).json()["is_rehearsal"]
        assert (await theatre.buy(6))["is_rehearsal"]


async def test_pages_that_confirm_money_tell_of_the_rehearsal(theatre):
    async with theatre.running() as shop:
        office, performance = theatre.office, f"/performances/{shop.event_id}"
        order = await theatre.buy(0)
        assert "is a rehearsal" in await office.send(f"/orders/{order['id']}/refund", agreed="")
        assert "is a rehearsal" in await office.see(address(order["id"], [shop.seats[0]], shop, 1))
        reserved = {"method": "reserved", "name": "School", "until": "2031-01-01T12:00"}
        practice = await sell(office, shop, 2, rehearsal="1", **reserved)
        await office.send(f"/orders/{practice}/reservation/invoice", bill_to="School Lane 1", terms="No such bank")
        assert await theatre.numbers(practice)
        assert "No such bank" in office.page.text
        await sell(office, shop, 3, **reserved)
        assert "No such bank" not in office.page.text
        await sell(office, shop, 6)
        assert "get 15.00 EUR back. Paid orders: 1." in await office.send(f"{performance}/cancel", sure="1", agreed="")


async def test_refund_of_a_booked_test_payment_moves_no_money(theatre, monkeypatch):
    async with earlier_release(theatre, TEST_KEY, monkeypatch):
        order = await theatre.buy(0)
    async with theatre.running(KEY) as shop:
        assert "is a rehearsal" in await theatre.office.send(f"/orders/{order['id']}/refund")
        assert (await shop.see(order))["state"] == "refunded"
        assert await balances(shop) == {"card": 0}


async def test_shop_with_real_money_never_falls_back_to_simulated_payments(theatre):
    async with theatre.running(KEY):
        real = await theatre.buy(0)
    async with theatre.running() as shop:
        answer = await shop.pay(await shop.order(1))
        assert (answer.status_code, answer.json()["type"]) == (503, "payment-unavailable")
        assert "no payment provider is set" in await theatre.office.see("/")
        assert "Payments are simulated" not in await theatre.office.see("/setup")
        assert "The test failed" in await theatre.office.send("/setup/payments")
        assert await shop.value("SELECT count(*) FROM frontrow.simulated_payments") == 0
        await sell(theatre.office, shop, 2)
        await theatre.office.send(f"/orders/{real['id']}/refund")
        assert [each["state"] for each in (await shop.see(real))["refunds"]] == ["requested"]
    async with theatre.running(TEST_KEY) as shop:
        assert "but Stripe is in test mode" in await theatre.office.see("/")
        await shop.front_row.orders.checkout.refunds.settle(real["id"])
        assert [each["state"] for each in (await shop.see(real))["refunds"]] == ["requested"]
    async with theatre.running(KEY) as shop:
        await shop.front_row.orders.checkout.refunds.settle(real["id"])
        assert (await shop.see(real))["state"] == "refunded"


async def test_host_without_the_key_stops_simulating_when_another_takes_real_money(theatre, monkeypatch):
    monkeypatch.setattr(payment_mode, "_ANSWER_AGE_MAX_S", 0)
    async with theatre.running(KEY) as shop:
        without_key = PaymentMode(shop.front_row.ctx.postgres, "simulated")
        await sell(theatre.office, shop, 1)
        assert await without_key.is_rehearsing()
        await theatre.buy(0)
        assert await without_key.lacks_provider()


@pytest.mark.parametrize("key", [None, TEST_KEY], ids=["simulated", "test mode"])
async def test_test_payments_of_an_earlier_release_get_credit_notes(theatre, key, monkeypatch, capsys):
    async with earlier_release(theatre, key, monkeypatch) as shop:
        other = await opened(shop.front_row, name="Matinee")
        await other.client.aclose()
        kept = await theatre.buy(0)
        refunded = await theatre.buy(1)
        stuck = await theatre.buy(2)
        exchanged = await theatre.buy(7)
        await theatre.office.send(f"/orders/{refunded['id']}/refund")
        moved = await exchange(theatre.office, address(exchanged["id"], [shop.seats[7]], other, 0), method="cash")
        with monkeypatch.context() as patch:
            patch.setattr(shop.front_row.orders.checkout.provider, "refund", refuse)
            await theatre.office.send(f"/orders/{stuck['id']}/refund")
        assert [each["state"] for each in (await shop.see(stuck))["refunds"]] == ["failed"]
    async with theatre.running(KEY) as shop:
        real = await theatre.buy(6)
        assert "All 1 orders agree" in await theatre.compare()
        capsys.readouterr()
        assert await _audit(shop.front_row.office, Namespace()) == 0
        found = {each["order"] for each in json.loads(capsys.readouterr().out)["test_payments"]}
        assert found == {kept["id"], refunded["id"], stuck["id"], exchanged["id"], moved}
        assert "still count as real money: 5." in await theatre.office.see("/")
        before = await theatre.sheet("Journal")

        assert "Test payments corrected: 5." in await theatre.office.send("/rehearsals/correct")
        assert "There are no rehearsals." in theatre.office.text
        assert "Rehearsals removed: 0." in await theatre.office.send("/rehearsals/remove")
        assert [row for row in before if row not in await theatre.sheet("Journal")] == []
        assert await balances(shop) == {"card": 1500, "cash": 3500, "exchange": 0}
        assert "35.00 EUR To hand back" in await theatre.office.see("/refunds")
        assert "Rehearsal" not in theatre.office.text
        assert [number[:2] for number in await theatre.numbers(kept["id"])] == ["20", "C-"]
        assert "Still to come: 15.00 EUR" in await theatre.office.see("/money")
        assert "Test payments" not in theatre.office.text
        assert "All 1 orders agree" in await theatre.compare()
        assert [await shop.owner(place) for place in (0, 6)] == [None, real["id"]]
        assert await holds_all(shop)


async def test_stripe_is_asked_about_an_old_payment_whose_id_names_no_mode(theatre, monkeypatch):
    async with earlier_release(theatre, TEST_KEY, monkeypatch):
        trial = await theatre.buy(0)
    async with earlier_release(theatre, KEY, monkeypatch) as shop:
        await theatre.buy(1)
        await theatre.buy(2)
        await shop.front_row.ctx.postgres.execute(
            "UPDATE frontrow.stripe_sessions SET session_id = substr(session_id, 9)"
        )
    theatre.stripe.sessions = {name[8:]: session for name, session in theatre.stripe.sessions.items()}
    # The last payment belongs to another Stripe account.
    theatre.stripe.sessions.popitem()
    async with theatre.running(KEY) as shop:
        booked = await eventually(shop.front_row.office.rehearsals.booked)
        await shop.front_row.orders.find_test_payments()
        assert booked == await shop.front_row.office.rehearsals.booked()
        assert [each.order_id for each in booked] == [trial["id"]]


async def test_one_order_without_an_answer_does_not_end_the_comparison(theatre, monkeypatch):
    async with theatre.running(KEY) as shop:
        unknown, silent, _ = [await theatre.buy(place) for place in range(3)]
        await theatre.office.send(f"/orders/{unknown['id']}/refund")
        del theatre.stripe.sessions[next(iter(theatre.stripe.sessions))]
        checkout = shop.front_row.orders.checkout
        find = checkout.provider.find
        silent_ids = {silent["id"]}

        async def find_some(order_id):
            await trio.lowlevel.checkpoint()
            if order_id in silent_ids:
                raise OutcomeUnknown("no answer")
            return await find(order_id)

        monkeypatch.setattr(checkout.provider, "find", find_some)
        text = await theatre.compare()
        assert "2 sums differ" in text
        assert f"no answer about these orders: {silent['id'][:8]}" in text
        assert "50.00 EUR here, 50.00 EUR at the payment provider" in text
        silent_ids |= {each.id async for page in checkout.store.pages(None) for each in page}
        with pytest.raises(OutcomeUnknown):
            await reconcile(checkout.store, checkout.provider)


async def test_e_mail_invoice_and_events_of_a_rehearsal_say_so(theatre, mail_server):
    mail = {"mail_server": mail_server.address, "mail_from": "tickets@example.org", "mail_username": "box"}
    async with theatre.running(mail_password=Secret("office"), **mail) as shop:
        await theatre.office.send(f"/performances/{shop.event_id}", **details())
        practice = await sell(theatre.office, shop, 0, email="ann@example.org", rehearsal="1")
        real = await sell(theatre.office, shop, 1, email="bob@example.org")
        await eventually(lambda: shop.front_row.ctx.postgres.fetch_value(IS_QUIET))
        for order_id, recipient, is_rehearsal in ((practice, "ann", True), (real, "bob", False)):
            (written,) = [each for each in mail_server.taken if recipient in each["To"]]
            assert written["Subject"].startswith("Rehearsal: ") is is_rehearsal
            assert ("no money moves" in written.get_body().get_content()) is is_rehearsal
            calendar = await shop.client.get(f"{ORDERS}/{order_id}/calendar.ics")
            for text in (calendar.text, list(written.iter_attachments())[-1].get_content()):
                assert ("SUMMARY:Rehearsal" in text) is is_rehearsal
            (number,) = await theatre.numbers(order_id)
            printed = await shop.client.get(f"{ORDERS}/{order_id}/invoices/{number}.pdf")
            assert ("Rehearsal" in PdfReader(io.BytesIO(printed.content)).pages[0].extract_text()) is is_rehearsal
            payload = await shop.value("SELECT payload FROM frontrow.outbox WHERE booking_id = %s", order_id)
            assert payload.get("is_rehearsal", False) is is_rehearsal
            found = await theatre.office.http.get("/frontrow/office/orders", params={"words": f"Invoice {number}"})
            assert order_id in found.text
