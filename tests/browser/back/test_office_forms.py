"""After a form of the office has acted, Back shows what a new visit shows."""

import pytest

from tests.browser.back.office_forms import OFFICE_FORMS, field, press
from tests.browser.tour import ACCOUNT, OFFICE

pytestmark = pytest.mark.browser

FORM_ID = "document.querySelector('[name=form_id]').value"
ALL_FIELDS = """[...document.querySelectorAll("main form[method=post]")]
    .map((form) => [...new FormData(form)].filter(([name, value]) => name !== "form_id" && !(value instanceof File)))"""


@pytest.mark.parametrize("way_back", ["cached"])
@pytest.mark.parametrize("form", OFFICE_FORMS, ids=lambda form: form.names.split()[0])
def test_back_shows_the_forms_of_a_new_visit(clerk, theatre, form):
    path = form.prepare(theatre)
    clerk.visit(path)
    first_id = clerk.read(FORM_ID)
    for steps in form.pages:
        clerk.send(*steps)
    assert not clerk.read("document.querySelector('main [aria-invalid=true], main [role=alert]')?.outerHTML")
    clerk.back(len(form.pages))
    assert clerk.read("location.pathname + location.search") == path
    assert clerk.read(FORM_ID) != first_id
    assert "not saved yet" not in clerk.text()
    after_back = clerk.read(ALL_FIELDS)
    clerk.visit(path)
    assert after_back == clerk.read(ALL_FIELDS)


@pytest.mark.parametrize("page_path", ["/", "/orders", "{show}/guests"])
def test_search_works_after_back(clerk, theatre, page_path):
    """Forms: performances:search orders:search guests:search"""
    clerk.visit(page_path.format(show=theatre.show().path) if "show" in page_path else OFFICE + page_path)
    clerk.send(field("words", "first"), press(".search"))
    clerk.back()
    clerk.send(field("words", "second"), press(".search"))
    assert clerk.read("location.search") == "?words=second"


def test_days_of_the_money_are_chosen_after_back(clerk):
    """Forms: money:search"""
    clerk.visit(f"{OFFICE}/money")
    clerk.send(field("from", "2020-01-01"), press(".search"))
    clerk.back()
    clerk.send(field("from", "2021-01-01"), press(".search"))
    assert "from=2021-01-01" in clerk.read("location.search")


def test_back_shows_no_page_of_the_office_after_a_sign_out(hand, theatre):
    """Forms: sign_in:take_sign_in frame:sign_out"""
    signing_in = (field("name", ACCOUNT["name"]), field("password", ACCOUNT["password"]), press("main"))
    hand.visit(f"{OFFICE}/sign-in?next={theatre.show().path}")
    hand.send(*signing_in)
    hand.send(press(".account"))
    hand.back()
    hand.wait("location.pathname.endsWith('/sign-in')")
    hand.send(*signing_in)
    hand.wait_for_text("Pause the sale")
