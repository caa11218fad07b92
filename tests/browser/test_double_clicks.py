"""A double click on any button sends one request at most, and never passes a confirmation.

The browser refuses each request that would change something at once. So the button is ready again before the second
click, and the host stays as it is.
"""

from collections import Counter
from contextlib import suppress

import httpx
import pytest
from playwright.sync_api import Error, Page, Route, expect

from host.testing import ADMIN_HEADERS
from tests.browser.liveboard import choose, draw, enter, make_room, settle
from tests.browser.tour import OFFICE, STOPS, ready, sign_in

pytestmark = pytest.mark.browser

REFUSED = ("status of 422", "ERR_ABORTED")
# These only read, and pages repeat them by themselves.
READING = ("/lookups", "/qr-code", "/quotes", "/sync", "/liveboard/demo")
BUTTONS = "main button:visible:enabled:not([data-repeats], [data-repeats] *, [data-close], [role=tab])"
PREPARE = """() => {
  for (const details of document.querySelectorAll("main details")) details.open = true;
  for (const field of document.querySelectorAll("main :is(input, select):required")) {
    if (field instanceof HTMLSelectElement) field.selectedIndex = field.length - 1;
    else if (field.type === "email") field.value ||= "a@b.example";
    else if (["text", "password"].includes(field.type)) field.value ||= "twice";
  }
}"""
COUNT_CLICKS = """() => {
  window.clicks = 0;
  window.count ??= ({ isTrusted, detail }) => { window.clicks += isTrusted && detail > 0; };
  document.addEventListener("click", window.count, true);
}"""


class Sweep:
    def __init__(self, page: Page):
        self.page = page
        self.sent = []
        self.senders = set()
        page.route("**/*", self._answer)

    def _answer(self, route: Route):
        request = route.request
        if request.method == "GET" or request.url.partition("?")[0].endswith(READING):
            route.fallback()
            return
        self.sent.append(f"{request.method} {request.url} {request.post_data_buffer}")
        # An answer without content leaves the page of a form where it is.
        route.fulfill(status=204 if request.is_navigation_request() else 422, json={"detail": "not now"})

    def double_click(self, button):
        page, label = self.page, " ".join(button.text_content().split())
        page.evaluate(COUNT_CLICKS)
        self.sent.clear()
        button.dblclick(delay=60, timeout=1000)
        page.wait_for_timeout(60)
        assert page.evaluate("window.clicks") in (0, 1, None), label
        if page.locator("#confirming").count():
            assert self.sent == [], label
            page.locator("#confirming-yes").dblclick(delay=60)
            page.wait_for_timeout(60)
        assert max(Counter(self.sent).values(), default=0) <= 1, label
        if self.sent:
            self.senders.add(label)

    def all_buttons(self, selector=BUTTONS):
        self.page.evaluate(PREPARE)
        for button in self.page.locator(selector).element_handles():
            # An earlier click may have hidden, covered or replaced this button.
            with suppress(Error):
                if button.is_visible() and button.is_enabled():
                    self.double_click(button)
        return self.senders


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(stop.name, marks=pytest.mark.slow)
        for stop in STOPS
        if stop.name.startswith(("overview", "frontrow", "raft", "gateway", "writing-"))
        and not stop.name.endswith("shop")
    ],
)
def test_each_button_of_a_page(open_page, host_url, name):
    stop = next(stop for stop in STOPS if stop.name == name)
    page = open_page(stop.at(host_url), allowed=(*REFUSED, *(f"status of {each}" for each in stop.refusals))).page
    ready(page)
    Sweep(page).all_buttons()


@pytest.mark.slow
def test_each_button_of_the_office(open_page):
    page = open_page(OFFICE, allowed=REFUSED).page
    sign_in(page)
    paths = page.locator(f"a[href^='{OFFICE}']").evaluate_all("(links) => [...new Set(links.map((a) => a.pathname))]")
    sweep = Sweep(page)
    for path in [each for each in paths if "." not in each][:10]:
        page.goto(path)
        sweep.all_buttons("main form[method=post] button:visible:enabled")
    assert len(sweep.senders) > 5


def test_each_button_of_a_key(open_page, host_url):
    with httpx.Client(base_url=f"{host_url}/api/gateway", headers=ADMIN_HEADERS) as http:
        http.put("/teams/twice", json={}).raise_for_status()
        try:
            page = open_page("/gateway/keys", allowed=REFUSED).page
            assert {"Delete twice", "Create team", "Create key"} <= Sweep(page).all_buttons(
                f"{BUTTONS}:not([data-edit-url])"
            )
        finally:
            http.delete("/teams/twice")


def test_each_button_of_a_boards_dialogs(open_page, host_url):
    page = enter(open_page, make_room(host_url)["owner_url"].removeprefix("/liveboard/"), allowed=REFUSED)
    draw(page, (300, 300), (400, 350))
    settle(page)
    sweep = Sweep(page)
    page.get_by_role("button", name="Share", exact=True).dblclick(delay=60)
    expect(page.locator("#owning")).to_be_visible()
    sweep.all_buttons("#owning button:visible")
    page.keyboard.press("Escape")
    choose(page, "rooms")
    expect(page.locator("#new-room")).to_be_visible()
    assert {"Create board", "Set password", "Delete history …", "Delete board …"} <= sweep.all_buttons(
        "#new-room button"
    )


def test_enter_twice_makes_one_board_also_while_the_next_page_loads(open_page, host_url):
    page = enter(open_page, make_room(host_url)["owner_url"].removeprefix("/liveboard/"))
    made = []
    page.on("request", lambda request: request.method == "POST" and request.url.endswith("/rooms") and made.append(1))
    page.route(
        lambda url: "/api/" not in url and "." not in url.rpartition("/")[2], lambda route: route.fulfill(status=204)
    )
    choose(page, "rooms")
    expect(page.locator("#new-room")).to_be_visible()
    with page.expect_request(lambda request: request.is_navigation_request()):
        page.locator("#room-title").press("Enter")
        page.locator("#room-title").press("Enter")
    page.locator("#room-title").press("Enter")
    page.wait_for_timeout(200)
    assert len(made) == 1


def test_undo_counts_each_click(open_page, host_url):
    page = enter(open_page, make_room(host_url)["owner_url"].removeprefix("/liveboard/"))
    for y in (300, 400):
        draw(page, (300, y), (400, y + 50))
    page.get_by_role("button", name="Undo").dblclick()
    expect(page.get_by_role("button", name="Undo")).to_be_disabled()
