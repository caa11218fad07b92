"""Without its host the board works on: every tool, files, the past, and a reload."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from host.testing import host_process
from tests.browser.conftest import KEEPING, Open
from tests.browser.killed_host import CUT_OFF, KilledHost
from tests.browser.liveboard import (
    BOARD,
    choose,
    draw,
    drop_images,
    enter,
    expect_revision,
    export,
    greeted,
    make_room,
    wait_until,
)
from tests.browser.liveboard_files import PNG
from tests.plugins.liveboard.storage.kit import sql

pytestmark = pytest.mark.browser

WEB = Path(__file__).parents[2] / "web" / "liveboard"
OF_OTHERS = {"service-worker.js", "difference.js", "sign-out.js", "article", "card"}
"""The browser keeps the first by itself. The others are not for the board's page."""
PATIENCE_MS = 60_000
KEPT = """async (paths) => {
  const found = await Promise.all(paths.map((path) => caches.match(path)));
  const copy = await new Promise((done) => {
    const opening = indexedDB.open("liveboard-copies", 1);
    opening.onupgradeneeded = () => opening.transaction.abort();
    opening.onerror = () => done(0);
    opening.onsuccess = () => {
      const counting = opening.result.transaction("unsaved").objectStore("unsaved").getAll();
      counting.onsuccess = () => (opening.result.close(), done(counting.result.length));
    };
  });
  return copy > 0 && found.every(Boolean);
}"""


@pytest.fixture(scope="module")
def killed_host(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[KilledHost]:
    """A host with Liveboard alone."""
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    folder = tmp_path_factory.mktemp("host")
    host = KilledHost(lambda sets: host_process({"liveboard": {}}, **servers, data_dir=folder, sets=sets))
    yield host
    host.stop()


@pytest.fixture
def host_url(killed_host: KilledHost) -> str:
    return killed_host.host.url


def wait_until_kept(page: Page) -> None:
    """Wait until the browser has every module that the page may ask for, and a copy of the board."""
    modules = [path.relative_to(WEB.parent) for path in WEB.rglob("*.js") if OF_OTHERS.isdisjoint(path.parts[-3:])]
    wait_until(page, KEPT, [f"/{module.as_posix()}" for module in modules])


def marks_saved(page: Page, file: Path) -> int:
    with page.expect_download() as download:
        export(page, "save-json")
    download.value.save_as(file)
    return len(json.loads(file.read_text())["marks"])


def test_all_that_needs_no_host_works_without_it_after_a_reload_too(
    open_page: Open, killed_host: KilledHost, tmp_path: Path
) -> None:
    page = enter(open_page, "away", allowed=CUT_OFF, **KEEPING)
    draw(page, (300, 300), (400, 350))
    digest = expect_revision(page, 1)
    wait_until_kept(page)
    killed_host.kill()
    expect(page.locator(BOARD)).to_have_attribute("data-state", "offline")

    expect(page.locator("#trouble")).to_contain_text("The host does not answer", timeout=PATIENCE_MS)
    for _ in range(2):
        draw(page, (300, 400), (400, 450))
        assert marks_saved(page, tmp_path / "board.json") >= 2
        choose(page, "travel")
        expect(page.locator("#travel-at")).to_have_text("1")
        page.get_by_role("button", name="Back to now").click()
        page.reload()
        assert expect_revision(page, 1) == digest

    killed_host.start_again()
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live", timeout=PATIENCE_MS)
    expect_revision(page, 3)


@pytest.mark.parametrize(("width", "height"), [(1280, 800), (768, 600), (740, 360), (360, 740)])
def test_every_tool_can_be_pressed_beside_the_banner(open_page: Open, width: int, height: int) -> None:
    page = open_page("/-/plugins", width=width, height=height, allowed=CUT_OFF).page
    page.route_web_socket("**/socket", lambda socket: socket.close())
    page.goto("/liveboard/banner")
    expect(page.get_by_role("alert")).to_be_visible()
    if page.get_by_role("button", name="More tools").is_visible():
        page.get_by_role("button", name="More tools").click()
    page.keyboard.press("n")
    for button in page.locator(":is(.board-tools, .board-style) button:visible").all():
        button.click(trial=True)


def test_a_board_that_loses_its_host_before_it_has_a_copy_takes_strokes(open_page: Open) -> None:
    page = open_page("/livez", allowed=CUT_OFF).page
    page.route_web_socket("**/socket", lambda socket: socket.close())
    page.route("**/{offline,editing_tools}.js", lambda route: route.abort())
    with page.expect_event("requestfailed", lambda request: request.url.endswith("/offline.js")):
        page.goto("/liveboard/uncached")
    draw(page, (300, 300), (400, 350))
    expect(page.locator("[data-light=local]").first).to_have_text("1")


def test_a_tool_that_fails_to_load_says_so_and_works_after_the_offered_reload(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "failed-tool", allowed=(*CUT_OFF, "dynamically imported module"))
    draw(page, (300, 300), (400, 350))
    page.route("**/page/files.js", lambda route: route.fulfill(status=502), times=1)
    page.keyboard.press("Control+s")
    with page.expect_event("load"):
        page.locator("#reload").get_by_role("button", name="Reload").click()
    expect_revision(page, 1)
    assert marks_saved(page, tmp_path / "board.json") == 1


def test_page_that_was_away_keeps_its_drawing_off_the_new_demo_board(open_page: Open, module_postgres_url: str) -> None:
    page = open_page("/liveboard").page
    before = greeted(page)
    draw(page, (300, 300), (350, 350))
    expect_revision(page, before + 1)
    page.get_by_role("button", name="Proof").click()
    page.locator("[data-break=cut]").click()
    draw(page, (300, 400), (350, 450))
    sql(module_postgres_url, "UPDATE liveboard.shared_demos SET seen_at = now() - interval '1 hour'")

    page.locator("#heal").click()
    expect_revision(page, before + 2)
    page.get_by_role("button", name="Open the new board").click()
    page.get_by_role("button", name="Leave without it").click()

    expect(page.locator("#empty")).to_be_visible()
    greeted(page)


@pytest.mark.parametrize("link", ["edit", "owner"])
def test_owners_copy_follows_a_renewed_link_and_an_image_says_why_it_is_not_added(open_page, host_url, link) -> None:
    page = enter(open_page, make_room(host_url)["owner_url"].removeprefix("/liveboard/"), allowed=CUT_OFF)
    draw(page, (300, 300), (400, 350))
    digest = expect_revision(page, 1)
    wait_until(page, KEPT, [])
    page.get_by_role("button", name="Share", exact=True).click()
    page.locator(f"#renew-{link}").click()
    page.locator("#confirming-yes").click()
    expect(page.locator("#sharing-note")).to_contain_text("no longer work")
    wait_until(
        page,
        """() => JSON.parse(localStorage["liveboard-copies"]).map((name) => name.split(" ")[1]).join()
          === location.hash.slice(5)""",
    )

    page.route_web_socket("**/socket", lambda socket: socket.close())
    page.route("**/api/**", lambda route: route.abort("connectionrefused"))
    page.reload()

    assert expect_revision(page, 1) == digest
    drop_images(page, PNG)
    expect(page.locator("#say")).to_contain_text("The image was not added. Images and PDFs need a connection")
