"""An imported SVG looks like Chromium's own picture of the file, or the page says so and offers that picture."""

import base64
import json
from io import BytesIO

import pytest
from PIL import Image, ImageChops
from playwright.sync_api import expect

from tests.browser.liveboard import enter, settle
from tests.browser.liveboard_files import drop, exported, saved
from tests.browser.svg_files import CLIPPED, LINES, LONG, WARNING, WIDTH, label, svg_of

pytestmark = pytest.mark.browser

LABELS = {
    "left": label(LINES, across="flex-start"),
    "right and above": label(LINES, across="flex-end", down="flex-end"),
    "wrapped": label(LONG, width=118, wraps=True),
    "wrapped at the top left": label(LONG, width=118, wraps=True, across="flex-start", down="flex-start"),
    "turned": label(LONG, left=140, width=118, wraps=True, turn=-90),
    "two sizes": label('<font style="font-size: 30px">Title</font><div><br/></div><div>and a remark</div>'),
    "list": label("<ul><li>first item</li><li>second item</li></ul>", across="flex-start"),
    "styled by a class": '<style>.far { padding: 200px 0 0 300px; color: #f00 }</style><foreignObject width="600" '
    'height="300"><div xmlns="http://www.w3.org/1999/xhtml" class="far">Mermaid</div></foreignObject>',
    "Figma's lines": '<text fill="#f00" style="white-space: pre" font-family="Helvetica" font-size="30">'
    '<tspan x="50" y="100">One&#10;</tspan><tspan x="50" y="135">Two</tspan></text>',
}


def box_of(picture, channel):
    """Around the pixels in which this channel outweighs green."""
    channels = picture.convert("RGB").split()
    return ImageChops.subtract(channels[channel], channels[1]).point(lambda value: 255 * (value > 60)).getbbox()


def letters_in(picture):
    """The box of the red letters in the file's pixels, measured from the blue frame."""
    left, top, right, _ = box_of(picture, 2)
    scale = WIDTH / (right - left)
    return [(edge - origin) * scale for edge, origin in zip(box_of(picture, 0), (left, top) * 2, strict=True)]


def marks_on(page):
    return json.loads(exported(page, "save-json"))["marks"]


@pytest.mark.parametrize("name", LABELS)
def test_a_label_stands_where_the_browser_shows_it(open_page, name):
    page = enter(open_page, f"svg-label-{list(LABELS).index(name)}")
    svg = svg_of(LABELS[name])
    judge = page.context.new_page()
    judge.set_content(svg)
    wanted = letters_in(Image.open(BytesIO(judge.locator("svg").screenshot())))
    judge.close()

    assert WARNING not in drop(page, "diagram.svg", svg)
    assert letters_in(Image.open(saved(page, "save-png"))) == pytest.approx(wanted, abs=9)


def test_a_wrapped_label_stays_one_text_and_an_arrows_label_covers_the_arrow(open_page):
    page = enter(open_page, "svg-label-parts")
    on_arrow = label("calls", left=450, style="background-color: light-dark(#fff, var(--ge-dark-color, #121212))")
    said = drop(page, "diagram.svg", svg_of(LABELS["wrapped"] + '<path d="M400 150h100" stroke="#000"/>' + on_arrow))
    assert "Not kept" not in said
    wrapped, _, paper, calls, _ = marks_on(page)
    assert (wrapped["text"], wrapped["width"]) == (LONG, pytest.approx(8 * 118, abs=8))
    assert (paper["fill"], calls["text"]) == (0xFFFFFF + 1, "calls")


def test_a_dark_diagram_keeps_the_default_colours_of_its_variables(open_page):
    page = enter(open_page, "svg-dark")
    dark = "var(--ge-dark-color, #121212)"
    box = f'<rect x="20" y="20" width="99" height="99" fill="#fff" style="fill: {dark}; stroke: #fff"/>'
    assert WARNING not in drop(page, "dark.svg", svg_of(box, f"background-color: {dark}"))
    assert [mark["fill"] for mark in marks_on(page)[:2]] == [0x121212 + 1] * 2


def test_html_that_would_load_or_run_something_is_only_words(open_page):
    visit = open_page("/liveboard/svg-unsafe")
    page = visit.page
    expect(page.locator(".board")).to_have_attribute("data-state", "live")
    words = (
        '<img src="/leak" onerror="document.title = 1"/><iframe src="/leak"></iframe>'
        "<script>document.title = 1</script>"
        '<span style="background-image: url(/leak); position: fixed">words</span>'
    )
    drop(page, "unsafe.svg", svg_of(label(words)))
    assert marks_on(page)[0]["text"] == "words"
    assert [request.url for request in visit.requests if "leak" in request.url and "data:" not in request.url] == []
    assert page.title() != "1"


@pytest.mark.parametrize("style", ["", "background-color: #222"])
def test_a_drawing_that_differs_much_is_offered_as_a_picture(open_page, style):
    page = enter(open_page, f"svg-masked-{len(style)}")
    assert WARNING in drop(page, "logo.svg", svg_of(CLIPPED, style))
    objects = marks_on(page)

    page.get_by_role("button", name="Use a picture instead").click()
    expect(page.locator("#import-report")).to_have_count(0)
    settle(page)
    board = json.loads(exported(page, "save-json"))
    (image,) = board["marks"]
    frame = objects[-1]
    assert [image[name] for name in ("x", "y", "width")] == pytest.approx([frame["x0"], frame["y0"], 8 * WIDTH], abs=24)
    picture = Image.open(BytesIO(base64.b64decode(board["images"][image["sha256"]]["base64"])))
    assert letters_in(picture) == pytest.approx([220, 70, 380, 230], abs=2)

    page.keyboard.press("Control+z")
    settle(page)
    assert len(marks_on(page)) == len(objects)
