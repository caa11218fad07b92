"""A person signs in and out behind a proxy that hides the origin of forms, which gives other pages no way in."""

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.conftest import FRUGAL, TIMEOUT_MS
from tests.browser.hardened_proxy import hardened_proxy
from tests.host.sign_in.openid.kit import certified_provider
from tests.ports import free_port

pytestmark = pytest.mark.browser

FORM = '<meta name="referrer" content="no-referrer"><form method="post" action="{action}"><button>Win</button></form>'


@pytest.fixture(scope="module")
def site(module_postgres_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    port = free_port()
    callbacks = [f"https://localhost:{port}/-/sign-in/callback"]
    client = {"redirect_uris": callbacks, "post_logout_redirect_uris": callbacks}
    with certified_provider(folder, client=client) as provider:
        sets = (*provider.sets(folder), 'server.trusted_proxies=["127.0.0.1"]')
        with (
            host_process({}, data_dir=folder / "host", sets=sets, postgres_url=module_postgres_url) as host,
            hardened_proxy(folder, host.url, port) as url,
        ):
            yield url


@pytest.fixture
def page(browser, site):
    with browser.new_context(ignore_https_errors=True, **FRUGAL) as context:
        context.set_default_timeout(TIMEOUT_MS)
        page = context.new_page()
        page.goto(f"{site}/-/plugins")
        page.get_by_label("Name", exact=True).fill("ada")
        page.get_by_role("button", name="Log in").click()
        expect(page.locator("#sign-out")).to_be_attached()
        yield page


def person_of(page, site):
    return page.request.get(f"{site}/-/person").json()["person"]


def test_sign_out_works(page, site):
    with page.expect_request(lambda request: request.method == "POST") as sent:
        page.get_by_role("button", name="Sign out").click()
    assert sent.value.all_headers()["origin"] == "null"
    page.get_by_role("button", name="Log out").click()
    expect(page.get_by_role("heading")).to_have_text("You are signed out.")
    assert person_of(page, site) is None


def test_a_neighbours_form_that_hides_its_origin_gets_a_page_and_changes_nothing(page, site):
    neighbour = "https://localhost:8443/"
    form = FORM.format(action=f"{site}/-/sign-out")
    page.route(neighbour, lambda route: route.fulfill(body=form, content_type="text/html"))
    page.goto(neighbour)
    page.get_by_role("button", name="Win").click()
    expect(page.locator("main")).to_contain_text("The browser hides which site's page has sent this.")
    assert person_of(page, site)["id"] == "ada"
