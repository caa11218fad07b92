"""The site of `docs/operating/public-site.md`, for a stranger who uses the keyboard and blocks site data.

The walk knows no page. It follows the links from the overview, and presses the buttons that it sees.
"""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urldefrag, urlsplit

import httpx
import pytest
from playwright.sync_api import Browser, BrowserContext, Page, Request, Response, expect
from playwright.sync_api import TimeoutError as WaitedInVain

from host.testing import started_host
from tests.browser.conftest import ARGUMENTS, NAMES, TIMEOUT_MS
from tests.browser.liveboard import BOARD, choose, draw, expect_revision, settled_demo
from tests.browser.tour import PROOF_TIMEOUT_MS, ready
from tests.needs import missing

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]

MANUAL = Path(__file__).parents[2] / "docs/operating/public-site.md"
BLOCKED = {"profile": {"default_content_setting_values": {"cookies": 2}}}
REFUSALS = (401, 403, 404)
PRESSES_MAX = 200
"""Per page. More means that the walk goes in circles."""
BLAME = re.compile("The host does not answer|The page itself failed")


@pytest.fixture(scope="module")
def host_url(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("site")
    (folder / "admin-token").write_text("an-admin-token-that-nobody-guesses")
    config = re.findall(r"```toml\n(.*?)```", MANUAL.read_text(), re.DOTALL)[0]
    (folder / "config.toml").write_text(
        config.replace("quartet.example", "127.0.0.1").replace("/etc/quartet", str(folder))
    )
    sets = (
        "server.port=0",
        f"data.dir={folder}",
        f"postgres.url={module_postgres_url}",
        f"redis.url={redis_server_url}",
        "overview.prove_at_start=false",
    )
    with started_host(folder / "config.toml", sets=sets) as host:
        yield host.url


@pytest.fixture(scope="module")
def blocking(browser: Browser, host_url: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[BrowserContext]:
    """A whole Chromium, because the headless shell has no settings."""
    program = next(filter(None, map(shutil.which, NAMES[1:])), None)
    if program is None:
        missing("there is no whole Chromium on this machine: apt-get install chromium")
    profile = tmp_path_factory.mktemp("profile")
    (profile / "Default").mkdir()
    (profile / "Default/Preferences").write_text(json.dumps(BLOCKED))
    with browser.browser_type.launch_persistent_context(
        profile,
        executable_path=program,
        args=ARGUMENTS,
        base_url=host_url,
        reduced_motion="reduce",
        accept_downloads=False,
    ) as context:
        context.set_default_timeout(TIMEOUT_MS)
        yield context


def kind_of(url: str) -> str:
    """The same for addresses that show the same page with other content."""
    parts = urlsplit(url)
    path = re.sub(r"(/source|/runs|/orders|/liveboard)/.+", r"\1", parts.path)
    return path + "?recording" * ("recording=" in parts.query)


def use(page: Page, url: str, faults: list[str]) -> list[str]:
    """Press the buttons of a page, note its faults, and return its links."""
    doing = "loading"
    files: list[Request] = []

    def note(fault: object) -> None:
        faults.append(f"{kind_of(url)}, {doing}: {fault}")

    def hear(answer: Response) -> None:
        if answer.status in REFUSALS:
            note(f"{answer.status} from {answer.url}")

    def settle() -> None:
        """Wait for the answers and the scripts that a press has asked for."""
        while True:
            page.evaluate("stranger.answered()")
            if not files:
                return
            while files:
                files.pop().response()

    page.on("request", lambda each: files.append(each) if each.resource_type in ("script", "stylesheet") else None)
    page.on("pageerror", note)
    page.on("response", hear)
    page.on("filechooser", lambda _: None)
    page.add_init_script(path=Path(__file__).with_name("stranger.js"))
    page.goto(url)
    assert page.evaluate("() => { try { localStorage } catch (error) { return error.name } }") == "SecurityError"
    try:
        if page.locator(".link-state, #feed").count():
            ready(page)
    except AssertionError:
        note("the page does not become live")
    # Pages load their other parts at the first key.
    page.keyboard.press("Tab")
    settle()
    for _ in range(PRESSES_MAX):
        press = page.evaluate("stranger.next()")
        if press is None:
            break
        doing, key = press
        page.keyboard.press(key)
        settle()
        try:
            page.wait_for_function("() => stranger.hasFocus()")
        except WaitedInVain:
            note("the focus is lost")
    else:
        note("the buttons do not end")
    if blame := BLAME.search(page.locator("body").inner_text()):
        note(blame[0])
    return page.evaluate("stranger.links()")


@pytest.mark.long
def test_no_link_or_button_refuses_fails_or_loses_the_focus(blocking: BrowserContext, host_url: str) -> None:
    links, kinds = [f"{host_url}/"], set()
    faults: list[str] = []
    with httpx.Client(follow_redirects=True, timeout=PROOF_TIMEOUT_MS / 1000) as http:
        for url in links:
            answer = http.get(url)
            if answer.status_code in REFUSALS:
                faults.append(f"{answer.status_code} from the link {url}")
            elif "text/html" in answer.headers["content-type"] and kind_of(url) not in kinds:
                kinds.add(kind_of(url))
                with blocking.new_page() as page:
                    # Each page has another stranger, whose share is still unused.
                    page.set_extra_http_headers({"x-forwarded-for": f"203.0.113.{len(kinds)}"})
                    found = {urldefrag(link).url: link for link in use(page, url, faults) if link.startswith(host_url)}
                known = {urldefrag(link).url for link in links}
                links += [link for bare, link in found.items() if bare not in known]
    assert not faults, "\n".join(faults)
    assert kinds >= {"/frontrow", "/raft-lab", "/liveboard", "/gateway", "/writing/source", "/-/docs"}


def test_liveboard_says_what_it_cannot_keep_and_loses_no_board(blocking: BrowserContext) -> None:
    with blocking.new_page() as page:
        page.goto("/liveboard")
        before = settled_demo(page)
        draw(page, (400, 300), (500, 350))
        expect_revision(page, before + 1)
        page.reload()
        expect_revision(page, before + 1)

        choose(page, "new-board")
        with page.expect_navigation():
            page.locator("#keeping-yes").click()
        for _ in range(2):
            page.reload()
            expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
            page.get_by_role("button", name="Share").click()
            expect(page.get_by_text("You own this board")).to_be_visible()
            expect(page.locator("#sharing-note")).to_contain_text("blocks site data")
