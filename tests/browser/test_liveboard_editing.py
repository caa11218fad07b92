"""Marks that are changed stay the marks that they are: several people change one at once, and all of it holds."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, choose, draw, enter, expect_revision, export, marks, picture, settle

pytestmark = pytest.mark.browser


def expect_equal(page: Page, other: Page, revision: int) -> None:
    assert expect_revision(page, revision) == expect_revision(other, revision)
    assert picture(page) == picture(other)


def test_two_people_write_in_one_note_and_nothing_is_lost(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "note"), enter(open_page, "note")
    add_note(page, "tea")
    settle(page, other)
    other.keyboard.press("v")
    for each in (page, other):
        each.mouse.dblclick(600, 300)
        expect(each.locator("#words")).to_have_value("tea")
    page.keyboard.press("Home")
    page.keyboard.type("green ")
    other.keyboard.press("End")
    other.keyboard.type(" and")
    for each in (page, other):
        expect(each.locator("#words")).to_have_value("green tea and")
    # Both carets have stayed in place.
    page.keyboard.type("iced ")
    other.keyboard.type(" cake")

    page.keyboard.press("Escape")
    other.keyboard.press("Escape")

    expect_equal(page, other, settle(page, other))
    assert [mark["text"] for mark in marks(page, tmp_path)] == ["green iced tea and cake"]
    page.keyboard.press("Control+z")
    expect_equal(page, other, settle(page, other))
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea and cake"]


def test_arrow_follows_the_box_that_it_points_at_and_stays_when_that_goes(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "bound-arrow"), enter(open_page, "bound-arrow")
    page.keyboard.press("r")
    draw(page, (300, 300), (400, 400))
    page.keyboard.press("a")
    draw(page, (700, 350), (350, 350))
    expect_equal(page, other, 3)
    (_, arrow) = marks(page, tmp_path)
    page.keyboard.press("Escape")
    page.mouse.click(300, 350)
    draw(page, (300, 350), (350, 350))
    expect_equal(page, other, 4)
    (_, followed) = marks(page, tmp_path)
    assert (followed["x0"], followed["x1"]) == (arrow["x0"], arrow["x1"] + 400)

    page.keyboard.press("Delete")

    expect_equal(page, other, 7)
    del followed["set"]
    assert marks(page, tmp_path) == [followed], "it is tied to nothing any more"


def test_words_in_a_shape_stay_while_it_is_resized_turned_locked_and_copied(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "inner"), enter(open_page, "inner")
    page.keyboard.press("r")
    draw(page, (400, 300), (500, 360))
    expect_revision(page, 1)
    page.mouse.dblclick(450, 330)
    expect(page.locator("#words")).to_be_visible()
    page.keyboard.insert_text("boxed")
    page.keyboard.press("Escape")
    expect_equal(page, other, 2)
    draw(page, (506, 366), (606, 426))
    expect_equal(page, other, 3)
    page.locator("[popovertarget=arrange]").click()
    page.locator("[data-command=turn]").click()
    expect_equal(page, other, 4)
    page.keyboard.press("Escape")
    page.keyboard.press("Control+d")
    expect_equal(page, other, 7)
    assert [(mark["set"]["words"], mark["set"]["turn"]) for mark in marks(page, tmp_path)] == [("boxed", 9000)] * 2

    page.keyboard.press("Control+Shift+l")
    expect_equal(page, other, 8)
    page.keyboard.press("Delete")
    expect(page.locator("#say")).to_contain_text("locked")
    page.keyboard.press("Control+[")
    expect_equal(page, other, 9)
    assert len(marks(other, tmp_path)) == 2


def test_group_is_selected_by_one_of_its_marks(open_page: Open) -> None:
    page = enter(open_page, "group")
    for at in range(3):
        page.keyboard.press("l")
        draw(page, (300, 300 + 40 * at), (360, 300 + 40 * at))
    expect_revision(page, 3)
    page.keyboard.press("Escape")
    draw(page, (280, 280), (400, 350))
    expect(page.locator("#selected-count")).to_have_text("2 selected")
    page.keyboard.press("Control+g")
    expect_revision(page, 4)
    page.keyboard.press("Escape")

    page.mouse.click(330, 300)

    expect(page.locator("#selected-count")).to_have_text("2 selected")


def test_frames_take_along_what_lies_in_them_and_are_presented(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "frames")
    page.keyboard.press("r")
    draw(page, (300, 250), (700, 500))
    page.keyboard.press("l")
    draw(page, (400, 300), (500, 400))
    expect_revision(page, 2)
    page.keyboard.press("Escape")
    page.mouse.click(300, 400)
    page.locator("[popovertarget=arrange]").click()
    page.locator("[data-command=frame]").click()
    expect_revision(page, 3)
    page.keyboard.press("Escape")
    (frame, line) = marks(page, tmp_path)
    draw(page, (300, 400), (350, 400))
    expect_revision(page, 4)
    assert [mark["x0"] for mark in marks(page, tmp_path)] == [frame["x0"] + 400, line["x0"] + 400]

    page.keyboard.press("Escape")
    with page.expect_download() as download:
        export(page, "save-pdf")
    assert b"/Count 2" in download.value.path().read_bytes(), "the board, then the frame"

    choose(page, "present")

    expect(page.locator(".board-tools")).to_be_hidden()
    page.keyboard.press("ArrowRight")
    expect(page.locator(".board-tools")).to_be_visible()


def test_handle_above_a_mark_turns_it(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "turn")
    page.keyboard.press("r")
    draw(page, (300, 300), (400, 360))
    expect_revision(page, 1)
    page.keyboard.down("Shift")
    draw(page, (350, 269), (450, 331))
    page.keyboard.up("Shift")
    expect_revision(page, 2)
    assert [mark["set"] for mark in marks(page, tmp_path)] == [{"turn": 9000}]


def test_board_is_saved_as_pdf(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "pdf")
    draw(page, (300, 300), (400, 360))
    expect_revision(page, 1)
    with page.expect_download() as download:
        export(page, "save-pdf")
    download.value.save_as(tmp_path / "board.pdf")
    data = (tmp_path / "board.pdf").read_bytes()
    assert data.startswith(b"%PDF-1.4")
    assert b"\xff\xd8\xff" in data


def test_text_survives_when_somebody_deletes_the_note_meanwhile(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "deleted-note"), enter(open_page, "deleted-note")
    add_note(page, "tea")
    page.mouse.dblclick(600, 300)
    page.keyboard.insert_text("coffee")
    expect_revision(other, 3)
    other.keyboard.press("Control+a")
    other.keyboard.press("Delete")
    expect(page.locator("#say")).to_contain_text("Somebody deleted")
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Put back as a new note").click()
    settle(page, other)
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["coffee"]


def test_groups_align_as_one_and_arrow_ends_bind_again(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "align")
    for revision, (x, y) in enumerate(((500, 200), (700, 200), (400, 400)), start=1):
        page.keyboard.press("r")
        draw(page, (x, y), (x + 80, y + 80))
        expect_revision(page, revision)
    draw(page, (460, 170), (820, 320))
    page.keyboard.press("Control+g")
    expect_revision(page, 4)
    page.keyboard.press("Control+a")
    page.locator("[popovertarget=arrange]").click()
    page.locator("[data-command=align-left]").click()
    expect_revision(page, 5)
    first, second, third = (mark["x0"] for mark in marks(page, tmp_path))
    assert (first - third, second - third) == (0, 1600)

    page.locator("#above").press("a")
    draw(page, (900, 500), (800, 500))
    draw(page, (800, 500), (440, 440))
    *_, box, arrow = marks(page, tmp_path)
    assert arrow["set"]["end"]["of"] == box["id"]
