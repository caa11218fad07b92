"""A host with all systems, Stripe's stand-in and a mail server, and a Chromium that keeps pages for Back."""

import shutil
from collections.abc import Iterator

import pytest
from anyio.from_thread import start_blocking_portal
from playwright.sync_api import Browser, Page

from host.testing import host_process
from host.testing_servers import fresh_database
from tests.browser.back.hand import Chromium, Hand
from tests.browser.back.theatre import Theatre
from tests.browser.conftest import ARGUMENTS, FRUGAL, NAMES, NOTHING_AHEAD, find_chromium
from tests.plugins.frontrow.mail_server import MailServer, serve_mail
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock

COUNT_CACHED = """addEventListener("pageshow", ({ persisted }) => {
  if (persisted) sessionStorage.setItem("cached", "yes");
})"""


@pytest.fixture(scope="package")
def stripe() -> Iterator[StripeMock]:
    mock = StripeMock()
    with start_blocking_portal("trio") as portal:
        serving, _ = portal.start_task(mock.run)
        yield mock
        serving.cancel()


@pytest.fixture(scope="package")
def environment() -> Iterator[pytest.MonkeyPatch]:
    with pytest.MonkeyPatch.context() as patch:
        yield patch


@pytest.fixture(scope="package")
def mails(environment, tmp_path_factory) -> Iterator[MailServer]:
    yield from serve_mail(environment, tmp_path_factory.mktemp("mail"))


@pytest.fixture(scope="package")
def database_url(postgres_server_url) -> Iterator[str]:
    with fresh_database(postgres_server_url) as url:
        yield url


@pytest.fixture(scope="package")
def site_url(stripe, mails, environment, database_url, redis_server_url, tmp_path_factory) -> Iterator[str]:
    secrets = {"stripe_key": KEY, "stripe_webhook_secret": WEBHOOK_SECRET, "mail_password": "office"}
    for name, secret in secrets.items():
        environment.setenv(name.upper(), secret)
    frontrow = {name: {"env": name.upper()} for name in secrets} | {
        "stripe_url": stripe.address,
        "public_url": "https://tickets.example.org",
        "mail_server": mails.address,
        "mail_username": "box",
        "mail_from": "tickets@example.org",
    }
    gateway = {"require_keys": False, "providers_from_environment": False}
    plugins = {"frontrow": frontrow, "gateway": gateway, "liveboard": {}, "raft": {}}
    servers = {"postgres_url": database_url, "redis_url": redis_server_url}
    with host_process(plugins, data_dir=tmp_path_factory.mktemp("host"), **servers) as host:
        yield host.url


@pytest.fixture(scope="package")
def theatre(site_url, database_url) -> Iterator[Theatre]:
    theatre = Theatre(site_url, database_url)
    yield theatre
    theatre.http.close()


@pytest.fixture(scope="package")
def caching_browser(browser: Browser) -> Iterator[Browser]:
    """Playwright switches the cache off, and the headless shell may lack it."""
    path = next(filter(None, map(shutil.which, NAMES[1:])), None) or find_chromium()
    ignored = ["--disable-back-forward-cache"]
    with browser.browser_type.launch(executable_path=path, args=ARGUMENTS, ignore_default_args=ignored) as caching:
        yield caching


@pytest.fixture(params=["cached", "reloaded"])
def way_back(request) -> str:
    return str(request.param)


@pytest.fixture
def page(way_back, browser, caching_browser, site_url) -> Iterator[Page]:
    chosen = caching_browser if way_back == "cached" else browser
    with chosen.new_context(viewport={"width": 1280, "height": 800}, locale="en-GB", **FRUGAL) as context:
        context.add_init_script(NOTHING_AHEAD)
        context.add_init_script(COUNT_CACHED)
        page = context.new_page()
        errors: list[str] = []
        page.on("pageerror", lambda error: errors.append(error.message))
        page.goto(f"{site_url}/livez")
        yield page
    assert errors == []


@pytest.fixture
def hand(page, site_url) -> Hand:
    return Hand(Chromium(page), site_url)


@pytest.fixture
def clerk(hand, page, theatre) -> Hand:
    """A hand that is signed in to the office."""
    cookies = theatre.http.cookies.jar
    page.context.add_cookies(
        [{"name": each.name, "value": each.value, "domain": each.domain, "path": each.path} for each in cookies]
    )
    return hand
