"""The gateway's forms after Back, and while another button replaces the page's content."""

import secrets

import pytest

from tests.admin import sign_in_browser
from tests.browser.back.hand import Enter

pytestmark = pytest.mark.browser

API = "/api/gateway"
KINDS = pytest.mark.parametrize("kind", ["key", "team"])
HOLD_FETCHES = """{
  const send = fetch;
  const { promise, resolve } = Promise.withResolvers();
  window.release = resolve;
  window.fetch = (...given) => promise.then(() => send(...given));
}"""


@pytest.fixture(autouse=True)
def administrator(page, site_url):
    sign_in_browser(page.context, site_url)


@pytest.fixture
def name(theatre):
    """The name of a new key and of a new team."""
    name = secrets.token_hex(4)
    theatre.http.put(f"{API}/teams/{name}", json={"budget_usd": 100}).raise_for_status()
    theatre.http.post(f"{API}/keys", json={"name": name, "budget_usd": 100}).raise_for_status()
    return name


def stored(theatre, kind, name):
    return next(each for each in theatre.http.get(f"{API}/{kind}s").json()[f"{kind}s"] if each["name"] == name)


def leave_and_return(hand):
    hand.visit("/livez")
    hand.back()


def create(hand, kind, name):
    hand.do(Enter(f"#new-{kind} [name=name]", name), f"#new-{kind} button")
    hand.wait_for_text(name, "#content")


def unfold(hand, kind):
    hand.do(f"details:not([open]):has(#new-{kind}) summary")


@KINDS
def test_budget_is_corrected_after_back(hand, theatre, name, kind):
    """Forms: keys:edit-key keys:edit-team"""
    budget = f"#edit-{kind} [name=budget_usd]"
    hand.visit(f"/gateway/keys?{kind}={name}")
    hand.visit(f"/gateway/keys?{kind}={name}&again")
    hand.do(Enter(budget, "1"), f"#edit-{kind} [type=submit]")
    hand.wait_for_text(f"Saved {name}.")
    hand.back()
    hand.wait(f"document.querySelector('{budget}').value === '1'")
    hand.do(Enter(budget, "100"), f"#edit-{kind} [type=submit]")
    hand.wait_for_text(f"Saved {name}.")
    assert stored(theatre, kind, name)["budget_usd"] == 100


@KINDS
def test_second_one_is_created_after_back(hand, name, kind):
    """Forms: keys:new-key keys:new-team"""
    hand.visit("/gateway/keys")
    unfold(hand, kind)
    create(hand, kind, f"{name}-1")
    hand.read("document.querySelector('#content').dataset.old = 'yes'")
    leave_and_return(hand)
    hand.wait("!document.querySelector('#content').dataset.old")
    hand.wait_for_text(f"{name}-1", "#content")
    unfold(hand, kind)
    assert hand.value(f"#new-{kind} [name=name]") == ""
    create(hand, kind, f"{name}-2")


def test_late_values_after_back_leave_the_open_form_and_the_selection(hand, page):
    field = "document.querySelector('#new-key [name=name]')"
    page.add_init_script(HOLD_FETCHES)
    hand.visit("/gateway/keys")
    leave_and_return(hand)
    unfold(hand, "key")
    hand.do(Enter("#new-key [name=name]", "half-typed"))
    hand.read(f"{field}.setSelectionRange(0, 4)")
    unfold(hand, "team")
    hand.read("document.querySelector('#content').dataset.old = 'yes'")
    hand.read("release()")
    hand.wait("!document.querySelector('#content').dataset.old")
    assert hand.read("document.querySelectorAll('#content details[open]').length") == 2
    assert hand.read(f"document.activeElement === {field}")
    assert hand.read(f"[{field}.value, {field}.selectionStart, {field}.selectionEnd]") == ["half-typed", 0, 4]


def test_other_buttons_keep_the_entries_and_a_second_editors_change(hand, theatre, name):
    hand.visit(f"/gateway/keys?key={name}")
    unfold(hand, "key")
    hand.do(Enter("#edit-key [name=budget_usd]", "7"), Enter("#new-key [name=name]", "half-typed"))
    theatre.http.patch(f"{API}/keys/{name}", json={"budget_usd": 0}).raise_for_status()
    unfold(hand, "team")
    create(hand, "team", f"{name}-1")
    assert hand.value("#new-key [name=name]") == "half-typed"
    hand.do(f"[data-edit-url$='key={name}']")
    assert hand.value("#edit-key [name=budget_usd]") == "7"
    hand.do("#edit-key [type=submit]")
    hand.wait_for_text("Keep theirs: 0")
    assert stored(theatre, "key", name)["budget_usd"] == 0


def test_exception_is_corrected_after_back(hand, theatre, name):
    """Forms: customers:set-exception customers:search"""

    def set_exception(usd):
        hand.do(Enter("#set-exception [name=usd]", usd), "#set-exception [type=submit]")
        hand.wait_for_text(f"${usd}.00 per month", "#content")

    hand.visit(f"/gateway/keys/{name}/customers")
    hand.do(Enter("[role=search] [name=customer]", "acme"), "[role=search] [type=submit]")
    hand.wait_for_text("All exceptions", "#content")
    set_exception("5")
    hand.read("document.querySelector('#content').dataset.old = 'yes'")
    leave_and_return(hand)
    hand.wait("!document.querySelector('#content').dataset.old")
    hand.wait_for_text("$5.00 per month", "#content")
    set_exception("7")
    assert stored(theatre, "key", name)["customer_exceptions"] == {"acme": 7}


def test_cancel_discards_the_entries(hand, name):
    hand.visit(f"/gateway/keys?key={name}")
    hand.do(Enter("#edit-key [name=budget_usd]", "7"), "#edit-key [data-edit-url]")
    hand.wait("!document.querySelector('#edit-key')")
    hand.do(f"[data-edit-url$='key={name}']")
    assert hand.value("#edit-key [name=budget_usd]") == "100"


def test_settled_money_has_no_form_after_back(hand, theatre, name):
    """Forms: keys:settle-"""
    theatre.sql("INSERT INTO gateway.holders VALUES (%s, 'seat', 1, now() - interval '1 minute') RETURNING 1", name)
    theatre.sql("INSERT INTO gateway.holds VALUES (%s, %s, 5e8, 0) RETURNING 1", name, name)
    hand.visit(f"/gateway/keys?settle=keys/{name}")
    hand.visit(f"/gateway/keys?settle=keys/{name}&again")
    hand.do(Enter("[name=usd]", "0.16"), "#settle-key [type=submit]")
    hand.wait_for_text(f"Settled {name}.")
    hand.back()
    hand.wait("!document.querySelector('#settle-key')")


def test_providers_are_tested_and_added_after_back(hand):
    """Forms: providers:test- providers:add-provider"""
    hand.visit("/gateway/providers")
    hand.do(Enter("[name=models]", "first"), "#add-provider button")
    hand.wait_for_text("first", "[data-written]")
    hand.read("document.querySelector('#content').dataset.old = 'yes'")
    leave_and_return(hand)
    hand.wait("!document.querySelector('#content').dataset.old")
    hand.wait("document.querySelector('[name=models]').value === 'first'")
    hand.do(Enter("[name=models]", "second"), "#add-provider button", "[data-test] [type=submit]")
    hand.wait_for_text("second", "[data-written]")
    hand.wait_for_text("Status", ".tested")


@pytest.mark.parametrize("path", ["/gateway/requests", "/gateway/spend"])
def test_search_is_corrected_after_back(hand, path):
    """Forms: requests:search spend:search"""
    hand.visit(path)
    hand.send(Enter("[name=model]", "first"), ".search [type=submit]")
    hand.back()
    hand.send(Enter("[name=model]", "second"), ".search [type=submit]")
    assert "model=second" in hand.read("location.search")


def test_the_name_to_erase_is_corrected_after_back(hand, theatre, name):
    """Forms: spend:erase"""
    question = {"model": "demo", "messages": [{"role": "user", "content": "Hello"}], "max_tokens": 1, "user": name}
    theatre.http.post("/v1/chat/completions", json=question).raise_for_status()
    hand.visit("/gateway/spend")
    hand.do("details:has(#erase) summary", Enter("#erase [name=name]", "mistyped"))
    leave_and_return(hand)
    hand.wait("document.querySelector('#erase [name=name]').value === 'mistyped'")
    hand.do(Enter("#erase [name=name]", name), "#erase button", "#confirming-yes")
    hand.wait_for_text("Erased the customer from 1 line", "[data-saved]")
    assert theatre.http.get(f"{API}/spend", params={"customer": name}).json()["lines"] == []


def test_older_requests_keep_a_typed_search(hand, theatre):
    """Forms: requests:get"""
    question = {"model": "demo", "messages": [{"role": "user", "content": "Hello"}], "max_tokens": 1}
    for _ in range(2):
        theatre.http.post("/v1/chat/completions", json=question).raise_for_status()
    hand.visit("/gateway/requests?limit=1")
    hand.send("[name=before]")
    hand.back()
    hand.send(Enter("[name=model]", "half-typed"), "[name=before]")
    assert hand.value("[name=model]") == "half-typed"


def test_key_is_paused_rotated_and_revoked_on_its_page(hand, theatre, name):
    """Forms: key:rotate-key"""
    hand.visit(f"/gateway/keys/{name}")
    hand.do("[data-action-url$=pause]")
    hand.wait_for_text("An administrator has paused this key")
    hand.do("[data-action-url$=resume]")
    hand.wait_for_text("Resumed this key")
    hand.do(Enter("#rotate-key [name=overlap]", "1h"), "#rotate-key [type=submit]")
    hand.wait_for_text("Its old secret works until")
    headers = {"authorization": f"Bearer {hand.text('[data-made] pre')}"}
    leave_and_return(hand)
    hand.do("[data-action-url$=overlap]", "#confirming-yes")
    hand.wait_for_text("Ended the overlap of this key")
    assert theatre.http.get("/v1/balance", headers=headers).json()["key"]["name"] == name
    hand.do("[data-step=delete-key]", "#confirming-yes")
    hand.wait_for_text("This key was revoked")


def test_search_for_a_key_works_again_after_back(hand, name):
    """Forms: keys:search"""
    hand.visit("/gateway/keys?find=nobody")
    hand.send(Enter("[name=find]", "somebody"), "form.search button")
    hand.back()
    hand.send(Enter("[name=find]", name), "form.search button")
    assert hand.read("location.search") == f"?find={name}"
    assert name in hand.text("#content table")
