"""The page of people, for a signed-in administrator and with the admin token, below a path prefix."""

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.axe import Axe
from tests.host.sign_in.kit import ADMIN_TOKEN, proxy_sets, signed_in

pytestmark = pytest.mark.browser

MARKUP = '<img src=x> "Ada"'


@pytest.fixture(scope="module")
def host_url(module_postgres_url, redis_server_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("host")
    sets = (*proxy_sets(folder), "sign_in.private_paths=[]", "server.path_prefix=/team")
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process({"liveboard": {}}, data_dir=folder, sets=sets, **servers) as host:
        yield host.url


def make_board(host_url, name):
    url = httpx.URL(host_url).join("/team/api/liveboard/rooms")
    httpx.post(url, json={}, headers=signed_in(name)).raise_for_status()


def row(page, name):
    return page.locator(".people > li").filter(has_text=name)


def test_a_signed_in_administrator_is_asked_and_gets_the_boards(open_page, host_url):
    make_board(host_url, MARKUP)
    page = open_page("/team/").page
    page.context.set_extra_http_headers(signed_in("Root", "admins"))
    page.goto("/team/-/plugins")
    page.get_by_role("link", name="People").click()
    row(page, MARKUP).get_by_role("button").click()
    expect(page.get_by_role("dialog")).to_contain_text(f"Remove \u2068{MARKUP}\u2069?")
    assert Axe().violations(page) == []
    page.get_by_role("button", name="Cancel").click()
    expect(row(page, MARKUP).get_by_role("button")).to_be_focused()
    expect(page.locator("#result")).to_be_hidden()

    row(page, MARKUP).get_by_role("button").click()
    expect(page.get_by_label("New owner of the boards")).to_have_value("root")
    page.get_by_role("button", name="Remove person").click()
    expect(page.locator("#result h2")).to_have_text(f"Removed {MARKUP}")
    expect(page.locator("#result")).to_contain_text("can sign in again")
    expect(row(page, MARKUP)).to_have_count(0)
    expect(row(page, "Root")).to_contain_text("1 board")


def test_with_the_token_a_removal_without_a_successor_is_shown_as_incomplete(open_page, host_url):
    for name in ("Ben", "Cem"):
        make_board(host_url, name)
    page = open_page("/team/-/people", allowed=("401", "409")).page
    page.get_by_role("button", name="Enter the admin token").click()
    page.get_by_role("textbox", name="Admin token").fill(ADMIN_TOKEN)
    page.get_by_role("button", name="Use token").click()
    row(page, "Ben").get_by_role("button").click()
    page.get_by_role("button", name="Remove person").click()
    expect(page.locator("#result h2")).to_have_text("Removed Ben in part")
    expect(row(page, "Ben")).to_contain_text("1 board without an owner")
    assert Axe().violations(page) == []

    # The new owner need not be on the page.
    page.get_by_role("searchbox").fill("BEN")
    page.get_by_role("button", name="Search").click()
    expect(page.locator(".people > li")).to_have_count(1)
    row(page, "Ben").get_by_role("button").click()
    page.get_by_label("New owner of the boards").select_option("cem")
    page.get_by_role("button", name="Remove person").click()
    expect(page.locator("#result h2")).to_have_text("Removed Ben")
    expect(page.locator("#content")).to_contain_text("No name or id contains “BEN”.")
    page.get_by_role("searchbox").fill("")
    page.get_by_role("button", name="Search").click()
    expect(row(page, "Cem")).to_contain_text("2 boards")
