"""Undo takes back the last thing that one did, also if that was no drawing."""

import pytest
from playwright.sync_api import Page, expect

from tests.browser.liveboard import add_note, choose, enter, make_room, marks, settle

pytestmark = pytest.mark.browser


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def undo(page: Page, keys: str = "Control+z") -> None:
    page.locator("#above").press(keys)


@pytest.fixture
def pages(open_page, host_url):
    link = make_room(host_url, title="First")["edit_url"].removeprefix("/liveboard/")
    page, other = enter(open_page, link), enter(open_page, link)
    add_note(page, "tea")
    settle(page, other)
    return page, other


def test_vote_is_taken_back_while_its_round_is_open(pages, tmp_path):
    page, other = pages
    choose(other, "vote")
    press(other, "Start vote")
    press(page, "Vote: 3 left")
    page.mouse.click(600, 300)
    for left in (2, 1):
        press(page, "Add a vote")
        expect(page.locator("#vote-status")).to_have_text(f"Vote: {left} left")
    undo(page)
    expect(page.locator("#vote-status")).to_have_text("Vote: 2 left")
    expect(page.locator("#say")).to_have_text("Undo has taken back your last change to your votes.")
    settle(page, other)
    press(other, "End vote")
    press(other, "End for everybody")
    expect(page.locator("#vote-status")).to_have_text("Vote results")
    undo(page)
    expect(page.locator("#say")).to_contain_text("That vote has ended")
    settle(page, other)
    expect(other.locator(".badge-vote")).to_have_text("1")
    undo(other)
    expect(page.locator("#vote-status")).to_have_text("Vote: 2 left")
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea"]


def test_comments_timer_and_name_are_taken_back_in_order(pages, tmp_path):
    page, other = pages
    page.keyboard.press("c")
    page.locator("#comment-text").fill("Why?")
    for name in ("Post comment", "Resolve", "Reopen", "Delete"):
        page.locator("aside:visible").get_by_role("button", name=name, exact=True).click()
    choose(page, "timer")
    press(page, "Start timer")
    page.locator("#title").click()
    page.locator("#board-title").fill("Second")
    page.locator("#board-title").press("Enter")
    expect(other.locator("#title")).to_have_text("Second")

    for keys, title in (("Control+z", "First"), ("Control+Shift+z", "Second"), ("Control+z", "First")):
        undo(page, keys)
        expect(other.locator("#title")).to_have_text(title)
    expect(other.get_by_role("timer")).to_be_visible()
    undo(page)
    expect(other.get_by_role("timer")).to_be_hidden()
    for badges in (1, 0, 1, 0):
        undo(page)
        expect(other.locator(".badge-comment")).to_have_count(badges)
    assert [mark["text"] for mark in marks(other, tmp_path)] == ["tea"]
    expect(page.locator("#unapplied")).to_be_hidden()
