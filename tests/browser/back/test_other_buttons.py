"""No button of the office drops what was typed on its page."""

import pytest

from tests.browser.axe import Axe
from tests.browser.back.mistakes import SAVE_DETAILS
from tests.browser.back.office_forms import AGREE, field, having, press, to, unfold
from tests.browser.tour import OFFICE
from tests.waiting import wait_until

pytestmark = pytest.mark.browser

PUBLISH = "[name=state][value=open]"
SAVE_FIRST = "#save-first [value=save]"
STATE = "SELECT state FROM frontrow.events WHERE id = %s"


@pytest.fixture
def way_back():
    return "cached"


def test_ticket_is_sent_again_to_the_typed_address(clerk, theatre, mails, page):
    """Forms: _save_first:stack"""

    def count(address):
        return sum(address in mail["To"] for mail in mails.taken)

    clerk.visit(theatre.order(email="typo@example.org"))
    wait_until(lambda: count("typo@") == 1, "the first ticket")
    clerk.do(field("email", "right@example.org"), press(to("/ticket")))
    assert Axe().violations(page) == []
    clerk.send(SAVE_FIRST)
    wait_until(lambda: count("right@"), "the second ticket")
    assert count("typo@") == 1
    clerk.back()
    assert clerk.value("[name=email]") == "right@example.org"
    assert "not saved yet" not in clerk.text()


def test_price_and_new_reduction_are_both_saved(clerk, theatre):
    clerk.visit(f"{theatre.show().path}/prices")
    clerk.do(
        field("price-gold", "42.00"), field("reduction", "Child"), field("reduced-gold", "10"), press(".reduction")
    )
    clerk.send(SAVE_FIRST)
    assert clerk.value("[name=price-gold]") == "42.00"
    assert "Save the reduction" in clerk.text()
    assert "not saved yet" not in clerk.text()


def test_nothing_is_published_while_the_typed_details_are_refused(clerk, theatre):
    show = theatre.draft()
    clerk.visit(show.path)
    clerk.do(field("tax", "7"), field("sale_starts_at", "2030-12-01T10:00"), field("time_zone", "Atlantis"), PUBLISH)
    clerk.send(SAVE_FIRST)
    assert "“Publish and start the sale” was not carried out." in clerk.text()
    assert clerk.value("[name=tax]") == "7"
    # The refusal only repeats the start of sale, which is still not stored.
    clerk.do(field("time_zone", "UTC"), PUBLISH)
    assert "Start of sale" in clerk.text("#save-first")
    clerk.do("#save-first [value='']")
    assert theatre.sql(STATE, show.id) == "draft"
    assert clerk.value("[name=sale_starts_at]") == "2030-12-01T10:00"


def test_changes_are_discarded_on_request(clerk, theatre):
    clerk.visit(theatre.show().path)
    clerk.do(field("name", "Oops"), "[name=state][value=paused]")
    clerk.send("#save-first [value=discard]")
    assert "Start the sale" in clerk.text()
    assert clerk.value("[name=name]") == "Gala"


def test_saving_keeps_the_entries_of_other_forms_and_sends_none_of_them(clerk, theatre):
    show = theatre.draft()
    clerk.visit(show.path)
    clerk.do(field("tax", "7"), unfold(to("/repeat")), field("repeat_0", "2031-05-01T20:00"))
    clerk.send(field("name", "Grand gala"), SAVE_DETAILS)
    assert theatre.sql(STATE, show.id) == "draft"
    assert clerk.value("[name=tax]") == "7"
    assert clerk.value("[name=repeat_0]") == "2031-05-01T20:00"
    clerk.do(".draft-note button")
    assert clerk.value("[name=tax]") == ""


def test_entries_outlast_a_question(clerk, theatre):
    clerk.visit(theatre.order())
    clerk.send(field("why", "Ill"), "[name=seat]", field("reason", "One is away"), press(having("reason")))
    clerk.send("#question a")
    assert clerk.value("[name=reason]") == "One is away"
    clerk.send(press(having("reason")))
    clerk.send(AGREE)
    assert clerk.value("[name=why]") == "Ill"
    assert clerk.text().count("not saved yet") == 1


def test_each_ticket_keeps_its_own_typed_name(clerk, theatre):
    order = theatre.order()
    clerk.visit(order)
    clerk.send(field("holder", "Zoë", ".order-tickets li:last-child"), "a[href$=sell]")
    clerk.visit(order)
    assert clerk.read("[...document.querySelectorAll('[name=holder]')].map((each) => each.value)") == ["Nora", "Zoë"]


def test_desk_keeps_the_name_when_seats_are_kept_back_but_not_for_a_new_visit(clerk, theatre):
    path = f"{theatre.show().path}/sell"
    clerk.visit(path)
    clerk.send("[name=seat]", field("name", "Nora"), "[name=keep][value=back]")
    assert clerk.value("[name=name]") == "Nora"
    assert not clerk.read("document.querySelector('[name=seat]:checked') !== null")
    clerk.visit(f"{OFFICE}/orders")
    clerk.visit(path)
    assert clerk.value("[name=name]") == ""


def test_password_is_never_stored_and_is_asked_for_again(clerk):
    clerk.visit(f"{OFFICE}/settings")
    clerk.do(unfold(to("/accounts")), field("account_name", "Cy"), field("account_password", "a long curtain call"))
    clerk.read("addEventListener('pagehide', () => localStorage.setItem('stored', JSON.stringify(sessionStorage)))")
    clerk.send(press(having("tax_number")))
    assert clerk.value("[name=account_name]") == "Cy"
    assert "Enter this again: Password." in clerk.text()
    stored = clerk.read("localStorage.stored")
    assert "Cy" in stored
    assert "curtain" not in stored


def test_a_start_in_the_past_is_saved_once_its_box_is_ticked(clerk, theatre, page):
    show = theatre.show()
    theatre.order(show)
    clerk.visit(show.path)
    clerk.send(field("starts_at", "2021-03-14T20:00"), SAVE_DETAILS)
    assert "This time has passed." in clerk.text()
    page.get_by_label("Move the performance into the past").check()
    clerk.send(SAVE_DETAILS)
    assert "Saved." in clerk.text()
    assert clerk.value("[name=starts_at]") == "2021-03-14T20:00"
