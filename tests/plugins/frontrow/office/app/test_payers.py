"""Money that is not real buys only samples and the rehearsals of staff or an administrator."""

import pytest

from host.api import Secret
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.office.app.conftest import only_with_the_token, site_of
from tests.plugins.frontrow.office.app.visitor import ADMIN, Visitor
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.shop import ORDERS, Shop, opened
from tests.plugins.frontrow.small_venue import PLAN, hold

FREE_FLOOR = PLAN | {"tiers": [*PLAN["tiers"][:2], {"code": "floor", "name": "Floor", "price": 0}]}


def refusal(answer):
    return answer.status_code, answer.json()["type"]


def as_buyer(shop, visitor):
    return Shop(shop.front_row, visitor.http, shop.event_id, shop.seats, shop.area)


async def test_a_visitor_is_sent_to_the_box_office_at_each_step(shop, stranger):
    buyer = as_buyer(shop, stranger)
    best = f"/api/frontrow/events/{shop.event_id}/best-available"
    answers = [
        await hold(stranger.http, shop.event_id, shop.seats[0]),
        await hold(stranger.http, shop.event_id, area=shop.area, quantity=1),
        await stranger.http.post(best, json={"tier": "gold", "count": 1}),
        await stranger.http.post(ORDERS, json={"token": await shop.hold(0), "buyer": "ann"}),
        await buyer.pay(await shop.order(1)),
    ]
    assert [refusal(each) for each in answers] == [(403, "box-office-only")] * 5
    assert await shop.value("SELECT count(*) FROM frontrow.bookings") == 0


async def test_staff_rehearse_in_the_shop_until_they_sign_out(shop, organiser):
    buyer = as_buyer(shop, organiser)
    paid = (await buyer.pay(await buyer.order(0))).json()
    assert (paid["state"], paid["is_rehearsal"]) == ("confirmed", True)
    await organiser.send("/sign-out")
    assert refusal(await hold(organiser.http, shop.event_id, shop.seats[1])) == (403, "box-office-only")


async def test_a_visitor_gets_places_without_a_price(front_row, stranger):
    shop = await opened(front_row, ADMIN, plan=FREE_FLOOR)
    buyer = as_buyer(shop, stranger)
    token = await buyer.hold(area=shop.area, quantity=2)
    order = (await stranger.http.post(ORDERS, json={"token": token, "buyer": "ann", "name": "Ann"})).json()
    paid = (await buyer.pay(order)).json()
    assert (paid["state"], paid["is_rehearsal"]) == ("confirmed", False)
    await shop.client.aclose()


@pytest.mark.parametrize(("key", "status"), [("sk_test_1", 403), ("rk_test_1", 403), ("sk_live_1", 201)])
async def test_only_a_live_key_of_stripe_opens_the_shop(stripe, postgres_url, redis_url, tmp_path, key, status):
    stripe.key = key
    settings = {"stripe_key": Secret(key), "stripe_webhook_secret": Secret("whsec_1"), "stripe_url": stripe.address}
    settings |= {"public_url": "https://tickets.example.org", "authorize": only_with_the_token}
    async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as front_row:
        shop = await opened(front_row, ADMIN)
        async with Visitor(site_of(front_row)).http as visitor:
            assert (await hold(visitor, shop.event_id, shop.seats[0])).status_code == status
        await shop.client.aclose()
