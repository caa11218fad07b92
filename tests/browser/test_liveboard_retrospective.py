"""A retrospective on a desktop and a phone, and every route by which a person adds something."""

import base64
import csv
import io
import json
import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from bs4 import BeautifulSoup
from markdown_it import MarkdownIt
from PIL import Image
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, choose, draw, enter, export, make_room, picture, settle

pytestmark = pytest.mark.browser

PHONE = {"width": 390, "height": 780, "has_touch": True, "is_mobile": True}
ODD = '=1+1, "語" <b>*a*</b> &lt;\n\n# [b](c) `d` ~~e~~ \\\n    f | g\n1. h\n---'
LETTERS_PX = "(e) => parseFloat(e.style.fontSize) * e.getBoundingClientRect().width / e.offsetWidth"
COPIED_PICTURE = """async () => {
  const [item] = await navigator.clipboard.read();
  return (await createImageBitmap(await item.getType("image/png"))).width;
}"""
GIVE = """([text, type, at]) => {
  const data = new DataTransfer();
  if (type) data.items.add(new File([text], "file", { type }));
  else data.setData("text/plain", text);
  document.getElementById("above").dispatchEvent(at
    ? new DragEvent("drop", { dataTransfer: data, clientX: at[0], clientY: at[1], bubbles: true })
    : new ClipboardEvent("paste", { clipboardData: data, bubbles: true }));
}"""


def press(page: Page, *names: str) -> None:
    for name in names:
        page.get_by_role("button", name=name, exact=True).click()


def saved(page: Page, kind: str, folder: Path) -> Path:
    with page.expect_download() as download:
        export(page, f"save-{kind}")
    download.value.save_as(file := folder / download.value.suggested_filename)
    return file


def middle_of_content(page: Page) -> tuple[int, int]:
    image = Image.open(io.BytesIO(base64.b64decode(picture(page).partition(",")[2])))
    left, top, right, bottom = image.getbbox() or (0, 0, 0, 0)
    assert min(left, top, image.width - right, image.height - bottom) > 0, "the view is blank, or cuts its content"
    return (left + right) // 2, page.evaluate("innerHeight") - image.height + (top + bottom) // 2


def open_files(page: Page, *files: Path, key: str = "Control+o") -> None:
    with page.expect_file_chooser() as chooser:
        page.keyboard.press(key)
    chooser.value.set_files(files)


def test_retrospective_from_the_link_to_the_exported_notes(open_page: Open, host_url: str, tmp_path: Path) -> None:
    link = make_room(host_url, title="Retro 12/3: Café")["edit_url"].removeprefix("/liveboard/")
    ann = enter(open_page, link, permissions=["clipboard-read", "clipboard-write"], timezone_id="UTC", locale="en-US")
    choose(ann, "templates")
    press(ann, "Retrospective")
    settle(ann)
    expect(ann.locator("#joining")).to_be_hidden()
    bob = enter(open_page, link, **PHONE)
    x, y = middle_of_content(bob)
    for page, name in ((ann, "Ann"), (bob, "Bob")):
        page.get_by_placeholder("Your name").fill(name)
        page.keyboard.press("Enter")
    expect(ann.get_by_title("Bob: see what they see")).to_be_visible()

    add_note(ann, ODD, 300, 330)
    add_note(ann, "Over the edge", 1100, 600)
    bob.tap(".board-tools [data-tool=note]")
    bob.touchscreen.tap(x, y + 40)
    field = bob.locator("#words[data-form=note]")
    field.fill("Fewer meetings")
    assert field.evaluate(LETTERS_PX) > 15
    # The keyboard opens.
    bob.evaluate("Object.defineProperty(visualViewport, 'height', {value: 440}).dispatchEvent(new Event('resize'))")
    assert field.evaluate("(e) => e.getBoundingClientRect().bottom") <= 440
    bob.touchscreen.tap(x, 600)
    settle(bob, ann)

    choose(ann, "vote")
    press(ann, "Start vote")
    press(bob, "Vote: 3 left")
    bob.touchscreen.tap(x, 300)
    for left in (2, 1):
        press(bob, "Add a vote")
        expect(bob.locator("#vote-status")).to_have_text(f"Vote: {left} left")
    assert "votes" not in saved(bob, "md", tmp_path).read_text()
    expect(bob.locator("#say")).to_contain_text("still running")
    press(bob, "End vote")
    press(bob, "End for everybody")
    press(ann, "Reopen vote", "End vote", "End for everybody")
    ended = settle(ann, bob)
    press(bob, "Clear results", "Clear for everybody")
    expect(ann.locator(".badge-vote")).to_have_count(0)
    choose(ann, "travel")
    ann.locator("#travel-rev").fill(str(ended))
    expect(ann.locator(".badge-vote:visible")).to_have_text("2")
    expect(ann.locator("#travel-when")).not_to_be_empty()
    when = datetime.strptime(ann.inner_text("#travel-when") + " Z", "%b %d, %Y, %I:%M %p %z")
    assert abs(datetime.now(UTC) - when) < timedelta(hours=1)
    press(ann, "Restore this")
    expect(bob.locator(".badge-vote")).to_have_text("2")
    press(ann, "Undo")
    press(bob, "Bring back round 1 (2 votes)", "Close")
    expect(ann.locator(".badge-vote")).to_have_text("2")

    table = saved(bob, "csv", tmp_path)
    assert table.name == "Retro 12 3 Café.csv"
    with table.open(encoding="utf-8-sig", newline="") as rows:
        assert list(csv.reader(rows, strict=True)) == [
            ["Frame", "Text", "Author", "Votes"],
            ["Went well", f"'{ODD}", "Ann", "0"],
            ["To improve", "Fewer meetings", "Bob", "2"],
            ["Actions", "Over the edge", "Ann", "0"],
        ]
    export(ann, "copy-md")
    expect(ann.locator("#say")).to_have_text("Copied 3 notes.")
    html = MarkdownIt().enable(["table", "strikethrough"]).render(ann.evaluate("navigator.clipboard.readText()"))
    assert [(each.name, each.text) for each in BeautifulSoup(html, "html.parser").select(":not(ul, br)")] == [
        ("h1", "Retro 12/3: Café"),
        ("h2", "Went well"),
        ("li", f"{ODD} (Ann)"),
        ("h2", "To improve"),
        ("li", "Fewer meetings (Bob, 2 votes)"),
        ("h2", "Actions"),
        ("li", "Over the edge (Ann)"),
    ]
    assert "2 votes" in saved(ann, "svg", tmp_path).read_text()
    badge = ann.locator(".badge-vote").bounding_box()
    ann.mouse.click(badge["x"] + 40, badge["y"] + 60, button="right")
    ann.get_by_role("menuitem", name="Copy as picture").click()
    expect(ann.locator("#say")).to_contain_text("Copied the selection")
    assert ann.evaluate(COPIED_PICTURE) == pytest.approx(560, abs=2)

    left_at = picture(bob)
    bob.reload()
    expect(bob.locator(".badge-vote")).to_have_text("2")
    assert picture(bob) == left_at
    bob.locator("#above").dispatch_event("wheel", {"deltaY": 5000})
    press(bob, "Back to content")
    middle_of_content(bob)

    file = saved(ann, "json", tmp_path)
    ann.goto(make_room(host_url)["edit_url"])
    expect(ann.locator(".board")).to_have_attribute("data-state", "live")
    open_files(ann, file)
    expect(ann.locator(".badge-vote")).to_have_text("2")


@pytest.mark.slow
def test_every_route_adds_in_sight_and_ready_to_move(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "routes", width=900, height=640)
    add_note(page, "Far away")
    file, image = saved(page, "json", tmp_path), saved(page, "png", tmp_path)
    svg = '<svg xmlns="http://www.w3.org/2000/svg"><rect x="9000" width="90" height="90" fill="red"/></svg>'
    box = {"id": "a", "type": "rectangle", "x": 9000, "y": 0, "width": 90, "height": 90}
    scene = json.dumps({"type": "excalidraw", "elements": [box]})
    pointer, middle = (600, 250), (450, 320)
    routes = {
        "drop a board": (lambda: page.evaluate(GIVE, [file.read_text(), "application/json", pointer]), pointer),
        "drop a scene": (lambda: page.evaluate(GIVE, [scene, "application/json", pointer]), pointer),
        "drop an SVG": (lambda: page.evaluate(GIVE, [svg, "image/svg+xml", pointer]), pointer),
        "drop text at the edge": (lambda: page.evaluate(GIVE, ["Some words\nand more", "", (890, 300)]), None),
        "paste objects": (lambda: page.evaluate(GIVE, [scene]), pointer),
        "paste a long table": (lambda: page.evaluate(GIVE, ["a\tb\n" * 20]), None),
        "open a board": (lambda: open_files(page, file), middle),
        "open several files": (lambda: open_files(page, file, file, image), None),
        "choose pictures": (lambda: open_files(page, image, image, image, key="i"), None),
        "Enter": (lambda: [page.keyboard.press(key) for key in ("r", "Enter")], middle),
        "template": (lambda: (choose(page, "templates"), press(page, "Kanban")), middle),
    }
    for name, (route, place) in routes.items():
        page.keyboard.press("Escape")
        page.locator("#above").dispatch_event("wheel", {"deltaY": 5000})
        page.mouse.move(*pointer)
        route()
        expect(page.locator(".board"), name).to_have_attribute("data-selected", re.compile(".*"))
        settle(page)
        x, y = middle_of_content(page)
        assert not place or (x, y) == pytest.approx(place, abs=15), name
        draw(page, (x, y), (x - 30, y))
        settle(page)
        assert middle_of_content(page) == pytest.approx((x - 30, y), abs=3), name
