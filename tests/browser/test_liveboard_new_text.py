"""A new text is an object from its first letter on, also before the editing tools have loaded."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, Route, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, add_note, draw, enter, marks, settle

pytestmark = pytest.mark.browser


def without_tools(open_page: Open, room: str) -> tuple[Page, list[Route]]:
    """A page whose editing tools do not arrive, and the requests for them."""
    page = open_page("about:blank").page
    held: list[Route] = []

    def hold(route: Route) -> None:
        held.append(route)

    page.route("**/editing_tools.js", hold)
    page.goto(f"/liveboard/{room}")
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    return page, held


def begin_note(page: Page) -> None:
    page.keyboard.press("n")
    page.mouse.click(600, 300)
    expect(page.locator("#words")).to_have_attribute("aria-label", "Note")


def saved_texts(page: Page, other: Page, folder: Path) -> list[str]:
    """The texts that another person has once the page says that all is saved."""
    expect(page.locator("#state")).to_have_text("Saved")
    settle(page, other)
    return [mark["text"] for mark in marks(other, folder) if mark["kind"] == "text"]


@pytest.mark.parametrize("way", ["note", "text", "double-click", "keyboard"])
def test_text_is_saved_before_the_tools_have_loaded(open_page: Open, tmp_path: Path, way: str) -> None:
    (page, held), other = without_tools(open_page, f"early-{way}"), enter(open_page, f"early-{way}")
    page.keyboard.press({"text": "t", "double-click": "v"}.get(way, "n"))
    if way == "keyboard":
        page.locator("#above").press("Enter")
    else:
        page.mouse.click(600, 300, click_count=2 if way == "double-click" else 1)
    page.keyboard.type("tee")
    page.keyboard.press("Backspace")
    page.keyboard.type("a 🍰")
    assert saved_texts(page, other, tmp_path) == ["tea 🍰"]

    held[0].continue_()
    expect(page.locator("#words")).to_have_attribute("data-form", "note" if way in ("note", "keyboard") else "text")
    page.keyboard.type(" at five ")
    page.keyboard.press("Escape")
    assert saved_texts(page, other, tmp_path) == ["tea 🍰 at five"]
    page.keyboard.press("Control+z")
    assert saved_texts(page, other, tmp_path) == []
    expect(page.locator("#undo")).to_be_disabled()
    page.keyboard.press("Control+Shift+z")
    assert saved_texts(page, other, tmp_path) == ["tea 🍰 at five"]


def test_several_notes_are_finished_and_undone_without_the_tools(open_page: Open, tmp_path: Path) -> None:
    (page, _), other = without_tools(open_page, "early-several"), enter(open_page, "early-several")
    add_note(page, "tea", 400)
    add_note(page, "cake " * 1500 + "end", 800)
    assert saved_texts(page, other, tmp_path) == ["tea", "cake " * 1500 + "end"]
    page.keyboard.press("Control+z")
    assert saved_texts(page, other, tmp_path) == ["tea"]


@pytest.mark.parametrize("way", ["double-click", "enter"])
def test_keys_for_an_existing_note_wait_for_the_tools_as_unsaved(open_page: Open, tmp_path: Path, way: str) -> None:
    (page, held), other = without_tools(open_page, f"waiting-{way}"), enter(open_page, f"waiting-{way}")
    add_note(page, "tea")
    if way == "enter":
        page.keyboard.press("Enter")
    else:
        page.mouse.dblclick(600, 300)
    page.keyboard.press("End")
    page.keyboard.type(" cakes")
    page.keyboard.press("Backspace")
    expect(page.locator("#state")).to_have_text("Saving …")
    assert not page.evaluate("dispatchEvent(new Event('beforeunload', { cancelable: true }))")
    held[0].continue_()
    expect(page.locator("#words")).to_have_value("tea cake")
    assert saved_texts(page, other, tmp_path) == ["tea cake"]


def test_note_is_on_the_board_while_its_field_is_open_and_leaves_no_draft(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "first-letter"), enter(open_page, "first-letter")
    begin_note(page)
    page.keyboard.type("t")
    assert saved_texts(page, other, tmp_path) == ["t"]
    page.keyboard.type("ea")
    assert saved_texts(page, other, tmp_path) == ["tea"]
    assert "tea" not in page.evaluate("Object.values(localStorage).join()")


def test_note_that_ends_empty_leaves_no_object_and_no_undo_step(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "ends-empty"), enter(open_page, "ends-empty")
    draw(page, (300, 600), (400, 620))
    begin_note(page)
    page.keyboard.type("t")
    page.keyboard.press("Backspace")
    page.keyboard.press("Escape")
    assert saved_texts(page, other, tmp_path) == []
    page.keyboard.press("Control+z")
    assert marks(page, tmp_path) == []


def test_undo_in_the_field_takes_back_words_and_then_the_note(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "field-undo"), enter(open_page, "field-undo")
    begin_note(page)
    page.keyboard.type("tea cake")
    for key, left in (("z", "tea "), ("z", ""), ("Shift+z", "tea "), ("z", "")):
        page.keyboard.press(f"Control+{key}")
        expect(page.locator("#words")).to_have_value(left)
    assert saved_texts(page, other, tmp_path) == []
    page.keyboard.type("milk")
    page.keyboard.press("Escape")
    assert saved_texts(page, other, tmp_path) == ["milk"]
    expect(page.locator("#unapplied")).to_be_hidden()


def test_input_method_composes_the_first_word_undisturbed(open_page: Open, tmp_path: Path) -> None:
    page, other = enter(open_page, "first-word"), enter(open_page, "first-word")
    begin_note(page)
    session = page.context.new_cdp_session(page)
    for word, steps in (("日本", ("n", "に", "にほん")), ("語", ("g", "ご"))):
        for text in steps:
            session.send(
                "Input.imeSetComposition", {"text": text, "selectionStart": len(text), "selectionEnd": len(text)}
            )
        session.send("Input.insertText", {"text": word})
    page.keyboard.press("Escape")
    assert saved_texts(page, other, tmp_path) == ["日本語"]
    page.keyboard.press("Control+z")
    assert saved_texts(page, other, tmp_path) == []


@pytest.mark.parametrize("event", ["blur", "beforeunload"])
def test_field_stays_open_when_the_person_only_turns_away(open_page: Open, tmp_path: Path, event: str) -> None:
    """A tab that loses the focus gets `blur`, and keeps its active element. A person can cancel an unload."""
    page, other = enter(open_page, f"away-{event}"), enter(open_page, f"away-{event}")
    begin_note(page)
    page.keyboard.type("teas")
    page.locator("#words").dispatch_event(event, {"bubbles": event == "beforeunload"})
    page.keyboard.press("Backspace")
    assert saved_texts(page, other, tmp_path) == ["tea"]
    page.mouse.click(900, 600)
    expect(page.locator("#words")).to_be_hidden()


def test_screen_reader_hears_the_whole_new_note(open_page: Open) -> None:
    page, other = enter(open_page, "heard"), enter(open_page, "heard")
    begin_note(page)
    page.keyboard.type("tea")
    page.keyboard.press("Escape")
    expect(other.locator("#news")).to_contain_text("note “tea”")
