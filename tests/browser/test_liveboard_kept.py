"""Nothing gets lost or stuck on the board: hands, words, files and steps survive what people do to them."""

import json
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, choose, draw, enter, expect_revision, other_picture, picture, settle

pytestmark = pytest.mark.browser


def open_file(page: Page, file: Path) -> None:
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files(file)


def test_pen_wins_over_the_palm_that_came_before_it(open_page: Open) -> None:
    page = enter(open_page, "palm", has_touch=True)
    device = page.context.new_cdp_session(page)

    def palm(kind: str, *points: tuple[int, int]) -> None:
        where = [{"x": x, "y": y, "id": at} for at, (x, y) in enumerate(points)]
        device.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": where})

    def pen(kind: str, x: int) -> None:
        about = {"type": kind, "x": x, "y": 300, "button": "left", "buttons": 1, "pointerType": "pen", "force": 0.5}
        device.send("Input.dispatchMouseEvent", about)

    palm("touchStart", (700, 500))
    palm("touchMove", (720, 510))
    pen("mousePressed", 300)
    for x in range(320, 500, 20):
        pen("mouseMoved", x)
        palm("touchMove", (720 + x // 10, 510))
    pen("mouseReleased", 480)
    palm("touchEnd")

    expect_revision(page, 1)
    expect(page.locator("#zoom-reset")).to_have_text("100%")


def test_copy_is_pasted_where_one_looks(open_page: Open) -> None:
    page = enter(open_page, "scrolled")
    page.keyboard.press("r")
    draw(page, (500, 300), (600, 380))
    expect_revision(page, 1)
    page.keyboard.press("Control+c")
    before = picture(page)
    for _ in range(10):
        page.mouse.wheel(0, 300)
    page.keyboard.press("Escape")
    empty = other_picture(page, before)
    page.keyboard.press("Control+v")
    expect_revision(page, 2)
    assert picture(page) != empty


def test_escape_that_belongs_to_an_input_method_keeps_the_field_open(open_page: Open) -> None:
    page = enter(open_page, "compose")
    page.keyboard.press("t")
    page.mouse.click(500, 300)
    words = page.locator("#words")
    page.keyboard.type("ni")
    composing = {"key": "Escape", "isComposing": True, "bubbles": True, "cancelable": True}
    words.evaluate("(field, about) => field.dispatchEvent(new KeyboardEvent('keydown', about))", composing)
    expect(words).to_be_visible()
    page.keyboard.press("Escape")
    expect(words).to_be_hidden()
    expect(page.locator("#selected-count")).to_have_text("One selected")


def test_box_just_drawn_is_dragged_by_its_middle_and_let_go_by_a_click_there(open_page: Open) -> None:
    page = enter(open_page, "dragged")
    page.keyboard.press("r")
    draw(page, (400, 300), (600, 420))
    expect_revision(page, 1)
    before = picture(page)
    draw(page, (500, 360), (560, 400))
    expect_revision(page, 2)
    assert picture(page) != before
    expect(page.locator("#selected-count")).to_have_text("One selected")
    page.mouse.click(560, 400)
    expect(page.locator("#selection-actions")).to_be_hidden()


def test_steps_are_undone_and_done_again_after_a_reload(open_page: Open) -> None:
    page = enter(open_page, "reloaded")
    empty = picture(page)
    draw(page, (300, 300), (400, 350))
    expect_revision(page, 1)
    one = picture(page)
    draw(page, (300, 400), (400, 450))
    expect_revision(page, 2)
    page.keyboard.press("Control+z")
    expect_revision(page, 3)

    page.reload()
    expect_revision(page, 3)
    page.keyboard.press("Control+z")
    expect_revision(page, 4)
    assert picture(page) == empty
    page.reload()
    expect_revision(page, 4)
    page.keyboard.press("Control+Shift+z")
    expect_revision(page, 5)
    assert picture(page) == one

    # A duplicated tab has the same memory of the session, and is another page all the same.
    with page.context.expect_page() as opened:
        page.evaluate("window.open(location.href)")
    other = opened.value
    expect(other.locator(BOARD)).to_have_attribute("data-state", "live")
    expect(other.locator("#undo")).to_be_disabled()
    draw(other, (500, 300), (600, 350))
    draw(page, (500, 400), (600, 450))
    assert expect_revision(page, 7) == expect_revision(other, 7)


def test_import_is_one_step_to_undo(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "import")
    empty = picture(page)
    line = {"kind": "shape", "form": "line", "color": 0, "size": 8, "opacity": 100, "fill": 0}
    marks = [{**line, "x0": 0, "y0": 8 * at, "x1": 800, "y1": 8 * at} for at in range(2500)]
    file = tmp_path / "many.json"
    file.write_text(json.dumps({"format": "liveboard-board-1", "marks": marks}))
    open_file(page, file)
    expect_revision(page, 2500)
    page.keyboard.press("Control+z")
    expect_revision(page, 2502)
    page.keyboard.press("0")
    assert picture(page) == empty
    expect(page.locator("#undo")).to_be_disabled()


def test_clearing_asks_first(open_page: Open) -> None:
    page = enter(open_page, "asked")
    draw(page, (300, 300), (400, 350))
    expect_revision(page, 1)
    choose(page, "clear")
    sheet = page.get_by_role("dialog", name="Clear the board?")
    expect(sheet).to_contain_text("This deletes one object on this board, for everybody.")
    sheet.get_by_role("button", name="Cancel").click()
    expect(sheet).to_be_hidden()
    choose(page, "clear")
    sheet.get_by_role("button", name="Clear the board").click()
    expect_revision(page, 2)


def test_earlier_revision_is_restored_as_one_step(open_page: Open) -> None:
    page, other = enter(open_page, "restored"), enter(open_page, "restored")
    draw(page, (300, 300), (400, 350))
    draw(page, (300, 400), (400, 450))
    expect_revision(page, 2)
    before = picture(page)
    choose(page, "clear")
    page.get_by_role("dialog").get_by_role("button", name="Clear the board").click()
    expect_revision(page, 3)
    draw(page, (500, 300), (600, 350))
    expect_revision(other, 4)
    after = picture(other)

    choose(other, "travel")
    other.locator("#travel-rev").fill("2")
    expect(other.locator("#travel-at")).to_have_text("2")
    other.get_by_role("button", name="Restore this").click()

    expect(other.locator("#say")).to_contain_text("The board is as it was")
    settle(other, page)
    assert picture(page) == picture(other) == before
    other.keyboard.press("Control+z")
    settle(other, page)
    assert picture(page) == after
