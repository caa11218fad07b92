"""One person works on two devices at each real provider, with the manual's settings."""

from contextlib import ExitStack, nullcontext

import pytest
from playwright.sync_api import expect

from host.base.secret import Secret
from host.commands.doctor.sign_in import check_sign_in
from host.config.settings import SignInSettings
from host.testing import host_process
from host.testing_servers import fresh_database
from tests.browser.clients import providers
from tests.browser.clients import sign_in_stack as stack
from tests.browser.clients.kit import sign_out
from tests.browser.conftest import FRUGAL
from tests.host.sign_in.kit import secret_set
from tests.host.sign_in.openid.kit import age_sessions, sql
from tests.not_run import COULD_NOT_RUN
from tests.ports import free_port
from tests.waiting import wait_until

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.timeout(2 * stack.START_S)]

DUE_S = 61


@pytest.fixture
def port():
    return free_port()


@pytest.fixture(params=["dex", "gitea", "keycloak"])
def provider(request, port, tmp_path):
    if not (stack.DEX.exists() and stack.GITEA.exists()):
        pytest.skip(f"{COULD_NOT_RUN}Dex and Gitea are not installed: make test-clients-sign-in")
    callback_url = f"http://127.0.0.1:{port}/-/sign-in/callback"
    if request.param == "keycloak":
        keycloak_url = request.getfixturevalue("issuer").partition("/realms/")[0]
        running = nullcontext(providers.Keycloak(keycloak_url, callback_url))
    else:
        running = getattr(providers, request.param)(tmp_path, callback_url)
    with running as provider:
        yield provider


@pytest.fixture
def database(postgres_server_url):
    with fresh_database(postgres_server_url) as url:
        yield url


@pytest.fixture
def site(provider, port, database, tmp_path):
    sets = (
        f"sign_in.issuer={provider.issuer}",
        f'sign_in.client_id="{provider.client_id}"',
        secret_set(tmp_path, "sign_in.client_secret", provider.client_secret),
        'sign_in.private_paths=["/"]',
        'sign_in.allowed_groups=["staff"]',
        f"server.port={port}",
    )
    with host_process({}, data_dir=tmp_path / "host", postgres_url=database, sets=sets) as host:
        yield host.url


@pytest.fixture
def device(browser, provider, site):
    """Gives the tab of a new browser profile, in which Ada has signed in."""

    def device():
        context = contexts.enter_context(browser.new_context(**FRUGAL))
        context.set_default_timeout(60_000)
        page = context.new_page()
        page.goto(f"{site}/-/plugins", wait_until="commit")
        provider.log_in(page)
        expect(page.locator("#sign-out")).to_contain_text("Ada", ignore_case=True)
        return page

    with ExitStack() as contexts:
        yield device


def groups_on(page, site):
    """None if the page's browser is signed out. Gitea's teams, such as `staff:owners`, are left out."""
    person = page.request.get(f"{site}/-/person").json().get("person")
    return person and sorted(group for group in person["groups"] if ":" not in group)


def assert_doctor_knows_a_wrong_secret(provider):
    for secret, state in ((provider.client_secret, "ok"), ("wrong", "failure")):
        settings = SignInSettings(issuer=provider.issuer, client_id=provider.client_id, client_secret=Secret(secret))
        assert check_sign_in(settings).state == state


def test_a_person_works_on_two_devices_loses_a_group_and_signs_out(provider, site, database, device):
    def assert_renewed(page, groups):
        age_sessions(database, DUE_S)
        newest = "SELECT 1 FROM quartet_sign_in.sessions WHERE checked_at > now() - interval '1 minute'"
        # The page's own socket may be the one that renews.
        wait_until(lambda: groups_on(page, site) == groups and sql(database, newest), f"a renewal gives {groups}")

    assert_doctor_knows_a_wrong_secret(provider)
    laptop = device()
    phone = device()
    for page in (laptop, phone, phone, laptop, laptop, phone):
        assert_renewed(page, ["research", "staff"])

    provider.remove_from("research")
    for page in (laptop, phone):
        assert_renewed(page, ["staff"])

    sign_out(phone)
    farewell = "You are signed out." if provider.has_sign_out else "You are signed out here, but not at your provider."
    expect(phone.get_by_role("heading", name=farewell)).to_be_visible()
    assert groups_on(phone, site) is None
    for _ in range(2):
        assert_renewed(laptop, ["staff"])

    # The manual says which providers keep a person signed in.
    phone.get_by_role("link", name="Sign in").click()
    if provider.asks_again:
        provider.log_in(phone)
    expect(phone.locator("#sign-out")).to_be_attached()
    for page in (laptop, phone):
        assert_renewed(page, ["staff"])

    provider.remove_from("staff")
    age_sessions(database, DUE_S)
    for page in (laptop, phone):
        wait_until(lambda page=page: groups_on(page, site) is None, "the site no longer admits the person")
