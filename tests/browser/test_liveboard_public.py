"""Liveboard's pages for a visitor of a host with an admin token and private demo boards."""

import base64
import json
import random
from collections.abc import Iterator

import httpx
import pytest
from playwright.sync_api import Page, expect

from host.testing import host_process
from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, draw, enter, expect_revision, greeted

pytestmark = pytest.mark.browser

TOKEN = "an-admin-token-of-more-than-32-letters"
ADMIN = {"authorization": f"Bearer {TOKEN}"}
STORAGE_BYTES = 100_000


@pytest.fixture(scope="module")
def host_url(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("host")
    (folder / "token").write_text(TOKEN)
    with host_process(
        {"liveboard": {"storage_bytes_max": STORAGE_BYTES, "demo_boards": "private"}},
        postgres_url=module_postgres_url,
        redis_url=redis_server_url,
        data_dir=folder,
        sets=(f'admin.token={{ file = "{folder}/token" }}',),
    ) as host:
        yield host.url


def overlap(page: Page, one: str, other: str) -> bool:
    a, b = (page.locator(each).bounding_box() for each in (one, other))
    if a is None or b is None:
        return False
    sides = (("x", "width"), ("y", "height"))
    return all(min(a[at] + a[size], b[at] + b[size]) - max(a[at], b[at]) > 1 for at, size in sides)


@pytest.mark.parametrize(("width", "height"), [(1440, 900), (390, 844)])
def test_nothing_covers_the_hint_or_a_board(open_page: Open, width: int, height: int) -> None:
    page = open_page("/liveboard", width=width, height=height).page
    expect(page.locator("#empty")).to_be_visible()
    assert not overlap(page, "#empty", "#style")
    page.get_by_role("button", name="Proof").click()
    page.get_by_role("button", name="Kill the server").click()
    expect(page.locator("#break-note")).to_contain_text("Killed")
    for each in ("#break-note", "#verdict", "#above", "#second"):
        expect(page.locator(each)).to_be_in_viewport(ratio=0.9)
    assert not overlap(page, "#proof", "#above")
    assert not overlap(page, "#proof", "#second")
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")


def test_landing_board_is_shared_only_with_those_who_get_its_link(open_page: Open, host_url: str) -> None:
    page = open_page("/liveboard").page
    before = greeted(page)
    draw(page, (400, 300), (500, 350))
    expect_revision(page, before + 1)
    page.reload()
    expect_revision(page, before + 1)
    page.get_by_role("button", name="Share").click()
    link = page.locator("#sharing-links input").first.input_value()

    other = open_page("/liveboard").page
    expect(other.locator("#empty")).to_be_visible()
    other.goto(page.url)
    expect_revision(other, before + 1)
    # The hint is gone from a board with drawings, so the first stroke warns.
    for each in ("#empty", "#second"):
        expect(other.locator(each)).to_be_hidden()
    other.mouse.move(400, 300)
    other.mouse.down()
    expect(other.get_by_text("makes it yours").first).to_be_visible()
    other.mouse.up()
    expect_revision(page, before + 2)

    # The link outlives the board.
    page.close()
    other.close()
    room = link.partition("#")[0].rpartition("/")[2]
    httpx.delete(f"{host_url}/api/liveboard/storage/{room}", headers=ADMIN).raise_for_status()
    expect(open_page(link).page.locator("#empty")).to_be_visible()


def test_page_starts_anew_with_the_demo_board(open_page: Open, host_url: str) -> None:
    page = enter(open_page, "lobby", allowed=("WebSocket",))
    draw(page, (400, 300), (500, 350))
    expect_revision(page, 1)
    httpx.delete(f"{host_url}/api/liveboard/storage/lobby", headers=ADMIN)
    page.get_by_role("button", name="Open the new board").click()
    page.get_by_role("button", name="Leave without it").click()
    expect(page.locator("#empty")).to_be_visible()
    expect(page.locator(BOARD)).to_have_attribute("data-digest", "0" * 64)
    draw(page, (400, 400), (500, 450))
    expect_revision(page, 1)


def test_full_store_is_explained_and_the_strokes_are_saved_when_there_is_space(open_page: Open, host_url: str) -> None:
    page = enter(open_page, "team")
    with httpx.Client(base_url=f"{host_url}/api/liveboard", headers=ADMIN) as http:
        large = http.post("/rooms", json={"access": "open"}).json()["room"]
        size = STORAGE_BYTES - http.get("/storage").json()["bytes"] - 4200
        image = b"GIF89a" + random.Random(0).randbytes(size)
        assert http.post(f"/rooms/{large}/images", content=image, headers={"content-type": "image/gif"}).is_success
        for y in (300, 400, 500):
            draw(page, (400, y), (500, y + 50))
        expect(page.locator("#trouble")).to_contain_text("storage for boards is full")
        http.delete(f"/storage/{large}")
    expect_revision(page, 3)
    expect(page.locator("#trouble")).to_be_hidden()
    expect(page.locator("#state")).to_have_text("Saved")


def test_import_into_a_full_store_says_why_its_images_are_missing(open_page: Open) -> None:
    page = enter(open_page, "importer", allowed=("413",))
    pixel = base64.b64decode("R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7")
    url = "data:image/gif;base64," + base64.b64encode(pixel + bytes(STORAGE_BYTES)).decode()
    box = {"x": 0, "y": 0, "width": 50, "height": 50}
    drawing = {
        "type": "excalidraw",
        "elements": [{"id": "a", "type": "image", "fileId": "f", **box}, {"id": "b", "type": "rectangle", **box}],
        "files": {"f": {"id": "f", "mimeType": "image/gif", "dataURL": url}},
    }
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files({"name": "a.excalidraw", "mimeType": "text/plain", "buffer": json.dumps(drawing).encode()})
    expect(page.get_by_text("Not kept: images (1).").first).to_contain_text("storage_bytes_max")


def test_article_tells_a_visitor_why_there_is_no_button(open_page: Open) -> None:
    section = open_page("/writing/trio-host").page.locator('[data-demo="crash"]')
    section.scroll_into_view_if_needed()
    expect(section).to_contain_text("Only an administrator")
    expect(section.get_by_role("button", name="Kill")).to_have_count(0)
