"""Pages whose scripts arrive late, or only at the second attempt."""

import pytest
from playwright.sync_api import Browser, Route, expect

from tests.admin import sign_in_browser
from tests.browser.conftest import FRUGAL, TIMEOUT_MS, Open
from tests.browser.tour import STOPS, Stop, ready

pytestmark = pytest.mark.browser

BEFORE_THE_FIRST_PAINT = ("/theme-boot.js", "/first_visit.js")
PARSED = """new Promise((resolve) => {
  if (document.readyState !== "loading") resolve();
  document.addEventListener("readystatechange", () => resolve());
})"""
SCRIPTED = "button:not(form[action] button)"
"""Buttons that need their script: a form with an address is sent without one."""
USELESS = f"""[...document.querySelectorAll("{SCRIPTED}")]
  .filter((each) => each.checkVisibility() && !each.matches(":disabled") && !each.closest("[inert]"))
  .map((each) => each.outerHTML.slice(0, 160))"""
"""Those that can be pressed all the same."""


@pytest.mark.parametrize("stop", STOPS, ids=lambda stop: stop.name)
@pytest.mark.parametrize("is_admin", [False, True], ids=["visitor", "administrator"])
@pytest.mark.long
def test_no_button_leads_astray_before_its_script_is_there(
    browser: Browser, host_url: str, stop: Stop, is_admin: bool
) -> None:
    context = browser.new_context(base_url=host_url, **FRUGAL)
    if is_admin:
        sign_in_browser(context, host_url)
    context.set_default_timeout(TIMEOUT_MS)
    page = context.new_page()
    held: list[Route] = []
    is_late = True

    def hold(route: Route) -> None:
        if is_late and not route.request.url.endswith(BEFORE_THE_FIRST_PAINT):
            held.append(route)
        else:
            route.continue_()

    page.route("**/*.js", hold)
    path = stop.at(host_url)
    page.goto(path, wait_until="commit")
    page.evaluate(PARSED)
    assert page.evaluate(USELESS) == []
    for button in page.get_by_role("button").and_(page.locator(SCRIPTED)).all():
        button.dispatch_event("click")
    assert page.url == host_url + path
    is_late = False
    for route in held:
        route.continue_()
    ready(page)
    assert page.url == host_url + path
    context.close()


@pytest.mark.parametrize(
    ("name", "script", "part"),
    [
        ("frontrow-theatre", "sale-panel.js", "#sale[data-live=yes]"),
        ("frontrow", "lab.js", "#faults [data-fault]:enabled"),
        ("raft-lab", "controls.js", ".experiment"),
        ("gateway", "below.js", "steady-stream button:enabled"),
    ],
)
def test_a_part_arrives_after_its_first_download_failed(
    open_page: Open, host_url: str, name: str, script: str, part: str
) -> None:
    page = open_page("/livez", allowed=("ERR_FAILED",)).page
    page.route(f"**/{script}", lambda route: route.abort(), times=1)
    with page.expect_event("requestfailed", lambda request: request.url.endswith(script)):
        page.goto(next(stop for stop in STOPS if stop.name == name).at(host_url))
        if name == "frontrow-theatre":
            expect(page.locator("#event")).to_have_attribute("data-ready", "yes")
        page.keyboard.press("Tab")
    expect(page.locator(part).first).to_be_attached()
