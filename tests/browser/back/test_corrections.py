"""After Back, a correction in the office counts, and a form that is sent again acts once."""

import pytest

from tests.browser.back.mistakes import MISTAKES, SAVE_DETAILS, SELL, TWO_PLACES, price_is_corrected
from tests.browser.back.office_forms import field
from tests.browser.back.theatre import DETAILS

pytestmark = pytest.mark.browser

ORDERS = "SELECT count(*) FROM frontrow.orders WHERE event_id = %s"


@pytest.mark.parametrize("mistake", MISTAKES, ids=lambda mistake: mistake.__name__)
def test_mistake(clerk, theatre, mistake):
    mistake(clerk, theatre)


def test_browser_uses_its_cache_where_the_tests_say_so(clerk, theatre, way_back):
    price_is_corrected(clerk, theatre)
    assert (clerk.read("sessionStorage.cached") == "yes") == (way_back == "cached")


def test_double_click_sells_once(clerk, theatre, page):
    show = theatre.show()
    clerk.visit(f"{show.path}/sell")
    clerk.do(TWO_PLACES)
    page.locator(SELL).dblclick(delay=30)
    clerk.wait_for_text("Sold. Take")
    assert theatre.sql(ORDERS, show.id) == 1


def lose_the_answer(clerk, page, button):
    """Lets the host carry out the form, and shows the browser's error page.

    If the form's page has the very address of the form, Chromium's error page takes its place in the history.
    """

    def lose(route):
        if route.request.method != "POST":
            return route.continue_()
        route.fetch(max_redirects=0)
        return route.abort("connectionreset")

    page.route("**/performances/**", lose)
    clerk.do(button)
    clerk.wait("location.protocol === 'chrome-error:'")
    page.unroute("**/performances/**")


def test_sale_that_is_sent_again_after_a_lost_answer_sells_once(clerk, theatre, page):
    show = theatre.show()
    clerk.visit(f"{show.path}/sell#main")
    clerk.do(TWO_PLACES, field("name", "Nora"))
    lose_the_answer(clerk, page, SELL)
    clerk.back()
    assert "no answer came" in clerk.text()
    clerk.send(SELL)
    assert "carried out once" in clerk.text()
    assert theatre.sql(ORDERS, show.id) == 1


def test_sale_that_is_reloaded_after_a_lost_answer_sells_once(clerk, theatre, page):
    show = theatre.show()
    clerk.visit(f"{show.path}/sell")
    clerk.do(TWO_PLACES)
    lose_the_answer(clerk, page, SELL)
    page.reload()
    clerk.wait_for_text("carried out once")
    assert theatre.sql(ORDERS, show.id) == 1


def test_old_price_is_saved_again_after_a_lost_answer(clerk, theatre, page):
    clerk.visit(f"{theatre.show().path}/prices#main")
    clerk.do(field("price-gold", "5"))
    lose_the_answer(clerk, page, ".button-primary")
    clerk.back()
    assert float(clerk.value("[name=price-gold]")) == 5
    clerk.send(field("price-gold", "50.00"), ".button-primary")
    assert "Saved." in clerk.text()
    assert clerk.value("[name=price-gold]") == "50.00"


def test_entry_that_returns_with_back_does_not_undo_a_second_editors_change(clerk, theatre):
    show = theatre.show()
    clerk.visit(show.path)
    clerk.send(field("place", "Mine"), "a[href$=prices]")
    theatre.post(show.path, **DETAILS, place="Theirs")
    clerk.back()
    assert clerk.value("[name=place]") == "Mine"
    clerk.send(SAVE_DETAILS)
    assert "Somebody else has changed “Venue” to “Theirs”." in clerk.text()
