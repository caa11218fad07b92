"""The geometry judge in Chromium: the pixels just before a drop are those after it, on two pages."""

import math
import random
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, choose, draw, enter, export, marks, picture, settle

pytestmark = pytest.mark.browser

Point = tuple[float, float]

SHOWS = "(wanted) => document.getElementById('marks').toDataURL() === wanted"
PIXELS_OF = """((id) => {
  const canvas = document.getElementById(id);
  const copy = new OffscreenCanvas(canvas.width, canvas.height).getContext('2d');
  copy.drawImage(canvas, 0, 0);
  return copy.getImageData(0, 0, canvas.width, canvas.height).data;
})"""
# The overlay has only the selection, guides and cursors, and none of them is near black.
OVERLAY_INK = f"""() => new Uint32Array({PIXELS_OF}('above').buffer)
  .filter((pixel) => pixel >>> 24 > 200 && (pixel & 0xc0c0c0) === 0).length"""
STALL_WORKER = """() => {
  const [post, held] = [Worker.prototype.postMessage, []];
  Worker.prototype.postMessage = function (...all) { held.push(() => post.apply(this, all)); };
  window.resume = () => { Worker.prototype.postMessage = post; held.forEach((send) => send()); };
}"""
CHANGED_PIXELS = f"""async () => {{
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const [before, now] = [window.kept, {PIXELS_OF}('marks')];
  window.kept = now;
  return before && now.filter((alpha, at) => at % 4 === 3 && Math.abs(alpha - before[at]) > 128).length;
}}"""

MAP = "document.getElementById('map').toDataURL()"
# A resize makes the minimap ask for a new picture. This waits until it has drawn the old one and the new one.
REDRAW_MAP = """() => new Promise((done) => {
  const map = document.getElementById('map').getContext('2d');
  const { drawImage } = map;
  const seen = new Set();
  map.drawImage = (bitmap, ...rest) => {
    drawImage.call(map, bitmap, ...rest);
    if (seen.add(bitmap).size > 1) done();
  };
  map.canvas.style.width = map.canvas.style.width ? '' : 'calc(100% - 0.25px)';
  document.getElementById('zoom-reset').click();
})"""


def open_board(open_page: Open, room: str, **options: object) -> Page:
    page = enter(open_page, room, **options)
    page.evaluate("import('/liveboard/page/editing_tools.js').then(() => {})")
    page.keyboard.press("v")
    return page


def hold(page: Page, start: Point, end: Point) -> str:
    """Press and drag. Returns the pixels that this leads to."""
    before = picture(page)
    page.mouse.move(*start)
    page.mouse.down()
    page.mouse.move(*end, steps=3)
    page.wait_for_function(f"(before) => !({SHOWS})(before)", arg=before)
    return picture(page)


@contextmanager
def key_held(page: Page, key: str) -> Iterator[None]:
    page.keyboard.down(key)
    yield
    page.keyboard.up(key)


def judge(me: Page, you: Page, start: Point, end: Point) -> None:
    held = hold(me, start, end)
    you.wait_for_function(SHOWS, arg=held)
    assert [page.evaluate(OVERLAY_INK) for page in (me, you)] == [0, 0]
    me.mouse.up()
    settle(me, you)
    assert [picture(page) == held for page in (me, you)] == [True, True]


@pytest.mark.parametrize(("seed", "zoom"), [(1, "--"), (2, "++")])
def test_drop_changes_no_pixel_on_either_page(open_page: Open, seed: int, zoom: str) -> None:
    me, you = (open_board(open_page, f"gestures-{seed}", width=1000, height=700) for _ in range(2))
    for key in zoom:
        me.keyboard.press(key)
        you.keyboard.press(key)
    chance = random.Random(seed)

    def near(x: float, y: float) -> Point:
        return x + chance.randint(-20, 20), y + chance.randint(-20, 20)

    for tool, start, end in (("r", (340, 240), (460, 320)), ("d", (700, 220), (820, 340))):
        me.keyboard.press(tool)
        judge(me, you, start, end)
    me.keyboard.press("Enter")
    expect(me.locator("#words")).to_be_focused()
    me.keyboard.insert_text("Yes")
    me.keyboard.press("Escape")
    settle(me, you)
    me.keyboard.press("a")
    judge(me, you, (400, 280), (760, 280))
    judge(me, you, (580, 280), near(580, 400))  # a bend
    judge(me, you, (760, 280), near(760, 440))  # the diamond, with its label and the arrow
    me.mouse.click(370, 240)
    angle = chance.uniform(0.3, 1.2)

    def turned(x: float, y: float) -> Point:
        return 400 + x * math.cos(angle) - y * math.sin(angle), 280 + x * math.sin(angle) + y * math.cos(angle)

    judge(me, you, (400, 209), turned(0, -90))
    judge(me, you, turned(-67, -47), turned(*near(-110, -90)))
    me.keyboard.press("Control+a")
    with key_held(me, "Alt"):
        judge(me, you, (400, 280), near(360, 400))


def test_gesture_needs_no_worker_and_follows_the_view_until_escape(open_page: Open) -> None:
    me, you = (open_board(open_page, "gestures-held", width=1000, height=700) for _ in range(2))
    for tool, start, end in (("r", (340, 240), (460, 320)), ("a", (400, 280), (760, 280))):
        me.keyboard.press(tool)
        draw(me, start, end)
    settle(me, you)
    before = picture(you)
    me.keyboard.press("Escape")
    hold(me, (370, 240), (380, 300))
    me.evaluate(STALL_WORKER)
    me.mouse.move(420, 450, steps=3)
    me.evaluate(CHANGED_PIXELS)
    me.evaluate("resume()")
    held = picture(me)
    assert me.evaluate(CHANGED_PIXELS) == 0
    you.wait_for_function(SHOWS, arg=held)
    me.mouse.wheel(0, 60)
    you.wait_for_function(f"(held) => !({SHOWS})(held)", arg=held)
    me.keyboard.press("Escape")
    you.wait_for_function(SHOWS, arg=before)
    me.mouse.up()
    hold(me, (370, 180), (370, 400))
    you.wait_for_function(f"(before) => !({SHOWS})(before)", arg=before)
    me.context.new_cdp_session(me).send("Emulation.setScriptExecutionDisabled", {"value": True})
    you.wait_for_function(SHOWS, arg=before)


def test_fingers_bind_bend_and_write_on_a_phone(open_page: Open, tmp_path: Path) -> None:
    page = open_board(open_page, "gestures-touch", width=360, height=740, has_touch=True)
    session = page.context.new_cdp_session(page)

    def swipe(*points: Point) -> None:
        for kind, (x, y) in zip(["touchStart"] + ["touchMove"] * len(points), points, strict=False):
            session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [{"x": x, "y": y}]})
        session.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})

    page.keyboard.press("d")
    swipe((220, 250), (260, 290), (320, 350))
    expect(page.locator(BOARD)).to_have_attribute("data-tool", "select")
    page.keyboard.press("a")
    swipe((40, 300), (100, 300), (204, 300))
    swipe((129, 310), (129, 340), (129, 390))
    settle(page)
    arrow = marks(page, tmp_path)[1]["set"]
    assert ("end" in arrow, len(arrow["points"])) == (True, 6)
    # Both taps carry one time, so that a busy machine cannot pull them apart.
    now = time.time()
    for kind, touches in (("touchStart", [{"x": 60, "y": 440}]), ("touchEnd", [])) * 2:
        session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": touches, "timestamp": now})
    expect(page.locator("#words")).to_be_focused()


def test_exported_picture_leaves_out_a_colleagues_gesture(open_page: Open) -> None:
    me, you = (open_board(open_page, "gestures-export") for _ in range(2))

    def exported() -> bytes:
        with you.expect_download() as download:
            export(you, "save-png")
        return Path(download.value.path()).read_bytes()

    me.keyboard.press("r")
    draw(me, (340, 240), (460, 320))
    settle(me, you)
    picture(you)
    before = exported()
    held = hold(me, (370, 240), (600, 400))
    you.wait_for_function(SHOWS, arg=held)
    assert exported() == before
    you.wait_for_function(SHOWS, arg=held)


def test_minimap_keeps_nothing_of_a_cancelled_gesture(open_page: Open) -> None:
    page = open_board(open_page, "gestures-map")
    has_ink = OVERLAY_INK.replace("'above'", "'map'")
    page.keyboard.press("r")
    draw(page, (340, 240), (460, 320))
    page.wait_for_function(has_ink)
    before = page.evaluate(MAP)
    hold(page, (370, 240), (900, 600))
    page.evaluate(REDRAW_MAP)
    page.keyboard.press("Escape")
    page.mouse.up()
    picture(page)
    assert page.evaluate(MAP) == before


def test_presentation_follows_a_frame_that_a_colleague_moves(open_page: Open) -> None:
    me, you = (open_board(open_page, "gestures-present") for _ in range(2))
    me.keyboard.press("r")
    draw(me, (340, 240), (660, 420))
    me.locator("[popovertarget=arrange]").click()
    me.locator("[data-command=frame]").click()
    expect(me.locator("#say")).to_contain_text("now a frame")
    me.keyboard.press("Escape")
    settle(me, you)
    choose(you, "present")
    expect(you.locator(BOARD)).to_have_attribute("data-present", "")
    draw(me, (370, 240), (1100, 700))
    settle(me, you)
    picture(you)
    assert you.evaluate(OVERLAY_INK.replace("'above'", "'marks'")) > 0
