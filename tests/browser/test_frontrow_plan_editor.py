"""The plan editor saves what was typed, or marks the field and saves nothing."""

import uuid
from itertools import pairwise

import httpx
import pytest
from playwright.sync_api import Locator, expect

from host.testing import ADMIN_HEADERS
from tests.browser.conftest import Open
from tests.browser.frontrow_kit import press
from tests.browser.tour import OFFICE, sign_in

pytestmark = pytest.mark.browser


def enter(field: Locator, text: str) -> None:
    field.fill("")
    field.press_sequentially(text)
    field.blur()


def test_editor_saves_what_was_typed_or_nothing(open_page: Open, host_url: str) -> None:
    page = open_page(f"{OFFICE}/sign-in").page
    sign_in(page)
    page.goto(f"{OFFICE}/plans/new")
    page.get_by_label("Name of the seat plan").fill(uuid.uuid4().hex)
    for count in ("600", "4"):
        enter(page.get_by_label("Seats in a row"), count)
        press(page, "Add in the middle")
        expect(page.locator("#plan-selected")).to_contain_text("4 seats" if count == "4" else "Nothing is selected")
    page.get_by_text("Numbers", exact=True).click()
    labels = (("1", "2-3", "never reaches 2-3"), ("5 6 7 8 9", "", "Left over: 9"), ("1", "2", ""))
    for first, without, fault in labels:
        enter(page.locator("#number-first"), first)
        enter(page.locator("#number-without"), without)
        press(page, "Number the seats")
        expect(page.locator("#panel-seats .field-error")).to_contain_text([fault] if fault else [])

    page.get_by_text("Standing areas").click()
    press(page, "Add a standing area")
    page.get_by_text("Categories and prices").click()
    price = page.get_by_label("Price: Standard")
    people = page.get_by_label("People", exact=True)
    mistakes = [(price, text) for text in ("30 €", "1,200", "12.505", "")] + [(people, "1.200"), (people, "0")]
    for field, text in [*mistakes, (page.get_by_label("Category: Standard"), "")]:
        before = field.input_value()
        enter(field, text)
        press(page, "Save")
        expect(page.locator("#plan-faults")).to_contain_text("Nothing was saved")
        expect(field).to_be_focused()
        expect(field).to_have_value(text)
        enter(field, before)
    assert page.url.endswith("/plans/new")

    enter(people, "1200")
    # Undo replaces the draft, and the fields must then change the new one.
    press(page, "Add a standing area")
    press(page, "Undo")
    enter(price, "25,50")
    enter(page.get_by_label("Currency"), "JPY")
    expect(price).to_have_attribute("aria-invalid", "true")
    enter(page.get_by_label("Currency"), "KWD")
    press(page, "Save")
    expect(page.get_by_text("Saved.", exact=True)).to_be_visible()
    plan = httpx.get(f"{host_url}/api/frontrow/venues/{page.url.rpartition('/')[2]}", headers=ADMIN_HEADERS).json()
    assert (plan["currency"], plan["tiers"][0]["price"], plan["areas"][0]["capacity"]) == ("KWD", 25500, 1200)
    assert [seat["number"] for seat in plan["sections"][0]["rows"][0]["seats"]] == ["1", "3", "4", "5"]


def test_price_that_is_typed_straight_after_a_name_is_saved_and_rows_do_not_stack(
    open_page: Open, host_url: str
) -> None:
    page = open_page(f"{OFFICE}/sign-in").page
    sign_in(page)
    page.goto(f"{OFFICE}/plans/new")
    page.get_by_label("Name of the seat plan").fill(uuid.uuid4().hex)
    for _ in range(3):
        press(page, "Add in the middle")
    page.get_by_text("Categories and prices").click()
    page.get_by_label("Category: Standard").select_text()
    page.keyboard.type("Stalls")
    page.keyboard.press("Tab")
    page.keyboard.type("32.50")
    page.locator("[data-do=add-tier]").click()
    page.keyboard.type("Circle")
    page.get_by_label("Price: Category 2").click(click_count=3)
    page.keyboard.type("19.90")
    press(page, "Save")
    expect(page.get_by_text("Saved.", exact=True)).to_be_visible()
    plan = httpx.get(f"{host_url}/api/frontrow/venues/{page.url.rpartition('/')[2]}", headers=ADMIN_HEADERS).json()
    assert [(tier["name"], tier["price"]) for tier in plan["tiers"]] == [("Stalls", 3250), ("Circle", 1990)]
    depths = sorted(row["seats"][0]["y"] for row in plan["sections"][0]["rows"])
    assert min(back - front for front, back in pairwise(depths)) > 0.5
