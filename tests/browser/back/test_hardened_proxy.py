"""The forms of the office and the shop work behind a proxy that adds the usual hardening headers."""

import pytest

from tests.browser.back.hand import Chromium, Enter, Hand
from tests.browser.back.office_forms import OFFICE_FORMS, field, press
from tests.browser.conftest import FRUGAL
from tests.browser.hardened_proxy import hardened_proxy
from tests.browser.tour import ACCOUNT, OFFICE

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def proxied_url(site_url, tmp_path_factory):
    with hardened_proxy(tmp_path_factory.mktemp("nginx"), site_url) as url:
        yield url


@pytest.fixture(scope="module")
def office_cookies(browser, theatre, proxied_url):
    with browser.new_context(ignore_https_errors=True, **FRUGAL) as context:
        hand = Hand(Chromium(context.new_page()), proxied_url)
        hand.visit(OFFICE)
        hand.send(field("name", ACCOUNT["name"]), field("password", ACCOUNT["password"]), press("main"))
        hand.wait_for_text("Sign out")
        return context.cookies()


@pytest.fixture
def page(browser):
    """No script may fail in it, and the browser may block nothing."""
    faults = []

    def note(message):
        if "violates" in message.text or "ERR_BLOCKED" in message.text:
            faults.append(message.text)

    with browser.new_context(ignore_https_errors=True, locale="en-GB", **FRUGAL) as context:
        page = context.new_page()
        page.on("pageerror", lambda error: faults.append(error.message))
        page.on("console", note)
        yield page
    assert faults == []


@pytest.mark.parametrize("form", OFFICE_FORMS, ids=lambda form: form.names.split()[0])
def test_a_form_of_the_office_is_accepted(page, proxied_url, office_cookies, theatre, form):
    statuses = []
    page.on("response", lambda answer: answer.request.method == "POST" and statuses.append(answer.status))
    page.context.add_cookies(office_cookies)
    clerk = Hand(Chromium(page), proxied_url)
    clerk.visit(form.prepare(theatre))
    for steps in form.pages:
        clerk.send(*steps)
    # A question before the last step has the status 422.
    assert statuses[-1] in (200, 303)


def test_a_buyer_reaches_the_payment_provider(page, proxied_url, theatre, stripe):
    page.context.route(f"{stripe.address}/c/pay/*", lambda route: route.fulfill(body="Pay", content_type="text/html"))
    buyer = Hand(Chromium(page), proxied_url)
    buyer.visit(f"/frontrow/events/{theatre.show().id}")
    buyer.wait("document.querySelector('#event').dataset.ready")
    name = Enter("#pay [name=name]", "Nora")
    buyer.send("#best button", name, Enter("#pay [name=email]", "nora@example.org"), "#pay-now")
    assert buyer.read("location.href").startswith(f"{stripe.address}/c/pay/")
