"""Boards behind nginx and Caddy, set up as the manual says, while the host is upgraded, frozen and away."""

import base64
import hashlib
import json
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from playwright.sync_api import Browser, BrowserContext, Error, Page, expect

from tests.browser.conftest import ARGUMENTS, find_chromium
from tests.browser.liveboard import BOARD, add_note, choose, picture, settle, wait_until
from tests.browser.liveboard_files import PNG, exported
from tests.host.http.server.proxies_kit import caddyfile, nginx_conf
from tests.host.http.serving import CERTIFICATE
from tests.needs import needed
from tests.ports import free_port
from tests.released.releases import CHECKOUT, LAST, Installation
from tests.soak.cluster.programs import Program

pytestmark = [pytest.mark.browser, pytest.mark.timeout(600)]

PATIENCE_MS = 90_000
SITES = [("nginx", ""), pytest.param(("caddy", "/quartet"), marks=[pytest.mark.slow, pytest.mark.long])]
if os.environ.get("QUARTET_TEST_PROXIES") == "others":
    # With the two above, these cover each pair of proxy and path.
    SITES = [("nginx", "/quartet"), ("caddy", "")]
# A worker writes to its cache only when it has fetched all files.
IS_KEPT = "([cacheName, url]) => caches.match(url, { cacheName, ignoreVary: true }).then(Boolean)"
FORGET = "([name, url]) => caches.open(name).then((cache) => cache.delete(url, { ignoreVary: true }))"
HAS_LATEST_WORKER = """async (scope) => {
  const { active, installing, waiting } = await navigator.serviceWorker.getRegistration(scope);
  return active.state === "activated" && !installing && !waiting;
}"""
HAS_COPY = """async (url) => {
  const copy = await (await (await import(`${url}/liveboard/client/offline_copy.js`)).openCopy("plan ")).read();
  return copy?.frames.flatMap((frame) => frame.operations).length >= document.querySelector(".board").dataset.rev;
}"""


@dataclass
class Site:
    url: str
    host: Installation
    old: Program
    new: Program


@pytest.fixture(params=SITES, ids="".join)
def site(request: pytest.FixtureRequest, postgres_url: str, redis_url: str, tmp_path: Path) -> Iterator[Site]:
    name, prefix = request.param
    needed(name, f"apt install {name}")
    port = free_port()
    settings = {
        "postgres.url": postgres_url,
        "redis.url": redis_url,
        "server.allowed_hosts": ["localhost"],
        "server.trusted_proxies": ["127.0.0.1"],
        "server.path_prefix": prefix,
        "overview.prove_at_start": False,
        "plugins.liveboard.embed_origins": [f"https://localhost:{port}"],
        **{f"plugins.{other}.enabled": False for other in ("frontrow", "raft", "gateway")},
    }
    host = Installation(tmp_path, "host", settings)
    command = {"nginx": nginx_conf, "caddy": caddyfile}[name](tmp_path, port, f"127.0.0.1:{host.port}", prefix)
    environment = {**os.environ, "XDG_DATA_HOME": str(tmp_path), "XDG_CONFIG_HOME": str(tmp_path)}
    proxy = Program(name, tmp_path, port, command, environment=environment)
    site = Site(f"https://localhost:{port}{prefix}", host, host.program(LAST), host.program(CHECKOUT))
    try:
        proxy.start()
        yield site
    finally:
        for program in (proxy, site.old, site.new):
            program.kill()


@pytest.fixture
def context(browser: Browser) -> Iterator[BrowserContext]:
    """Trusts the test certificate. A browser that only ignores its errors caches no picture."""
    key = x509.load_pem_x509_certificate(Path(CERTIFICATE.certfile).read_bytes()).public_key()
    digest = hashlib.sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()
    arguments = [*ARGUMENTS, f"--ignore-certificate-errors-spki-list={base64.b64encode(digest).decode()}"]
    with browser.browser_type.launch(executable_path=find_chromium(), args=arguments) as chromium:
        context = chromium.new_context(viewport={"width": 1280, "height": 800}, reduced_motion="reduce")
        context.set_default_timeout(PATIENCE_MS)
        yield context


def opened(context: BrowserContext, url: str) -> Page:
    page = context.new_page()
    page.goto(url, wait_until="commit")
    return page


def loaded(context: BrowserContext, url: str) -> Page:
    """Open a page and wait for its files. A failure names the requests that have not ended."""
    page, waiting = context.new_page(), {}
    context.on("request", lambda request: waiting.update({request: request.url}))
    for end in ("requestfinished", "requestfailed"):
        context.on(end, lambda request: waiting.pop(request, None))
    try:
        page.goto(url)
    except Error as error:
        error.add_note(f"The page is at {page.url}. Open requests: {sorted(waiting.values())}")
        raise
    return page


def expect_state(page: Page, state: str) -> None:
    expect(page.locator(BOARD)).to_have_attribute("data-state", state, timeout=PATIENCE_MS)


def saved_notes(page: Page) -> set[str]:
    with page.expect_download() as download:
        page.locator("#above").press("Control+s")
    return {mark["text"] for mark in json.loads(download.value.path().read_text())["marks"] if "text" in mark}


def use_panels(page: Page) -> None:
    choose(page, "travel")
    page.get_by_role("button", name="Back to now").click()
    page.locator("#above").press("Control+f")
    page.locator(".search input").press("Escape")


def record_files(page: Page) -> list[str]:
    """The scripts and styles that a page asks for from now on. Any of them could be of a later version."""
    asked: list[str] = []
    page.on("request", lambda request: asked.append(request.url) if request.url.endswith((".js", ".css")) else None)
    return asked


def upgrade_under_an_open_page(context: BrowserContext, site: Site) -> Page:
    """Uses pages of both versions side by side. Returns a new page under the new service worker."""
    site.old.start()
    old = opened(context, f"{site.url}/liveboard/plan")
    expect_state(old, "live")
    script = f"{site.url}/liveboard/page/first_visit.js"
    wait_until(old, IS_KEPT, ["liveboard-page-2", script])
    asked = record_files(old)
    site.old.stop()
    site.new.start()
    expect_state(old, "live")
    add_note(old, "old", 400, 300)
    # Both versions use one cache. The script is back when the new page has stored its files.
    assert old.evaluate(FORGET, ["liveboard-page-2", script])

    page = opened(context, f"{site.url}/liveboard/plan")
    expect_state(page, "live")
    wait_until(page, IS_KEPT, ["liveboard-page-2", script])
    settle(old, page)
    assert saved_notes(old) == {"old"}
    use_panels(old)
    assert asked == []

    # A changed worker takes over only when all pages of Liveboard have closed.
    elsewhere = loaded(context, f"{site.url}/healthz")
    old.close()
    page.close()
    wait_until(elsewhere, HAS_LATEST_WORKER, f"{site.url}/liveboard")
    page = opened(context, f"{site.url}/liveboard/plan")
    expect_state(page, "live")
    wait_until(page, IS_KEPT, ["liveboard-page-2", script])
    return page


def test_a_board_works_through_an_upgrade_and_without_its_host(context: BrowserContext, site: Site) -> None:
    page = upgrade_under_an_open_page(context, site)
    with page.expect_file_chooser() as chooser:
        page.locator("#add-image").click()
    chooser.value.set_files({"name": "red.png", "mimeType": "image/png", "buffer": PNG})
    expect(page.locator("#selected-count")).to_have_text("One selected")
    settle(page)
    picture(page)
    wait_until(page, HAS_COPY, site.url)
    embedded = f"{site.url}/liveboard/-/embed"
    wiki = loaded(context, f"{embedded}/plan")
    wait_until(wiki, IS_KEPT, ["liveboard-page-2", f"{embedded}/lobby"])
    asked = record_files(page)

    site.new.freeze()
    framed = wiki.reload()
    assert framed is not None
    assert "frame-ancestors https://localhost" in framed.headers["content-security-policy"]
    expect(wiki.locator(BOARD)).to_have_attribute("data-rev", re.compile("^[1-9]"), timeout=PATIENCE_MS)
    wiki.close()

    site.new.kill()
    expect(page.locator("#trouble")).to_contain_text("The host does not answer", timeout=PATIENCE_MS)
    add_note(page, "away", 900, 500)
    assert saved_notes(page) == {"old", "away"}
    use_panels(page)
    assert asked == []
    page.reload()
    expect(page.locator(BOARD)).to_have_attribute("data-rev", re.compile("^[1-9]"))
    add_note(page, "reloaded", 400, 600)
    assert saved_notes(page) == {"old", "away", "reloaded"}
    assert len(json.loads(exported(page, "save-json"))["images"]) == 1

    site.new.start()
    colleague = opened(context, f"{site.url}/liveboard/plan")
    for each in (page, colleague):
        expect_state(each, "live")
    settle(page, colleague)
    assert saved_notes(colleague) == {"old", "away", "reloaded"}
