"""Mistakes that an organiser corrects after Back, for every engine."""

from tests.browser.back.hand import Enter, Hand
from tests.browser.back.office_forms import field, having, press
from tests.browser.back.theatre import START, Theatre

SAVE_DETAILS = press(having("starts_at"))
SELL = ".sell .button-primary"
TWO_PLACES = Enter("[name^=area-]", "2")


def price_is_corrected(clerk: Hand, theatre: Theatre) -> None:
    show = theatre.show()
    clerk.visit(f"{show.path}/prices")
    clerk.send(field("price-gold", "5.00"), ".button-primary")
    clerk.back()
    clerk.send(field("price-gold", "50.00"), ".button-primary")
    assert "Saved." in clerk.text()
    assert clerk.value("[name=price-gold]") == "50.00"


def date_is_corrected(clerk: Hand, theatre: Theatre) -> None:
    clerk.visit(theatre.show().path)
    clerk.send(field("starts_at", "2031-04-14T20:00"), SAVE_DETAILS)
    clerk.back()
    clerk.send(field("starts_at", START), SAVE_DETAILS)
    assert "Saved." in clerk.text()
    assert clerk.value("[name=starts_at]") == START


def next_guest_gets_an_order_of_their_own(clerk: Hand, theatre: Theatre) -> None:
    clerk.visit(f"{theatre.show().path}/sell")
    clerk.send(TWO_PLACES, SELL)
    first_order = clerk.read("location.pathname")
    clerk.back()
    assert clerk.value(TWO_PLACES.selector) == ""
    clerk.send(TWO_PLACES, SELL)
    assert "Sold. Take" in clerk.text()
    assert clerk.read("location.pathname") != first_order


def second_editors_change_survives(clerk: Hand, theatre: Theatre) -> None:
    show = theatre.show()
    clerk.visit(show.path)
    clerk.send(field("place", "Mine"), SAVE_DETAILS)
    theatre.post(show.path, name="Gala", time_zone="UTC", starts_at=START, place="Theirs")
    clerk.back()
    clerk.send(field("text", "A comedy."), SAVE_DETAILS)
    assert clerk.value("[name=place]") == "Theirs"
    assert clerk.value("[name=text]") == "A comedy."


def later_start_of_sale_is_published(clerk: Hand, theatre: Theatre) -> None:
    show = theatre.draft()
    clerk.visit(show.path)
    clerk.do(field("tax", "7"), field("sale_starts_at", "2030-12-01T10:00"), "[name=state][value=open]")
    assert "Start of sale" in clerk.text("#save-first")
    clerk.send("#save-first [value=save]")
    clerk.wait_for_text("Pause the sale")
    assert clerk.value("[name=sale_starts_at]") == "2030-12-01T10:00"
    assert theatre.event(show)["sale_state"] == "scheduled"


MISTAKES = (
    price_is_corrected,
    date_is_corrected,
    next_guest_gets_an_order_of_their_own,
    second_editors_change_survives,
    later_start_of_sale_is_published,
)
