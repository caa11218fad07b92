"""Twenty pages of the site in one browser, which opens at most six HTTP/1.1 connections for all of them."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from host.testing import host_process
from tests.browser.killed_host import KilledHost
from tests.browser.tour import STOPS, is_a_real_board, is_in_the_shop, ready

pytestmark = pytest.mark.browser

TABS = 20
PATIENCE_MS = 60_000


@pytest.mark.long
def test_twenty_tabs_load_and_stay_live_when_one_closes_and_the_host_restarts(
    browser: Browser, postgres_url: str, redis_server_url: str, tmp_path: Path
) -> None:
    host = KilledHost(
        lambda sets: host_process(postgres_url=postgres_url, redis_url=redis_server_url, data_dir=tmp_path, sets=sets)
    )
    context = browser.new_context(base_url=host.host.url, reduced_motion="reduce")
    context.set_default_timeout(PATIENCE_MS)
    try:
        tabs = []
        for stop in STOPS[:TABS]:
            tab = context.new_page()
            tab.goto(stop.at(host.host.url))
            ready(tab)
            tabs.append(tab)
        assert len(tabs) == TABS
        assert {tab.evaluate("document.visibilityState") for tab in tabs} == {"visible"}
        tabs.pop(0).close()
        feeds = [tab.locator("#feed") for tab in tabs if is_in_the_shop(tab) and tab.locator("#feed").count()]
        [board] = filter(is_a_real_board, tabs)
        tabs = [tab for tab in tabs if not is_in_the_shop(tab) and tab is not board]
        host.kill()
        expect(board.locator("#trouble")).to_contain_text("The host does not answer", timeout=PATIENCE_MS)
        for feed in feeds:
            expect(feed).to_contain_text("connection lost")
        for tab in tabs:
            expect(tab.locator(".gone-banner")).to_contain_text("The host does not answer")
        host.start_again()
        expect(board.locator(".board")).to_have_attribute("data-state", "live", timeout=PATIENCE_MS)
        for tab in tabs:
            expect(tab.locator(".link-state")).to_have_text("live", timeout=PATIENCE_MS)
        for feed in feeds:
            expect(feed).to_have_text("live", timeout=PATIENCE_MS)
        one_more = context.new_page()
        one_more.goto("/")
        ready(one_more)
    finally:
        context.close()
        host.stop()
