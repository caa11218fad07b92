"""Buyers have their tickets sent again. Nobody learns who has bought, or fills a mailbox."""

import dataclasses

import httpx
import pytest

from host.api import HttpProblem, Router
from plugins.frontrow.tickets import lost_tickets
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.tickets.kit import DATE, buy


def nobody(scope):
    raise HttpProblem(401, "this needs the admin token")


@pytest.fixture
def lost(front_row):
    """It queues e-mails, and nothing sends them."""
    config = front_row.ctx.config.model_copy(update={"mail_server": "unused"})
    return lost_tickets.LostTickets(dataclasses.replace(front_row.ctx, config=config, authorize=nobody))


async def ask(lost, email, visitor="192.0.2.1"):
    router = Router()
    router.include(lost)
    async with httpx.AsyncClient(transport=httpx.ASGITransport(router, client=(visitor, 1))) as client:
        answer = await client.post("http://test/api/frontrow/lost-tickets", json={"email": email})
    return answer.status_code, answer.headers, answer.text


async def test_every_address_gets_the_same_answer_and_a_buyer_gets_tickets_once_per_day(front_row, lost, monkeypatch):
    monkeypatch.setattr(lost_tickets, "ORDERS_MAX", 2)
    postgres, shop, past = front_row.ctx.postgres, await opened(front_row), await opened(front_row, name="Past")
    await buy(past, 0, email="zoe@example.org")
    await postgres.execute(DATE.replace("2083", "2003"), [past.event_id])
    await buy(shop, 4, email="bob@example.org")
    refunded, *orders = [(await buy(shop, seat, email="Zoe@example.org"))["id"] for seat in range(4)]
    await front_row.orders.checkout.refund(refunded, "ill")

    async def sent():
        await lost.serve_some()
        return {row[0] for row in await postgres.fetch_all("DELETE FROM frontrow.mails RETURNING booking_id::text")}

    # A request that can read no order cannot take longer for a buyer.
    async with postgres.transaction() as connection:
        await connection.execute("LOCK frontrow.orders")
        answer = await ask(lost, " zoe@EXAMPLE.org")
    assert answer[0] == 202
    assert await sent() == set(orders[:2])
    for email in ("nobody@example.org", "%@example.org", "ZOE@example.org"):
        assert await ask(lost, email, "192.0.2.2") == answer
    assert await sent() == set()

    await postgres.execute("UPDATE frontrow.ticket_requests SET try_at = try_at - interval '24 hours'")
    assert await sent() == set()
    assert await shop.value("SELECT count(*) FROM frontrow.ticket_requests") == 0
    await ask(lost, "zoe@example.org")
    assert await sent() == set(orders[:2])

    assert [(await ask(lost, email))[0] for email in ("", " ", "zoe")] == [422] * 3
    assert [(await ask(lost, f"{n}@example.org", "192.0.2.3"))[0] for n in range(11)] == [202] * 10 + [429]
