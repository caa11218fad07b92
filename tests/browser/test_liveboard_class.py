"""A teacher freezes the board, limits the pupils, brings them to a view and follows one."""

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import (
    add_note,
    choose,
    draw,
    drop_images,
    enter,
    expect_revision,
    make_room,
    marks,
    settle,
    wait_until,
)
from tests.browser.liveboard_files import PNG, drop
from tests.plugins.liveboard.api.test_pdfs import worksheet

pytestmark = pytest.mark.browser

PHONE = {"width": 390, "height": 800, "has_touch": True, "is_mobile": True}
FREEZE, LIMIT = "Freeze the board", "Limit people"


@pytest.fixture
def join(open_page: Open, host_url: str):
    room = make_room(host_url)
    return lambda link, **options: enter(open_page, room[f"{link}_url"].partition("/liveboard/")[2], **options)


def switch(teacher: Page, label: str) -> None:
    teacher.get_by_role("button", name="Class").click()
    with teacher.expect_response("**/rules"):
        teacher.get_by_label(label).click()
    teacher.keyboard.press("Escape")


def test_work_in_progress_is_saved_after_the_freeze(join, tmp_path) -> None:
    teacher, drawing, writing = join("owner"), join("edit"), join("edit")
    drawing.mouse.move(500, 300)
    drawing.mouse.down()
    writing.keyboard.press("t")
    writing.mouse.click(600, 500)
    writing.keyboard.type("forty")
    expect(writing.locator("#state")).to_have_text("Saved")
    written = settle(writing, teacher)
    switch(teacher, FREEZE)
    for pupil in (drawing, writing):
        expect(pupil.locator("#frozen")).to_contain_text("The owner has frozen the board")
    drawing.mouse.move(600, 350)
    drawing.mouse.up()
    draw(drawing, (500, 400), (520, 420))
    writing.keyboard.type("-two")
    writing.reload()
    draw(teacher, (700, 300), (800, 400))
    for pupil in (drawing, writing):
        expect_revision(pupil, written + 1)
    expect(drawing.locator("#state")).to_have_text("Frozen · 1 waiting")
    expect(writing.locator("#state")).to_have_text("Frozen")
    switch(teacher, FREEZE)
    assert settle(teacher, drawing, writing) == written + 2
    assert sorted(mark.get("text", "") for mark in marks(teacher, tmp_path)) == ["", "", "forty"]
    draw(drawing, (500, 400), (520, 420))
    expect_revision(teacher, written + 3)


def test_open_text_takes_no_keys_during_a_freeze(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")
    add_note(pupil, "Answer", 700)
    pupil.get_by_role("button", name="Edit text").click()
    pupil.locator("#words").fill("forty")
    switch(teacher, FREEZE)
    expect(pupil.locator("#frozen")).to_contain_text("The owner has frozen the board")
    for key in ("x", "Control+z"):
        pupil.keyboard.press(key)
        expect(pupil.locator("#words")).to_have_value("forty")
    switch(teacher, FREEZE)
    expect(pupil.locator("#state")).to_have_text("Saved")
    pupil.keyboard.type("-two")
    pupil.keyboard.press("Escape")
    settle(teacher, pupil)
    assert [mark["text"] for mark in marks(teacher, tmp_path)] == ["forty-two"]


def test_export_during_a_freeze_has_the_text_that_a_pupil_is_still_typing(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")
    pupil.keyboard.press("t")
    pupil.mouse.click(600, 500)
    pupil.locator("#words").fill("forty")
    expect_revision(teacher, 1)
    switch(teacher, FREEZE)
    assert [mark["text"] for mark in marks(teacher, tmp_path)] == ["forty"]
    expect(teacher.locator("#say")).to_have_text("Saved the whole board: one object.")


def test_export_names_the_pupil_whose_finished_work_waits(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")
    pupil.mouse.move(500, 300)
    pupil.mouse.down()
    switch(teacher, FREEZE)
    expect(pupil.locator("#frozen")).to_contain_text("The owner has frozen the board")
    pupil.mouse.move(600, 350)
    pupil.mouse.up()
    pupil.reload()
    expect(pupil.locator("#state")).to_have_text("Frozen · 1 waiting")
    name = pupil.locator("#name").input_value()
    export_until = """async (words) => {
      document.querySelector("#keeping [data-command=save-json]").click();
      return document.getElementById("say").textContent.includes(words);
    }"""
    wait_until(teacher, export_until, f"Changes by {name} are missing")
    switch(teacher, FREEZE)
    settle(pupil, teacher)
    wait_until(teacher, export_until, "one object.")
    assert len(marks(teacher, tmp_path)) == 1
    expect(teacher.locator("#say")).to_have_text("Saved the whole board: one object.")


def test_limited_pupil_deletes_only_their_own_work_also_by_redo(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")

    def left_after(*keys: str) -> int:
        for key in keys:
            pupil.keyboard.press(key)
        settle(teacher, pupil)
        return len(marks(teacher, tmp_path))

    draw(teacher, (700, 300), (800, 400))
    draw(pupil, (500, 400), (520, 420))
    expect_revision(pupil, 2)
    assert left_after("Control+a", "Delete") == 0
    switch(teacher, LIMIT)
    expect(pupil.locator("#say")).to_contain_text("only your own")
    assert left_after("Control+z") == 2
    assert left_after("Control+Shift+z") == 2
    assert left_after("Control+a", "Delete") == 1
    switch(teacher, LIMIT)
    expect(pupil.locator("#say")).to_contain_text("all drawings")
    assert left_after("Control+a", "Delete") == 0


def test_teacher_finds_an_idle_phone_and_brings_it_along(join) -> None:
    phone = join("view", **PHONE)
    phone.evaluate("localStorage.setItem('liveboard-name', 'Zoë')")
    phone.reload()
    teacher, pupil = join("owner"), join("edit")
    teacher.keyboard.press("+")
    teacher.get_by_role("button", name="Class (3)").click()
    teacher.get_by_label("Follow a person").fill("zoe")
    teacher.locator("#class-people button").click()
    expect(teacher.locator("#zoom-reset")).to_have_text("100%")
    teacher.keyboard.press("+")
    teacher.get_by_role("button", name="Class").click()
    teacher.get_by_role("button", name="Bring everybody").click()
    expect(pupil.locator("#zoom-reset")).to_have_text("125%")
    expect(phone.locator("#zoom-reset")).to_have_text("38%")
    phone.get_by_role("button", name="People (3)").tap()
    expect(phone.locator("#class-people b")).to_have_text("Owner")
    expect(phone.get_by_label(FREEZE)).to_be_hidden()


def test_clearing_that_is_confirmed_during_a_freeze_deletes_nothing(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")
    draw(teacher, (700, 300), (800, 400))
    expect_revision(pupil, 1)
    choose(pupil, "clear")
    expect(pupil.locator("#confirming")).to_be_visible()
    switch(teacher, FREEZE)
    expect(pupil.locator("#state")).to_have_text("Frozen")
    pupil.locator("#confirming-yes").click()
    switch(teacher, FREEZE)
    expect(pupil.locator("#state")).to_have_text("Saved")
    assert settle(teacher, pupil) == 1
    choose(pupil, "clear")
    pupil.locator("#confirming-yes").click()
    expect_revision(teacher, 2)
    assert marks(teacher, tmp_path) == []


def test_choosing_a_protected_object_in_the_list_ends_the_earlier_selection(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")
    add_note(teacher, "Question", 400)
    switch(teacher, LIMIT)
    expect(pupil.locator("#say")).to_contain_text("only your own")
    add_note(pupil, "Answer", 700)
    for name, left in (("Question", 2), ("Answer", 1)):
        choose(pupil, "listing")
        pupil.locator("#listing-items").get_by_role("button", name=name).click()
        pupil.locator("#listing").get_by_role("button", name="Close").click()
        pupil.get_by_role("application").press("Delete")
        settle(teacher, pupil)
        assert len(marks(teacher, tmp_path)) == left


def test_second_tab_does_not_offer_a_comment_that_is_still_being_typed(join) -> None:
    pupil = join("edit")
    other = pupil.context.new_page()
    other.goto(pupil.url)
    settle(pupil, other)
    add_note(other, "Finished", 400)
    expect(other.locator("#unapplied")).to_be_attached()
    other.evaluate("addEventListener('storage', ({ newValue }) => (window.hasHeard ||= /forty/.test(newValue)))")
    settle(other, pupil)
    pupil.keyboard.press("Control+a")
    pupil.keyboard.press("c")
    pupil.locator("#comment-text").fill("forty")
    wait_until(other, "() => window.hasHeard")
    assert other.locator("#unapplied").is_hidden()


def test_board_refuses_each_command_during_a_freeze_and_keeps_its_input(join, tmp_path) -> None:
    teacher, pupil = join("owner"), join("edit")
    add_note(pupil, "Answer", 700)
    pupil.keyboard.press("c")
    pupil.locator("aside textarea").fill("Is this right?")
    switch(teacher, FREEZE)
    expect(pupil.locator("#state")).to_have_text("Frozen")
    commands = {
        "undo": lambda: pupil.get_by_role("application").press("Control+z"),
        "open a file": lambda: pupil.get_by_role("application").press("Control+o"),
        "drop a picture": lambda: drop_images(pupil, PNG),
    }
    for name, command in commands.items():
        pupil.evaluate("document.getElementById('say').textContent = ''")
        command()
        expect(pupil.locator("#say"), name).to_have_text("Nothing was changed, because the board is frozen.")
        expect(pupil.locator("#state"), name).to_have_text("Frozen")
    switch(teacher, FREEZE)
    expect(pupil.locator("aside textarea")).to_have_value("Is this right?")
    pupil.get_by_role("application").press("Control+z")
    settle(teacher, pupil)
    assert marks(teacher, tmp_path) == []


def test_teachers_clearing_deletes_what_a_pupil_has_locked(join, tmp_path) -> None:
    teacher, at_home, pupil = join("owner"), join("owner"), join("edit")

    def add_locked(page: Page, text: str, x: int) -> None:
        add_note(page, text, x, 650)
        page.keyboard.press("Control+Shift+l")
        expect(page.locator("#say")).to_have_text("Locked.")

    def texts_after_clearing(page: Page, words: str) -> list[str]:
        settle(teacher, at_home, pupil)
        choose(page, "clear")
        expect(page.locator("#confirming-words")).to_contain_text(words)
        page.locator("#confirming-yes").click()
        expect(page.locator("#say")).to_contain_text("Cleared")
        settle(teacher, pupil)
        return [mark.get("text", mark["kind"]) for mark in marks(teacher, tmp_path)]

    add_locked(teacher, "Task", 400)
    add_locked(pupil, "Rude", 700)
    add_note(pupil, "Loose", 1000, 650)
    assert texts_after_clearing(pupil, "Locked objects stay.") == ["Task", "Rude"]
    drop(at_home, "lesson.pdf", worksheet())
    expect(at_home.locator("#say")).to_contain_text("2 locked pages", timeout=60_000)
    assert texts_after_clearing(teacher, "one object locked by other people") == ["Task", *["image", "shape"] * 2]
    teacher.keyboard.press("Control+z")
    assert "Rude" in [mark.get("text") for mark in marks(teacher, tmp_path)]
