"""A pupil tries every way to undo the teacher's lock or deletion, and the page says why it stays."""

from dataclasses import dataclass

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, choose, draw, enter, make_room, marks, settle

pytestmark = pytest.mark.browser

LOCKED = "Only the board's owner can unlock it."


@dataclass
class Lesson:
    teacher: Page
    pupil: Page

    def settle(self) -> int:
        return settle(self.teacher, self.pupil)


@pytest.fixture
def lesson(open_page: Open, host_url: str) -> Lesson:
    room = make_room(host_url, others=False)
    return Lesson(*(enter(open_page, room[f"{link}_url"].removeprefix("/liveboard/")) for link in ("owner", "edit")))


def restore(page: Page, revision: int) -> None:
    choose(page, "travel")
    page.locator("#travel-rev").fill(str(revision))
    page.get_by_role("button", name="Restore this", exact=True).click()


def press_on_all(page: Page, keys: str) -> None:
    page.keyboard.press("Control+a")
    page.keyboard.press(keys)


def test_pupil_cannot_unlock_delete_undo_or_restore_a_locked_note(lesson: Lesson, tmp_path) -> None:
    teacher, pupil = lesson.teacher, lesson.pupil
    add_note(pupil, "answer", 500, 400)
    unlocked = lesson.settle()
    press_on_all(teacher, "Control+Shift+l")
    expect(teacher.locator("#say")).to_have_text("Locked.")
    locked = lesson.settle()
    # The note is still selected, from before the lock.
    for keys in ("Control+Shift+l", "Delete", "ArrowRight", "Control+z"):
        pupil.locator("#say").evaluate("(say) => say.replaceChildren()")
        pupil.keyboard.press(keys)
        expect(pupil.locator("#say")).to_contain_text(LOCKED)
    for revision in (unlocked, 0):
        restore(pupil, revision)
        expect(pupil.locator("#say")).to_contain_text("Nothing was restored. Drawings that somebody else has locked")
    assert lesson.settle() == locked

    press_on_all(teacher, "Control+Shift+l")
    lesson.settle()
    press_on_all(pupil, "Delete")
    lesson.settle()
    assert marks(teacher, tmp_path) == []


def test_pupils_restore_brings_back_only_their_own_deletion(lesson: Lesson, tmp_path) -> None:
    teacher, pupil = lesson.teacher, lesson.pupil
    add_note(pupil, "rude", 400, 400)
    add_note(pupil, "polite", 800, 400)
    both = lesson.settle()
    pupil.keyboard.press("Delete")
    lesson.settle()
    press_on_all(teacher, "Delete")
    lesson.settle()
    restore(pupil, both)
    expect(pupil.locator("#say")).to_contain_text("1 object stays deleted, because only the board's owner can undo")
    lesson.settle()
    assert [mark["text"] for mark in marks(teacher, tmp_path)] == ["polite"]


@pytest.mark.parametrize("rubbed", [((500, 380), (500, 420)), ((380, 400), (620, 400))], ids=["part", "all"])
def test_pupils_restore_leaves_what_the_teacher_has_rubbed_out(lesson: Lesson, rubbed) -> None:
    teacher, pupil = lesson.teacher, lesson.pupil
    draw(pupil, (400, 400), (450, 402), (500, 400), (550, 402), (600, 400))
    whole = lesson.settle()
    teacher.get_by_role("button", name="Eraser").click()
    teacher.get_by_text("Parts", exact=True).click()
    draw(teacher, *rubbed)
    erased = lesson.settle()
    assert erased > whole
    restore(pupil, whole)
    expect(pupil.locator("#say")).to_contain_text("Nothing was restored.")
    assert lesson.settle() == erased
