"""The figures of the Liveboard and gateway articles in a real browser, on a phone's screen."""

import pytest
from playwright.sync_api import Locator, Page, expect

from tests.browser.axe import Axe
from tests.browser.conftest import Open

pytestmark = pytest.mark.browser

DRAWING = """(figure) => [...figure.querySelectorAll("fieldset *:not(input)")].map(
  (each) => [each.tagName, each.children.length ? "" : each.textContent, each.getAttributeNames().sort().map(
    (name) => `${name}=${each.getAttribute(name)}`)].join())"""


def figure(page: Page, name: str) -> Locator:
    found = page.locator(f"#{name}")
    found.scroll_into_view_if_needed()
    expect(found).to_have_attribute("data-is", "ready")
    expect(found).to_contain_text("Recorded run")
    return found


def assert_script_draws_the_recording(found: Locator) -> None:
    """The server and the script each draw a run. For the recorded choices they must draw the same."""
    recorded = found.evaluate(DRAWING)
    found.locator("input").first.dispatch_event("input")
    expect(found).to_contain_text("Live run")
    assert found.evaluate(DRAWING) == recorded


def test_liveboard_figures_follow_the_reader(open_page: Open) -> None:
    page = open_page("/writing/liveboard-realtime-crdt", width=390, height=844).page
    order = figure(page, "liveboard-order")
    verdicts, clocks = order.locator("[data-compared]"), order.locator(".clock")
    expect(verdicts).to_have_text(["", "same", "differs"])
    clocks.first.drag_to(clocks.nth(2))
    expect(clocks).to_have_text(list("13254"))
    teal = order.get_by_role("group", name="Ada paints it teal")
    teal.get_by_role("button", name="Deliver later").press("Enter")
    expect(teal.get_by_role("button", name="Deliver later")).to_be_focused()
    expect(verdicts).to_have_text(["", "same", "same"])
    teal.get_by_role("button", name="Hold").click()
    expect(verdicts).to_have_text(["", "behind", "behind"])
    order.get_by_role("button", name="Deliver as sent").click()
    order.get_by_role("button", name="Repeat").first.click()
    expect(clocks).to_have_text(list("123451"))
    expect(order).to_contain_text("The naive one drew the sun twice.")

    typing = figure(page, "liveboard-typing")
    assert_script_draws_the_recording(typing)
    typing.get_by_role("button", name="Remove all edits").click()
    for name, words in (("Ada", " sharp"), ("Ben", " today")):
        typing.get_by_label(f"{name} types").press("End")
        page.keyboard.type(words)
    expect(typing.locator("[data-merged]")).to_have_text("Meet at the station at five today sharp")

    tree = figure(page, "liveboard-tree")
    assert_script_draws_the_recording(tree)
    tree.get_by_role("slider").press("Home")
    tree.get_by_role("checkbox").press("Space")
    expect(tree).to_contain_text("operation 1 with 4 questions")
    expect(tree.locator("[data-differs]")).to_have_count(31)
    assert Axe().violations(page) == []


def test_gateway_figures_follow_the_reader(open_page: Open) -> None:
    page = open_page("/writing/llm-gateway", width=390, height=844, color_scheme="dark").page
    stream = figure(page, "gateway-stream")
    assert_script_draws_the_recording(stream)
    stream.get_by_role("slider").press("Home")
    expect(stream.locator("[data-lane=client]")).to_have_text("Not before you have a copy.[DONE]")

    breaker = figure(page, "gateway-breaker")
    assert_script_draws_the_recording(breaker)
    breaker.get_by_role("checkbox").press("Space")
    expect(breaker.locator("[data-primary=failed]")).to_have_count(30)

    retries = figure(page, "gateway-retries")
    assert_script_draws_the_recording(retries)
    retries.get_by_role("slider").press("Home")
    expect(retries.locator("[data-retries]")).to_have_text(["0", "0"])
    assert Axe().violations(page) == []
