"""Files and the clipboard between boards, and between a board and Excalidraw."""

import json
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import draw, enter, expect_revision, export, marks, picture, wait_until
from tests.browser.liveboard_files import PNG

pytestmark = pytest.mark.browser

HAS_IMAGE = "async () => (await navigator.clipboard.readText()).includes('base64')"
BASE = {"angle": 0, "strokeColor": "#1e1e1e", "backgroundColor": "transparent", "strokeWidth": 2, "opacity": 100}
ELEMENTS = [
    {**BASE, "type": "rectangle", "id": "a", "x": 0, "y": 0, "width": 160, "height": 80, "backgroundColor": "#a5d8ff"},
    {**BASE, "type": "text", "x": 40, "y": 28, "width": 70, "height": 25, "text": "Browser", "fontSize": 20},
    {**BASE, "type": "arrow", "x": 165, "y": 40, "width": 150, "height": 0, "points": [[0, 0], [150, 0]], "link": "x"},
]


def open_file(page: Page, file: Path) -> None:
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files(file)


def test_image_copied_to_another_board_shows_there(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "from", permissions=["clipboard-read", "clipboard-write"])
    (tmp_path / "two.png").write_bytes(PNG)
    open_file(page, tmp_path / "two.png")
    expect_revision(page, 1)
    shown = picture(page)
    page.keyboard.press("Control+c")
    wait_until(page, HAS_IMAGE)

    page.goto("/liveboard/to")
    expect_revision(page, 0)
    page.keyboard.press("Control+v")

    expect_revision(page, 1)
    expect(page.locator("#selected-count")).to_have_text("One selected")
    assert picture(page) == shown


def test_excalidraw_drawing_comes_in_whole_and_goes_out_again(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "drawing")
    (tmp_path / "drawing.excalidraw").write_text(json.dumps({"type": "excalidraw", "elements": ELEMENTS}))
    open_file(page, tmp_path / "drawing.excalidraw")
    expect(page.locator("#say")).to_have_text("Imported 3 objects. Not kept: links (1).")
    expect_revision(page, 3)
    with page.expect_download() as download:
        export(page, "save-excalidraw")
    download.value.save_as(tmp_path / "saved.excalidraw")
    saved = json.loads((tmp_path / "saved.excalidraw").read_text())
    assert [element["type"] for element in saved["elements"]] == ["rectangle", "text", "arrow"]

    other = enter(open_page, "drawing-again")
    open_file(other, tmp_path / "saved.excalidraw")
    expect_revision(other, 3)
    assert picture(other) == picture(page)


def test_excalidraw_clipboard_is_pasted_as_marks_and_long_words_whole(open_page: Open) -> None:
    page = enter(open_page, "pasted", permissions=["clipboard-read", "clipboard-write"])
    text = json.dumps({"type": "excalidraw/clipboard", "elements": ELEMENTS})
    page.evaluate("(text) => navigator.clipboard.writeText(text)", text)
    draw(page, (300, 300), (310, 310))
    page.keyboard.press("Control+v")
    expect(page.locator("#selected-count")).to_have_text("3 selected")
    expect_revision(page, 4)

    page.evaluate("() => navigator.clipboard.writeText('word '.repeat(2000) + 'end')")
    page.keyboard.press("Control+v")
    expect(page.locator("#selected-count")).to_have_text("3 selected")
    expect_revision(page, 7)


SVG = """<?xml version="1.0"?>
<svg xmlns="http://www.w3.org/2000/svg" width="400" height="200" viewBox="0 0 200 100" onload="alert(1)">
  <style>.box { fill: red; background: url(/unwanted) }</style>
  <script>fetch("/unwanted")</script>
  <defs><circle id="dot" r="5"/></defs>
  <g transform="translate(10 10)"><rect class="box" width="50" height="20" style="stroke: blue"/></g>
  <use href="#dot" x="100" y="50" fill="lime" filter="url(/unwanted)"/>
  <path d="m10 60h20v20a5 5 0 01-10 0z"/>
  <text x="100" y="20">Grüße <tspan>style="x"</tspan><tspan x="100" dy="20">&lt;b></tspan></text>
  <rect width="9" height="9" display="none"/>
  <image href="/unwanted" width="9" height="9"/>
</svg>"""


def test_svg_becomes_editable_marks_and_loads_nothing(open_page: Open, tmp_path: Path) -> None:
    visit = open_page("/liveboard/svg")
    page, file = visit.page, tmp_path / "drawing.svg"
    expect(page.locator(".board")).to_have_attribute("data-state", "live")
    file.write_text(SVG, encoding="utf-16")
    open_file(page, file)
    lost = "<script> elements (1), images that are not in the file (1), clipping, masks and filters (1)"
    expect(page.locator("#say")).to_have_text(f"Imported 5 objects. Not kept: {lost}.")
    box, dot, polygon, *texts = marks(page, tmp_path)
    assert (box["x1"] - box["x0"], box["fill"] - 1, box["color"]) == (800, 0xFF0000, 0x0000FF)
    assert (dot["form"], dot["x0"] - box["x0"], dot["fill"] - 1) == ("ellipse", 85 * 16, 0x00FF00)
    assert max(polygon["set"]["points"][1::2]) - box["y0"] == pytest.approx(75 * 16, abs=2)
    assert [text["text"] for text in texts] == ['Grüße style="x"', "<b>"]
    assert [request.url for request in visit.requests if "unwanted" in request.url] == []


@pytest.mark.parametrize(
    ("text", "message"),
    [(SVG[:300], "not valid SVG"), ('<svg><g id="a"><use href="#a"/></g></svg>', "too complex")],
    ids=["truncated", "recursive"],
)
def test_bad_svg_is_refused_with_a_reason(open_page: Open, tmp_path: Path, text: str, message: str) -> None:
    # Chromium styles its own report of a parse error inline.
    page = enter(open_page, "bad-svg", allowed=("inline style",))
    (tmp_path / "bad.svg").write_text(text)
    open_file(page, tmp_path / "bad.svg")
    expect(page.locator("#say")).to_contain_text(message)


def test_spreadsheet_cells_win_over_their_picture(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "cells")
    paste = """([text, png]) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData("text/plain", text);
      clipboardData.setData("text/html", "<table></table>");
      clipboardData.items.add(new File([new Uint8Array(png)], "image.png", { type: "image/png" }));
      dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
    }"""
    page.evaluate(paste, ['Name\t"two\nlines"\r\nAda\t36\r\n', list(PNG)])
    expect(page.locator("#selected-count")).to_have_text("4 selected")
    assert [mark["set"]["words"] for mark in marks(page, tmp_path)] == ["Name", "two\nlines", "Ada", "36"]
