"""Compares Excalidraw's PNG export of a file with the board's PNG export after an import."""

import base64
import json
from io import BytesIO
from typing import Any

from PIL import Image, ImageChops, ImageFilter
from playwright.sync_api import Page

from tests.browser.excalidraw.judge import Excalidraw
from tests.browser.liveboard import export
from tests.browser.liveboard_files import drop

BORDER = "#fe01fd"
MARGIN_PX = 40
# The blur hides the shapes of letters and of hatching, and keeps their place and colour.
BLUR_PX = 7
LEVELS_APART_MAX = 40


def both_pictures(excalidraw: Excalidraw, page: Page, drawing: dict[str, Any]) -> tuple[Image.Image, Image.Image, str]:
    """Their picture, ours, and the board's message. A border around the drawing aligns the pictures."""
    left, top, right, bottom = excalidraw.call("bounds", json.dumps(drawing))
    size = round(right - left) + 2 * MARGIN_PX, round(bottom - top) + 2 * MARGIN_PX
    border = {"type": "rectangle", "x": left - MARGIN_PX, "y": top - MARGIN_PX, "width": size[0], "height": size[1]}
    border |= {"id": "border", "strokeColor": BORDER, "strokeWidth": 4, "roughness": 0}
    file = json.dumps(drawing | {"elements": [*drawing["elements"], border]})
    said = drop(page, "drawing.excalidraw", file)
    with page.expect_download() as download:
        export(page, "save-png")
    theirs = base64.b64decode(excalidraw.call("picture", file).partition(",")[2])
    return _within_border(theirs, size), _within_border(download.value.path().read_bytes(), size), said


def differing(one: Image.Image, other: Image.Image) -> Image.Image:
    """White where two pictures differ."""
    return _apart(*(each.filter(ImageFilter.GaussianBlur(BLUR_PX)) for each in (one, other)))


def _apart(one: Image.Image, other: Image.Image) -> Image.Image:
    red, green, blue = ImageChops.difference(one, other).split()
    return ImageChops.lighter(ImageChops.lighter(red, green), blue).point(lambda by: 255 * (by > LEVELS_APART_MAX))


def _within_border(png: bytes, size: tuple[int, int]) -> Image.Image:
    picture = Image.open(BytesIO(png)).convert("RGBA")
    picture = Image.alpha_composite(Image.new("RGBA", picture.size, "white"), picture).convert("RGB")
    return picture.resize(
        size, box=ImageChops.invert(_apart(picture, Image.new("RGB", picture.size, BORDER))).getbbox()
    )
