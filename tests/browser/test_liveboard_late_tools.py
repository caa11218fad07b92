"""A gesture has the same result whether its tool's script was there or came later."""

from collections.abc import Callable
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, draw, enter, marks, settle
from tests.browser.test_liveboard_new_text import without_tools

pytestmark = pytest.mark.browser


def press(page: Page, *keys: str) -> None:
    for key in keys:
        page.keyboard.press(key)


def draw_two_boxes(page: Page) -> None:
    press(page, "r", "4")
    draw(page, (400, 200), (600, 300))
    press(page, "r", "8", "]")
    draw(page, (400, 400), (600, 500))


def colour_the_new_box(page: Page) -> None:
    press(page, "r", "4")
    draw(page, (400, 200), (600, 300))
    press(page, "8")


def colour_after_escape(page: Page) -> None:
    press(page, "r", "4")
    draw(page, (400, 200), (600, 300))
    press(page, "Escape", "8")


def erase_a_part(page: Page) -> None:
    draw(page, *((x, 300) for x in range(400, 801, 40)))
    press(page, "e")
    page.get_by_role("button", name="Parts").click()
    draw(page, (600, 260), (600, 340))
    page.get_by_role("button", name="Whole").click()


def wait_for_tools(page: Page) -> None:
    """Also for the style panel, which restyles a selected mark."""
    page.evaluate("Promise.all(['page/editing_tools', 'panels/style'].map((name) => import(`/liveboard/${name}.js`)))")
    page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")


def looks(page: Page, folder: Path) -> list[dict[str, object]]:
    wait_for_tools(page)
    settle(page)
    return [{name: mark.get(name) for name in ("kind", "color", "size", "removed")} for mark in marks(page, folder)]


@pytest.mark.parametrize("work", [draw_two_boxes, colour_the_new_box, colour_after_escape, erase_a_part])
def test_late_script_changes_no_result(open_page: Open, tmp_path: Path, work: Callable[[Page], None]) -> None:
    room = work.__name__.replace("_", "-")
    in_time = enter(open_page, f"in-time-{room}")
    wait_for_tools(in_time)
    work(in_time)
    expected = looks(in_time, tmp_path)
    assert expected

    late, held = without_tools(open_page, f"late-{room}")
    with late.expect_request("**/editing_tools.js"):
        work(late)
    # The route's handler runs just after the request's event.
    late.evaluate("0")
    held[0].continue_()
    expect(late.locator(BOARD)).not_to_have_attribute("data-rev", "0")
    assert looks(late, tmp_path) == expected
