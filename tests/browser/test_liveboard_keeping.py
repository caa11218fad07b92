"""No drawing leaves an open page without a way to keep it, and a real board has the whole window."""

import io
from collections.abc import Iterator
from pathlib import Path

import httpx
import psycopg
import pytest
from PIL import Image
from playwright.sync_api import Page, expect

from host.testing import ADMIN_HEADERS, host_process
from tests.browser.conftest import Open
from tests.browser.liveboard import (
    BOARD,
    add_note,
    choose,
    draw,
    drop_images,
    expect_revision,
    greeted,
    make_room,
    marks,
    picture,
    private_demo,
    settle,
    wait_until,
)

pytestmark = pytest.mark.browser

OPERATIONS_MAX = 30
PHONE = {"width": 360, "height": 740, "has_touch": True}
HAS_COPY = """async () => {
  const { openCopy } = await import("/liveboard/client/offline_copy.js");
  const [name] = JSON.parse(localStorage.getItem("liveboard-copies") ?? "[]");
  return Boolean(name && (await (await openCopy(name)).read()));
}"""


@pytest.fixture(scope="module")
def host_url(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    with host_process(
        {"liveboard": {"operations_max": OPERATIONS_MAX}},
        postgres_url=module_postgres_url,
        redis_url=redis_server_url,
        data_dir=tmp_path_factory.mktemp("host"),
    ) as host:
        yield host.url


def visit(open_page: Open, path: str, **options: object) -> Page:
    page = open_page(path, **options).page
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    return page


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name).last.click()


def add_picture(page: Page) -> None:
    file = io.BytesIO()
    Image.new("RGB", (80, 60), "orange").save(file, "PNG")
    drop_images(page, file.getvalue())
    expect(page.locator(BOARD)).to_have_attribute("data-tool", "select")
    settle(page)
    picture(page)


def cut_off(page: Page) -> None:
    page.locator("#open-proof").click()
    page.locator("[data-break=cut]").click()
    page.locator("#close-proof").click()


def keep(page: Page) -> None:
    with page.expect_navigation():
        press(page, "Keep this drawing")
    expect(page.locator("#state")).to_have_text("Saved")
    expect(page.locator("#keep")).to_be_hidden()


def expect_file(page: Page, host_url: str, mark: dict[str, str]) -> None:
    room, _, key = page.url.rpartition("/")[2].partition("#key=")
    url = f"{host_url}/api/liveboard/rooms/{room}/images/{mark['sha256']}"
    httpx.get(url, headers={"x-liveboard-key": key}).raise_for_status()


def test_kept_board_is_owned_and_has_the_unsaved_work_of_both_screens(
    open_page: Open, host_url: str, tmp_path: Path
) -> None:
    page = visit(open_page, private_demo())
    revision = greeted(page)
    add_picture(page)
    page.keyboard.press("Control+Shift+L")
    expect_revision(page, revision + 2)
    press(page, "Disconnect")
    draw(page, (900, 300), (950, 350))
    cut_off(page)
    add_note(page, "My plan", 350, 550)
    before = [mark for mark in marks(page, tmp_path) if mark["kind"] != "stroke"]

    keep(page)

    colleague = visit(open_page, page.url)
    after = marks(colleague, tmp_path)
    assert sorted(mark["kind"] for mark in after) == ["image", "stroke", "text"]
    assert [mark for mark in after if mark["kind"] != "stroke"] == before
    expect_file(page, host_url, after[0])
    choose(page, "clear")
    expect(page.locator("#confirming-words")).to_contain_text("2 objects")  # The picture is still locked.
    page.keyboard.press("Escape")
    page.locator("#share").click()
    expect(page.locator("#owning")).to_be_visible()


def test_failed_keeping_loses_nothing_and_can_be_repeated(open_page: Open) -> None:
    page = visit(open_page, "/liveboard/failing?demo", allowed=("ERR_INTERNET_DISCONNECTED",))
    cut_off(page)
    for at in range(OPERATIONS_MAX + 1):
        page.mouse.click(300 + 20 * at, 400)
    with page.expect_response(lambda answer: answer.request.method == "DELETE" and answer.ok):
        press(page, "Keep this drawing")
    expect(page.locator("#keeping-note")).to_contain_text("Not saved. The host has no space")
    page.context.set_offline(True)
    press(page, "Keep this drawing")
    expect(page.locator("#keeping-note")).to_contain_text("Not saved. The host does not answer")
    page.context.set_offline(False)
    with page.expect_download():
        press(page, "Save a file")
    press(page, "Cancel")
    for _ in range(10):
        page.locator("#undo").click()
    keep(page)
    expect_revision(page, OPERATIONS_MAX - 9)


def test_every_way_off_the_shared_demo_asks_and_back_returns_to_it(
    open_page: Open, host_url: str, module_postgres_url: str
) -> None:
    make_room(host_url, title="Elsewhere", access="open", listed=True)
    page = visit(open_page, "/liveboard", **PHONE)
    expect(page.locator("#keep")).to_be_in_viewport(ratio=1)
    revision = greeted(page) + 1
    draw(page, (100, 220), (200, 260))
    digest = expect_revision(page, revision)
    page.goto(f"{host_url}/writing")
    with psycopg.connect(module_postgres_url) as database:
        database.execute("DELETE FROM liveboard.shared_demos")
    page.go_back()
    assert expect_revision(page, revision) == digest

    press(page, "Open the new board")
    press(page, "Cancel")
    choose(page, "new-board")
    press(page, "Cancel")
    choose(page, "rooms")
    page.get_by_role("link", name="Elsewhere").click()
    press(page, "Cancel")
    page.locator("#room-title").fill("Secret")
    page.locator("#room-password").fill("sesame")
    press(page, "Create board")
    with page.expect_navigation():
        page.locator("#keeping-yes").click()
    expect_revision(page, 1)
    expect(page).to_have_title("Secret · Liveboard")
    room, _, key = page.url.rpartition("/")[2].partition("#key=")
    without_password = page.request.get(f"/api/liveboard/rooms/{room}", headers={"x-liveboard-key": key})
    assert "password" in without_password.json()["detail"]

    page.go_back()
    press(page, "Open the new board")
    press(page, "Leave without it")
    expect(page.locator("#empty")).to_be_visible()


@pytest.mark.parametrize("is_demo", [True, False])
def test_open_page_keeps_a_board_that_the_host_has_deleted(
    open_page: Open, host_url: str, tmp_path: Path, is_demo: bool
) -> None:
    room = {"room": "lobby", "edit_url": "/liveboard/lobby"} if is_demo else make_room(host_url)
    page = visit(open_page, room["edit_url"], allowed=("WebSocket",))
    draw(page, (300, 300), (400, 350))
    add_picture(page)
    before = marks(page, tmp_path)
    httpx.delete(f"{host_url}/api/liveboard/storage/{room['room']}", headers=ADMIN_HEADERS).raise_for_status()
    expect(page.get_by_text("has emptied this board") if is_demo else page.locator("#ended")).to_be_visible()
    questions = []
    page.on("dialog", lambda dialog: (questions.append(dialog.type), dialog.dismiss()))
    with page.expect_event("dialog"):
        page.evaluate("setTimeout(() => location.reload())")
    keep(page)
    assert questions == ["beforeunload"]
    assert marks(page, tmp_path) == before
    expect_file(page, host_url, before[1])


def test_later_visit_keeps_the_offline_copy_of_a_board_that_the_backup_lacks(
    open_page: Open, host_url: str, module_postgres_url: str, tmp_path: Path
) -> None:
    room = make_room(host_url, title="Fractions")
    page = visit(open_page, room["edit_url"], allowed=("WebSocket",))
    draw(page, (300, 300), (400, 350))
    expect_revision(page, 1)
    before = marks(page, tmp_path)
    wait_until(page, HAS_COPY)
    page.goto(f"{host_url}/liveboard/another-board")
    with psycopg.connect(module_postgres_url) as database:
        database.execute("DELETE FROM liveboard.rooms WHERE id = %s", [room["room"]])

    choose(page, "rooms")
    page.get_by_role("link", name="Fractions No longer exists").click()
    expect(page.locator("#ended")).to_contain_text("This browser has the drawing")
    keep(page)

    expect(page).to_have_title("Fractions · Liveboard")
    assert marks(page, tmp_path) == before


def test_open_page_returns_the_picture_that_the_backup_lacks(
    open_page: Open, host_url: str, module_postgres_url: str, tmp_path: Path
) -> None:
    room = make_room(host_url)
    page = visit(open_page, room["edit_url"], allowed=("WebSocket",))
    draw(page, (300, 300), (400, 350))
    add_picture(page)
    image = marks(page, tmp_path)[1]

    upload = page.expect_response(lambda answer: answer.url.endswith("/images"))
    with upload, psycopg.connect(module_postgres_url) as database:
        database.execute("DELETE FROM liveboard.operations WHERE room = %s AND rev > 1", [room["room"]])
        database.execute("DELETE FROM liveboard.images WHERE room = %s", [room["room"]])
        database.execute("UPDATE liveboard.rooms SET rev = 1 WHERE id = %s", [room["room"]])

    expect_file(page, host_url, image)


def test_real_board_fills_a_phone_and_is_renamed_at_its_name(open_page: Open, host_url: str) -> None:
    room = make_room(host_url, title="Old")
    page, viewer = visit(open_page, room["edit_url"], **PHONE), visit(open_page, room["view_url"])
    assert page.locator(BOARD).bounding_box() == {"x": 0, "y": 0, "width": 360, "height": 740}
    expect(viewer.locator("#title")).to_be_disabled()
    page.locator("#title").tap()
    page.keyboard.type("Fractions\n")
    for each in (page, viewer):
        expect(each).to_have_title("Fractions · Liveboard")
        with each.expect_download() as download:
            each.keyboard.press("Control+s")
        assert download.value.suggested_filename == "Fractions.json"
    choose(viewer, "rooms")
    expect(viewer.locator("#my-boards b")).to_have_text("Fractions")
    press(page, "Menu")
    press(page, "Theme: system")
    expect(page.locator("html")).to_have_attribute("data-theme", "light")
    page.get_by_role("link", name="Quartet home").click()
    expect(page).to_have_url(f"{host_url}/")


def test_kept_board_has_the_comments_and_votes(open_page: Open) -> None:
    page = visit(open_page, private_demo(), **PHONE)
    greeted(page)
    add_note(page, "Idea", 180)
    page.keyboard.press("c")
    page.get_by_role("textbox", name="Comment").fill("Well put")
    press(page, "Post comment")
    page.get_by_role("complementary", name="Comments").get_by_role("button", name="Close").click()
    press(page, "Menu")
    for name in ("Vote …", "Start vote", "Add a vote"):
        press(page, name)
    page.get_by_role("complementary", name="Vote").get_by_role("button", name="Close").click()
    keep(page)
    expect(page.get_by_role("button", name="Vote: 2 left")).to_be_visible()
    page.keyboard.press("c")
    expect(page.get_by_role("complementary", name="Comments")).to_contain_text("Well put")


def test_list_of_boards_says_that_a_demo_is_emptied_also_with_a_drawing(open_page: Open) -> None:
    page = visit(open_page, "/liveboard/lobby")
    draw(page, (300, 300), (400, 350))
    wait_until(page, "() => JSON.stringify(localStorage).includes('openedAt')")
    choose(page, "rooms")
    expect(page.locator("#my-boards li")).to_contain_text("a demo board, which the host empties after a while")
