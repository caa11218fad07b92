"""Everybody can read what one person draws. Contrast is measured in screenshots, as WCAG 2 defines it."""

import base64
import io
import json
from typing import Any

import pypdfium2  # type: ignore[import-untyped]
import pytest
from PIL import Image, ImageDraw
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import draw, drop_images, enter, expect_revision, picture, settle
from tests.browser.liveboard_files import drop, exported, saved

pytestmark = pytest.mark.browser

INK = 0x1D1B17
BOX = {"kind": "shape", "form": "rectangle", "color": 0, "size": 16, "opacity": 100, "x0": 0, "y0": 0}


def contrast(image: Image.Image) -> float:
    def level(pixel: Any) -> float:
        red, green, blue = (part / 3294.6 if part < 11 else ((part + 14.025) / 269.025) ** 2.4 for part in pixel)
        return float(0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05)

    levels = [level(pixel) for _, pixel in image.convert("RGB").getcolors(2**24) or []]
    return max(levels) / min(levels)


def around(page: Page, x: float, y: float, side: int = 24) -> Image.Image:
    clip: Any = {"x": x - side / 2, "y": y - side / 2, "width": side, "height": side}
    return Image.open(io.BytesIO(page.screenshot(clip=clip)))


def put_up(page: Page, image: Image.Image) -> None:
    file = io.BytesIO()
    image.save(file, "PNG")
    drop_images(page, file.getvalue())
    page.wait_for_selector(".board[data-selected]")
    page.keyboard.press("Escape")
    picture(page)


def write(page: Page, x: int, y: int) -> None:
    page.keyboard.press("t")
    page.mouse.click(x, y)
    expect(page.locator("#words")).to_have_attribute("data-form", "text")
    page.keyboard.insert_text("HHHH")


@pytest.mark.parametrize("screen", ["dark", "forced", "automatic"])
def test_every_screen_shows_the_same_ink_and_paper(open_page: Open, screen: str) -> None:
    page = enter(open_page, f"paper-{screen}")
    put_up(page, Image.new("RGB", (400, 300), "white"))
    page.keyboard.press("p")
    draw(page, (600, 400), (1000, 400))
    settle(page)
    picture(page)
    light = around(page, 840, 400).tobytes()
    page.emulate_media(color_scheme="dark", forced_colors="active" if screen == "forced" else "none")
    if screen == "automatic":
        page.evaluate("document.documentElement.dataset.theme = 'light'")
        page.context.new_cdp_session(page).send("Emulation.setAutoDarkModeOverride", {"enabled": True})
    write(page, 600, 320)
    picture(page)
    assert contrast(around(page, 700, 400)) > 10, "ink on the worksheet"
    assert contrast(around(page, 620, 320)) > 10, "the text editor"
    assert around(page, 840, 400).tobytes() == light
    swatch = Image.open(io.BytesIO(page.locator("[data-color='1d1b17'] svg").screenshot()))
    assert contrast(swatch) > 10
    assert Image.open(io.BytesIO(page.locator("#map").screenshot())).convert("L").resize((1, 1)).tobytes()[0] > 200


@pytest.mark.parametrize("ground", ["1e1e1e", "35604a", "777777"])
def test_default_ink_shows_on_a_dark_picture(open_page: Open, ground: str) -> None:
    page = enter(open_page, f"ground-{ground}")
    put_up(page, Image.new("RGB", (400, 300), f"#{ground}"))
    page.keyboard.press("p")
    page.mouse.move(500, 300)
    page.mouse.down()
    page.mouse.move(780, 300, steps=4)
    assert contrast(around(page, 540, 300)) >= 3, "while it is drawn"
    page.mouse.up()
    page.keyboard.press("r")
    draw(page, (780, 530), (500, 480))
    expect_revision(page, 3)
    write(page, 600, 350)
    page.keyboard.press("Escape")
    page.keyboard.press("p")
    settle(page)
    picture(page)
    assert min(contrast(around(page, 620, y)) for y in (300, 350, 480)) >= 3


def test_line_from_paper_onto_a_dark_fill_and_its_label_show(open_page: Open) -> None:
    page = enter(open_page, "dark-fill")
    marks = [BOX | {"fill": 0x101030 + 1, "x1": 3200, "y1": 2400}]
    drop(page, "board.json", json.dumps({"format": "liveboard-board-1", "marks": marks}))
    page.locator("#above").press("Enter")
    expect(page.locator("#words")).to_be_focused()
    page.keyboard.insert_text("HHHH")
    page.keyboard.press("Escape")
    page.keyboard.press("p")
    draw(page, (1000, 300), (600, 300))
    settle(page)
    picture(page)
    assert min(contrast(around(page, *at)) for at in ((900, 300), (700, 300), (600, 400))) >= 3


def test_ink_stays_black_on_the_print_of_a_worksheet(open_page: Open) -> None:
    page = enter(open_page, "printed")
    sheet = Image.new("RGB", (400, 300), "white")
    ImageDraw.Draw(sheet).text((10, 150), "Seven times eight is fifty", "black", anchor="lm", font_size=30)
    ImageDraw.Draw(sheet).line((0, 150, 400, 150), "black", 4)
    put_up(page, sheet)
    page.keyboard.press("p")
    draw(page, (460, 400), (760, 400))
    assert json.loads(exported(page, "save-json"))["marks"][1]["color"] == INK


@pytest.mark.parametrize("colour", ["white", "black"])
def test_imports_without_a_background_show(open_page: Open, colour: str) -> None:
    page = enter(open_page, f"transparent-{colour}", color_scheme="dark")
    for shape in (f'<path d="M0 0H300" stroke="{colour}" stroke-width="4"/>', f'<circle r="5" fill="{colour}"/>'):
        drop(page, "logo.svg", f'<svg xmlns="http://www.w3.org/2000/svg" width="400">{shape}</svg>')
        page.keyboard.press("Escape")
        assert contrast(around(page, 600, 400)) > 10
        page.keyboard.press("Control+z")
    logo = Image.new("RGBA", (200, 100))
    logo.paste(colour, (0, 48, 200, 52))
    put_up(page, logo)
    assert contrast(around(page, 640, 400)) > 10


def test_files_show_on_a_dark_page(open_page: Open) -> None:
    page = enter(open_page, "dark-page", color_scheme="dark")
    draw(page, (400, 300), (600, 300))
    reader = page.context.new_page()
    for kind, media in (("svg", "svg+xml"), ("png", "png")):
        data = base64.b64encode(saved(page, f"save-{kind}").read_bytes()).decode()
        reader.set_content(f'<body bgcolor="#0d1117"><img width="280" src="data:image/{media};base64,{data}">')
        assert contrast(around(reader, 148, 50)) > 10
    assert json.loads(exported(page, "save-excalidraw"))["appState"]["viewBackgroundColor"] == "#ffffff"
    page.locator("#above").dispatch_event("wheel", {"deltaX": 6000})
    draw(page, (400, 300), (600, 300))
    with pypdfium2.PdfDocument(saved(page, "save-pdf")) as pdf:
        sheet = pdf[0].render(fill_color=(0, 0, 0, 255)).to_pil().convert("L")
    assert sheet.getpixel((sheet.width // 2, 9)) == 255, "the empty part of a page has paper too"
