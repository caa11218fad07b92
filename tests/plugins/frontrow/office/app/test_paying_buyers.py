"""A buyer who is still paying hears of a change of the performance, as ticket holders do."""

import pytest

from host.api import Secret
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.office.app.kit import details
from tests.plugins.frontrow.office.app.mail_kit import IS_QUIET
from tests.plugins.frontrow.office.app.mail_kit import mail_server as mail_server
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET
from tests.waiting import eventually

LATER = "2031-02-20T19:00"


@pytest.fixture
async def front_row(stripe, mail_server, postgres_url, redis_url, tmp_path):
    settings = {
        "mail_server": mail_server.address,
        "mail_from": "tickets@example.org",
        "mail_username": "box",
        "mail_password": Secret("office"),
        "stripe_url": stripe.address,
        "stripe_key": Secret(KEY),
        "stripe_webhook_secret": Secret(WEBHOOK_SECRET),
        "public_url": "https://tickets.example.org",
    }
    async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as opened:
        yield opened
        await eventually(lambda: opened.ctx.postgres.fetch_value(IS_QUIET))


@pytest.fixture
async def order(organiser, shop):
    """An order whose buyer is on the provider's page."""
    await organiser.send(f"/performances/{shop.event_id}", **details())
    wanted = {"token": await shop.hold(0), "buyer": "ann", "name": "Ann", "email": "ann@example.org"}
    made = (await shop.client.post("/api/frontrow/orders", json=wanted)).json()
    paying = await shop.pay(made)
    return made | {"session": paying.json()["pay_url"].rpartition("/")[2]}


async def mails(shop, mail_server):
    """The text of each e-mail, by its subject."""
    await eventually(lambda: shop.value(IS_QUIET))
    return {each["Subject"]: each.get_body(("plain",)).get_content() for each in mail_server.taken}


@pytest.mark.parametrize(
    ("change", "subject", "now"),
    [
        ({"starts_at": LATER}, "New date: Gala", "February 20, 2031"),
        ({"starts_at": ""}, "Postponed: Gala", "Odéon"),
        ({"place": "Bastille"}, "New venue: Gala", "Bastille"),
        ({"name": "Grand gala"}, "Updated details: Grand gala", "Grand gala"),
    ],
)
async def test_buyer_on_the_providers_page_is_told(organiser, shop, order, mail_server, change, subject, now):
    await organiser.send(f"/performances/{shop.event_id}", **details(**change))
    [(told_subject, text)] = (await mails(shop, mail_server)).items()
    assert subject in told_subject
    before, after = text.split("Before: ")[1].splitlines()[:2]
    assert "January 15, 2031" in before
    assert now in after
    assert "stay valid" not in text
    assert list(mail_server.taken[0].iter_attachments()) == []


async def test_buyer_with_a_delayed_payment_is_told_before_it_arrives(organiser, shop, order, stripe, mail_server):
    payment_id = stripe.pay(order["session"], is_slow=True)
    await shop.expire(order)
    await shop.resume_pending()
    await organiser.send(f"/performances/{shop.event_id}", **details(starts_at=LATER))
    [subject] = await mails(shop, mail_server)
    assert "New date" in subject
    stripe.finish_payment(payment_id)
    await shop.until_resumed(order, "confirmed")
    [_, tickets] = (await mails(shop, mail_server)).values()
    assert "February 20, 2031" in tickets


async def test_buyer_with_a_delayed_payment_hears_of_a_cancellation(organiser, shop, order, stripe, mail_server):
    stripe.pay(order["session"], is_slow=True)
    await organiser.send(f"/performances/{shop.event_id}/cancel", sure="yes", reason="The roof leaks.")
    [(subject, text)] = (await mails(shop, mail_server)).items()
    assert "Cancelled: Gala" in subject
    assert "The roof leaks." in text
    assert "you get the money back" in text


async def test_buyer_who_has_given_up_gets_no_mail(organiser, shop, order, mail_server):
    await shop.expire(order)

    async def is_settled():
        await shop.resume_pending()
        return await shop.value("SELECT try_at IS NULL FROM frontrow.orders")

    await eventually(is_settled)
    await organiser.send(f"/performances/{shop.event_id}", **details(starts_at=LATER))
    assert await mails(shop, mail_server) == {}
