"""Steps on FrontRow's sale page, in its office and at its door."""

import io
from collections.abc import Iterator
from pathlib import Path

import pytest
import segno
from anyio.from_thread import start_blocking_portal
from PIL import Image, ImageOps
from playwright.sync_api import Browser, Locator, Page, expect

from tests.browser.conftest import ARGUMENTS, find_chromium
from tests.plugins.frontrow.stripe_mock import StripeMock

FRAME = (640, 480)


@pytest.fixture
def stripe() -> Iterator[StripeMock]:
    mock = StripeMock()
    with start_blocking_portal("trio") as portal:
        serving, _ = portal.start_task(mock.run)
        yield mock
        serving.cancel()


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name).click()


def film(code: str, file: Path, *, is_inverted: bool = False) -> None:
    """What the camera sees: Chromium plays a file of JPEG pictures again and again."""
    drawn = io.BytesIO()
    segno.make(code, error="m").save(drawn, kind="png", scale=8)
    picture = Image.new("RGB", FRAME, "white")
    with Image.open(drawn) as image:
        picture.paste(image, ((FRAME[0] - image.width) // 2, (FRAME[1] - image.height) // 2))
    if is_inverted:
        picture = ImageOps.invert(picture)
    with file.open("wb") as frames:
        for _ in range(5):
            picture.save(frames, "jpeg", quality=90)


def with_camera(browser: Browser, code: str, tmp_path: Path, *, is_inverted: bool = False) -> Browser:
    """Another Chromium, with a ticket in front of its camera."""
    film(code, tmp_path / "camera.mjpeg", is_inverted=is_inverted)
    camera = [
        "--use-fake-ui-for-media-stream",
        "--use-fake-device-for-media-stream",
        f"--use-file-for-fake-video-capture={tmp_path / 'camera.mjpeg'}",
    ]
    # What a camera sees is an argument of the whole browser.
    return browser.browser_type.launch(executable_path=find_chromium(), args=[*ARGUMENTS, *camera])


def ready(page: Page) -> None:
    expect(page.locator("#event")).to_have_attribute("data-ready", "yes")


def said(page: Page) -> Locator:
    return page.locator("#say")


def draw_rows(page: Page, *, rows: int) -> None:
    """Drag along the front row, over three fifths of the canvas."""
    page.get_by_role("button", name="Draw rows").click()
    page.get_by_label("Rows", exact=True).fill(str(rows))
    box = page.locator("#plan-canvas").bounding_box()
    assert box is not None
    y = box["y"] + box["height"] * 0.7
    page.mouse.move(box["x"] + box["width"] * 0.2, y)
    page.mouse.down()
    page.mouse.move(box["x"] + box["width"] * 0.8, y, steps=4)
    page.mouse.up()
    expect(page.locator("#plan-selected")).to_contain_text(f"in {rows} rows")
