"""Visitors share the sample events. What they buy there moves no money, reaches nobody, and goes away."""

import trio

from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.office.cancellations import stake_of
from plugins.frontrow.office.rehearsals import Counts
from plugins.frontrow.orders.demo_reset import DemoReset
from plugins.frontrow.sale.sample_shares import PLACES_MAX
from tests.plugins.frontrow.sale.samples_kit import (
    AGE,
    ALL_REPORTED,
    OPENING_NIGHT,
    TABLES,
    book,
    buy,
    hold,
    open_site,
    theatre,
)
from tests.plugins.frontrow.sale.samples_kit import site as site
from tests.plugins.frontrow.visitors import client_of
from tests.waiting import eventually


async def rows(site):
    names = [name for (name,) in await site.ctx.postgres.fetch_all(TABLES)]
    return {name: await site.ctx.postgres.fetch_value(f"SELECT count(*) FROM frontrow.{name}") for name in names}


async def reset(site):
    postgres = site.ctx.postgres
    await eventually(lambda: postgres.fetch_value(ALL_REPORTED))
    await postgres.execute(AGE)
    await DemoReset(postgres, site.sale.hold_service).delete_due()
    assert await postgres.fetch_value("SELECT count(*) FROM frontrow.orders WHERE frontrow.is_demo(id)") > 1
    await postgres.execute("UPDATE frontrow.orders SET changed_at = changed_at - interval '31 minutes'")
    async with trio.open_nursery() as nursery:
        for _ in range(3):
            nursery.start_soon(DemoReset(site.ctx.postgres, site.sale.hold_service).delete_due)


async def test_demo_sale_is_neither_money_to_refund_nor_a_rehearsal(site):
    event_id = await theatre(site)
    assert is_demo(await buy(site, client_of(site, 1), event_id, 0))
    assert (await stake_of(site.ctx.postgres, event_id)).amount == 0
    assert await site.office.rehearsals.count() == Counts(removable=0, booked=0)


async def test_visitor_holds_only_a_share_under_any_names_and_by_any_route(site):
    event_id, eager = await theatre(site), client_of(site, 1)
    held = [await hold(site, eager, event_id, *range(start, start + 5)) for start in range(0, PLACES_MAX, 5)]
    assert {each.status_code for each in held} == {201}
    best = await eager.post(f"/events/{event_id}/best-available", json={"buyer": "x", "tier": "back", "count": 1})
    for refused in (best, await hold(site, eager, event_id, 50)):
        assert (refused.status_code, refused.json()["type"]) == (429, "sample-share")
    assert (await hold(site, client_of(site, 2), event_id, 50)).status_code == 201
    await eager.delete(f"/holds/{held[0].json()['token']}")
    assert (await hold(site, eager, event_id, 51)).status_code == 201


async def test_visitor_who_collects_tokens_books_only_a_share(site):
    eager, held = client_of(site, 1), []
    for start in range(0, 90, 10):
        held.append(await hold(site, eager, OPENING_NIGHT, *range(start, start + 10)))
        await eager.delete(f"/holds/{held[-1].json()['token']}")
    booked = []

    async def book_one(each):
        if (answer := await book(eager, each)).status_code == 201:
            booked.append(answer.json())

    async with trio.open_nursery() as nursery:
        for each in held:
            nursery.start_soon(book_one, each)
    assert len(booked) * 10 == PLACES_MAX
    await eager.delete(f"/bookings/{booked[0]['id']}")
    await site.ctx.postgres.execute("UPDATE frontrow.demo_sales SET created_at = created_at - interval '1 minute'")
    assert (await book(eager, await hold(site, eager, OPENING_NIGHT, 95))).status_code == 201


async def test_real_events_and_administrators_have_no_share(site):
    real = await theatre(site, "")
    await site.ctx.postgres.execute("UPDATE frontrow.tiers SET price = 0 WHERE event_id = %s", [real])
    for client, event_id in ((client_of(site, 1), real), (client_of(site), OPENING_NIGHT)):
        for start in range(0, 40, 8):
            assert (await hold(site, client, event_id, *range(start, start + 8))).status_code == 201


async def test_demo_sale_reaches_no_provider_invoice_mailbox_subscriber_or_export(
    postgres_url, redis_url, tmp_path, monkeypatch
):
    monkeypatch.setenv("SAMPLE_KEY", "sk_live_not_a_key")
    asked = []

    async def record(stream):
        asked.append(await stream.receive_some())
        await stream.aclose()

    async with trio.open_nursery() as nursery:
        (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        nursery.start_soon(trio.serve_listeners, record, [listener])
        address = f"127.0.0.1:{listener.socket.getsockname()[1]}"
        real = {
            "stripe_key": {"env": "SAMPLE_KEY"},
            "stripe_webhook_secret": {"env": "SAMPLE_KEY"},
            "stripe_url": f"http://{address}",
            "public_url": "http://test",
            "mail_server": address,
            "mail_from": "shop@example.org",
        }
        async with open_site(postgres_url, redis_url, tmp_path, monkeypatch, **real) as site:
            admin, visitor = client_of(site), client_of(site, 1)
            await site.ctx.postgres.execute(
                "INSERT INTO frontrow.subscriptions (url, secret) VALUES (%s, 's')", [f"http://{address}/hook"]
            )
            order_id = await buy(site, visitor, await theatre(site), 0)
            booking_id = (await book(visitor, await hold(site, visitor, OPENING_NIGHT, 0))).json()["id"]
            assert (await visitor.get(f"/orders/{order_id}/invoices")).json() == {"invoices": []}
            assert len((await visitor.get(f"/orders/{order_id}/tickets")).json()["tickets"]) == 1
            assert (await site.office.auditor.check("test"))["verdict"] == "holds"
            assert (await admin.post(f"/orders/{order_id}/refund", json={"reason": "x"})).json()["state"] == "refunded"
            await site.outbox.relay.relay_some()
            found = await rows(site)
            assert [found[name] for name in ("invoices", "mails", "deliveries", "stripe_sessions")] == [0, 0, 0, 0]
            assert site.outbox.relay.sent_total == 0
            export = (await admin.get("/orders.csv")).text
            assert order_id not in export
            assert booking_id not in export
        nursery.cancel_scope.cancel()
    assert not [request for request in asked if request.startswith(b"POST")]


async def test_reset_removes_every_row_of_demo_sales_and_frees_their_seats(site):
    event_id, visitor = await theatre(site), client_of(site, 1)
    before = await rows(site)
    for place in range(3):
        await buy(site, visitor, event_id, place)
    await book(visitor, await hold(site, visitor, OPENING_NIGHT, 0, 1))
    assert await DemoReset(site.ctx.postgres, site.sale.hold_service).delete_due() == 0, "they are too young"
    await reset(site)
    assert await rows(site) == before
    assert (await site.office.auditor.check("test"))["verdict"] == "holds"
    await buy(site, client_of(site, 2), event_id, 0)
    assert (await book(visitor, await hold(site, visitor, OPENING_NIGHT, 1))).status_code == 201


async def test_reset_leaves_real_orders_and_clears_a_sample_that_was_taken_over(site):
    sample, taken_over, real = await theatre(site), await theatre(site), await theatre(site, "")
    admin, visitor = client_of(site), client_of(site, 1)
    kept = [await buy(site, admin, sample, 0), await buy(site, admin, real, 1)]
    gone = [await buy(site, visitor, taken_over, 2), await buy(site, visitor, sample, 4)]
    await site.ctx.postgres.execute("UPDATE frontrow.events SET revision = 1 WHERE id = %s", [taken_over])
    site.sale.venues.forget(taken_over)
    kept.append(await buy(site, admin, taken_over, 3))
    await reset(site)
    assert [(await visitor.get(f"/orders/{each}")).status_code for each in (*kept, *gone)] == [200] * 3 + [404] * 2


async def test_opening_night_is_hidden_without_samples(postgres_url, redis_url, tmp_path, monkeypatch):
    async with open_site(postgres_url, redis_url, tmp_path, monkeypatch, samples=False) as site:
        visitor = client_of(site, 1)
        assert (await visitor.get("/events")).json()["events"] == []
        assert (await hold(site, visitor, OPENING_NIGHT, 0)).status_code == 404
        assert (await site.sale.page_data.programmes.ask((None, 0))).listed == []
