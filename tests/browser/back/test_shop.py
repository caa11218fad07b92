"""The buyers' forms after Back, and while the performance changes."""

import json

import pytest

from tests.browser.back.hand import Enter
from tests.browser.back.theatre import DETAILS

pytestmark = pytest.mark.browser

BUYER = (Enter("#pay [name=name]", "Nora"), Enter("#pay [name=email]", "nora@example.org"))
ORDERS = "SELECT count(*) FROM frontrow.orders WHERE event_id = %s"


@pytest.fixture
def show(hand, theatre, page, stripe):
    page.context.route(f"{stripe.address}/c/pay/*", lambda route: route.fulfill(body="Pay", content_type="text/html"))
    show = theatre.show()
    hand.visit(f"/frontrow/events/{show.id}")
    hand.wait("document.querySelector('#event').dataset.ready")
    return show


@pytest.mark.parametrize("form", ["#best", ".area-form"])
def test_another_number_of_places_is_held_after_back(hand, show, form):
    """Forms: event:best event:area-form"""
    hand.do(Enter(f"{form} [type=number]", "1"), f"{form} button")
    hand.wait_for_text("left to pay")
    hand.send("a.brand")
    hand.back()
    hand.do("#give-back", Enter(f"{form} [type=number]", "3"), f"{form} button")
    hand.wait("document.querySelector('#holders').children.length === 3")
    hand.wait("document.querySelector('#feed').dataset.link === 'live'")


def test_address_is_corrected_after_back_from_the_provider(hand, theatre, show):
    """Forms: event:pay"""
    hand.send("#best button", *BUYER, "#pay-now")
    hand.back()
    hand.send(Enter("#pay [name=email]", "feld@example.org"), "#pay-now")
    assert theatre.sql("SELECT array_agg(buyer_email) FROM frontrow.orders WHERE event_id = %s", show.id) == [
        "feld@example.org"
    ]


def test_back_from_the_orders_page_does_not_ask_for_the_money_again(hand, theatre, show, stripe):
    hand.send("#best button", *BUYER, "#pay-now")
    session = hand.read("location.pathname").rpartition("/")[2]
    stripe.pay(session)
    hand.visit(stripe.sessions[session]["form"]["success_url"].removeprefix("https://tickets.example.org"))
    hand.wait("document.querySelector('.ticket')")
    hand.back(2)
    hand.wait_for_text("See you there")
    assert theatre.sql(ORDERS, show.id) == 1


@pytest.mark.parametrize("is_reloaded", [False, True])
def test_buyer_who_holds_seats_learns_of_a_move_before_paying(hand, theatre, show, is_reloaded):
    hand.do("#best button")
    hand.wait_for_text("left to pay")
    theatre.post(show.path, **DETAILS | {"starts_at": "2031-04-20T19:00"})
    if is_reloaded:
        hand.visit(f"/frontrow/events/{show.id}?lang=en")
    hand.do(*BUYER, "#pay-now")
    hand.wait_for_text("This performance has changed.", "#say")
    assert "April 20, 2031" in hand.text("#say")
    assert "April 20, 2031" in hand.text("#facts")
    hand.send("#pay-now")
    assert "/c/pay/" in hand.read("location.pathname")


def test_lost_tickets_are_requested_for_a_corrected_address(hand):
    """Forms: lost:lost"""
    hand.visit("/frontrow/lost-tickets")
    hand.do(Enter("[name=email]", "typo@example.org"), "#lost button")
    hand.wait("document.querySelector('#lost [role=status]').textContent")
    hand.send("a.brand")
    hand.back()
    hand.read(
        "(fetch = new Proxy(fetch, { apply: (own, _, parts) => (window.sent = parts[1].body, own(...parts)) }), 1)"
    )
    hand.do(Enter("[name=email]", "right@example.org"), "#lost button")
    hand.wait("document.querySelector('#lost [role=status]').textContent")
    assert json.loads(hand.read("window.sent")) == {"email": "right@example.org"}
