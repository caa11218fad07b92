"""A PDF opens as locked pages, and a file that the board cannot open is named."""

import re

import pytest
from playwright.sync_api import expect
from pypdf import PdfReader

from tests.browser.liveboard import choose, draw, enter, marks, picture, settle
from tests.browser.liveboard_files import PNG, drop, exported, saved
from tests.plugins.liveboard.api.test_pdfs import worksheet

pytestmark = pytest.mark.browser


def _open(page, files):
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files([{"name": name, "mimeType": kind, "buffer": data} for name, kind, data in files])
    return page.locator("#say")


def test_pages_outlast_delete_and_stay_locked_in_a_file(open_page, tmp_path):
    page = enter(open_page, "worksheet")
    said = _open(page, [("download", "application/octet-stream", worksheet())])
    expect(said).to_have_text("Added 2 locked pages to write on.", timeout=60_000)
    draw(page, (600, 400), (700, 400))
    first, _, second, _, stroke = marks(page, tmp_path)
    assert first["y"] < stroke["points"][1] < first["y"] + first["height"] < second["y"]
    # The pages keep their own resolution: A4 at 288 pixels per inch of the board would be 2,760 wide.
    assert [each.images[0].image.width < 2000 for each in PdfReader(saved(page, "save-pdf")).pages] == [True, True]

    other = enter(open_page, "worksheet-again")
    drop(other, "lesson.json", exported(page, "save-json"))
    for each in (page, other):
        each.keyboard.press("Control+a")
        expect(each.locator("#selected-count")).to_contain_text("selected")
        each.keyboard.press("Delete")
        assert [mark["kind"] for mark in marks(each, tmp_path)] == ["image", "shape"] * 2
    for _ in range(3):
        page.keyboard.press("Control+z")
    assert marks(page, tmp_path) == []


def test_pupil_starts_on_the_first_page_and_uses_it_as_paper(open_page, tmp_path):
    teacher, page = enter(open_page, "lesson"), enter(open_page, "lesson")
    expect(_open(teacher, [("a.pdf", "application/pdf", worksheet(3))])).to_contain_text("Added", timeout=60_000)
    settle(teacher, page)
    picture(page)
    draw(page, (600, 400), (700, 400))
    page.keyboard.press("a")
    draw(page, (1000, 500), (700, 500))
    settle(page)
    first, *_, stroke, arrow = before = marks(page, tmp_path)
    assert first["y"] < stroke["points"][1] < first["y"] + first["height"]
    assert arrow["x1"] == stroke["points"][-2]

    page.keyboard.press("v")
    draw(page, (560, 370), (740, 430))
    expect(page.locator("#selected-count")).to_have_text("One selected")
    page.mouse.click(600, 250, button="right")
    expect(page.get_by_role("menuitem", name="Unlock")).to_be_visible()
    for key in ("Escape", "ArrowRight", "Control+x"):
        page.keyboard.press(key)
    expect(page.locator("#say")).to_contain_text("locked")
    assert marks(page, tmp_path) == before


def test_long_file_comes_in_parts_and_a_failure_keeps_the_earlier_pages(open_page, tmp_path):
    def one_page(route):
        if route.request.url.endswith("first=3"):
            route.fulfill(body="cut off")
        else:
            answer = route.fetch(post_data=worksheet(3)).json()
            route.fulfill(json=answer | {"pages": answer["pages"][:1]})

    page = enter(open_page, "long-worksheet", service_workers="block")
    page.route("**/pdf/*", one_page)
    said = _open(page, [("long.pdf", "application/pdf", worksheet(3))])
    expect(said).to_contain_text("Only 2 of 3 pages were added. long.pdf:", timeout=60_000)
    assert len({mark["sha256"] for mark in marks(page, tmp_path) if mark["kind"] == "image"}) == 2


def test_each_unreadable_file_is_named_beside_those_that_open(open_page):
    page = enter(open_page, "unreadable")
    files = [
        ("Lesson.PPTX", "application/octet-stream", b"PK\x03\x04"),
        ("photo.heic", "image/heic", b"\0\0\0\x18ftypheic"),
        ("cut.json", "application/json", b'{"marks": ['),
        ("unknown", "application/octet-stream", b"\x7fELF"),
        ("two.png", "image/png", PNG),
    ]
    said = _open(page, files)
    for words in ("photo.heic is a kind of picture", "Lesson.PPTX is a presentation", "unknown: The board opens"):
        expect(said).to_contain_text(words)
    expect(said).to_contain_text("cut.json: This file is not valid JSON")
    assert settle(page) == 1


def _lesson(open_page, room):
    page = enter(open_page, room)
    expect(_open(page, [("a.pdf", "application/pdf", worksheet(3))])).to_contain_text("Added", timeout=60_000)
    return page


def test_pages_take_comments_and_the_keyboard_removes_one_or_all(open_page, tmp_path):
    def left_after_deleting():
        page.keyboard.press("Control+Shift+l")
        expect(page.locator("#say")).to_have_text("Unlocked.")
        page.keyboard.press("Delete")
        return len(marks(page, tmp_path))

    page = _lesson(open_page, "old-lesson")
    page.keyboard.press("v")
    page.mouse.click(640, 400)
    page.keyboard.press("c")
    expect(page.get_by_text("About: ")).to_be_visible()
    page.keyboard.press("Escape")

    choose(page, "listing")
    page.get_by_role("button", name="Page 2").press("Enter")
    page.keyboard.press("Escape")
    assert left_after_deleting() == 4
    page.keyboard.press("Control+a")
    assert left_after_deleting() == 0


@pytest.mark.parametrize("meanwhile", ["history", "stroke"])
def test_late_pages_cover_no_drawing(open_page, tmp_path, meanwhile):
    page, uploads = enter(open_page, f"late-pages-{meanwhile}", service_workers="block"), []
    page.route("**/pdf/*", lambda route, _request: uploads.append(route))
    with page.expect_request("**/pdf/*"):
        said = _open(page, [("a.pdf", "application/pdf", worksheet(1))])
    page.mouse.move(700, 500)
    page.mouse.down()
    page.mouse.move(800, 550, steps=4)
    if meanwhile == "history":
        page.mouse.up()
        settle(page)
        choose(page, "travel")
        page.locator("#travel-rev").fill("0")
    uploads[0].continue_()
    expect(said).to_contain_text("Added", timeout=60_000)
    page.mouse.up()
    found = {mark["kind"]: mark for mark in marks(page, tmp_path)}
    assert max(found["stroke"]["points"][::2]) < found["image"]["x"]


def test_following_phone_shows_the_page_large_and_ink_beside_it(open_page):
    teacher = _lesson(open_page, "followed-lesson")
    phone = enter(open_page, "followed-lesson", width=390, height=600, has_touch=True, is_mobile=True)
    phone.get_by_role("button", name="see what they see").tap()
    expect(phone.locator("#zoom-reset")).to_have_text(re.compile(r"^4\d%"))
    draw(teacher, (1000, 400), (1200, 400))
    expect(phone.locator("#zoom-reset")).to_have_text(re.compile(r"^[12]\d%"))


def test_file_above_the_limit_gets_advice(open_page, tmp_path):
    page, file = enter(open_page, "large-pdf", allowed=("413",)), tmp_path / "scan.pdf"
    file.write_bytes(bytes(65 << 20))
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files(file)
    expect(page.locator("#say")).to_contain_text("up to 64 MiB. Split", timeout=60_000)
