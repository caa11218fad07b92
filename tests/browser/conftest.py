"""A real Chromium for the tests: the one that the system has, never a download."""

import os
import shutil
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Browser, ConsoleMessage, Page, Request, expect, sync_playwright

from host.testing import host_process
from host.testing_servers import fresh_database
from tests.admin import sign_in_browser
from tests.needs import missing

# The headless shell comes first: the full browser draws its own toolbar for each context, which slows every test.
NAMES = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "google-chrome-stable")
ARGUMENTS = [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]
TIMEOUT_MS = 20_000
FRUGAL = {"reduced_motion": "reduce", "service_workers": "block"}
"""Without a GPU, motion takes most of a core. A board's service worker fetches all scripts a second time."""
MOVING = {"reduced_motion": "no-preference"}
KEEPING = {"service_workers": "allow"}
"""For a test in which a page must work without its host."""
NOTHING_AHEAD = "if (navigator.serviceWorker) navigator.serviceWorker.register = () => new Promise(() => {})"
"""A board loads all its tools after it has tried to register its worker. This script saves frugal pages that work."""
_WORKER_IS_BLOCKED = "Service Worker registration blocked by Playwright"


def find_chromium() -> str | None:
    """The Chromium of this machine, or the one that `QUARTET_CHROMIUM` names."""
    return os.environ.get("QUARTET_CHROMIUM") or next(filter(None, map(shutil.which, NAMES)), None)


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    """One Chromium for this folder; each page has a context, and so a profile, of its own.

    Playwright keeps an asyncio loop running in this thread. Tests of other folders must not find it there.
    """
    path = find_chromium()
    if path is None:
        missing("there is no Chromium on this machine: apt-get install chromium (or set QUARTET_CHROMIUM)")
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=path, args=ARGUMENTS)
        yield chromium
        chromium.close()


@pytest.fixture(scope="package")
def host_url(
    postgres_server_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    """One host with all systems for all tests that do not need one of their own: a start costs as much as a test.

    Tests leave it well, and do not count on being the first. Its board may be killed as soon as it is up.
    """
    data_dir = tmp_path_factory.mktemp("host")
    with (
        fresh_database(postgres_server_url) as postgres_url,
        host_process(
            postgres_url=postgres_url,
            redis_url=redis_server_url,
            data_dir=data_dir,
            sets=("plugins.liveboard.crash_interval=1ms",),
        ) as host,
    ):
        yield host.url


@dataclass
class Visit:
    """A page under watch: what went wrong on it, and whom it asked."""

    page: Page
    faults: list[str] = field(default_factory=list)
    requests: list[Request] = field(default_factory=list)

    def hosts_asked(self) -> set[str]:
        """The hosts that the page asked for anything, images and scripts included."""
        return {urlsplit(request.url).netloc for request in self.requests if not request.url.startswith("data:")}


Open = Callable[..., Visit]


@pytest.fixture
def open_page(browser: Browser, host_url: str) -> Iterator[Open]:
    """Opens paths of the host, in a window of `width` and `height` and whatever else a context takes.

    Pages are `FRUGAL` unless the test passes `MOVING` or `KEEPING`. The browser is signed in as the administrator,
    unless the test passes `is_admin=False` or `extra_http_headers`, or its host has a token of its own.

    After the test every page must have met no error, of which `allowed` may hold parts, and asked nobody but the host.
    """
    visits: list[tuple[Visit, tuple[str, ...]]] = []

    def open_it(
        path: str,
        *,
        width: int = 1280,
        height: int = 800,
        allowed: tuple[str, ...] = (),
        is_admin: bool = True,
        **options: object,
    ) -> Visit:
        viewport = {"width": width, "height": height}
        context = browser.new_context(base_url=host_url, viewport=viewport, **FRUGAL | options)
        context.set_default_timeout(TIMEOUT_MS)
        if is_admin and "extra_http_headers" not in options:
            sign_in_browser(context, host_url)
        if "service_workers" not in options:
            context.add_init_script(NOTHING_AHEAD)
        visit = Visit(context.new_page())
        visits.append((visit, allowed))
        watch(visit)
        # The first listener switches the interception of file dialogs on, without waiting. A key press can be faster.
        visit.page.on("filechooser", lambda _: None)
        visit.page.goto(path)
        return visit

    yield open_it
    for visit, allowed in visits:
        asked = visit.hosts_asked()
        visit.page.context.close()
        assert [fault for fault in visit.faults if not any(part in fault for part in allowed)] == []
        assert asked == {urlsplit(host_url).netloc}


def watch(visit: Visit) -> None:
    """Collect what a visitor would find in the developer tools."""
    page = visit.page

    def note(request: Request) -> None:
        visit.requests.append(request)

    def hear(message: ConsoleMessage) -> None:
        if message.type in ("error", "warning") and message.text != _WORKER_IS_BLOCKED:
            visit.faults.append(message.text)

    page.on("request", note)
    page.on("pageerror", lambda error: visit.faults.append(f"error: {error}"))
    page.on("console", hear)
