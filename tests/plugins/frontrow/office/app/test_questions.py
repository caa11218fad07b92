"""A form that moves money shows the amount and asks. The amount that was agreed is the amount that moves."""

from plugins.frontrow.orders.payments import Refused
from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted, open_form
from tests.plugins.frontrow.office.app.kit import holds_all, sell

CHANGED = "The amount has changed meanwhile"
WHOLE = "form[action$='/refund']"


async def refunds(shop, order_id):
    return [(each.amount, each.state) for each in await shop.front_row.office.operators.refunds_of(order_id)]


async def set_gold(organiser, shop, price):
    fields = {"name-gold": "Gold", "price-gold": price, "tax-gold": "7"}
    await organiser.send(f"/performances/{shop.event_id}/prices", **fields)


async def asked(form, words, **typed):
    """Send a form that must lead to a question with these words. Returns the question's form."""
    assert (await form.send(**typed)).status_code == 422
    assert words in form.visitor.text
    return form_here(form.visitor, "#question")


async def test_an_exchange_asks_for_its_refund_and_again_after_another_price_cut(organiser, shop):
    order_id = await sell(organiser, shop, 0, 1)
    path = f"/orders/{order_id}"
    form = await open_form(organiser, path, "[name=exchange]")
    assert has_acted(await form.send(exchange="yes", **{f"new-{shop.seats[1]}": "A 3"})), "it refunds nothing"
    form = await open_form(organiser, path, "[name=exchange]")
    question = await asked(form, "Exchange and refund 35.00 EUR", exchange="yes", **{f"new-{shop.seats[0]}": "B 4"})
    assert "Main A 1 → B 4" in organiser.text
    assert CHANGED not in organiser.text
    await organiser.send(
        f"/performances/{shop.event_id}/prices", **{"name-tin": "Tin", "price-tin": "10", "tax-tin": "0"}
    )
    question = await asked(question, "Exchange and refund 40.00 EUR")
    assert CHANGED in organiser.text
    assert (await shop.owner(0), await shop.owner(9), await refunds(shop, order_id)) == (order_id, None, [])
    for _ in range(2):
        assert has_acted(await question.send())
    assert (await shop.owner(9), await refunds(shop, order_id)) == (order_id, [(4000, "to_hand_back")])
    assert await holds_all(shop)


async def test_refunds_of_places_and_of_the_order_ask_and_a_second_desk_is_asked_again(organiser, shop):
    order_id = await sell(organiser, shop, 0, 1, 6)
    path = f"/orders/{order_id}"
    whole = await asked(await open_form(organiser, path, WHOLE), "Refund 115.00 EUR", why="Ill")
    ticked = {"seat": [shop.seats[1], shop.seats[6]], "reason": "Snow"}
    part = await asked(await open_form(organiser, path, "[name=reason]"), "Refund 65.00 EUR", **ticked)
    assert "back on sale: Main A 2, Main B 1." in organiser.text
    assert await refunds(shop, order_id) == []
    assert has_acted(await part.send())
    again = await asked(whole, "Refund 50.00 EUR")
    assert CHANGED in organiser.text
    assert has_acted(await again.send())
    assert "Ill" in organiser.text
    assert "Snow" in organiser.text
    await whole.send()
    assert "has ended meanwhile" in organiser.text
    assert await refunds(shop, order_id) == [(6500, "to_hand_back"), (5000, "to_hand_back")]


async def test_the_end_of_a_reservation_asks_again_once_it_is_paid(organiser, shop):
    order_id = await sell(organiser, shop, 0, method="reserved", name="Choir", until="2031-01-10T10:00")
    path = f"/orders/{order_id}"
    end = await asked(await open_form(organiser, path, WHOLE), "No money goes back.")
    payment = await open_form(organiser, path, "[name=amount]")
    payment = await asked(payment, "a payment of 50.00 EUR (Card terminal)", method="terminal")
    assert await shop.value("SELECT state FROM frontrow.orders") == "unpaid"
    assert has_acted(await payment.send())
    await asked(end, "Refund 50.00 EUR")
    assert await shop.owner(0) == order_id


async def test_paying_a_refund_asks_and_two_clerks_do_not_both_pay(organiser, shop, monkeypatch):
    async def refuse(*_):
        raise Refused("the card is closed")

    order = await shop.order(0)
    await shop.pay(order)
    with monkeypatch.context() as patch:
        patch.setattr(shop.front_row.orders.checkout.provider, "refund", refuse)
        await organiser.send(f"/orders/{order['id']}/refund")
    form = await open_form(organiser, "/refunds", "[formaction]")
    by_hand = await asked(form, "Mark 50.00 EUR as paid back")
    retry = await asked(form, "Refund 50.00 EUR", to=form.tag.select_one("[formaction]")["formaction"])
    assert await refunds(shop, order["id"]) == [(5000, "failed")]
    assert has_acted(await retry.send())
    assert "No refund is open." in organiser.text
    assert (await by_hand.send()).status_code == 409
    assert "Do not pay it a second time." in organiser.text


async def test_money_that_was_won_back_counts_in_the_question(organiser, shop):
    order_id = await sell(organiser, shop, 0, 6)
    await organiser.send(f"/orders/{order_id}/places", seat=shop.seats[6])
    hand_back = await asked(form_here(organiser, "form[action$='/handed-back']"), "Mark 15.00 EUR as paid back")
    assert has_acted(await hand_back.send())
    await shop.value("UPDATE frontrow.refunds SET paid_by = 'won_back' RETURNING id")
    await asked(await open_form(organiser, f"/orders/{order_id}", "form[action$='/retry']"), "Refund 15.00 EUR")
    whole = await asked(await open_form(organiser, f"/orders/{order_id}", WHOLE), "Refund 65.00 EUR")
    assert has_acted(await whole.send())
    assert sum(amount for amount, state in await refunds(shop, order_id) if state != "done") == 6500


async def test_a_cancellation_asks_again_after_another_sale(organiser, shop):
    await sell(organiser, shop, 0)
    await sell(organiser, shop, 1, method="reserved", name="Choir", until="2031-01-10T10:00")
    form = await open_form(organiser, f"/performances/{shop.event_id}", "[name=reason]")
    question = await asked(form, "Cancel and refund 50.00 EUR", sure="yes", reason="Snow\nand ice")
    await sell(organiser, shop, 6)
    question = await asked(question, "get 65.00 EUR back. Paid orders: 2.")
    assert await shop.value("SELECT state FROM frontrow.events WHERE id = %s", shop.event_id) == "open"
    assert has_acted(await question.send())
    assert (
        await shop.value("SELECT detail->>'reason' FROM frontrow.operations WHERE action = 'cancel'") == "Snow\nand ice"
    )
