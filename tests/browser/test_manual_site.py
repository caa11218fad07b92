"""A visitor searches the manual, reads it on a phone, and follows a message to it."""

import pytest
from playwright.sync_api import expect

from host.site.manual.places import Places
from host.testing import host_process
from tests.admin import sign_in_browser
from tests.test_manual import ROOT

pytestmark = pytest.mark.browser

NEEDS_ASYNCIO = """
import asyncio
from host.api import PluginInfo, Task, hookimpl

async def wait():
    await asyncio.sleep(1)

@hookimpl
def quartet_info():
    return PluginInfo(summary="Waits.", requires_api="1.7")

@hookimpl
def quartet_tasks():
    return [Task("wait", wait)]
"""


def test_header_leads_to_the_search_and_a_result_to_its_row(open_page):
    page = open_page("/").page
    page.get_by_role("navigation", name="Site").get_by_role("link", name="Manual").click()
    page.get_by_role("searchbox", name="Search the manual").fill("hold_ttl")
    page.keyboard.press("Enter")
    page.locator(".manual-results a").first.click()
    row = page.locator("tr:target")
    expect(row).to_contain_text("hold_ttl")
    expect(row).to_be_in_viewport()
    expect(page.get_by_role("link", name="Configuration keys")).to_have_attribute("aria-current", "page")


@pytest.mark.long
def test_no_page_scrolls_sideways_on_a_phone(open_page):
    page = open_page("/-/manual", width=360, height=740).page
    too_wide = []
    for address in Places(ROOT).pages:
        page.goto(address)
        if page.evaluate("document.documentElement.scrollWidth > innerWidth"):
            too_wide.append(address)
    assert too_wide == []


def test_plugins_reason_links_to_the_section_that_it_names(browser, tmp_path):
    (tmp_path / "waiter.py").write_text(NEEDS_ASYNCIO)
    plugins = {"waiter": {"file": str(tmp_path / "waiter.py"), "on_failure": "stop"}}
    with (
        host_process(plugins, data_dir=tmp_path, sets=('server.path_prefix="/below"',)) as host,
        browser.new_page() as page,
    ):
        sign_in_browser(page.context, host.url)
        page.goto(f"{host.url}/below/-/plugins")
        page.locator('article[data-plugin="waiter"]').get_by_role("link", name="/-/manual/").click()
        expect(page.locator("h2:target")).to_have_text("Libraries for asyncio")
