"""A visitor proves the four promises and buys a ticket, in WebKit and in Firefox."""

import re

import httpx
import pytest

from tests.browser.tour import OUTCOMES, PROOF_TRIES, THEATRE, event
from tests.waiting import wait_until

pytestmark = [pytest.mark.browser, pytest.mark.long, pytest.mark.timeout(400)]

PAPER = "rgb(250, 247, 240)"


def prove(tab, card):
    """A cluster without a leader asks the visitor to try again."""
    for _ in range(PROOF_TRIES):
        tab.click(f"{card} [data-prove]")
        verdict = wait_until(lambda: re.search("Passed|Failed|Unknown|Not run$", tab.text(f"{card} verdict-mark")))
        if verdict[0] in ("Passed", "Failed"):
            break
    return verdict[0]


def test_visitor_presses_the_four_proofs_and_buys_a_ticket(tab, site_url):
    tab.driver.get(site_url)
    tab.wait_for_text(".link-state", "live")
    assert tab.evaluate("document.getElementById('old-browser').hidden")
    assert tab.evaluate("getComputedStyle(document.body).backgroundColor") == PAPER
    for name, outcome in OUTCOMES.items():
        card = f"proof-card[plugin={name}]"
        assert prove(tab, card) == "Passed"
        assert re.search(outcome, tab.text(f"{card} [data-outcome]"))

    tab.driver.get(f"{site_url}/frontrow/events/{event(site_url, THEATRE)['id']}")
    tab.wait_for("#event[data-ready=yes]")
    tab.click("#best [type=submit]")
    tab.click("#pay [name=name]")
    tab.type("Nora Feld")
    tab.click("#pay [name=email]")
    tab.type("nora@example.org")
    tab.click("#pay-now")
    tab.wait_for_text("#say", "Paid and confirmed.")
    tab.click("#receipt")
    assert "Nora Feld" in tab.wait_for(".ticket").text
    order_id = re.search(r"/orders/([^/?]+)", tab.driver.current_url)[1]
    assert httpx.get(f"{site_url}/api/frontrow/orders/{order_id}").json()["state"] == "confirmed"
    assert tab.console() == []


def test_console_has_each_kind_of_fault(tab, site_url):
    """Otherwise an empty console would prove nothing."""
    tab.driver.get(f"{site_url}/benchmarks")
    tab.evaluate("document.head.append(Object.assign(document.createElement('script'), { src: '/faults.js' }))")
    faults = ("a warning", "nowhere.js did not load", "forbids inline", "a rejection", "an exception")
    wait_until(lambda: len(tab.console()) >= len(faults), "all faults", timeout_s=20)
    tab.driver.get(f"{site_url}/writing")
    heard = "\n".join(tab.console())
    assert [fault for fault in faults if fault not in heard] == []
