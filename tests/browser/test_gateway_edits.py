"""Two administrators have the form of one key or team open."""

import secrets

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.plugins.gateway.kit import AS_ADMIN

pytestmark = pytest.mark.browser

LDAP = "cn=R&D's <team>,ou=groups,dc=example,dc=org"
KINDS = pytest.mark.parametrize("kind", ["team", "key"])


@pytest.fixture(scope="module")
def host_url(tmp_path_factory):
    gateway = {"use_postgres": False, "providers_from_environment": False}
    with host_process({"gateway": gateway}, data_dir=tmp_path_factory.mktemp("host")) as host:
        yield host.url


@pytest.fixture
def api(host_url):
    with httpx.Client(base_url=f"{host_url}/api/gateway", timeout=60, headers=AS_ADMIN) as client:
        yield client


@pytest.fixture
def name(api):
    """The name of a new key and of a new team."""
    name = secrets.token_hex(4)
    api.put(f"/teams/{name}", json={"budget_usd": 100, "member_groups": [LDAP]}).raise_for_status()
    api.post("/keys", json={"name": name, "budget_usd": 100}).raise_for_status()
    return name


def open_form(open_page, kind, name):
    page = open_page(f"/gateway/keys?{kind}={name}", allowed=("status of 409",)).page
    return page.get_by_role("region", name=f"Edit the {kind} {name}")


def save(form):
    form.get_by_role("button", name="Save changes").click()


def stored_after_saving(form, api, kind, name):
    save(form)
    expect(form).to_have_count(0)
    return next(each for each in api.get(f"/{kind}s").json()[f"{kind}s"] if each["name"] == name)


@KINDS
def test_stale_form_keeps_a_budget_that_was_just_set_to_zero(open_page, api, kind, name):
    first = open_form(open_page, kind, name)
    second = open_form(open_page, kind, name)
    first.get_by_label("Budget in USD").fill("0")
    before = stored_after_saving(first, api, kind, name)
    second.get_by_label("Budget in USD").fill("100.00")
    second.get_by_label("Parallel requests").fill("3")
    assert stored_after_saving(second, api, kind, name) == before | {"budget_usd": 0, "parallel_requests_max": 3}


@KINDS
def test_form_shows_both_values_and_saves_the_chosen_ones(open_page, api, kind, name):
    first = open_form(open_page, kind, name)
    second = open_form(open_page, kind, name)
    first.get_by_label("Budget in USD").fill("0")
    first.get_by_label("Models").fill("theirs")
    before = stored_after_saving(first, api, kind, name)
    second.get_by_label("Budget in USD").fill("")
    second.get_by_label("Models").fill("mine")
    second.get_by_label("Parallel requests").fill("3")
    save(second)
    expect(second.get_by_role("radio", name="Use mine: no limit")).not_to_be_checked()
    # A second press without a choice overwrites nothing.
    save(second)
    second.get_by_role("radio", name="Keep theirs: 0").check()
    second.get_by_role("radio", name="Use mine: mine").check()
    assert stored_after_saving(second, api, kind, name) == before | {"models": ["mine"], "parallel_requests_max": 3}


def test_form_asks_again_after_a_further_change_and_takes_a_third_value(open_page, api, name):
    form = open_form(open_page, "team", name)
    form.get_by_label("Budget in USD").fill("200")
    for theirs in (1, 2):
        api.patch(f"/teams/{name}", json={"budget_usd": theirs})
        save(form)
        expect(form.get_by_role("radio", name=f"Keep theirs: {theirs}")).to_be_visible()
        form.get_by_role("textbox", name="Budget in USD").fill("100")
        expect(form.get_by_role("radio", name="Use mine: 100")).to_be_checked()
    assert stored_after_saving(form, api, "team", name)["budget_usd"] == 100


@KINDS
def test_amount_is_not_saved_onto_a_period_that_somebody_else_has_changed(open_page, api, kind, name):
    form = open_form(open_page, kind, name)
    api.patch(f"/{kind}s/{name}", json={"budget_period": "day"})
    form.get_by_label("Budget in USD").fill("70")
    save(form)
    expect(form.get_by_role("radio", name="Keep theirs: day")).to_be_visible()
    form.get_by_role("radio", name="Use mine: month").check()
    stored = stored_after_saving(form, api, kind, name)
    assert (stored["budget_usd"], stored["budget_period"]) == (70, "month")


def test_typed_decimal_comma_counts_and_thousands_separators_are_refused(open_page, api, name):
    form = open_form(open_page, "key", name)
    for label, refused, accepted in (("Tokens per minute", "10.000", "10000"), ("Budget in USD", "1,200", "1,50")):
        field = form.get_by_label(label)
        field.clear()
        field.press_sequentially(refused)
        save(form)
        expect(form.locator("input:invalid")).to_be_focused()
        field.clear()
        field.press_sequentially(accepted)
    stored = stored_after_saving(form, api, "key", name)
    assert (stored["budget_usd"], stored["tokens_per_minute"]) == (1.5, 10000)


def test_key_stays_in_a_team_that_is_newer_than_the_page(open_page, api, name):
    form = open_form(open_page, "key", name)
    api.put("/teams/newer", json={})
    api.patch(f"/keys/{name}", json={"team": "newer"})
    form.get_by_label("Team").select_option(name)
    save(form)
    form.get_by_role("radio", name="Keep theirs: newer").check()
    assert stored_after_saving(form, api, "key", name)["team"] == "newer"


def test_names_with_commas_survive_the_form(open_page, api, name):
    form = open_form(open_page, "team", name)
    groups = form.get_by_label("Sign-in groups of members")
    groups.fill(f"{groups.input_value()}\nSales, Europe\n")
    assert stored_after_saving(form, api, "team", name)["member_groups"] == [LDAP, "Sales, Europe"]


def test_creating_a_team_does_not_replace_one_that_is_newer_than_the_page(open_page, api):
    page = open_page("/gateway/keys", allowed=("status of 412",)).page
    api.put("/teams/taken", json={"budget_usd": 1})
    page.get_by_text("Create a team").click()
    form = page.locator("form[data-save=new-team]")
    form.get_by_label("Name").fill("taken")
    form.get_by_role("button", name="Create team").click()
    expect(form.get_by_role("alert")).to_contain_text("There is a team named taken")


@pytest.mark.parametrize(("kind", "holder"), [("team", "member"), ("key", "customer")])
def test_form_sets_the_budget_of_each_customer_or_member(open_page, api, name, kind, holder):
    form = open_form(open_page, kind, name)
    form.get_by_label(f"USD per {holder}").fill("2,50")
    form.get_by_label(f"Period per {holder}").select_option("week")
    saved = stored_after_saving(form, api, kind, name)
    assert (saved[f"{holder}_budget_usd"], saved[f"{holder}_budget_period"]) == (2.5, "week")


def test_page_of_customers_asks_before_it_replaces_an_exception_that_it_has_not_shown(open_page, api, name):
    page = open_page(f"/gateway/keys/{name}/customers", allowed=("status of 409",)).page
    api.patch(f"/keys/{name}", json={"customer_exceptions": {LDAP: 0, "other": 1}}).raise_for_status()
    page.get_by_label("Name", exact=True).fill(LDAP)
    page.get_by_label("Budget in USD").fill("1,50")
    page.get_by_label("Budget period").select_option("day")
    page.get_by_role("button", name="Set exception").click()
    expect(page.locator("[data-saved]")).to_contain_text("exception is now 0")
    page.get_by_role("button", name="Set exception").click()
    expect(page.get_by_role("row", name=LDAP)).to_contain_text("$1.50 per day")
    page.get_by_role("button", name="Remove exception other").click()
    expect(page.get_by_role("row", name="other")).to_have_count(0)
    [customer] = api.get(f"/keys/{name}/customers").json()["customers"]
    assert (customer["name"], customer["exception"]) == (LDAP, "1.5/day")
