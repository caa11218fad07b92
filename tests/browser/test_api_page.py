"""The API page lists every operation under its system, filters them, and links to each."""

from collections import Counter
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import Browser, expect

from host.testing import host_process
from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.host.fake_plugins import install

pytestmark = pytest.mark.browser

STAMPEDE = "#post_api_frontrow_stampede"
LAST_LETTERS = """(paths) => paths.flatMap((path) => {
  const texts = document.createTreeWalker(path, NodeFilter.SHOW_TEXT);
  const letters = [];
  for (let text = texts.nextNode(); text !== null; text = texts.nextNode()) {
    for (let at = 0; at < text.length; at += 1) {
      const range = new Range();
      range.setStart(text, at);
      range.setEnd(text, at + 1);
      letters.push({ letter: text.data[at], top: range.getBoundingClientRect().top });
    }
  }
  return letters.filter(({ top }, at) => letters[at + 1]?.top > top + 5).map(({ letter }) => letter);
})"""
"""The letters after which the paths continue on a new line."""
THIRD_PARTY = """
from host.api import Mount, Operation, PluginInfo, Router, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo(summary='Keeps "notes" <b>safe</b>.')

@hookimpl
def quartet_routes():
    return [Mount("/api/notes", Router(), operations=(Operation("GET", "/api/notes/{id}", "One note"),))]
"""


def test_every_operation_is_under_its_system_and_its_path_breaks_only_after_a_slash(
    open_page: Open, host_url: str
) -> None:
    paths = httpx.get(f"{host_url}/openapi.json", timeout=60).json()["paths"]
    sizes = Counter(operation["tags"][0] for item in paths.values() for operation in item.values())
    page = open_page("/-/docs", width=360, height=740).page
    expect(page.locator("#api-count")).to_have_text(f"{sizes.total()} operations")
    expect(page.locator(".operation:visible")).to_have_count(sizes.pop("host"))
    for system, size in sizes.items():
        page.locator(f"#{system} h2 button").press("Enter")
        expect(page.locator(f"#{system} .operation:visible")).to_have_count(size)
    assert set(page.locator("code.path").evaluate_all(LAST_LETTERS)) == {"/"}
    assert page.evaluate("document.documentElement.scrollWidth") <= 360


def test_filter_is_kept_in_the_address_and_says_when_nothing_matches(open_page: Open) -> None:
    page = open_page("/-/docs").page
    field, shown = page.get_by_role("searchbox", name="Filter"), page.locator(".operation:visible code.path")
    field.fill("DELETE holds/")
    page.wait_for_url("**/-/docs?q=DELETE+holds%2F")
    page.reload()
    expect(shown).to_have_text(["/api/frontrow/holds/{token}"])
    expect(page.locator("#api-count")).to_contain_text("1 of ")
    field.fill("no such thing at all")
    expect(page.get_by_text("No operation matches")).to_be_visible()
    assert Axe().violations(page) == []
    page.get_by_role("button", name="Clear the filter").click()
    expect(field).to_be_focused()
    page.wait_for_url("**/-/docs")
    expect(page.get_by_text("No operation matches")).to_be_hidden()


def test_link_opens_its_operation_or_system_even_if_the_filter_hides_it(open_page: Open) -> None:
    page = open_page(f"/-/docs?q=livez{STAMPEDE}", width=390).page
    expect(page.get_by_role("button", name="Send POST")).to_be_in_viewport()
    expect(page.get_by_role("link", name="Link to this operation")).to_have_attribute("href", f"/-/docs{STAMPEDE}")
    row, bar = (page.locator(each).bounding_box() for each in (STAMPEDE, ".api-filter"))
    assert row is not None
    assert bar is not None
    assert row["y"] >= bar["y"] + bar["height"]
    page.goto("/-/docs#raft")
    expect(page.locator("#raft .operation").first).to_be_in_viewport()


@pytest.mark.slow
def test_third_party_plugin_has_its_own_group(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    install(tmp_path, "notes", THIRD_PARTY)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    with host_process({"notes": {}}, data_dir=tmp_path) as host, browser.new_page() as page:
        page.goto(f"{host.url}/-/docs?q=/api/notes/7")
        expect(page.locator(".system-head:visible")).to_have_text('notes 1Keeps "notes" <b>safe</b>.')
        expect(page.locator(".operation:visible")).to_contain_text("One note")
