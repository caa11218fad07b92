"""My boards, the owner's controls, and what authors and History keep when sites are retired."""

import base64
import re
from collections.abc import Iterator
from pathlib import Path

import httpx
import psycopg
import pytest
from playwright.sync_api import Page, expect

from host.testing import host_process
from host.testing_servers import fresh_database
from tests.browser.conftest import Open
from tests.browser.liveboard import (
    BOARD,
    add_note,
    choose,
    draw,
    drop_images,
    enter,
    expect_revision,
    make_room,
    marks,
    picture,
    settle,
    wait_until,
)
from tests.browser.liveboard_text import cut, heal, prepare_faults

pytestmark = pytest.mark.browser

STORED_ROWS = """async () => {
  const { openKept } = await import("/liveboard/client/storage.js");
  const room = location.pathname.split("/").at(-1);
  const copy = await (await openKept("liveboard-copies")).read(`${room} ${location.hash.slice("#key=".length)}`);
  return [copy.length, (await (await openKept("liveboard")).read(room)).length];
}"""
IS_BLANK = """() => {
  const canvas = document.getElementById("marks");
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  return new Set(new Uint32Array(data.buffer)).size === 1;
}"""
LONG_AGO = "UPDATE liveboard.operations SET committed_at = to_timestamp(0) WHERE room = %s"
HAS_PRUNED = """async (key) => {
  const room = location.pathname.split("/").at(-1);
  const answer = await fetch(`/api/liveboard/rooms/${room}/archive/0`, { headers: { "x-liveboard-key": key } });
  return (await answer.json()).operations.length > 0;
}"""


@pytest.fixture(scope="module")
def database(postgres_server_url: str) -> Iterator[str]:
    with fresh_database(postgres_server_url) as url:
        yield url


@pytest.fixture(scope="module")
def host_url(database: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """A host that compacts all the time. Tests make deletions old in its database."""
    plugins = {"liveboard": {"compact_interval": "200ms", "room_ttl": "30d"}}
    data_dir = tmp_path_factory.mktemp("host")
    with host_process(plugins, postgres_url=database, redis_url=redis_server_url, data_dir=data_dir) as host:
        yield host.url


def sql(database: str, query: str, room: str) -> None:
    with psycopg.connect(database) as connection:
        connection.execute(query, (room,))


def visit(open_page: Open, link: str, **options: object) -> Page:
    return enter(open_page, link.removeprefix("/liveboard/"), **options)


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def restore(page: Page, revision: int) -> None:
    choose(page, "travel")
    page.locator("#travel-rev").fill(str(revision))
    press(page, "Restore this")


def test_owner_makes_keeps_revokes_and_deletes_a_board(open_page: Open) -> None:
    owner = enter(open_page, "start")
    choose(owner, "rooms")
    owner.get_by_label("Name", exact=True).fill("Retro <b>")
    press(owner, "Create board")
    expect(owner.locator("#title")).to_have_text("Retro <b>")
    draw(owner, (300, 300), (400, 350))
    press(owner, "Share")
    expect(owner.locator("#sharing-expiry")).to_contain_text("This board expires on")
    edit, view, own = (owner.locator(f"#link-{link}-link").input_value() for link in ("edit", "view", "owner"))
    assert owner.url == edit
    editor, viewer, phone = (open_page(link).page for link in (edit, view, own))
    expect(phone).to_have_url(edit)
    expect_revision(viewer, 1)

    owner.get_by_label("Keep this board from expiring").check()
    expect(owner.locator("#sharing-expiry")).to_have_text("This board does not expire.")
    owner.locator("#renew-view").click()
    owner.locator("#confirming-yes").click()
    expect(viewer.locator("#ended-words")).to_contain_text("This link was revoked")
    expect(owner.locator("#link-view-link")).not_to_have_value(view)
    press(viewer, "Show my boards")
    expect(viewer.locator("#my-boards li")).to_contain_text("Your link was revoked")
    choose(phone, "rooms")
    expect(phone.locator("#my-boards li")).to_have_text(re.compile("^Retro <b>Owner · opened .* · does not expire"))

    wait_until(editor, f"async () => (await ({STORED_ROWS})())[0] > 0")
    editor.locator("#open-proof").dispatch_event("click")
    expect(editor.locator("#verdict")).to_have_attribute("data-verdict", "holds")
    editor.locator("[data-break=cut]").dispatch_event("click")
    expect(editor.locator(BOARD)).to_have_attribute("data-state", "offline")
    editor.keyboard.press("Escape")
    draw(editor, (300, 400), (400, 450))
    wait_until(editor, f"async () => (await ({STORED_ROWS})())[1] > 0")
    press(owner, "Delete board …")
    press(owner, "Delete for everybody")
    expect(phone.locator("#ended-words")).to_have_text("The owner deleted this board.")
    editor.reload()
    for page in (owner, editor):
        expect(page.locator("#ended-words")).to_have_text("The owner deleted this board.")
    assert editor.evaluate(STORED_ROWS) == [0, 0]
    owner.wait_for_function(IS_BLANK)
    press(owner, "Show my boards")
    expect(owner.locator("#my-boards li").first).to_contain_text("Deleted by its owner")
    press(owner, "Forget Retro <b>")
    expect(owner.locator("#my-boards b")).to_have_text(["start"])


def test_released_board_is_listed_and_its_editor_becomes_the_only_owner(
    open_page: Open, host_url: str, database: str
) -> None:
    room = make_room(host_url, title="Old")
    sql(database, "UPDATE liveboard.rooms SET owned_by = 'edit' WHERE id = %s", room["room"])
    page, other = enter(open_page, "start"), visit(open_page, room["edit_url"])
    links = {"edit": room["edit_url"], "view": room["view_url"]}
    page.evaluate(
        "([room, links]) => localStorage.setItem(`liveboard-links-${room}`, JSON.stringify(links))",
        [room["room"], links],
    )
    choose(page, "rooms")
    page.get_by_role("link", name=re.compile("^Old.*Owner")).click()
    expect(page.locator("#title")).to_have_text("Old")
    press(page, "Share")
    page.locator("#renew-edit").click()
    page.locator("#confirming-yes").click()
    expect(other.locator("#ended-words")).to_contain_text("This link was revoked")
    expect(page.get_by_label("Owner link", exact=True)).to_be_visible()
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    page.reload()
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")


@pytest.mark.parametrize("link", ["owner", "edit"])
def test_owner_stays_the_owner_when_the_answer_to_a_renewal_is_lost(
    open_page: Open, host_url: str, database: str, link: str
) -> None:
    room = make_room(host_url)
    sql(database, f"UPDATE liveboard.rooms SET owned_by = '{link}' WHERE id = %s", room["room"])
    page = visit(open_page, room[f"{link}_url"], allowed=("Failed to load resource",))
    page.route("**/links/*", lambda route: (route.fetch(), route.abort()))
    press(page, "Share")
    page.locator(f"#renew-{link}").click()
    page.locator("#confirming-yes").click()
    expect(page.get_by_label("Owner link", exact=True)).to_have_value(re.compile("#key=[0-9a-f]{32}$"))
    page.reload()
    press(page, "Share")
    expect(page.locator("#renew-owner")).to_be_visible()


def test_view_link_leaves_unsaved_changes_to_the_next_edit_link(open_page: Open, host_url: str) -> None:
    room = make_room(host_url)
    editor = visit(open_page, room["edit_url"])
    editor.locator("#open-proof").dispatch_event("click")
    expect(editor.locator("#verdict")).to_have_attribute("data-verdict", "holds")
    editor.locator("[data-break=cut]").dispatch_event("click")
    editor.keyboard.press("Escape")
    draw(editor, (300, 400), (400, 450))
    wait_until(editor, f"async () => (await ({STORED_ROWS})())[1] > 0")
    viewer, later = editor.context.new_page(), editor.context.new_page()
    editor.close()
    viewer.goto(room["view_url"])
    expect(viewer.locator(BOARD)).to_have_attribute("data-state", "live")
    later.goto(room["edit_url"])
    expect_revision(viewer, 1)


def test_author_and_history_outlive_retired_sites(
    open_page: Open, host_url: str, database: str, tmp_path: Path
) -> None:
    room = make_room(host_url, others=False)
    first = visit(open_page, room["edit_url"])
    add_note(first, "the plan")
    revision = settle(first)
    second = first.context.new_page()
    second.goto(room["edit_url"])
    expect_revision(second, revision)
    choose(second, "clear")
    second.locator("#confirming-yes").click()
    settle(first, second)
    assert marks(first, tmp_path) == []

    first.close()
    second.goto("/livez")
    sql(database, LONG_AGO, room["room"])
    second.goto(room["edit_url"])
    expect(second.locator(BOARD)).to_have_attribute("data-state", "live")
    wait_until(second, HAS_PRUNED, room["edit_key"])
    second.reload()
    expect(second.locator(BOARD)).to_have_attribute("data-state", "live")
    press(second, "Undo")
    expect_revision(second, revision + 2)
    assert [mark["text"] for mark in marks(second, tmp_path)] == ["the plan"]
    press(second, "Redo")
    settle(second)
    sql(database, LONG_AGO, room["room"])
    wait_until(second, HAS_PRUNED, room["edit_key"])
    second.reload()
    expect_revision(second, revision + 3)
    restore(second, revision)
    expect(second.locator("#say")).to_contain_text("Your own drawings are as they were")
    assert [mark["text"] for mark in marks(second, tmp_path)] == ["the plan"]

    press(second, "Undo")
    settle(second)
    sql(database, LONG_AGO, room["room"])
    wait_until(second, HAS_PRUNED, room["edit_key"])
    sql(database, "DELETE FROM liveboard.archive WHERE room = %s", room["room"])
    second.reload()
    expect(second.locator(BOARD)).to_have_attribute("data-state", "live")
    restore(second, revision)
    expect(second.locator("#say")).to_contain_text("Nothing was restored. Part of this revision is gone")

    add_note(second, "the plan")
    revision = settle(second)
    drop_images(second, base64.b64decode(picture(second).split(",")[1]))
    expect_revision(second, revision + 1)
    picture(second)
    choose(second, "clear")
    second.locator("#confirming-yes").click()
    settle(second)
    prepare_faults(second)
    cut(second)
    press(second, "Undo")
    expect(second.locator("#unapplied")).to_be_attached()
    owner = {"x-liveboard-key": room["owner_key"]}
    httpx.delete(f"{host_url}/api/liveboard/rooms/{room['room']}/history", headers=owner).raise_for_status()
    heal(second)
    expect(second.locator("#unapplied")).to_contain_text("too late")
    with second.expect_response(lambda answer: answer.url.endswith("/images") and answer.status == 201):
        press(second, "Put back")
    assert [mark.get("text") for mark in marks(second, tmp_path)] == ["the plan", None]
