"""Takes the pictures that the README and the manual show, each after its page's proof.

    python -m tests.browser.pictures            all of them, into docs/pictures
    python -m tests.browser.pictures overview   one of them
    python -m tests.browser.pictures preview    the picture of shared links, into web/assets

They are WebP, which Chromium encodes by itself. The preview is a JPEG, because some networks refuse WebP.
"""

import base64
import re
import sys
import tempfile
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
from playwright.sync_api import Browser, Page, expect, sync_playwright

from host.testing import ADMIN_HEADERS, host_process
from tests.admin import sign_in_browser
from tests.browser.conftest import ARGUMENTS, find_chromium
from tests.browser.frontrow_kit import with_camera
from tests.browser.liveboard import draw
from tests.browser.tour import OFFICE, STOPS, Stop, prove, ready, sign_in, stampede

FOLDER = Path(__file__).parents[2] / "docs" / "pictures"
PICTURES = ("overview", "frontrow", "frontrow-theatre", "raft-lab", "liveboard-room", "gateway", "gateway-spend")
"""The stops of the tour that have a picture."""
OFFICE_PICTURES = ("frontrow-plan", "frontrow-desk", "frontrow-scanner")
"""These show one performance, so they are taken together."""
PREVIEW = Path(__file__).parents[2] / "web" / "assets" / "preview.jpg"
QUALITY = 80
SETTLE_MS = 600
PATIENCE_MS = 60_000
CALM = ("plugins.raft.election_timeout=0.6",)
"""A machine that is busy must not unseat the leader of the picture."""


def main() -> None:
    """Take the pictures that are asked for."""
    names = sys.argv[1:] or (*PICTURES, *OFFICE_PICTURES, "preview")
    FOLDER.mkdir(exist_ok=True)
    with (
        tempfile.TemporaryDirectory() as folder,
        host_process(data_dir=Path(folder), sets=(*CALM, "overview.prove_at_start=true")) as host,
        sync_playwright() as playwright,
    ):
        expect.set_options(timeout=PATIENCE_MS)
        browser = playwright.chromium.launch(executable_path=find_chromium(), args=ARGUMENTS)
        for stop in STOPS:
            if stop.name in names:
                take(browser, host.url, stop)
        if "preview" in names:
            take_preview(browser, host.url)
        if set(OFFICE_PICTURES) & set(names):
            take_office(browser, host.url, Path(folder))
        browser.close()
    files = sorted(FOLDER.glob("*.webp"))
    print(f"{len(files)} pictures, {sum(file.stat().st_size for file in files) / 1e6:.1f} MB")


def take(browser: Browser, url: str, stop: Stop) -> None:
    """Take the picture of one stop."""
    context = browser.new_context(base_url=url, viewport={"width": 1280, "height": 800}, color_scheme="light")
    sign_in_browser(context, url)
    page = context.new_page()
    page.goto(stop.at(url))
    ready(page)
    SCENES.get(stop.name, stop.use)(page)
    save(page, stop.name)
    context.close()


def save(page: Page, name: str) -> None:
    show(page, name)
    page.wait_for_timeout(SETTLE_MS)
    shot = page.context.new_cdp_session(page).send("Page.captureScreenshot", {"format": "webp", "quality": QUALITY})
    (FOLDER / f"{name}.webp").write_bytes(base64.b64decode(shot["data"]))


def take_office(browser: Browser, url: str, folder: Path) -> None:
    """Draw a hall, sell its seats at the desk, and scan a ticket with a phone."""
    with browser.new_context(base_url=url, viewport={"width": 1280, "height": 800}) as context:
        sign_in_browser(context, url)
        page = context.new_page()
        page.goto(OFFICE)
        sign_in(page)
        page.goto(f"{OFFICE}/plans/new")
        page.get_by_label("Name of the seat plan").fill("Studio")
        page.get_by_role("button", name="Draw rows").click()
        page.get_by_label("Rows", exact=True).fill("9")
        page.get_by_label("Curve, m").first.fill("1")
        draw(page, (275, 360), (640, 360))
        expect(page.locator("#plan-selected")).to_contain_text("in 9 rows")
        save(page, "frontrow-plan")
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_text("Saved.")).to_be_visible()

        event = publish(page, "Studio")
        code = buy_online(url, event)
        page.get_by_role("link", name="Sell").click()
        for seat in (14, 15):
            page.locator("label.seat").nth(seat).click()
        expect(page.locator("#sell-total")).to_have_text("48.00 EUR")
        save(page, "frontrow-desk")
        session = context.storage_state()

    with with_camera(browser, code, folder) as phone:
        page = phone.new_page(base_url=url, viewport={"width": 390, "height": 740}, storage_state=session)
        page.goto("/frontrow/door")
        page.get_by_role("button", name="Start scanning").click()
        expect(page.locator("#verdict")).to_contain_text("Let in")
        save(page, "frontrow-scanner")


def publish(page: Page, hall: str) -> int:
    """Put a performance on sale, and return its id. It starts soon, because the scanner warns of a later one."""
    page.goto(f"{OFFICE}/performances/new")
    page.get_by_label("Name").fill("Twelfth Night")
    page.get_by_label("Seat plan").select_option(page.locator("#venue option", has_text=hall).get_attribute("value"))
    page.get_by_label("Start").fill(f"{datetime.now(UTC) + timedelta(hours=11):%Y-%m-%dT%H}:00")
    page.get_by_label("Time zone").fill("UTC")
    page.get_by_role("button", name="Create a draft").click()
    page.get_by_role("link", name="Prices").click()
    page.get_by_label("Price of Standard").fill("24")
    page.get_by_role("button", name="Save").click()
    page.get_by_role("link", name="Details").click()
    page.get_by_label("Included tax").fill("7")
    page.get_by_role("button", name="Publish and start the sale").click()
    expect(page.get_by_text("On sale", exact=True)).to_be_visible()
    return int(re.findall(r"/performances/(\d+)", page.url)[0])


def buy_online(url: str, event: int) -> str:
    """Buy four seats, and return the code of one ticket."""
    with httpx.Client(base_url=f"{url}/api/frontrow", headers=ADMIN_HEADERS, timeout=60) as client:
        seats = [seat["id"] for seat in client.get(f"/events/{event}/seats").json()["seats"][6:10]]
        token = client.post("/holds", json={"event_id": event, "seats": seats}).json()["token"]
        order = client.post("/orders", json={"token": token, "name": "Maria Okafor"}).json()["id"]
        client.post(f"/orders/{order}/payment", json={"card": "ok"}).raise_for_status()
        return str(client.get(f"/orders/{order}/tickets").json()["tickets"][0]["code"])


def take_preview(browser: Browser, url: str) -> None:
    """Take the top of the overview in 1200 by 630 pixels, the size that link previews ask for."""
    size = {"width": 1400, "height": 735}
    with browser.new_context(viewport=size, device_scale_factor=6 / 7, reduced_motion="reduce") as context:
        page = context.new_page()
        page.goto(url)
        ready(page)
        expect(page.locator("proof-card[data-verdict=holds]")).to_have_count(4)
        page.wait_for_timeout(SETTLE_MS)
        page.screenshot(path=PREVIEW, quality=QUALITY)


def show(page: Page, name: str) -> None:
    """Scroll to what the picture is of."""
    page.mouse.move(0, 0)
    anchor = ANCHORS.get(name)
    if anchor is None:
        page.evaluate("scrollTo(0, 0)")
    else:
        page.locator(anchor).evaluate("each => scrollTo(0, each.getBoundingClientRect().top + scrollY - 16)")


def see_the_replay_out(page: Page) -> None:
    stampede(page)
    expect(page.get_by_label("Moment of the run")).to_have_value("1000")


def kill_the_primary(page: Page) -> None:
    expect(page.locator("#phase")).to_have_text("Live. Each dot is a request.")
    page.get_by_role("button", name="Kill the primary under load").click()
    expect(page.locator("gateway-proof verdict-mark")).to_have_text("Passed")
    # Something to be seen on its way.
    page.locator(".break").scroll_into_view_if_needed()
    page.get_by_role("button", name="Send a steady stream").click()
    expect(page.locator("steady-stream [data-count=answered]")).not_to_have_text("0")


def kill_the_leader(page: Page) -> None:
    expect(page.locator("#phase")).to_have_text("Live.")
    expect(page.locator(".ring-node[data-state=up]")).to_have_count(5)
    prove(page.locator("#proof"))
    page.get_by_role("button", name="Heal all").click()
    expect(page.locator(".ring-node[data-state=up]")).to_have_count(5)
    expect(page.locator("#f-leader .live-value")).to_have_text(re.compile(r"^n\d$"))


def draw_together(page: Page) -> None:
    """Four systems in one house, drawn by one while another points at it."""
    board = page.locator(".board")
    expect(board).to_have_attribute("data-state", "live")
    boxes = {
        "FrontRow": (330, 240, "4"),
        "Raft": (590, 240, "8"),
        "Liveboard": (330, 430, "6"),
        "Gateway": (590, 430, "7"),
    }
    for name, (x, y, colour) in boxes.items():
        page.keyboard.press("r")
        page.keyboard.press(colour)
        draw(page, (x, y), (x + 200, y + 130))
        page.keyboard.press("Escape")
        page.keyboard.press("t")
        page.mouse.click(x + 50, y + 55)
        page.keyboard.type(name)
        page.keyboard.press("Escape")
        page.keyboard.press("Escape")
    page.keyboard.press("p")
    page.keyboard.press("1")
    draw(
        page, (290, 200), (560, 185), (835, 205), (850, 400), (840, 590), (560, 605), (285, 590), (275, 380), (290, 200)
    )
    page.keyboard.press("a")
    draw(page, (950, 480), (870, 420))
    page.keyboard.press("Escape")
    page.keyboard.press("n")
    page.mouse.click(960, 490)
    page.keyboard.type("one process,\nfour nurseries")
    page.keyboard.press("Escape")
    page.keyboard.press("Escape")
    page.keyboard.press("v")
    expect(page.locator("[data-light=local]").first).to_have_text("0")
    browser = page.context.browser
    assert browser is not None
    guest = browser.new_context(viewport={"width": 1280, "height": 800}).new_page()
    guest.goto(page.url)
    expect(guest.locator(".board")).to_have_attribute("data-state", "live")
    for x in range(600, 700, 10):
        guest.mouse.move(x, 380)
    expect(page.locator(".person")).to_have_count(2)
    page.click("#joining-skip")


SCENES: dict[str, Callable[[Page], None]] = {
    "gateway": kill_the_primary,
    "raft-lab": kill_the_leader,
    "liveboard-room": draw_together,
    "frontrow": see_the_replay_out,
}
"""What is done for the picture where that is more than the tour does."""

ANCHORS = {"frontrow": ".stage", "gateway": "gateway-proof"}
"""What a picture begins with, where that is not the top of the page."""

if __name__ == "__main__":
    main()
