"""The page says what a file lacks, what is not saved, and what has changed behind a person's back."""

import json
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, add_note, choose, enter, marks, settle
from tests.browser.liveboard_files import drop, exported
from tests.plugins.liveboard.api.test_pdfs import annotated_worksheet

pytestmark = pytest.mark.browser

STYLE = {"color": 0, "size": 128, "opacity": 100, "fill": 0}


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def test_list_of_notes_names_the_links_labels_and_comments_that_it_lacks(open_page: Open) -> None:
    page = enter(open_page, "list-lacks")
    attached = {"link": {"url": "https://example.org/7"}, "comment": {"id": "1", "person": "ada", "text": "Why?"}}
    attachments = [{"key": key, "value": json.dumps(value)} for key, value in attached.items()]
    text = {"kind": "text", "form": "text", **STYLE, "x": 0, "y": 0, "width": 0, "text": "two"}
    arrow = {"kind": "shape", "form": "arrow", **STYLE, "size": 16, "x0": 0, "y0": 900, "x1": 900, "y1": 900}
    objects = [text | {"set": {"attachments": attachments}}, arrow | {"set": {"words": "Yes"}}]
    drop(page, "board.json", json.dumps({"format": "liveboard-board-1", "marks": objects}))
    assert "- two <https://example.org/7>" in exported(page, "save-md")
    lacks = "Labels of arrows and lines are missing (1). Only JSON keeps the comments."
    expect(page.locator("#say")).to_have_text(f"Saved one note. {lacks}")
    exported(page, "save-csv")
    expect(page.locator("#say")).to_contain_text("Links are missing (1).")


def test_pdf_import_names_the_comments_that_its_pictures_lack(open_page: Open) -> None:
    page = enter(open_page, "pdf-comments")
    drop(page, "marked.pdf", annotated_worksheet())
    expect(page.locator("#say")).to_contain_text("Not kept: texts of comments (1), links (1).", timeout=60_000)


def test_unposted_comment_stays_with_its_object_and_outlives_a_reload(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "unposted")
    add_note(page, "first", 400)
    add_note(page, "second", 700)
    page.keyboard.press("c")
    page.locator("#comment-text").fill("about the second")
    expect(page.locator("#state")).to_have_text("Comment not posted")
    page.mouse.click(400, 300)
    press(page, "Post comment")
    expect(page.locator("#state")).to_have_text("Saved")
    assert ["about the" in str(mark) for mark in marks(page, tmp_path)] == [False, True]
    page.locator("#comment-text").fill("half written")
    page.reload()
    expect(page.locator("#unapplied blockquote")).to_have_text("half written")


def test_late_ballot_is_announced_and_no_bar_covers_the_offline_notice(open_page: Open) -> None:
    ann = enter(open_page, "late-ballot")
    ben = enter(open_page, "late-ballot")
    add_note(ann, "one")
    choose(ann, "vote")
    press(ann, "Start vote")
    press(ben, "Vote: 3 left")
    ben.evaluate("() => { WebSocket.prototype.send = () => {}; }")
    ben.locator("#above").press("Control+a")
    press(ben, "Add a vote")
    press(ann, "End vote")
    press(ann, "End for everybody")
    expect(ann.locator("#vote-status")).to_have_text("Vote results")
    ben.reload()
    expect(ann.get_by_role("complementary", name="Vote")).to_contain_text("0 votes when the vote ended, and now has 1")

    ann.locator("#trouble").evaluate("(notice) => { notice.hidden = false; }")
    bar, notice = (ann.locator(name).bounding_box() or {} for name in (".meeting-bar", "#trouble"))
    assert notice["y"] >= bar["y"] + bar["height"]


def test_timer_takes_a_decimal_comma_and_refuses_an_ambiguous_number(open_page: Open) -> None:
    page = enter(open_page, "timer-comma")
    choose(page, "timer")
    field = page.get_by_label("Minutes")
    field.fill("1,200")
    press(page, "Start timer")
    assert "at most two decimals" in field.evaluate("(field) => field.validationMessage")
    field.fill("59,9")
    press(page, "Start timer")
    expect(page.get_by_role("timer")).to_contain_text("59:")


def test_guests_notes_get_the_name_that_the_guest_chooses(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "named-later")
    add_note(page, "early")
    press(page, "Menu")
    page.locator("#name").fill("Ada")
    page.locator("#name").press("Enter")
    expect(page.locator(BOARD)).to_have_attribute("data-rev", "3")
    settle(page)
    assert marks(page, tmp_path)[0]["set"]["attachments"] == [{"key": "author", "value": "Ada"}]


def test_maker_of_a_public_board_with_a_password_enters_it_and_learns_that_it_is_unlisted(open_page: Open) -> None:
    page = enter(open_page, "before-the-password")
    choose(page, "rooms")
    page.get_by_label("Anybody: it is listed below").check()
    page.locator("#room-password").fill("tea")
    with page.expect_navigation():
        press(page, "Create board")
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    press(page, "Share")
    expect(page.locator("#sharing-words")).to_contain_text("has a password, so it is in no list")
