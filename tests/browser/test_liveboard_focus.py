"""Keys go where people expect them, and controls leave each other and the work uncovered."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, Route, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, add_note, draw, enter, expect_revision, marks

pytestmark = pytest.mark.browser


def label(page: Page, words: str) -> None:
    page.keyboard.press("Enter")
    expect(page.locator("#words")).to_be_focused()
    page.keyboard.insert_text(words)
    page.keyboard.press("Escape")


def test_keys_reach_the_board_after_clicks_and_escape_closes_menus(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "focus-clicks")
    page.get_by_role("button", name="Rectangle").click()
    draw(page, (500, 200), (700, 300))
    expect(page.locator(BOARD)).to_have_attribute("data-selected", "")
    for opener, menu in (("#open-menu", "#menu"), ("[popovertarget=arrange]", "#arrange")):
        page.locator(opener).click()
        expect(page.locator(menu)).to_be_visible()
        page.keyboard.press("Escape")
        expect(page.locator(menu)).to_be_hidden()
    page.get_by_role("button", name="Dashed").click()
    page.keyboard.press("ArrowRight")
    label(page, "Plan")
    page.locator("[popovertarget=arrange]").click()
    page.get_by_role("button", name="Toggle frame").click()
    expect(page.locator("#say")).to_contain_text("Press Enter to name it")
    label(page, "Week 1")
    (frame,) = marks(page, tmp_path)
    assert (frame["set"]["frame"], frame["set"]["words"]) == (1, "Week 1")

    page.get_by_role("button", name="Dotted").press("Enter")
    expect(page.get_by_role("button", name="Dotted")).to_be_focused()


def choose_slow_tool(open_page: Open, key: str, room: str = "focus-early") -> tuple[Page, list[Route]]:
    """A page whose tool waits for its script, and the request for that script."""
    page = open_page("about:blank").page
    held: list[Route] = []

    def hold(route: Route) -> None:
        held.append(route)

    # Before the board loads: switching interception on would race with the page's requests and its workers' start.
    page.route("**/editing_tools.js", hold)
    page.goto(f"/liveboard/{room}-{key}")
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    with page.expect_request("**/editing_tools.js"):
        page.keyboard.press(key)
    return page, held


def test_escape_from_a_note_whose_script_came_late_focuses_the_board(open_page: Open) -> None:
    page, held = choose_slow_tool(open_page, "n")
    page.mouse.click(600, 300)
    page.keyboard.type("Early")
    page.keyboard.press("Escape")
    held[0].continue_()
    expect(page.locator("#words")).to_be_hidden()
    expect(page.locator("#above")).to_be_focused()


def test_enter_labels_a_shape_that_was_drawn_before_its_script_came(open_page: Open, tmp_path: Path) -> None:
    page, held = choose_slow_tool(open_page, "r")
    draw(page, (400, 200), (600, 300))
    page.keyboard.press("Enter")
    page.keyboard.type("Order")
    held[0].continue_()
    expect(page.locator("#words")).to_have_value("Order")
    page.keyboard.press("Escape")
    assert [mark["set"]["words"] for mark in marks(page, tmp_path)] == ["Order"]


@pytest.mark.parametrize("key", ["l", "r"])
def test_a_tool_chosen_again_before_its_script_came_draws_the_next_shape(open_page: Open, key: str) -> None:
    page, held = choose_slow_tool(open_page, key, room="focus-again")
    draw(page, (300, 300), (360, 320))
    page.keyboard.press(key)
    held[0].continue_()
    expect_revision(page, 1)
    draw(page, (300, 400), (360, 420))
    expect_revision(page, 2)
    expect(page.locator(BOARD)).to_have_attribute("data-tool", "select")


def test_a_link_badge_leaves_the_label_of_a_short_arrow_free(open_page: Open) -> None:
    page = enter(open_page, "focus-badge")
    page.keyboard.press("a")
    draw(page, (600, 350), (600, 450))
    label(page, "www.example.com")
    badge = page.locator(".link-badges a").bounding_box()
    assert badge is not None
    # The label is 26 px high, around the arrow's middle.
    assert badge["y"] >= 412


def test_a_note_under_the_style_panel_comes_out_for_writing(open_page: Open) -> None:
    page = enter(open_page, "focus-covered")
    add_note(page, "Went well", 400, 400)
    expect(page.locator("#above")).to_be_focused()
    for _ in range(4):
        page.keyboard.press("Escape")
        page.keyboard.press("ArrowRight")
    page.keyboard.press("Control+a")
    page.keyboard.press("Enter")
    expect(page.locator("#words")).to_be_focused()
    page.wait_for_function(
        "() => (([field, panel]) => field.left > panel.right)(['words', 'style']"
        ".map((id) => document.getElementById(id).getBoundingClientRect()))"
    )


@pytest.mark.parametrize("width", [320, 360])
def test_a_phone_keeps_its_tools_in_one_row(open_page: Open, width: int) -> None:
    page = enter(open_page, "focus-row", width=width, height=740, has_touch=True)
    page.locator("#more-tools").tap()
    page.get_by_role("button", name="Diamond").tap()
    for is_shown in (True, False):
        page.locator("#open-style").tap()
        expect(page.locator("#style")).to_be_visible(visible=is_shown)
    expect(page.locator("#open-style")).to_be_in_viewport(ratio=1)


def test_a_finger_may_rest_before_it_draws(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "focus-rest", width=360, height=740, has_touch=True)
    touch = page.context.new_cdp_session(page)
    touch.send("Input.dispatchTouchEvent", {"type": "touchStart", "touchPoints": [{"x": 100, "y": 300}]})
    # Timers fire in order, so the timer of a long press has fired after this one.
    page.evaluate("new Promise((done) => setTimeout(done, 600))")
    touch.send("Input.dispatchTouchEvent", {"type": "touchMove", "touchPoints": [{"x": 200, "y": 350}]})
    touch.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})
    expect(page.locator(BOARD)).to_have_attribute("data-rev", "1")
    assert [mark["kind"] for mark in marks(page, tmp_path)] == ["stroke"]
