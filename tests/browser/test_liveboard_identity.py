"""An object that is taken away and brought back stays itself. A copy says what it lacks."""

import json

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, choose, enter, make_room, marks, settle

pytestmark = pytest.mark.browser

NOTE = (600, 300)


def join(open_page: Open, room: dict[str, str], link: str, **options: object) -> Page:
    address = room[f"{link}_url"].partition("/liveboard/")[2]
    return enter(open_page, address, permissions=["clipboard-read", "clipboard-write"], **options)


def select_note(page: Page) -> None:
    page.get_by_role("button", name="Select", exact=True).click()
    page.mouse.click(*NOTE)
    page.wait_for_selector(".board[data-selected]")


def comment(page: Page, text: str) -> None:
    select_note(page)
    choose(page, "comments")
    page.get_by_label("Comment", exact=True).fill(text)
    page.get_by_role("button", name="Post comment").click()
    page.keyboard.press("Escape")


def delete_note(page: Page) -> None:
    select_note(page)
    page.keyboard.press("Delete")


def restore(page: Page, revision: int) -> None:
    choose(page, "travel")
    page.locator("#travel-rev").fill(str(revision))
    page.click("#travel-restore")


def comments_of(mark: dict) -> list[str]:
    attachments = mark.get("set", {}).get("attachments", [])
    return [json.loads(each["value"])["text"] for each in attachments if each["key"] == "comment"]


def test_pupil_can_edit_the_note_that_the_teacher_has_restored(open_page: Open, host_url: str, tmp_path) -> None:
    room = make_room(host_url, others=False)
    teacher = join(open_page, room, "owner")
    pupil = join(open_page, room, "edit")
    add_note(pupil, "Plan", *NOTE)
    whole = settle(pupil, teacher)
    comment(teacher, "Agreed")
    delete_note(teacher)
    settle(teacher, pupil)
    teacher = join(open_page, room, "owner")
    restore(teacher, whole)
    expect(teacher.locator("#say")).to_contain_text(f"The board is as it was at revision {whole}.")
    settle(teacher, pupil)
    [before] = marks(teacher, tmp_path)
    select_note(pupil)
    pupil.keyboard.press("ArrowRight")
    settle(pupil, teacher)
    [after] = marks(teacher, tmp_path)
    assert after["x"] > before["x"]
    assert comments_of(after) == ["Agreed"]


def test_first_paste_moves_and_the_second_says_what_its_copy_lacks(open_page: Open, host_url: str, tmp_path) -> None:
    page = join(open_page, make_room(host_url), "edit")
    add_note(page, "Plan", *NOTE)
    comment(page, "Agreed")
    select_note(page)
    page.keyboard.press("Control+x")
    page.mouse.move(300, 500)
    page.keyboard.press("Control+v")
    page.wait_for_selector(".board[data-selected]")
    page.mouse.move(900, 500)
    page.keyboard.press("Control+v")
    expect(page.locator("#say")).to_have_text(
        "This is a copy, because the cut objects are back on the board. The copy lacks the original's comments."
    )
    settle(page)
    moved, copy = marks(page, tmp_path)
    assert moved["x"] < copy["x"]
    assert comments_of(moved) == ["Agreed"]
    assert comments_of(copy) == []


def test_restore_reports_a_failed_request(open_page: Open, host_url: str) -> None:
    room = make_room(host_url)
    page = join(open_page, room, "edit")
    colleague = join(open_page, room, "edit")
    add_note(page, "Plan", *NOTE)
    whole = settle(page, colleague)
    delete_note(colleague)
    deleted = settle(colleague, page)

    page.route("**/revivals/*", lambda route: route.fulfill(status=200, body="not JSON"), times=1)
    restore(page, whole)
    expect(page.locator("#say")).to_contain_text("The Restore is not complete.")
    assert settle(page) == deleted
