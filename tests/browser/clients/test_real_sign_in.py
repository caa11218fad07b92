"""People of two teams use a private site through real oauth2-proxy and Keycloak, set up as the manual says."""

import re
from contextlib import ExitStack

import httpx
import openai
import pytest
from playwright.sync_api import expect

from host.config.toml_text import toml_value
from host.testing import host_process
from tests.browser.clients import sign_in_stack as stack
from tests.browser.clients.sign_in_stack import fill_in
from tests.browser.conftest import FRUGAL, KEEPING
from tests.browser.liveboard import BOARD, choose, draw, settle
from tests.host.sign_in import recipe
from tests.host.sign_in.kit import ADMIN_TOKEN, PROXY_SECRET, secret_set
from tests.plugins.frontrow.small_venue import PLAN
from tests.plugins.gateway.kit import INSTANT

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.timeout(2 * stack.START_S)]

TEAMS = {
    team: {"budget_usd": 10, "member_groups": [team], "lead_groups": [f"{team}-leads"]}
    for team in ("research", "sales")
}
PLUGINS = {
    "frontrow": {"roles": {"organiser": ["admins"], "box-office": ["desk"], "door": ["ushers"]}},
    "gateway": {**INSTANT, "providers_from_environment": False, "use_postgres": True, "teams": TEAMS},
    "liveboard": {},
    "raft": {},
}
CHAT = {"model": "simulated/echo", "messages": [{"role": "user", "content": "Hello"}]}


@pytest.fixture(scope="module")
def host_url(issuer, module_postgres_url, redis_server_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("host")
    keys = recipe.host_settings() | {"issuer": issuer, "websocket_max_age": 10}
    sets = [f"sign_in.{key}={toml_value(value)}" for key, value in keys.items()]
    sets += [secret_set(folder, "admin.token", ADMIN_TOKEN), 'server.trusted_proxies=["127.0.0.1"]', "server.workers=2"]
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process(PLUGINS, data_dir=folder, sets=tuple(sets), **servers) as host:
        yield host.url


@pytest.fixture(scope="module")
def site(issuer, host_url, tmp_path_factory):
    # With the proxy's default, any request of a signed-out page would spoil the sign-in in the other tab.
    default = "--cookie-csrf-per-request=false"
    with stack.oauth2_proxy(tmp_path_factory.mktemp("proxy"), issuer, host_url, default) as url:
        yield url


@pytest.fixture
def visit(browser):
    """Opens an address in a new browser, and signs in at Keycloak on the way."""

    def visit(name, url, **options):
        page = contexts.enter_context(browser.new_context(**FRUGAL | options)).new_page()
        page.set_default_timeout(60_000)
        page.goto(url)
        fill_in(page, name)
        return page

    with ExitStack() as contexts:
        yield visit


def sign_out_and_in_again(page, name, meanwhile):
    page.context.clear_cookies(name=re.compile("oauth2|KEYCLOAK|AUTH_SESSION|KC_"))
    meanwhile()
    with page.context.expect_page() as opened:
        page.get_by_role("link", name="Sign in again in a new tab").click()
    for _ in range(3):
        page.wait_for_event("response")
    fill_in(opened.value, name)
    opened.value.close()
    expect(page.locator("#sign-in-ended")).to_be_hidden()


def chat(site, key):
    with openai.OpenAI(base_url=f"{site}/v1", api_key=key, max_retries=0) as client:
        return client.chat.completions.create(**CHAT).choices[0].message.content


def test_each_team_has_its_own_keys_and_spend(site, issuer, visit):
    pages = {name: visit(name, f"{site}/gateway/keys") for name in ("ada", "bob")}
    for name, page in pages.items():
        page.get_by_text("Create a key", exact=True).click()
        page.get_by_label("Name", exact=True).fill(f"{name}s-laptop")
        page.get_by_role("button", name="Create key").click()
        expect(page.locator("[data-made]")).to_be_visible()
        assert "Hello" in chat(site, page.locator("[data-made] pre").inner_text())
        assert "Hello" in chat(site, stack.access_token(issuer, name))
    for name, others in (("ada", "Bob|bobs|sales"), ("bob", "Ada|adas|research")):
        for path in ("keys", "spend"):
            pages[name].goto(f"{site}/gateway/{path}")
            expect(pages[name].locator("main")).to_contain_text(f"{name.title()} Müller")
            expect(pages[name].locator("main")).not_to_contain_text(re.compile(others))
        assert pages[name].request.put(f"{site}/api/gateway/teams/research", data={"budget_usd": 99}).status == 401
    with pytest.raises(openai.AuthenticationError):
        chat(site, stack.access_token(issuer, "ada", client="other"))
    for origin, status in ((site, 200), ("https://other.example", 401)):
        answer = pages["ada"].request.post(f"{site}/v1/chat/completions", data=CHAT, headers={"origin": origin})
        assert answer.status == status


def test_a_board_follows_its_owner_and_its_link_survives_the_sign_in(site, visit):
    ada = visit("ada", f"{site}/liveboard/start", **KEEPING)
    expect(ada.locator(BOARD)).to_have_attribute("data-state", "live")
    choose(ada, "rooms")
    ada.get_by_label("Name", exact=True).fill("Plans")
    ada.get_by_role("button", name="Create board").click()
    expect(ada.locator("#title")).to_have_text("Plans")
    ada.get_by_role("button", name="Share", exact=True).click()
    link = ada.locator("#link-view-link").input_value()
    ada.keyboard.press("Escape")

    bob = visit("bob", link)
    expect(bob.locator("#state")).to_have_text("View only")
    expect(ada.locator("#people").get_by_role("button", name="Bob Müller")).to_be_visible()
    assert bob.request.get(f"{site}/api/liveboard/my-boards").json() == {"rooms": []}
    phone = visit("ada", f"{site}/liveboard/start", viewport={"width": 390, "height": 780})
    expect(phone.locator(BOARD)).to_have_attribute("data-state", "live")
    choose(phone, "rooms")
    expect(phone.locator("#my-boards li", has_text="Plans")).to_contain_text("Owner")

    def draw_on():
        expect(ada.locator("#state")).to_have_text("Signed out")
        draw(ada, (300, 300), (400, 350))
        expect(ada.locator("#state")).to_have_text("Signed out · 1 waiting")

    sign_out_and_in_again(ada, "ada", draw_on)
    assert settle(ada, bob) == 1


def test_the_desk_sells_through_a_new_sign_in_and_an_usher_has_only_the_door(site, visit):
    root = visit("root", f"{site}/frontrow/office/")
    venue = root.request.post(f"{site}/api/frontrow/venues", data=PLAN).json()["id"]
    event = root.request.post(
        f"{site}/api/frontrow/events", data={"name": "Gala", "venue_id": venue, "tax_rate": 0}
    ).json()["id"]
    ada = visit("ada", f"{site}/frontrow/office/performances/{event}/sell")
    ada.locator("[name=seat]").first.check()
    sell = ada.get_by_role("button", name="Sell", exact=True)
    sign_out_and_in_again(ada, "ada", sell.click)
    sell.click()
    expect(ada.locator("#history")).to_contain_text("Sold · Ada Müller")
    assert ada.request.get(f"{site}/frontrow/office/money").status == 403
    bob = visit("bob", ada.url)
    expect(bob.locator("main")).to_contain_text("Your account may not do this")
    bob.goto(f"{site}/frontrow/door")
    expect(bob.locator("#start")).to_be_visible()


def test_the_proofs_hold_and_strangers_get_only_the_open_routes(site, host_url, visit):
    bob = visit("bob", site)
    for card in bob.request.get(f"{site}/-/overview.json").json()["cards"]:
        answer = bob.request.post(site + card["proof_url"], data=card["proof_body"], timeout=120_000)
        assert answer.json()["verdict"] == "holds", card["title"]
    forged = {"x-forwarded-user": "root", "x-forwarded-groups": "admins"}
    assert bob.request.get(f"{site}/-/admin", headers=forged).status == 401
    assert httpx.get(f"{host_url}/-/admin", headers=forged).status_code == 401
    assert httpx.get(f"{site}/readyz").status_code == 200
    assert httpx.post(f"{site}/v1/chat/completions", json=CHAT).status_code == 401
    assert "signature" in httpx.post(f"{site}/api/frontrow/payments/events", json={}).text


@pytest.mark.parametrize("option", ["--pass-authorization-header", f"--basic-auth-password={PROXY_SECRET}"])
def test_keys_and_the_admin_token_work_although_the_proxy_fills_authorization(issuer, visit, tmp_path, option):
    sets = [f"sign_in.issuer={issuer}", "sign_in.audience=quartet"]
    if "password" in option:
        sets = [secret_set(tmp_path, "sign_in.proxy_secret", PROXY_SECRET), "sign_in.id_header=X-Forwarded-User"]
        sets += ["sign_in.groups_header=X-Forwarded-Groups"]
    sets += ['sign_in.private_paths=["/"]', secret_set(tmp_path, "admin.token", ADMIN_TOKEN)]
    plugins = {"gateway": PLUGINS["gateway"] | {"use_postgres": False, "teams": {}}}
    with (
        host_process(plugins, data_dir=tmp_path, sets=tuple(sets)) as host,
        stack.oauth2_proxy(tmp_path, issuer, host.url, option) as site,
    ):
        bob = visit("bob", f"{site}/-/person").request
        seen = bob.get(f"{site}/-/person", headers={"x-forwarded-groups": "admins"}).json()
        assert sorted(seen["person"]["groups"]) == ["sales", "ushers"]
        made = bob.post(f"{site}/api/gateway/keys", data={"name": "app"}, headers={"x-admin-token": ADMIN_TOKEN})
        url, key = f"{site}/v1/chat/completions", {"x-api-key": made.json()["key"]}
        assert bob.post(url, data=CHAT, headers=key).status == 200
        assert httpx.post(url, json=CHAT, headers=key).status_code == 200
        assert httpx.post(url, json=CHAT, headers={"x-forwarded-user": "root"}).status_code == 401
