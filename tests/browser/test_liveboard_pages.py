"""A lesson on a PDF with touch screens: pages are inserted, moved, deleted, restored, presented and exported."""

import csv
import io
import time

import pypdfium2
import pytest
from PIL import Image
from playwright.sync_api import Page, expect

from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, add_note, choose, draw, enter, make_room, marks, picture, settle
from tests.browser.liveboard_files import exported, saved

pytestmark = pytest.mark.browser

TABLET = {"width": 820, "height": 1100, "has_touch": True, "is_mobile": True}
PHONE = {"width": 360, "height": 700, "has_touch": True, "is_mobile": True}
COLOURS = {"red": (250, 150, 150), "green": (150, 250, 150), "blue": (150, 150, 250), "blank": (255, 255, 255)}
NO_FULL_SCREEN = "delete Element.prototype.requestFullscreen; delete Element.prototype.webkitRequestFullscreen"
PREFIXED_FULL_SCREEN = "delete Element.prototype.requestFullscreen; delete Document.prototype.exitFullscreen"

KEEP_SOCKET = """const send = WebSocket.prototype.send;
WebSocket.prototype.send = function (data) { window.lastSocket = this; send.call(this, data); };"""


@pytest.fixture
def join(open_page: Open, host_url: str):
    room = make_room(host_url)
    return lambda link, **options: enter(open_page, room[f"{link}_url"].partition("/liveboard/")[2], **options)


def open_pdf(page: Page, *colours: str) -> None:
    first, *rest = (Image.new("RGB", (400, 300), COLOURS[colour]) for colour in colours)
    file = io.BytesIO()
    first.save(file, "PDF", save_all=True, append_images=rest)
    page.evaluate("document.getElementById('say').textContent = ''")
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files({"name": "lesson.pdf", "mimeType": "application/pdf", "buffer": file.getvalue()})
    expect(page.locator("#say")).to_contain_text("Added", timeout=60_000)


def tap(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).tap()


def edit_page(page: Page, number: int, action: str) -> None:
    page.locator("#page-number").tap()
    page.locator("#page-list button").nth(number - 1).tap()
    tap(page, action)
    page.get_by_role("complementary", name="Pages").get_by_role("button", name="Close").tap()


def switch_rule(teacher: Page, label: str) -> None:
    teacher.get_by_role("button", name="Class").click()
    with teacher.expect_response("**/rules"):
        teacher.get_by_label(label).click()
    teacher.keyboard.press("Escape")


class Finger:
    """Real touch events, which Playwright has only for taps."""

    def __init__(self, page: Page) -> None:
        self._session = page.context.new_cdp_session(page)

    def hold(self, start: tuple[int, int], end: tuple[int, int], **more: float) -> None:
        for step in range(4):
            point = {"x": start[0] + (end[0] - start[0]) * step / 3, "y": start[1] + (end[1] - start[1]) * step / 3}
            kind = "touchMove" if step else "touchStart"
            self._session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [point], **more})

    def lift(self, **more: float) -> None:
        self._session.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": [], **more})

    def slide(self, start: tuple[int, int], end: tuple[int, int]) -> None:
        """The events carry their own times, so the slide is a quick swipe on a busy machine too."""
        now = time.time()
        self.hold(start, end, timestamp=now)
        self.lift(timestamp=now + 0.1)

    def write_with_stylus(self, start: tuple[int, int], end: tuple[int, int]) -> None:
        for kind, (x, y) in {"mousePressed": start, "mouseMoved": end, "mouseReleased": end}.items():
            event = {"type": kind, "x": x, "y": y, "button": "left", "pointerType": "pen", "force": 0.5}
            self._session.send("Input.dispatchMouseEvent", event)


class Cable:
    """Carries a page's socket to the host until it is cut."""

    def __init__(self, page: Page) -> None:
        self.is_cut = False
        self._page = page
        page.route_web_socket("**/socket", lambda socket: socket.close() if self.is_cut else socket.connect_to_server())
        page.add_init_script(KEEP_SOCKET)
        page.reload()

    def cut(self) -> None:
        self.is_cut = True
        self._page.evaluate("lastSocket.close()")
        expect(self._page.locator("#trouble")).to_be_visible()


def colour_of(pixel) -> str:
    def distance(name: str) -> int:
        return sum(abs(one - other) for one, other in zip(COLOURS[name], pixel, strict=True))

    return min(COLOURS, key=distance)


def pages_in_pdf(page: Page) -> list[str]:
    """Each exported page as PDFium shows it: its colour, and whether it has ink."""
    found = []
    with pypdfium2.PdfDocument(saved(page, "save-pdf")) as document:
        for sheet in document:
            image = sheet.render(scale=2).to_pil().convert("RGB")
            colour = colour_of(image.getpixel((image.width // 8, image.height // 8)))
            has_ink = image.convert("L").getextrema()[0] < 100
            found.append(f"{colour} with ink" if has_ink else colour)
    return found


def colours_on_screen(page: Page) -> set[str]:
    """The colours of PDF pages in the middle column of the screen."""
    picture(page)
    image = Image.open(io.BytesIO(page.screenshot())).convert("RGB")
    pixels = [image.getpixel((image.width // 2, y)) for y in range(image.height)]
    return {colour_of(pixel) for pixel in pixels if max(pixel) > 235 and min(pixel) < 170} - {"blank"}


def test_lesson_keeps_its_pages_in_order(join) -> None:
    teacher = join("owner", **TABLET)
    pupil = join("edit", **TABLET)
    open_pdf(teacher, "red", "green", "blue")
    expect(pupil.locator("#page-number")).to_have_text("1 / 3")
    tap(pupil, "Next page")
    Finger(pupil).slide((350, 550), (500, 600))
    settle(pupil, teacher)

    edit_page(teacher, 1, "Insert blank page")
    expect(pupil.locator("#page-number")).to_have_text("3 / 4")
    edit_page(teacher, 4, "Move up")
    before_deleting = settle(teacher, pupil)
    edit_page(teacher, 4, "Delete page")
    edit_page(teacher, 1, "Delete page")
    assert pages_in_pdf(teacher) == ["blank", "blue"]
    edit_page(teacher, 2, "Insert blank page")
    settle(teacher)
    choose(teacher, "travel")
    teacher.locator("#travel-rev").fill(str(before_deleting))
    teacher.locator("#travel-restore").tap()
    expect(pupil.locator("#page-number")).to_contain_text("/ 4")
    settle(teacher, pupil)
    assert pages_in_pdf(pupil) == ["red", "blank", "blue", "green with ink"]

    choose(teacher, "present")
    number = teacher.locator("#presented-number")
    finger = Finger(teacher)
    expect(number).to_have_text("1 / 4")
    assert colours_on_screen(teacher) == {"red"}
    teacher.touchscreen.tap(600, 500)
    finger.slide((600, 500), (300, 500))
    expect(number).to_have_text("3 / 4")
    assert colours_on_screen(teacher) == {"blue"}
    tap(teacher, "Pen")
    finger.slide((600, 500), (300, 500))
    expect(number).to_have_text("3 / 4")
    tap(teacher, "Back")
    finger.write_with_stylus((600, 500), (300, 500))
    expect(number).to_have_text("2 / 4")
    finger.slide((300, 500), (600, 500))
    expect(number).to_have_text("1 / 4")
    finger.write_with_stylus((600, 500), (300, 500))
    tap(teacher, "Undo")
    edit_page(pupil, 1, "Move down")
    expect(number).to_have_text("2 / 4")
    assert colours_on_screen(teacher) == {"red"}
    tap(teacher, "Exit")
    assert pages_in_pdf(teacher) == ["blank with ink", "red", "blue with ink", "green with ink"]

    for text in ("on red", "on blue", "on green"):
        add_note(teacher, text, 450, 450)
        teacher.keyboard.press("Escape")
        teacher.keyboard.press("PageDown")
    listed = [line[2:].partition(" (")[0] for line in exported(teacher, "save-md").splitlines() if line[:1] == "-"]
    assert listed == ["on red", "on blue", "on green"]
    rows = list(csv.reader(exported(teacher, "save-csv").splitlines()))
    assert [row[:2] for row in rows[1:]] == [
        ["Page 2 (labelled “Page 1”)", "on red"],
        ["Page 3", "on blue"],
        ["Page 4 (labelled “Page 2”)", "on green"],
    ]


def test_ink_that_the_mover_has_not_seen_stays_on_its_page(join) -> None:
    teacher = join("owner", **TABLET)
    drawing = join("edit", **TABLET)
    away = join("edit", **TABLET)
    cable = Cable(away)
    open_pdf(teacher, "red", "green", "blue")
    for pupil in (drawing, away):
        expect(pupil.locator("#page-number")).to_have_text("1 / 3")
        picture(pupil)
    tap(away, "Next page")
    picture(away)
    cable.cut()
    Finger(away).slide((350, 550), (500, 600))
    finger = Finger(drawing)
    finger.hold((350, 550), (500, 600))
    edit_page(teacher, 2, "Move down")
    edit_page(teacher, 1, "Move down")
    expect(drawing.locator("#page-number")).to_have_text("2 / 3")
    finger.lift()
    cable.is_cut = False
    away.locator("#trouble button").dispatch_event("click")
    expect(away.locator("#page-number")).to_have_text("3 / 3")
    settle(drawing, away, teacher)
    assert pages_in_pdf(teacher) == ["blue", "red with ink", "green with ink"]

    for _ in range(2):
        tap(teacher, "Undo")
    expect(away.locator("#page-number")).to_have_text("2 / 3")
    expect(drawing.locator("#page-number")).to_have_text("1 / 3")
    tap(drawing, "Undo")
    settle(drawing, away, teacher)
    assert pages_in_pdf(teacher) == ["red", "green with ink", "blue"]


def test_note_follows_its_page_while_it_is_typed_and_through_undo(join) -> None:
    teacher = join("owner", **TABLET)
    pupil = join("edit", **TABLET)
    open_pdf(teacher, "red", "green")
    expect(pupil.locator("#page-number")).to_have_text("1 / 2")
    tap(pupil, "Next page")
    pupil.keyboard.press("n")
    pupil.mouse.click(450, 450)
    expect(pupil.locator("#words[data-form=note]")).to_be_visible()
    pupil.keyboard.type("on")
    edit_page(teacher, 1, "Insert blank page")
    expect(pupil.locator("#page-number")).to_have_text("3 / 3")
    expect(pupil.locator("#words")).to_be_in_viewport()
    pupil.keyboard.type(" green")
    pupil.keyboard.press("Escape")
    settle(pupil, teacher)
    pupil.close()

    tap(teacher, "Undo")
    expect(teacher.locator("#page-number")).to_contain_text("/ 2")
    rows = list(csv.reader(exported(teacher, "save-csv").splitlines()))
    assert [row[:2] for row in rows[1:]] == [["Page 2", "on green"]]


def test_second_pdf_follows_the_first(join) -> None:
    page = join("owner", **TABLET)
    open_pdf(page, "red", "green")
    page.mouse.move(400, 500)
    page.mouse.wheel(-3000, -500)
    expect(page.locator("#to-content")).to_be_visible()
    open_pdf(page, "blue", "red")
    expect(page.locator("#say")).to_contain_text("starts at page 3")
    assert pages_in_pdf(page) == ["red", "green", "blue", "red"]

    page.keyboard.press("Control+f")
    page.keyboard.insert_text("Page")
    for number in (1, 2, 3, 4):
        expect(page.get_by_text(f"{number} of 4")).to_be_attached()
        expect(page.locator("#page-number")).to_have_text(f"{number} / 4")
        page.keyboard.press("Enter")


def test_rules_of_the_class_refuse_edits_of_pages_by_name(join) -> None:
    teacher = join("owner")
    pupil = join("edit", **TABLET)
    open_pdf(teacher, "red", "green")
    revision = settle(teacher)
    switch_rule(teacher, "Limit people")
    expect(pupil.locator("#say")).to_contain_text("own drawings")
    for action in ("Move down", "Insert blank page", "Delete page"):
        pupil.evaluate("document.getElementById('say').textContent = ''")
        edit_page(pupil, 1, action)
        expect(pupil.locator("#say")).to_contain_text("Nothing was changed. On this board you can only edit your own")
    choose(pupil, "present")
    expect(pupil.locator("#presented-number")).to_have_text("1 / 2")
    tap(pupil, "Pen")
    switch_rule(teacher, "Freeze the board")
    expect(pupil.get_by_role("button", name="Pen")).to_be_hidden()
    Finger(pupil).slide((600, 500), (300, 500))
    expect(pupil.locator("#presented-number")).to_have_text("2 / 2")
    assert settle(pupil, teacher) == revision


@pytest.mark.parametrize("browser_lacks", [NO_FULL_SCREEN, PREFIXED_FULL_SCREEN], ids=["iphone", "older-ipad"])
def test_viewer_lists_and_presents_without_writing(join, browser_lacks) -> None:
    teacher = join("owner", **TABLET)
    viewer = join("view", **PHONE)
    open_pdf(teacher, "red", "green", "blue")
    viewer.evaluate(browser_lacks)
    viewer.locator("#page-number").tap()
    expect(viewer.get_by_role("button", name="2 Page 2")).to_be_visible()
    expect(viewer.get_by_role("button", name="Delete page")).to_be_hidden()
    assert Axe().violations(viewer) == []
    viewer.keyboard.press("ArrowDown")
    tap(viewer, "Present from here")
    number = viewer.locator("#presented-number")
    expect(number).to_have_text("2 / 3")
    is_full = "true" if browser_lacks == PREFIXED_FULL_SCREEN else "false"
    viewer.wait_for_function(f"() => Boolean(document.webkitFullscreenElement) === {is_full}")
    expect(viewer.get_by_role("button", name="Pen")).to_be_hidden()
    assert Axe().violations(viewer) == []
    tap(viewer, "Back")
    viewer.keyboard.press("Enter")
    expect(number).to_have_text("2 / 3")
    edit_page(teacher, 2, "Delete page")
    expect(number).to_have_text("2 / 2")
    assert colours_on_screen(viewer) == {"blue"}
    tap(viewer, "Exit")
    expect(viewer.locator(BOARD)).not_to_have_attribute("data-present", "")
    viewer.wait_for_function("() => !document.webkitFullscreenElement")


def test_presenter_cannot_erase_or_delete_what_is_out_of_sight(join, tmp_path) -> None:
    page = join("owner", width=600, height=1000)
    open_pdf(page, "red", "green")
    expect(page.locator("#page-number")).to_have_text("1 / 2")
    page.keyboard.press("PageDown")
    expect(page.locator("#page-number")).to_have_text("2 / 2")
    draw(page, (300, 350), (300, 650))
    page.evaluate(NO_FULL_SCREEN)
    choose(page, "present")
    expect(page.locator("#presented-number")).to_have_text("1 / 2")
    page.keyboard.press("e")
    draw(page, (300, 500), (300, 900))
    for key in ("Control+a", "Delete", "F5", "End"):
        page.keyboard.press(key)
    expect(page.locator("#presented-number")).to_have_text("2 / 2")
    page.keyboard.press("Escape")
    assert [mark["kind"] for mark in marks(page, tmp_path)].count("stroke") == 1


def test_eraser_does_not_sweep_the_board_when_its_page_moves(join, tmp_path) -> None:
    teacher = join("owner", **TABLET)
    pupil = join("edit", **TABLET)
    open_pdf(teacher, "red", "green")
    draw(teacher, (300, 700), (720, 700))
    expect(pupil.locator("#page-number")).to_have_text("1 / 2")
    tap(pupil, "Eraser")
    pupil.mouse.move(250, 750)
    pupil.mouse.down()
    edit_page(teacher, 1, "Move down")
    expect(pupil.locator("#page-number")).to_have_text("2 / 2")
    pupil.mouse.move(700, 750)
    pupil.mouse.up()
    assert [mark["kind"] for mark in marks(pupil, tmp_path)].count("stroke") == 1
