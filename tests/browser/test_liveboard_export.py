"""The export dialog, and pictures that carry their fonts and objects. Pillow and Expat read the files."""

import base64
import hashlib
import io
import json
import re
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from PIL import Image, ImageChops, ImageFilter
from playwright.sync_api import Page, expect

from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, choose, draw, drop_images, enter, export, settle
from tests.browser.liveboard_files import PNG, drop, exported, saved

pytestmark = pytest.mark.browser

FORMAT = "liveboard-board-1"
WEB = Path(__file__).parents[2] / "web"
STYLE = {"color": 0, "size": 160, "opacity": 100, "fill": 0}
TEXT = {"kind": "text", "form": "text", **STYLE, "x": 0, "y": 0, "width": 0}
SHAPE = {"kind": "shape", **STYLE, "size": 16, "x0": 0, "y0": 400, "x1": 900, "y1": 900}


def fill(page: Page, *marks: dict[str, Any], **rest: object) -> None:
    assert "Not kept" not in drop(page, "board.json", json.dumps({"format": FORMAT, "marks": marks, **rest}))


def contents(page: Page) -> str:
    file = json.loads(exported(page, "save-json"))
    return re.sub(r'"(id|of|groupName)": "[^"]+"', r"\1", json.dumps([file["marks"], file["images"]]))


def scene_in(file: Path, kind: str) -> str:
    if kind == "svg":
        pieces = ElementTree.fromstring(file.read_text()).findall("{*}metadata")
        return base64.b64decode("".join(each.text or "" for each in pieces)).decode()
    Image.open(io.BytesIO(file.read_bytes())).verify()
    with Image.open(file) as image:
        image.load()
        return str(image.info.get(FORMAT, ""))


@pytest.mark.parametrize(("kind", "media"), [("png", "image/png"), ("svg", "image/svg+xml")])
def test_editable_picture_opens_whole(open_page: Open, kind: str, media: str) -> None:
    page, other = enter(open_page, f"editable-{kind}"), enter(open_page, f"edited-{kind}")
    name = hashlib.sha256(PNG).hexdigest()
    image = {"kind": "image", "type": "image/png", "sha256": name, "fileBytes": len(PNG)}
    fill(
        page,
        TEXT | {"text": 'é 😀 </metadata> "$&" \\u0041', "set": {"groupName": "g"}},
        SHAPE | {"form": "ellipse", "id": "a", "set": {"words": "label", "groupName": "g"}},
        SHAPE | {"form": "arrow", "x0": 2000, "set": {"end": {"of": "a", "x": 500, "y": 500}}},
        image | {"x": 0, "y": 1000, "width": 400, "height": 400},
        images={name: {"type": "image/png", "base64": base64.b64encode(PNG).decode()}},
    )
    assert not scene_in(saved(page, f"save-{kind}"), kind)
    file = saved(page, f"save-{kind}", "Keep editable")
    with other.expect_file_chooser() as chooser:
        other.keyboard.press("Control+o")
    chooser.value.set_files({"name": f"board.{kind}", "mimeType": media, "buffer": file.read_bytes()})
    expect(other.locator("#say")).to_have_text("Imported 4 objects.")
    assert contents(other) == contents(page)


@pytest.mark.parametrize("kind", ["png", "svg"])
def test_scene_holds_only_what_the_picture_shows(open_page: Open, kind: str) -> None:
    page = enter(open_page, f"secret-{kind}")
    add_note(page, "secret elsewhere", 1000, 600)
    said = {"comment": {"text": "secret comment", "name": "secret name"}, "link": {"url": "https://example.com/"}}
    attachments = [{"key": key, "value": json.dumps(value)} for key, value in said.items()]
    poll = {"votes": 3, "current": True, "ballots": [{"of": "a", "person": "secret voter", "count": 1}]}
    fill(page, TEXT | {"text": "secret draft", "id": "a", "set": {"attachments": attachments}}, polls=[poll])
    page.keyboard.press("Enter")
    expect(page.locator("#words")).to_be_focused()
    page.keyboard.insert_text("public")
    page.keyboard.press("Escape")
    assert all(f"secret {what}" in exported(page, "save-json") for what in ("comment", "voter"))
    scene = scene_in(saved(page, f"save-{kind}", "Keep editable", "Only the selection"), kind)
    assert ("public" in scene, "secret" in scene, "example.com" in scene) == (True, False, kind == "svg")
    assert set(json.loads(scene)) == {"format", "marks", "images"}


def test_scene_is_checked_like_a_file_and_a_damaged_one_is_reported(open_page: Open) -> None:
    page = enter(open_page, "damaged-scene")
    draw(page, (400, 300), (500, 300))
    png, svg = saved(page, "save-png", "Keep editable").read_bytes(), exported(page, "save-svg")
    drop_images(page, png.replace(b'"stroke"', b'"strike"'))
    expect(page.locator("#say")).to_contain_text("Not kept: invalid or oversized marks (1)")
    drop_images(page, png.replace(b'"marks":', b'"marks"!'))
    # The file comes in as an image. The end of its upload repeats the message, which would replace the next one.
    page.wait_for_selector(".board[data-selected]")
    expect(page.locator("#say")).to_contain_text("The editing data in picture.png is damaged.")
    said = drop(page, "board.svg", svg.replace("</metadata>", "!</metadata>"))
    assert said == "Imported one object. Not kept: damaged editing data (1)."


def test_svg_shows_its_own_fonts_inside_an_img(open_page: Open) -> None:
    page = enter(open_page, "own-fonts", device_scale_factor=2)
    fill(page, TEXT | {"size": 640, "text": "Quartet 17 Жук"})
    svg, bare = exported(page, "save-svg"), exported(page, "save-svg", "Include fonts")
    fonts = [(WEB / f"{name}.woff2").read_bytes() for name in ("assets/fonts/text", "liveboard/fonts/cyrillic")]
    assert [base64.b64decode(each) for each in re.findall(r"woff2;base64,([^)]+)", svg)] == fonts
    wanted = Image.open(io.BytesIO(saved(page, "save-png").read_bytes())).convert("L")
    reader = page.context.new_page()

    def wrong_pixels(text: str) -> int:
        reader.set_content(f'<img src="data:image/svg+xml;base64,{base64.b64encode(text.encode()).decode()}">')
        shown = Image.open(io.BytesIO(reader.locator("img").screenshot())).convert("L")
        return sum(ImageChops.difference(shown, wanted).filter(ImageFilter.MinFilter(3)).histogram()[128:])

    assert 10 * wrong_pixels(svg) < wrong_pixels(bare)


def test_copied_svg_pastes_as_its_objects(open_page: Open) -> None:
    page = enter(open_page, "copied-svg", permissions=["clipboard-read", "clipboard-write"])
    draw(page, (400, 300), (500, 300))
    export(page, "copy-svg", "Keep editable")
    expect(page.locator("#say")).to_contain_text("Copied the whole board")
    page.keyboard.press("Control+v")
    page.wait_for_selector(".board[data-selected]")
    settle(page)
    assert [mark["kind"] for mark in json.loads(exported(page, "save-json"))["marks"]] == ["stroke"] * 2


def test_dialog_fits_a_phone_and_works_by_keyboard(open_page: Open) -> None:
    page = enter(open_page, "export-phone", width=360, height=640, has_touch=True, color_scheme="dark")
    draw(page, (100, 300), (200, 300))
    choose(page, "export")
    expect(page.get_by_role("radio", name="PNG")).to_be_focused()
    page.keyboard.press("ArrowDown")
    expect(page.get_by_role("button", name="Save")).to_be_in_viewport(ratio=1)
    assert Axe().violations(page) == []
    with page.expect_download() as download:
        page.keyboard.press("Enter")
    assert download.value.suggested_filename.endswith(".svg")
    expect(page.get_by_role("button", name="Menu")).to_be_focused()
