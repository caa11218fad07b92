"""Thin lines survive when a browser shrinks an image, so an equals sign keeps both bars."""

import base64
import io
import secrets

import pytest
from PIL import Image

from tests.browser.liveboard import drop_images, enter, expect_revision

pytestmark = [pytest.mark.browser, pytest.mark.long, pytest.mark.timeout(400)]

SIDE_PX = 2400
PERIOD_PX = 97
"""A prime number, so that the lines fall on every place within a pixel of the screen."""
LINES = range(PERIOD_PX, SIDE_PX - PERIOD_PX, PERIOD_PX)


def ruled_paper() -> bytes:
    image = Image.new("L", (SIDE_PX, SIDE_PX), 255)
    for y in LINES:
        image.paste(0, (0, y, SIDE_PX, y + 2))
    image.save(file := io.BytesIO(), "PNG")
    return file.getvalue()


def ink_of_lines(screen: Image.Image) -> list[float]:
    """The ink of each line, as a share of what it should have at this size."""
    paper = screen.crop(screen.getchannel("A").point(lambda alpha: 255 * (alpha == 255)).getbbox()).convert("L")
    scale = paper.height / SIDE_PX
    column = [255 - value for value in paper.crop((paper.width // 2, 0, paper.width // 2 + 1, paper.height)).tobytes()]
    bands = (column[round((y - PERIOD_PX / 2) * scale) : round((y + PERIOD_PX / 2) * scale)] for y in LINES)
    return [sum(band) / (2 * 255 * scale) for band in bands]


def test_every_thin_line_keeps_its_ink_on_the_screen(tab, site_url, open_page):
    room = f"shrinking-{secrets.token_hex(4)}"
    peer = enter(open_page, room)
    drop_images(peer, ruled_paper())
    expect_revision(peer, 1)
    tab.driver.get(f"{site_url}/liveboard/{room}")
    tab.wait_for(f".board[data-painted='{expect_revision(peer, 1)}']")
    address = tab.evaluate("document.getElementById('marks').toDataURL()")
    inks = ink_of_lines(Image.open(io.BytesIO(base64.b64decode(address.partition(",")[2]))).convert("RGBA"))
    assert min(inks) > 0.6
    assert max(inks) < 1.5
