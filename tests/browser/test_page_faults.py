"""What the frame of the site does after a fault."""

import pytest
from playwright.sync_api import expect

from host.application import WEB
from host.http.pages.rendering import Pages
from tests.browser.conftest import Open
from tests.browser.tour import ready

pytestmark = pytest.mark.browser


def test_a_fault_of_a_script_is_shown_as_the_pages_own(open_page: Open) -> None:
    page = open_page("/-/plugins", allowed=("not a function",)).page
    ready(page)
    page.evaluate("document.getElementById('lag-line').push = null")
    expect(page.locator(".link-state")).to_have_text("page error: reload")
    expect(page.locator("html")).to_have_attribute("data-link", "live")


@pytest.mark.parametrize("rest", ["?recording=1", "#key=1"])
def test_trying_again_keeps_the_whole_address(open_page: Open, rest: str) -> None:
    # Chromium lets a page that the test has served open no socket to this machine.
    page = open_page("/writing", allowed=("WebSocket",)).page
    problem = Pages(WEB).problem({"status": 503}, "/-/plugins")
    page.route("**/-/plugins*", lambda route: route.fulfill(body=problem, content_type="text/html"), times=1)
    page.goto(f"/-/plugins{rest}")
    page.get_by_role("link", name="Try again").click()
    expect(page.locator("h1")).to_have_text("The host")
    assert page.url.endswith(rest)
