"""Comments, authors, votes, the timer, templates, and the two screens of a first visit."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, choose, draw, enter, greeted, marks, private_demo, settle

pytestmark = pytest.mark.browser


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def test_people_comment_and_vote_on_notes_that_they_may_not_edit(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "meeting")
    url = page.request.post("/api/liveboard/rooms", data={"others": False}).json()["edit_url"]
    page.goto(url)
    expect(page.locator(".board")).to_have_attribute("data-state", "live")
    add_note(page, "Ship it")
    page.keyboard.press("c")
    page.locator("#comment-text").fill("When? <b>")
    press(page, "Post comment")

    other = enter(open_page, url.removeprefix("/liveboard/"))
    press(other, "1 comment")
    other.locator("#comment-text").fill("語" * 2000)
    press(other, "Post comment")
    expect(other.locator("#say")).to_contain_text("too long")
    other.locator("#comment-text").fill("Friday")
    press(other, "Post comment")
    expect(page.locator(".comment")).to_have_text(["When? <b>", "Friday"])
    (note,) = marks(other, tmp_path)
    assert note["set"]["attachments"][0] == {"key": "author", "value": page.locator("#name").input_value()}
    press(page, "Resolve")
    expect(other.locator(".badge-comment")).to_have_count(0)

    choose(page, "vote")
    press(page, "Start vote")
    press(other, "Vote: 3 left")
    for each in (page, other):
        each.mouse.click(600, 300)
        press(each, "Add a vote")
    expect(page.get_by_text("You have 2 left. Voters: 2.")).to_be_visible()
    expect(page.locator(".badge-vote")).to_have_text("1")
    press(page, "End vote")
    press(page, "End for everybody")
    expect(other.locator(".badge-vote")).to_have_text("2")


def test_timer_agrees_on_a_machine_whose_clock_is_wrong(open_page: Open) -> None:
    page, other = enter(open_page, "timer"), enter(open_page, "timer")
    other.evaluate("() => { const now = Date.now; Date.now = () => now() + 7_200_000; }")
    choose(page, "timer")
    page.get_by_label("Minutes").fill("55")
    press(page, "Start timer")
    expect(other.get_by_role("timer")).to_have_text(re.compile(r"^5\d:\d\d$"))
    press(other, "Pause")
    for each in (page, other):
        expect(each.get_by_role("button", name="Resume")).to_be_visible()
    expect(page.get_by_role("timer")).to_have_text(other.get_by_role("timer").inner_text())
    choose(page, "timer")
    page.get_by_label("Minutes").fill("0.01")
    press(page, "Start timer")
    expect(other.get_by_role("timer")).to_have_text("Time is up")


def test_template_lands_beside_other_marks_as_one_undo_step(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "templates")
    for name in ("Retrospective", "Flowchart"):
        choose(page, "templates")
        press(page, name)
    shown = marks(page, tmp_path)
    assert max(mark["x1"] for mark in shown[:3]) < min(mark["x0"] for mark in shown[3:])
    press(page, "Undo")
    assert [mark["set"]["words"] for mark in marks(page, tmp_path)] == ["Went well", "To improve", "Actions"]


def test_first_visit_shows_two_screens_that_converge(open_page: Open) -> None:
    page = open_page(private_demo()).page
    verdict = page.locator("#screens-verdict")
    before = greeted(page)
    press(page, "Disconnect")
    draw(page, (300, 300), (450, 400))
    draw(page, (940, 400), (1090, 300))
    assert settle(page) == before + 1
    expect(page.locator("#digest-1")).to_contain_text(f"revision {before} + 1")
    press(page, "Reconnect")
    expect(verdict).to_have_text("✓ Same digest")
    expect(page.locator("#digest-0")).to_contain_text(f"revision {before + 2}")

    press(page, "Close")
    page.reload()
    expect(page.locator(".board")).to_have_attribute("data-state", "live")
    expect(page.locator("#second")).to_be_hidden()
