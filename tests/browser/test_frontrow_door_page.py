"""The door on a phone: a ticket before its camera lets one person in, with a network and without."""

import base64
import re
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path
from random import Random

import httpx
import pytest
import segno
import zxingcpp
from PIL import Image, ImageChops, ImageFilter, ImageOps
from playwright.sync_api import Browser, BrowserContext, Page, Route, expect

from host.testing import ADMIN_HEADERS
from plugins.frontrow.door.pictures import code_in
from plugins.frontrow.tickets.qr import runs
from tests.browser.conftest import KEEPING, TIMEOUT_MS, Open
from tests.browser.frontrow_kit import FRAME, with_camera
from tests.browser.liveboard import wait_until
from tests.browser.tour import ACCOUNT

pytestmark = pytest.mark.browser

TOKEN = re.compile(r'name="form_token" value="([^"]+)"')


def buy(url: str, count: int) -> tuple[int, list[dict[str, str]]]:
    """An event of its own, and the tickets of an order there."""
    with httpx.Client(base_url=f"{url}/api/frontrow", headers=ADMIN_HEADERS, timeout=30) as client:
        event = client.post("/events", json={"name": "A night at the door", "sample": "theatre", "tax_rate": 0}).json()[
            "id"
        ]
        seats = [seat["id"] for seat in client.get(f"/events/{event}/seats").json()["seats"][:count]]
        token = client.post("/holds", json={"event_id": event, "seats": seats}).json()["token"]
        order = client.post("/orders", json={"token": token, "name": "Zoë Ångström"}).json()["id"]
        client.post(f"/orders/{order}/payment", json={"card": "ok"}).raise_for_status()
        return event, client.get(f"/orders/{order}/tickets").json()["tickets"]


def sign_in(context: BrowserContext, url: str) -> None:
    """Make the first account of the office where there is none, and use it."""
    for path in ("first-account", "sign-in"):
        page = context.request.get(f"{url}/frontrow/office/{path}").text()
        form = {"form_token": TOKEN.search(page)[1], **ACCOUNT}  # type: ignore[index]
        context.request.post(f"{url}/frontrow/office/{path}", form=form, headers=dict(ADMIN_HEADERS))


READS_ITSELF = """
globalThis.BarcodeDetector = class {
  static getSupportedFormats = async () => ["qr_code"];
  async detect(video) {
    const canvas = document.createElement("canvas");
    [canvas.width, canvas.height] = [video.videoWidth ?? video.width, video.videoHeight ?? video.height];
    canvas.getContext("2d").drawImage(video, 0, 0);
    const code = await readPicture(canvas.toDataURL("image/jpeg"));
    return code ? [{ rawValue: code }] : [];
  }
};
"""
"""What browsers on phones have, and Chromium on Linux has not."""


@pytest.fixture(params=["by the browser", "by the page"])
def phone(
    browser: Browser, host_url: str, tmp_path: Path, request: pytest.FixtureRequest
) -> Iterator[tuple[Page, list[dict[str, str]]]]:
    """A phone at the door of an event, with the first of two tickets before its camera."""
    event, tickets = buy(host_url, 2)
    chromium = with_camera(browser, tickets[0]["code"], tmp_path)
    context = chromium.new_context(base_url=host_url, viewport={"width": 360, "height": 740}, has_touch=True)
    context.set_default_timeout(TIMEOUT_MS)
    sign_in(context, host_url)
    page = context.new_page()
    if request.param == "by the browser":
        page.expose_function("readPicture", lambda url: code_in(base64.b64decode(url.partition(",")[2])))
        page.add_init_script(READS_ITSELF)
    page.goto("/frontrow/door")
    page.get_by_label("Performance").select_option(str(event))
    page.get_by_role("button", name="Start scanning").click()
    yield page, tickets
    chromium.close()


def test_camera_lets_a_ticket_in_once_and_the_phone_goes_on_without_a_network(
    phone: tuple[Page, list[dict[str, str]]],
) -> None:
    page, tickets = phone
    verdict, state = page.locator("#verdict"), page.locator("#state")
    expect(verdict).to_contain_text("Let in")
    expect(verdict).to_contain_text("Zoë Ångström")
    expect(state).to_contain_text("1 of 2 are in. Connected.")
    wait_until(page, "caches.match('/frontrow/door').then(Boolean)")

    page.context.set_offline(True)
    page.reload()
    expect(state).to_contain_text("No network: this phone goes on by itself.")
    expect(verdict).to_contain_text("Already used")
    for words in ("Let in", "Already used"):
        page.get_by_label("Name or seat").fill(tickets[1]["label"])
        page.locator("#found button").first.click()
        expect(verdict).to_contain_text(words)
        expect(verdict).to_contain_text(tickets[1]["label"])

    page.context.set_offline(False)
    expect(state).to_have_text("2 of 2 are in. Connected.")


def let_in(page: Page, words: str, expected: str) -> None:
    page.get_by_label("Name or seat").fill(words)
    expect(page.locator("#found li")).to_have_count(1)
    page.locator("#found button").click()
    expect(page.locator("#verdict")).to_contain_text(expected)


def test_two_phones_go_on_while_one_is_offline_and_the_office_sees_the_double(browser: Browser, host_url: str) -> None:
    event, tickets = buy(host_url, 3)
    with browser.new_context(base_url=host_url) as one, browser.new_context(base_url=host_url) as other:
        front, side = one.new_page(), other.new_page()
        for page, name in ((front, "Front"), (side, "Side")):
            sign_in(page.context, host_url)
            page.goto("/frontrow/door")
            page.get_by_label("Performance").select_option(str(event))
            page.get_by_label("Name of this door").fill(name)
            page.get_by_role("button", name="Start scanning").click()
            expect(page.locator("#state")).to_have_text("0 of 3 are in. Connected.")
        one.set_offline(True)
        let_in(side, tickets[0]["number"], "Let in")
        let_in(front, f"angstrom {tickets[0]['label']}", "Let in")
        other.set_offline(True)
        let_in(side, tickets[1]["code"], "Send the guest to “Front”")
        one.set_offline(False)
        other.set_offline(False)
        expect(front.locator("#state")).to_have_text("1 of 3 are in. Connected.")

        office = other.new_page()
        office.goto(f"/frontrow/office/performances/{event}/guests")
        expect(office.get_by_text("The ticket admitted a second person.")).to_be_visible()
        office.get_by_role("button", name="Undo check-in").click()
        expect(front.locator("#state")).to_have_text("0 of 3 are in. Connected.")

        # The keeper asks the host, although its own list still has the ticket.
        front.route("**/tickets", lambda route: route.abort())
        httpx.post(
            f"{host_url}/api/frontrow/orders/{tickets[0]['booking_id']}/refund", json={}, headers=ADMIN_HEADERS
        ).raise_for_status()
        let_in(front, tickets[2]["number"], "This ticket was given back")


CLOCK_JUMPS_IN_FIRST_LOAD = """{
  const [now, request] = [Date.now, fetch];
  globalThis.fetch = (url, ...more) => {
    if (String(url.url ?? url).endsWith("/tickets")) Date.now = () => now() + %d;
    return request(url, ...more);
  };
}"""


@pytest.mark.parametrize("jump_ms", [3_600_000, -3_600_000], ids=["it sleeps", "its clock is set back"])
def test_list_stays_current_when_the_phones_time_jumps(open_page: Open, host_url: str, jump_ms: int) -> None:
    event, _ = buy(host_url, 1)
    page = open_page("/frontrow/office/sign-in", allowed=("device not found",)).page
    sign_in(page.context, host_url)
    if jump_ms > 0:
        page.add_init_script(CLOCK_JUMPS_IN_FIRST_LOAD % jump_ms)
    page.goto("/frontrow/door")
    page.get_by_label("Performance").select_option(str(event))
    page.get_by_role("button", name="Start scanning").click()
    expect(page.locator("#state")).to_have_text("0 of 1 are in. Connected.")
    if jump_ms < 0:
        page.evaluate("(jump_ms) => { const now = Date.now; Date.now = () => now() + jump_ms; }", jump_ms)

    with httpx.Client(base_url=f"{host_url}/api/frontrow", headers=ADMIN_HEADERS, timeout=30) as client:
        seat = client.get(f"/events/{event}/seats").json()["seats"][1]["id"]
        token = client.post("/holds", json={"event_id": event, "seats": [seat]}).json()["token"]
        order = client.post("/orders", json={"token": token}).json()["id"]
        client.post(f"/orders/{order}/payment", json={"card": "ok"}).raise_for_status()
    expect(page.locator("#state")).to_have_text("0 of 2 are in. Connected.")


def test_phone_without_a_network_refuses_an_ended_code_and_an_unpaid_guest(open_page: Open, host_url: str) -> None:
    event, (refunded, moved) = buy(host_url, 2)
    page = open_page("/frontrow/office/sign-in", allowed=("device not found", "ERR_")).page
    sign_in(page.context, host_url)
    office = f"{host_url}/frontrow/office"
    seats = httpx.get(f"{host_url}/api/frontrow/events/{event}/seats").json()["seats"]
    with httpx.Client(cookies={each["name"]: each["value"] for each in page.context.cookies()}, timeout=30) as clerk:
        desk = f"{office}/performances/{event}/sell"
        token = {"form_token": TOKEN.findall(clerk.get(desk).text)[0]}
        places = f"{office}/orders/{moved['booking_id']}/places"
        reservation = {"method": "reserved", "language": "en", "name": "Uwe Spät", "until": "2099-01-01T12:00"}
        for url, form in (
            (places, {"seat": refunded["place_id"]}),
            (places, {"exchange": "yes", f"new-{moved['place_id']}": refunded["label"]}),
            (desk, reservation | {"seat": seats[5]["id"]}),
        ):
            assert clerk.post(url, data=token | form).status_code == 303
    page.goto("/frontrow/door")
    page.get_by_label("Performance").select_option(str(event))
    page.get_by_role("button", name="Start scanning").click()
    expect(page.locator("#state")).to_have_text("0 of 1 are in. Connected.")

    page.context.set_offline(True)
    page.get_by_label("Name or seat").fill(refunded["code"])
    expect(page.locator("#found")).to_have_text("Not in this phone’s list. Ask the box office.")
    page.get_by_label("Name or seat").fill("spat")
    expect(page.locator("#found")).to_contain_text("unpaid")
    let_in(page, "spat", "Reserved, but unpaid.")
    page.get_by_label("Name or seat").fill("angstrom")
    expect(page.locator("#found")).to_contain_text("Rehearsal")
    let_in(page, "angstrom", "Let inRehearsal: no real ticket")


def test_group_gets_in_by_its_name_in_parts_and_without_a_network(open_page: Open, host_url: str) -> None:
    event, _ = buy(host_url, 1)
    page = open_page("/frontrow/office/sign-in", allowed=("device not found", "ERR_")).page
    sign_in(page.context, host_url)
    seats = [seat["id"] for seat in httpx.get(f"{host_url}/api/frontrow/events/{event}/seats").json()["seats"][1:31]]
    desk = f"{host_url}/frontrow/office/performances/{event}/sell"
    with httpx.Client(cookies={each["name"]: each["value"] for each in page.context.cookies()}, timeout=30) as clerk:
        form = {"form_token": TOKEN.findall(clerk.get(desk).text)[0], "method": "free", "language": "en"}
        order = clerk.post(desk, data=form | {"seat": seats, "name": "Hill School"}).headers["location"]
        ticket = {"form_token": form["form_token"], "ticket": f"{seats[0]}-0"}
        page.goto("/frontrow/door")
        page.get_by_label("Performance").select_option(str(event))
        page.get_by_role("button", name="Start scanning").click()
        page.get_by_label("Name or seat").fill("hill")
        page.get_by_role("button", name="Show more tickets").click()
        expect(page.get_by_role("button", name="Let in")).to_have_count(30)

        def check_in_elsewhere_first(route: Route) -> None:
            assert clerk.post(f"{host_url}{order.partition('?')[0]}/check-in", data=ticket).status_code == 303
            route.continue_()

        page.get_by_label("Guests").fill("4")
        other = ticket | {"ticket": f"{seats[-1]}-0"}
        assert clerk.post(f"{host_url}{order.partition('?')[0]}/check-in", data=other).status_code == 303
        expect(page.locator(".door-group")).to_contain_text("1 of 30 are in.")
        expect(page.get_by_label("Guests")).to_be_focused()
        page.route("**/admissions", check_in_elsewhere_first, times=1)
        page.get_by_role("button", name="Let this many in").click()
        expect(page.locator("#verdict")).to_contain_text("Let in: 4")
    expect(page.locator(".door-group")).to_contain_text("6 of 30 are in.")

    page.context.set_offline(True)
    page.get_by_role("button", name="Let all 24 in").click()
    expect(page.locator("#verdict")).to_contain_text("Let in: 24")
    page.context.set_offline(False)
    expect(page.locator("#state")).to_have_text("30 of 31 are in. Connected.")
    page.goto(f"/frontrow/office/performances/{event}/guests")
    expect(page.get_by_text("30 of 31 guests are inside.")).to_be_visible()


READ = """async (picture) => {
  const { readTicket } = await import("/frontrow/door/qr-decode.js");
  return readTicket(Uint8Array.from(atob(picture), (each) => each.charCodeAt(0)), 640);
}"""


def read_in(page: Page, picture: Image.Image) -> dict[str, object]:
    return page.evaluate(READ, base64.b64encode(picture.tobytes()).decode())


def photograph(code: str, random: Random, *, is_inverted: bool) -> Image.Image:
    """A ticket held by hand: turned, tilted, blurred, half in shadow, noisy, and with a stain on its data."""
    size, dark = runs(code)
    ticket = Image.new("L", (size, size), 230)
    for x, y, length in dark:
        ticket.paste(40, (x, y, x + length, y + 1))
    ticket.paste(230, (20, 20, 24, 23))
    if is_inverted:
        ticket = ImageOps.invert(ticket)
    side = size * random.randint(5, 8)
    picture = Image.new("L", FRAME, 150)
    picture.paste(
        ticket.resize((side, side), Image.Resampling.NEAREST), ((FRAME[0] - side) // 2, (FRAME[1] - side) // 2)
    )
    picture = picture.rotate(random.uniform(0, 360), Image.Resampling.BILINEAR, fillcolor=150)
    g, h = random.uniform(-4e-4, 4e-4), random.uniform(-4e-4, 4e-4)
    depth = 1 + g * FRAME[0] / 2 + h * FRAME[1] / 2
    picture = picture.transform(
        FRAME, Image.Transform.PERSPECTIVE, (depth, 0, 0, 0, depth, 0, g, h), Image.Resampling.BILINEAR
    )
    shadow = Image.linear_gradient("L").resize(FRAME).point(lambda value: 110 + value // 2)
    noise = Image.frombytes("L", FRAME, random.randbytes(FRAME[0] * FRAME[1]))
    return Image.blend(ImageChops.multiply(picture.filter(ImageFilter.GaussianBlur(1.2)), shadow), noise, 0.08)


@pytest.mark.parametrize("is_inverted", [False, True])
def test_page_reads_tickets_that_are_held_badly(open_page: Open, is_inverted: bool) -> None:
    page, random = open_page("/frontrow/door").page, Random(1)
    for _ in range(12):
        code = base64.urlsafe_b64encode(random.randbytes(36)).decode()
        assert read_in(page, photograph(code, random, is_inverted=is_inverted))["code"] == code
    noise = Image.frombytes("L", FRAME, random.randbytes(FRAME[0] * FRAME[1]))
    assert read_in(page, noise) == {"code": "", "seesCode": False}


def drawn(code: segno.QRCode) -> Image.Image:
    picture = Image.new("L", FRAME, 255)
    code.save(file := BytesIO(), kind="png", scale=7)
    picture.paste(Image.open(file), (100, 20))
    return picture


def test_page_reads_a_code_as_pretix_prints_it(open_page: Open) -> None:
    code = "k7" * 16
    assert read_in(open_page("/frontrow/door").page, drawn(segno.make(code, error="H")))["code"] == code


def test_page_sees_the_codes_that_it_cannot_read_and_never_reads_a_part_of_one(open_page: Open) -> None:
    page = open_page("/frontrow/door").page
    of_other_sizes = [segno.make_qr(text) for text in ("123456789012", "k7" * 16, "a long signature " * 9)]
    in_two_segments = segno.make_qr(["https://tickets.example.org/check/", "1234567890" * 2], version=4, error="M")
    for code in (*of_other_sizes, in_two_segments):
        for picture in (drawn(code), ImageOps.invert(drawn(code))):
            assert read_in(page, picture) == {"code": "", "seesCode": True}


def read_dark_code(url: str) -> str:
    """A browser's reader that knows no inverted codes."""
    picture = Image.open(BytesIO(base64.b64decode(url.partition(",")[2])))
    found = zxingcpp.read_barcode(picture, try_invert=False)
    return found.text if found else ""


def door_of(chromium: Browser, url: str, event: int, script: str = "") -> Page:
    """The door's start page on a phone whose pictures never reach the host."""
    context = chromium.new_context(base_url=url, viewport={"width": 360, "height": 740}, service_workers="block")
    context.set_default_timeout(TIMEOUT_MS)
    sign_in(context, url)
    page = context.new_page()
    page.route("**/api/codes", lambda route: route.abort())
    page.expose_function("readPicture", read_dark_code)
    page.add_init_script(script)
    page.goto("/frontrow/door")
    page.get_by_label("Performance").select_option(str(event))
    return page


@pytest.mark.parametrize("reader", [READS_ITSELF, ""], ids=["by the browser", "by the page"])
def test_camera_reads_an_inverted_ticket(browser: Browser, host_url: str, tmp_path: Path, reader: str) -> None:
    event, tickets = buy(host_url, 1)
    with with_camera(browser, tickets[0]["code"], tmp_path, is_inverted=True) as chromium:
        page = door_of(chromium, host_url, event, reader)
        page.get_by_role("button", name="Start scanning").click()
        expect(page.locator("#verdict")).to_contain_text("Let in")


def test_door_says_when_it_needs_the_network_or_the_name(browser: Browser, host_url: str, tmp_path: Path) -> None:
    event, _ = buy(host_url, 1)
    with with_camera(browser, "an old code of another size", tmp_path) as chromium:
        page = door_of(chromium, host_url, event)
        verdict = page.locator("#verdict")
        page.get_by_role("button", name="Start scanning").click()
        expect(verdict).to_contain_text("Hold it flat and still, or search")
        page.route("**/frontrow/door/api/**", lambda route: route.abort())
        page.reload()
        expect(verdict).to_contain_text("needs a network for this code. Search for the guest’s name")
        let_in(page, "Zoë", "Let in")


def test_phone_without_space_for_the_page_says_that_it_must_stay_open(open_page: Open, host_url: str) -> None:
    event, _ = buy(host_url, 1)
    page = open_page("/frontrow/office/sign-in", allowed=("device not found",), **KEEPING).page
    sign_in(page.context, host_url)
    page.context.new_cdp_session(page).send("Storage.overrideQuotaForOrigin", {"origin": host_url, "quotaSize": 1})

    page.goto("/frontrow/door")
    page.get_by_label("Performance").select_option(str(event))
    page.get_by_role("button", name="Start scanning").click()

    expect(page.locator("#keeper")).to_contain_text("only while this page stays open")


def test_a_fault_of_the_page_is_not_called_a_lost_network(open_page: Open, host_url: str) -> None:
    event, _ = buy(host_url, 1)
    page = open_page("/frontrow/office/sign-in", allowed=("device not found", "a fault of the page")).page
    sign_in(page.context, host_url)
    page.goto("/frontrow/door")
    page.evaluate("""async () => {
      const { TicketList } = await import("/frontrow/door/ticket-list.js");
      TicketList.prototype.hear = () => { throw new TypeError("a fault of the page"); };
    }""")

    page.get_by_label("Performance").select_option(str(event))
    page.get_by_role("button", name="Start scanning").click()

    expect(page.get_by_text("This page has failed.")).to_be_visible()
