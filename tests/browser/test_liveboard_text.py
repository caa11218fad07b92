"""The text field in a real browser: growth, its place, colleagues' carets, and the notice that offers text back."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, add_note, choose, draw, enter, marks, picture, settle
from tests.browser.liveboard_text import cut, edit, heal, prepare_faults

pytestmark = pytest.mark.browser

PUT_BACK = "Put back as a new note"
HAS_CARET = """([x, y, wanted]) => {
  const canvas = document.getElementById("above");
  const copy = new OffscreenCanvas(6, 1).getContext("2d", { willReadFrequently: true });
  copy.drawImage(canvas, 3 - Math.round(x), Math.round(canvas.getBoundingClientRect().top - y));
  return copy.getImageData(0, 0, 6, 1).data.some((value, at) => at % 4 === 3 && value > 200) === wanted;
}"""


def delete_all(page: Page) -> None:
    page.keyboard.press("Control+a")
    page.keyboard.press("Delete")


def test_text_typed_offline_into_a_deleted_note_is_offered_after_a_reload(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "offered"), enter(open_page, "offered")
    add_note(other, "tea")
    settle(page, other)
    prepare_faults(page)
    cut(page)
    edit(page)
    page.keyboard.press("End")
    page.keyboard.type(" and cake")
    page.keyboard.press("Escape")
    delete_all(other)
    settle(other)

    page.reload()
    expect(page.locator("#unapplied blockquote")).to_have_text("tea and cake")
    page.reload()
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    page.get_by_role("button", name=PUT_BACK).click()

    expect(page.locator("#unapplied")).to_be_hidden()
    settle(page, other)
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea and cake"]


def test_typing_on_in_a_locked_note_is_offered_whole(open_page: Open, tmp_path: Path) -> None:
    page, other = (
        enter(open_page, "locked-note", permissions=["clipboard-read", "clipboard-write"]),
        enter(open_page, "locked-note"),
    )
    add_note(other, "tea")
    settle(page, other)
    edit(page)
    page.keyboard.press("End")
    other.keyboard.press("Control+Shift+l")
    expect(page.locator("#say")).to_contain_text("locked")
    long = " and cake" * 1000

    page.keyboard.insert_text(long)
    page.get_by_role("button", name="Copy", exact=True).click()

    expect(page.locator("#say")).to_have_text("Copied.")
    assert page.evaluate("navigator.clipboard.readText()") == f"tea{long}"
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea"]


def test_shape_grows_with_merged_labels_and_one_undo_takes_back_label_and_size(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "grows"), enter(open_page, "grows")
    page.keyboard.press("r")
    draw(page, (550, 280), (650, 320))
    expect(page.locator(BOARD)).to_have_attribute("data-tool", "select")
    settle(page, other)
    before = marks(page, tmp_path)
    edit(page)
    page.keyboard.type("one two three four five")
    page.keyboard.press("Escape")
    (grown,) = marks(page, tmp_path)
    assert (grown["y0"], grown["y1"] > before[0]["y1"]) == (before[0]["y0"], True)
    page.locator("#above").press("Control+z")
    assert marks(page, tmp_path) == before

    settle(page, other)
    prepare_faults(other)
    cut(other)
    for each, text in ((page, "aaaaaa bbbbbb "), (other, "cccccc dddddd ")):
        edit(each)
        each.keyboard.insert_text(text)
    page.keyboard.press("Escape")
    settle(page)
    heal(other)
    settle(other, page)
    (merged,) = marks(page, tmp_path)
    assert merged["y1"] - merged["y0"] >= 4 * 160 * 1.3


def test_double_click_writes_and_colleagues_see_the_caret_at_its_letter(open_page: Open) -> None:
    page, other = enter(open_page, "carets"), enter(open_page, "carets")
    edit(page)
    page.keyboard.insert_text("mmmm")
    page.keyboard.press("Escape")
    settle(page, other)
    picture(other)
    page.keyboard.press("Enter")
    for key in ("End", "ArrowLeft", "ArrowLeft"):
        page.keyboard.press(key)
    field = page.locator("#words").bounding_box()
    assert field is not None
    width = field["width"] - 2
    middle = field["x"] + width / 2

    other.wait_for_function(HAS_CARET, arg=[middle, 300, True])
    edit(other, 610, 300)
    other.keyboard.press("Home")
    other.keyboard.insert_text("mmmm")
    other.wait_for_function(HAS_CARET, arg=[middle + width, 300, True])
    page.keyboard.press("Escape")
    other.wait_for_function(HAS_CARET, arg=[middle + width, 300, False])


def test_undo_in_a_new_text_brings_back_no_earlier_text(open_page: Open) -> None:
    page = enter(open_page, "native-undo")
    add_note(page, "tea")
    edit(page, 900, 500)
    page.keyboard.type("cake")

    for _ in range(6):
        page.keyboard.press("Control+z")

    expect(page.locator("#words")).to_have_value("")


@pytest.mark.parametrize("keys", [("Delete", "Control+z"), ("Control+Shift+l", "Control+z")])
def test_typing_applies_again_once_the_note_is_back(open_page: Open, tmp_path: Path, keys: tuple[str, str]) -> None:
    page, other = (enter(open_page, f"back-again-{len(keys[0])}") for _ in range(2))
    add_note(other, "tea")
    settle(page, other)
    edit(page)
    page.keyboard.press("End")
    other.keyboard.press(keys[0])
    expect(page.locator("#say")).to_contain_text("Somebody")
    page.keyboard.type(" and")
    expect(page.locator("#unapplied blockquote")).to_have_text("tea and")

    other.keyboard.press(keys[1])
    expect(page.locator("#unapplied")).to_be_hidden()
    page.keyboard.type(" cake")
    page.keyboard.press("Escape")

    settle(page, other)
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea and cake"]
    expect(page.locator("#unapplied")).to_be_hidden()


def test_long_new_note_is_one_note_and_one_step_after_a_reload(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "long-note")
    add_note(page, "tea")
    long = " ".join(["cake"] * 2000)
    page.keyboard.press("n")
    page.mouse.click(900, 400)
    page.keyboard.insert_text(long)

    page.reload()

    expect(page.locator(BOARD)).to_have_attribute("data-rev", "6")
    assert [mark["text"] for mark in marks(page, tmp_path)] == ["tea", long]
    page.locator("#above").press("Control+z")
    assert [mark["text"] for mark in marks(page, tmp_path)] == ["tea"]


def test_field_at_the_edge_of_a_phone_comes_into_view(open_page: Open) -> None:
    page = enter(open_page, "phone-edge", width=360, height=700, has_touch=True)
    page.locator("button[data-tool=note]").tap()
    page.touchscreen.tap(330, 400)
    expect(page.locator("#words")).to_have_attribute("aria-label", "Note")
    field = page.locator("#words").bounding_box()
    assert field is not None
    assert 0 <= field["x"] <= 360 - field["width"]


def test_comments_on_a_deleted_note_are_offered_back(open_page: Open) -> None:
    page, other = enter(open_page, "lost-comment"), enter(open_page, "lost-comment")
    add_note(other, "tea")
    settle(page, other)
    prepare_faults(page)
    cut(page)
    page.keyboard.press("Control+a")
    page.keyboard.press("c")
    page.locator("#comment-text").fill("posted")
    page.get_by_role("button", name="Post comment").click()
    page.locator("#comment-text").fill("half written")
    delete_all(other)
    settle(other)

    heal(page)

    for text in ("posted", "half written"):
        expect(page.locator("#unapplied blockquote")).to_contain_text(text)
    expect(page.locator("#comment-text")).to_have_value("")


@pytest.mark.parametrize("last_key", ["Escape", "End"], ids=["field closed", "field open"])
def test_restore_of_the_note_without_the_unsaved_text_keeps_the_offer(open_page, tmp_path, last_key):
    page, other = (enter(open_page, f"restored-offer-{last_key.lower()}") for _ in range(2))
    add_note(other, "tea")
    revision = settle(page, other)
    prepare_faults(page)
    edit(page)
    page.keyboard.press("End")
    cut(page)
    other.keyboard.press("Delete")
    page.keyboard.type(" and")
    page.keyboard.press(last_key)
    heal(page)
    expect(page.locator("#unapplied blockquote")).to_have_text("tea and")
    settle(page, other)

    choose(other, "travel")
    other.locator("#travel-rev").fill(str(revision))
    other.get_by_role("button", name="Restore this").click()

    expect(other.locator("#say")).to_contain_text("The board is as it was")
    settle(other, page)
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea"]
    expect(page.locator("#unapplied")).to_be_visible()
    expect(page.locator("#unapplied blockquote")).to_have_text("tea and")
