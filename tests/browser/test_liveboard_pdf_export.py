"""An exported page has the size of the imported one, and every object is whole on a sheet. PDFium and pypdf judge."""

import io
import json
from pathlib import Path
from typing import Any

import pypdfium2
import pytest
from fpdf import FPDF
from PIL import Image, ImageChops
from playwright.sync_api import Page, expect
from pypdf import PdfReader, PdfWriter
from pypdf.generic import FloatObject, NameObject, RectangleObject

from tests.browser.conftest import Open
from tests.browser.liveboard import enter, export
from tests.browser.liveboard_files import drop, exported, saved

pytestmark = pytest.mark.browser

A4 = (595.28, 841.89)
LETTER = (612, 792)
SLIDE = (960, 540)
RED, GREEN, BLUE = 0xFF0000, 0x00FF00, 0x0000FF
HOLD_PICTURES = """() => {
  const { convertToBlob } = OffscreenCanvas.prototype;
  window.held = [];
  OffscreenCanvas.prototype.convertToBlob = async function (options) {
    await new Promise((release) => held.push(release));
    return convertToBlob.call(this, options);
  };
}"""
PASTE = """(text) => {
  const clipboardData = new DataTransfer();
  clipboardData.setData("text/plain", text);
  document.getElementById("above").dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
}"""


def pdf_of(*sizes: tuple[float, float]) -> bytes:
    """White pages with a number in the middle."""
    pdf = FPDF(unit="pt")
    for number, (width, height) in enumerate(sizes, 1):
        pdf.add_page(format=(width, height))
        pdf.set_font("Helvetica", size=min(width, height) / 8)
        pdf.text(width / 2, height / 2, str(number))
    return bytes(pdf.output())


def lesson(open_page: Open, room: str, data: bytes) -> Page:
    page = enter(open_page, room)
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files({"name": "lesson.pdf", "mimeType": "application/pdf", "buffer": data})
    expect(page.locator("#say")).to_contain_text("Added", timeout=60_000)
    return page


def board_of(open_page: Open, room: str, file: dict[str, Any]) -> Page:
    page = enter(open_page, room)
    assert "Not kept" not in drop(page, "board.json", json.dumps(file))
    return page


def sizes_of(file: Path) -> list[tuple[float, float]]:
    pages = PdfReader(file, strict=True).pages
    return [
        (round(each.mediabox.width * each.user_unit, 2), round(each.mediabox.height * each.user_unit, 2))
        for each in pages
    ]


def pictures_of(file: Path) -> list[Image.Image]:
    with pypdfium2.PdfDocument(file) as pdf:
        return [page.render(scale=1000 / max(page.get_size())).to_pil().convert("RGB") for page in pdf]


def box_in(picture: Image.Image, colour: int) -> tuple[int, int, int, int] | None:
    """The box around the pixels of a colour."""
    difference = ImageChops.difference(picture, Image.new("RGB", picture.size, f"#{colour:06x}"))
    return difference.convert("L").point(lambda value: 255 * (value < 12)).getbbox()


def is_clean(picture: Image.Image) -> bool:
    """Whether a picture is white apart from its middle."""
    grey = picture.convert("L")
    grey.paste(255, (grey.width // 3, grey.height // 3, 2 * grey.width // 3, 2 * grey.height // 3))
    return not any(grey.histogram()[:245])


def square(colour: int, x: int, y: int, side: int = 1600) -> dict[str, Any]:
    style = {"color": colour, "fill": colour + 1, "size": 8, "opacity": 100}
    return {"kind": "shape", "form": "rectangle", **style, "x0": x, "y0": y, "x1": x + side, "y1": y + side}


def test_pages_keep_their_sizes_also_in_a_file_and_have_no_border(open_page: Open) -> None:
    writer = PdfWriter(clone_from=io.BytesIO(pdf_of(A4, SLIDE, LETTER, A4, (5, 3), (10_000, 5000))))
    writer.pages[2].rotate(90)
    writer.pages[3].cropbox = RectangleObject([100, 220, 500, 640])
    writer.pages[5][NameObject("/UserUnit")] = FloatObject(3)
    writer.write(data := io.BytesIO())
    sizes = [A4, SLIDE, (792, 612), (400, 420), (5, 3), (30_000, 15_000)]
    page = lesson(open_page, "mixed-sizes", data.getvalue())
    file = saved(page, "save-pdf")
    assert sizes_of(file) == sizes
    assert all(map(is_clean, pictures_of(file)))
    expect(page.locator("#say")).to_have_text("Saved the whole board: 12 objects.")
    other = board_of(open_page, "mixed-sizes-again", json.loads(exported(page, "save-json")))
    assert sizes_of(saved(other, "save-pdf", "Only the selection")) == sizes


def test_objects_beside_across_and_far_from_a_page_are_whole(open_page: Open) -> None:
    file = json.loads(exported(lesson(open_page, "margins", pdf_of(A4, A4, A4)), "save-json"))
    first, second, third = (mark for mark in file["marks"] if mark["kind"] == "image")
    file["marks"] += [
        square(RED, first["x"] + first["width"] + 400, first["y"] + 2000),
        square(GREEN, second["x"] - 800, second["y"] + 2000),
        square(BLUE, third["x"] + 200_000, third["y"]),
    ]
    page = board_of(open_page, "margins-filled", file)
    pdf = saved(page, "save-pdf")
    assert sizes_of(pdf) == [A4] * 4
    pictures = pictures_of(pdf)
    for colour, number in ((RED, 1), (GREEN, 2), (BLUE, 4)):
        boxes = [box_in(picture, colour) for picture in pictures]
        assert [at for at, box in enumerate(boxes, 1) if box] == [number]
        left, top, right, bottom = boxes[number - 1] or (0, 0, 0, 0)
        assert right - left == pytest.approx(bottom - top, abs=2)
        assert right - left > 100
    assert is_clean(pictures[2])
    expect(page.locator("#say")).to_contain_text("pages 1 and 2 is smaller")
    expect(page.locator("#say")).to_contain_text("on the added page 4")


def pictures_inside(file):
    return [each.image.convert("RGB") for page in PdfReader(file).pages for each in page.images]


def test_covered_objects_are_in_no_picture_of_the_file(open_page):
    file = json.loads(exported(lesson(open_page, "covers", pdf_of(A4)), "save-json"))
    (sheet,) = (mark for mark in file["marks"] if mark["kind"] == "image")
    left, top = sheet["x"], sheet["y"]
    # The first red square sticks out of the page, so it has a picture of its own.
    file["marks"] += [
        square(RED, left - 800, top + 2000),
        square(GREEN, left, top + 1900, side=1800),
        square(RED, left + 3000, top + 2000, side=800),
        square(BLUE, left + 2900, top + 1900, side=1000),
    ]
    margin, face = pictures_inside(saved(board_of(open_page, "covers-filled", file), "save-pdf"))
    x0, y0, x1, y1 = box_in(margin, RED)
    assert x1 - x0 == pytest.approx((y1 - y0) / 2, abs=6)
    assert box_in(face, RED) is None


def test_pixels_follow_the_objects_and_not_the_boards_area(open_page):
    far = [square(colour, at * 40_000, at * 30_000) for at, colour in enumerate((RED, GREEN, BLUE))]
    pdf = saved(board_of(open_page, "far-apart", {"format": "liveboard-board-1", "marks": far}), "save-pdf")
    # A square of 200 px has 600 at 288 pixels per inch.
    assert [600 < max(each.size) < 700 for each in pictures_inside(pdf)] == [True] * 3
    (whole,) = pictures_of(pdf)
    assert [box_in(whole, colour)[0] // 400 for colour in (RED, GREEN, BLUE)] == [0, 1, 2]

    wall = {"format": "liveboard-board-1", "marks": [square(RED, 0, 0, side=60_000)]}
    images = PdfReader(saved(board_of(open_page, "wall", wall), "save-pdf")).pages[0]["/Resources"]["/XObject"]
    assert sum(images[name]["/Width"] * images[name]["/Height"] for name in images) == pytest.approx(2**27, rel=0.01)


def test_pages_without_a_stored_size_get_a_usual_one_and_so_does_a_blank_page(open_page: Open) -> None:
    file = json.loads(exported(lesson(open_page, "sizeless", pdf_of(SLIDE, LETTER)), "save-json"))
    for mark in file["marks"]:
        mark["set"].pop("attachments", None)
    last = file["marks"][-1]
    below = {"y0": last["y0"] + 10_000, "y1": last["y1"] + 10_000}
    file["marks"].append(last | below | {"set": {"frame": 1, "locked": 1, "words": "Blank page"}})
    page = board_of(open_page, "sizeless-again", file)
    pdf = saved(page, "save-pdf")
    assert sizes_of(pdf) == [SLIDE, LETTER, LETTER]
    assert all(map(is_clean, pictures_of(pdf)))
    expect(page.locator("#say")).to_contain_text("does not know the paper size")


def test_export_shows_its_progress(open_page: Open) -> None:
    page = lesson(open_page, "progress", pdf_of(A4, A4))
    page.evaluate(HOLD_PICTURES)
    export(page, "save-pdf")
    for number in (1, 2):
        expect(page.locator("#say")).to_contain_text(f"Saving page {number} of 2")
        expect(page.locator("#say progress")).to_have_attribute("value", str(number - 1))
        page.wait_for_function("() => held.length > 0")
        page.evaluate("held.pop()()")
    expect(page.locator("#say")).to_have_text("Saved the whole board: 4 objects.")


def test_picture_of_one_page_is_that_page(open_page: Open) -> None:
    page = lesson(open_page, "one-page", pdf_of(A4))
    with Image.open(saved(page, "save-png")) as picture:
        assert picture.size == (1682, 2379)
        assert is_clean(picture)
    assert "Page 1" not in exported(page, "save-svg")


def test_sheet_of_a_drawn_frame_shows_no_neighbour(open_page: Open) -> None:
    frames = [square(colour, x, 0) | {"set": {"frame": 1}} for colour, x in ((RED, 0), (BLUE, 1700))]
    page = board_of(open_page, "neighbours", {"format": "liveboard-board-1", "marks": frames})
    shown = [
        [bool(box_in(picture, colour)) for colour in (RED, BLUE)] for picture in pictures_of(saved(page, "save-pdf"))
    ]
    assert shown == [[True, True], [True, False], [False, True]]


def test_page_says_what_a_paste_an_svg_and_an_export_leave_out(open_page: Open) -> None:
    style = {"color": 0, "size": 8, "opacity": 100}
    said = [{"key": "comment", "value": '{"text":"a"}'}, {"key": "link", "value": '{"url":"https://example.com/"}'}]
    stroke = {"kind": "stroke", "tool": "pen", **style, "points": [0, 0, 400, 400], "pressures": None, "id": "a"}
    arrow = square(0, 900, 0) | {"form": "arrow", "set": {"end": {"of": "a", "x": 500, "y": 500}, "attachments": said}}
    file = {"format": "liveboard-board-1", "marks": [stroke, arrow]}
    page = board_of(open_page, "left-out", file)
    saved(page, "save-excalidraw")
    expect(page.locator("#say")).to_contain_text("these ends are loose (1)")
    saved(page, "save-png")
    expect(page.locator("#say")).to_contain_text("keep the links")
    page.evaluate(PASTE, json.dumps(file))
    expect(page.locator("#say")).to_contain_text("Not kept: comments (1)")
    drawing = """<svg xmlns="http://www.w3.org/2000/svg"><g display="none"><rect width="9" height="9"/></g>
      <text y="20"><a href="https://example.com/text">link</a></text>
      <switch><foreignObject width="90" height="30"><p xmlns="http://www.w3.org/1999/xhtml">alone</p></foreignObject>
      </switch></svg>"""
    assert drop(page, "a.svg", drawing) == "Imported 2 objects. Not kept: hidden layers (1)."
    assert "example.com/text" in exported(page, "save-json")
