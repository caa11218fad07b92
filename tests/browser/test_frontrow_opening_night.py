"""One performance from end to end, in browsers: an organiser, a buyer on a phone, and a phone at the door.

The host and the mail server are real. Stripe is the mock of `stripe_mock.py`, and no money moves.
"""

import io
import re
from collections.abc import Iterator
from email.message import EmailMessage
from pathlib import Path

import httpx
import pytest
from PIL import Image
from playwright.sync_api import Browser, Page, Route, expect

from host.testing import host_process
from plugins.frontrow.door.pictures import code_in
from tests.browser.conftest import TIMEOUT_MS, Open
from tests.browser.frontrow_kit import draw_rows, press, with_camera
from tests.browser.frontrow_kit import stripe as stripe
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.mail_server import MailServer, serve_mail
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock

pytestmark = [pytest.mark.browser, pytest.mark.timeout(400)]

PUBLIC_URL = "https://tickets.example.org"
PHONE = {"viewport": {"width": 360, "height": 740}, "has_touch": True, "reduced_motion": "reduce"}
POLL_MS = 100


@pytest.fixture
def mails(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[MailServer]:
    yield from serve_mail(monkeypatch, tmp_path)


@pytest.fixture
def host_url(stripe, mails, postgres_url, redis_server_url, tmp_path, monkeypatch) -> Iterator[str]:
    secrets = {"stripe_key": KEY, "stripe_webhook_secret": WEBHOOK_SECRET, "mail_password": "office"}
    for name, secret in secrets.items():
        monkeypatch.setenv(name.upper(), secret)
    settings = {name: {"env": name.upper()} for name in secrets} | {
        "samples": False,
        "stripe_url": stripe.address,
        "public_url": PUBLIC_URL,
        "mail_server": mails.address,
        "mail_username": "box",
        "mail_from": "tickets@example.org",
    }
    with host_process(
        {"frontrow": settings}, postgres_url=postgres_url, redis_url=redis_server_url, data_dir=tmp_path
    ) as host:
        yield host.url


def publish(page: Page) -> str:
    """Draw a hall, publish a performance in it and create a voucher. Returns the performance's page in the office."""
    sign_in(page)
    page.goto(f"{OFFICE}/plans/new")
    page.get_by_label("Name of the seat plan").fill("Kleines Haus")
    draw_rows(page, rows=3)
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    page.goto(f"{OFFICE}/performances/new")
    page.get_by_label("Name").fill("Die Möwe")
    page.get_by_label("Start").fill("2091-01-15T20:00")
    page.get_by_label("Time zone").fill("Europe/Vienna")
    press(page, "Create a draft")
    page.get_by_label("Name of the series").fill("Tschechow")
    performance = page.url
    page.get_by_label("Text").fill("Eine Komödie in <vier> Akten.")
    Image.radial_gradient("L").save(poster := io.BytesIO(), "png")
    page.get_by_label("Picture").set_input_files(
        {"name": "a.png", "mimeType": "image/png", "buffer": poster.getvalue()}
    )
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    page.get_by_role("link", name="Prices").click()
    page.get_by_label("Price of Standard").fill("25")
    page.get_by_label("Tax of Standard").fill("13")
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    page.get_by_role("link", name="Details").click()
    press(page, "Publish and start the sale")
    expect(page.get_by_text("On sale", exact=True)).to_be_visible()
    page.get_by_role("link", name="Vouchers").click()
    page.get_by_label("Discount").fill("20")
    page.get_by_label("Valid for").select_option(label="Series: Tschechow")
    page.get_by_label("Voucher code").fill("Freunde")
    press(page, "Create vouchers")
    expect(page.get_by_role("cell", name="FREUNDE")).to_be_visible()
    return performance


def buy(page: Page, stripe: StripeMock, host_url: str) -> None:
    """Go from the programme to two tickets, in German."""

    def pay_at_stripe(route: Route) -> None:
        stripe.pay(session := route.request.url.rpartition("/")[2])
        back = stripe.sessions[session]["form"]["success_url"].replace(PUBLIC_URL, host_url)
        route.fulfill(status=303, headers={"location": back})

    page.route(f"{stripe.address}/c/pay/*", pay_at_stripe)
    page.goto("/frontrow/programme")
    page.get_by_role("link", name="Deutsch").tap()
    page.get_by_role("link", name="Die Möwe").tap()
    expect(page.locator(".about")).to_have_text("Eine Komödie in <vier> Akten.")
    expect(page.locator(".about img")).to_be_visible()
    event_page = page.url
    page.locator("#best button").tap()
    page.locator("[name=name]").fill("Zoë Ångström")
    page.locator("[name=email]").fill("zoe@example.org")
    for part in page.locator("#pay summary").all():
        part.tap()
    page.locator("[name=holder]").last.fill("Антон Чехов")
    page.get_by_label("Anschrift").fill("Ring 1\n1010 Wien")
    for code, answer in (("falsch", "gilt nicht"), ("freunde", "angerechnet")):
        page.get_by_label("Gutscheincode").fill(code)
        press(page, "Einlösen")
        expect(page.locator("#voucher-says")).to_contain_text(answer)
    press(page, "40,00")
    expect(page.locator(".ticket")).to_contain_text(["Zoë Ångström", "Антон Чехов"])
    page.goto(event_page)
    expect(page.get_by_role("link", name="Tickets anzeigen")).to_be_visible()


def mail_with(subject: str, mails: MailServer, page: Page) -> EmailMessage:
    for _ in range(3 * TIMEOUT_MS // POLL_MS):
        for mail in mails.taken:
            if mail["subject"] == subject:
                return mail
        page.wait_for_timeout(POLL_MS)
    raise AssertionError(f"no e-mail {subject!r} arrived")


def deliver_webhooks(stripe: StripeMock, host_url: str) -> None:
    """Send every event so far, newest first."""
    for event in stripe.events[::-1]:
        body, headers = stripe.signed(event)
        headers["content-type"] = "application/json; charset=utf-8"
        httpx.post(
            f"{host_url}/api/frontrow/payments/stripe", content=body, headers=headers, timeout=60
        ).raise_for_status()


def test_small_theatre_sells_its_opening_night(
    browser: Browser, open_page: Open, host_url: str, stripe: StripeMock, mails: MailServer, tmp_path: Path
) -> None:
    # The question before a refund has this status.
    office = open_page(OFFICE, allowed=("422",)).page
    performance = publish(office)
    with browser.new_context(base_url=host_url, **PHONE) as phone:
        buy(phone.new_page(), stripe, host_url)

    mail = mail_with("Ihre Tickets: Die Möwe", mails, office)
    assert [part.get_content_type() for part in mail.iter_attachments()] == ["application/pdf", "text/calendar"]
    another_device = open_page(re.search(r"/frontrow/orders/\S+", mail.get_body().get_content())[0]).page
    code = code_in(another_device.locator(".ticket-code").last.screenshot(type="jpeg"))

    with with_camera(browser, code, tmp_path) as scanner:
        door = scanner.new_page(base_url=host_url, storage_state=office.context.storage_state(), locale="fr", **PHONE)
        door.goto("/frontrow/door")
        press(door, "Commencer à scanner")
        expect(door.locator("#verdict")).to_contain_text("Laisser entrer")
        expect(door.locator("#verdict")).to_contain_text("Антон Чехов")
        door.reload()
        expect(door.locator("#verdict")).to_contain_text(re.compile(r"Déjà utilisé à \d\d:\d\d, Entrée principale"))

    (intent,) = stripe.intents.values()
    stripe.dispute(intent["id"])
    deliver_webhooks(stripe, host_url)
    office.goto(OFFICE)
    office.locator("[data-kind=dispute]").get_by_role("link").click()
    expect(office.get_by_text("A buyer disputes 40.00 EUR")).to_be_visible()
    expect(office.get_by_label("Address on the invoice")).to_have_value("Ring 1\n1010 Wien")
    stripe.close_dispute("won")
    deliver_webhooks(stripe, host_url)
    office.get_by_role("checkbox").first.check()
    press(office, "Refund the ticked seats")
    press(office, "Refund 20.00 EUR")
    expect(office.get_by_text("Saved.")).to_be_visible()
    press(office, "Refund 20.00 EUR")
    expect(office.get_by_role("heading", name="Refund the whole order?")).to_be_visible()
    press(office, "Refund 20.00 EUR")
    mail_with("Ihre Erstattung: Die Möwe", mails, office)
    deliver_webhooks(stripe, host_url)
    another_device.reload()
    expect(another_device.locator(".ticket")).to_have_count(0)

    office.goto(f"{performance}/money")
    press(office, "Compare with the payment provider")
    expect(office.get_by_role("main").get_by_role("status")).to_contain_text("agree with the payment provider")
    expect(office.locator(".sums .total td")).to_contain_text(["40.00", "40.00", "0.00"])
    assert (intent["amount_received"], intent["refunded"]) == (4000, 4000)
    assert httpx.post(f"{host_url}/api/frontrow/invariants", timeout=60).json()["verdict"] == "holds"
