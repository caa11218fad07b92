"""A year of one board, which a team fills, clears and restores every week.

The judge uses only the pages, and knows by itself what they must show. A week passes when every time in the database
moves back. The board's limits hold about four weeks of work. `WEEKS=52` runs the whole year, and `-s` shows each week's
figures. `NOTES` sets the notes per week, and `HOST_PYTHON` names the Python of another release to judge.
"""

import base64
import io
import json
import os
import random
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

import httpx
import psycopg
import pytest
from PIL import Image
from playwright.sync_api import Browser, Page, expect

from host.testing import host_process, started_host
from host.testing_servers import fresh_database
from tests.browser.conftest import FRUGAL
from tests.browser.liveboard import BOARD, POLL_MS, POLLS_MAX, add_frame, add_note, choose, draw, drop_images, make_room
from tests.browser.liveboard_files import drop, exported

WEEKS, NOTES = int(os.environ.get("WEEKS", "5")), int(os.environ.get("NOTES", "100"))
pytestmark = [pytest.mark.browser, pytest.mark.timeout(120 * WEEKS)]

SETTLED_WEEK = 3
"""By then the first deletions are final."""
BOARD_FRAMES = {129, 130, 140, 141}
"""The types of frame that bring the board, as against presence."""
PICTURE_BYTES = 50_000
SETTINGS = {
    "compact_interval": "300ms",
    "operations_max": 4 * 4 * NOTES,
    "board_bytes_max": 4 * 250 * NOTES,
    "sites_max": 10,
    "images_bytes_max": 4 * PICTURE_BYTES,
}
STORED_BYTES = """async () => {
  const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  let size = JSON.stringify(localStorage).length;
  for (const { name } of await indexedDB.databases()) {
    const base = await done(indexedDB.open(name));
    for (const store of base.objectStoreNames)
      for (const row of await done(base.transaction(store).objectStore(store).getAll())) size += row.bytes.length;
    base.close();
  }
  return size;
}"""


class Team:
    """A host, a board on it, and browsers."""

    def __init__(self, stack: ExitStack, browser: Browser, database: str, redis_url: str, folder: Path) -> None:
        self.stack, self.browser = stack, browser
        self.database = stack.enter_context(psycopg.connect(database, autocommit=True))
        servers = {"postgres_url": database, "redis_url": redis_url}
        self.host = stack.enter_context(host_process({"liveboard": SETTINGS}, data_dir=folder, **servers))
        if "HOST_PYTHON" in os.environ:
            self.restart()
        self.links = make_room(self.host.url)
        self.errors: list[str] = []
        self.received: dict[Page, int] = {}

    def restart(self) -> None:
        self.host.process.kill()
        self.host.wait()
        port, python = urlsplit(self.host.url).port, os.environ.get("HOST_PYTHON", sys.executable)
        self.host = self.stack.enter_context(
            started_host(self.host.config, sets=(f"server.port={port}",), python=python)
        )

    def join(self, link: str) -> Page:
        context = self.browser.new_context(viewport={"width": 900, "height": 600}, **FRUGAL)
        self.stack.callback(context.close)
        page = context.new_page()
        page.set_default_timeout(60_000)
        self.received[page] = 0

        def count(frame: bytes | str) -> None:
            self.received[page] += len(frame) if frame[0] in BOARD_FRAMES else 0

        page.on("websocket", lambda socket: socket.on("framereceived", count))
        page.on("pageerror", lambda error: self.errors.append(str(error)))
        page.goto(self.host.url + self.links[f"{link}_url"])
        page.wait_for_selector(".board[data-state=live]")
        return page

    def room(self) -> dict:
        url = f"{self.host.url}/api/liveboard/rooms/{self.links['room']}"
        return httpx.get(url, headers={"x-liveboard-key": self.links["edit_key"]}, timeout=60).json()

    def agree(self, writer: Page, *others: Page) -> int:
        """Wait until all pages have the server's digest. Returns the revision."""
        expect(writer.locator("#state")).to_have_text("Saved")
        room = self.room()
        for page in (writer, *others):
            page.wait_for_selector(f".board[data-state=live][data-digest='{room['digest']}']")
        return room["rev"]

    def value(self, query: str) -> int:
        return self.database.execute(query).fetchone()[0]

    def pass_a_week(self, page: Page) -> None:
        times = """SELECT table_name, column_name FROM information_schema.columns
                   WHERE table_schema = 'liveboard' AND data_type LIKE 'timestamp%'"""
        with self.database.transaction():
            self.database.execute("SELECT FROM liveboard.rooms FOR UPDATE")
            for table, column in self.database.execute(times).fetchall():
                self.database.execute(f"UPDATE liveboard.{table} SET {column} = {column} - interval '169 hours'")
        # Each compaction begins by marking the connected sites as seen. When the fourth begins, three have ended.
        seen = {self.value("SELECT max(seen_at) FROM liveboard.sites")}

        def has_compacted() -> bool:
            seen.add(self.value("SELECT max(seen_at) FROM liveboard.sites"))
            return len(seen) > 4

        until(page, has_compacted)


@pytest.fixture
def team(browser: Browser, postgres_server_url: str, redis_server_url: str, tmp_path: Path) -> Iterator[Team]:
    with fresh_database(postgres_server_url) as database, ExitStack() as stack:
        yield Team(stack, browser, database, redis_server_url, tmp_path)


def until(page: Page, is_true: Callable[[], bool]) -> None:
    for _ in range(POLLS_MAX):
        if is_true():
            return
        page.wait_for_timeout(POLL_MS)
    raise AssertionError("it never became true")


def work_of(week: int) -> tuple[list[str], list[bytes]]:
    """A week's notes and pictures."""
    file = io.BytesIO()
    Image.frombytes("RGB", (128, 128), random.Random(week).randbytes(3 * 128 * 128)).save(file, "PNG")
    return [f"week {week:02}, note {at:04}" for at in range(NOTES)], [file.getvalue()]


def shown(page: Page) -> tuple[list[str], list[bytes]]:
    file = json.loads(exported(page, "save-json"))
    pictures = [base64.b64decode(each["base64"]) for each in file["images"].values()]
    return sorted(mark["text"] for mark in file["marks"] if mark["kind"] == "text"), pictures


def fill(page: Page, week: int) -> None:
    (typed, *texts), pictures = work_of(week)
    add_note(page, typed)
    look = {"kind": "text", "form": "note", "color": 0, "size": 160, "opacity": 100, "fill": 0xFBE7A2, "width": 1600}
    signed = {"set": {"attachments": [{"key": "author", "value": "Guest"}]}}
    notes = [look | signed | {"text": text, "x": at % 20 * 1800, "y": at // 20 * 1800} for at, text in enumerate(texts)]
    drop(page, "notes.json", json.dumps({"format": "liveboard-board-1", "marks": notes}))
    page.keyboard.press("p")
    drop_images(page, *pictures)
    expect(page.locator(BOARD)).to_have_attribute("data-tool", "select")
    for key in ("Control+a", "ArrowRight", "Delete", "Control+z"):
        page.locator("#above").press(key)


def clear(page: Page) -> None:
    choose(page, "clear")
    page.locator("#confirming-yes").click()


def restore(page: Page, revision: int) -> None:
    choose(page, "travel")
    page.locator("#travel-rev").fill(str(revision))
    page.locator("#travel-restore").click()
    page.locator("#say", has_text=re.compile("as it was|is back|Nothing was restored")).wait_for(state="attached")


def heap_bytes(page: Page) -> int:
    session = page.context.new_cdp_session(page)
    session.send("HeapProfiler.collectGarbage")
    usage = session.send("Runtime.getHeapUsage")
    session.detach()
    return usage["usedSize"] + usage.get("backingStorageSize", 0)


@pytest.mark.long
def test_last_week_is_like_the_first(team: Team) -> None:
    # Both tabs stay open all year. The wall draws only once.
    owner, wall = team.join("owner"), team.join("edit")
    draw(wall, (400, 300), (500, 350))
    team.agree(wall, owner)
    revisions, figures = {}, {}
    for week in range(1, WEEKS + 1):
        guest = team.join("edit")
        joining = team.received[guest]
        clear(owner)
        team.agree(owner, guest)
        fill(guest, week)
        revisions[week] = team.agree(guest, owner)
        clear(owner)
        team.agree(owner, guest)
        assert shown(guest) == ([], [])
        restore(guest, revisions[week])
        revision = team.agree(guest, owner, wall)
        week_bytes = team.received[guest] - joining
        guest.context.close()
        if week % 4 == 2:
            team.restart()
            team.agree(owner, wall)
        team.pass_a_week(owner)
        team.agree(owner, wall)
        assert shown(wall) == work_of(week)
        figures[week] = {"joining": joining, "heap": heap_bytes(wall), "stored": wall.evaluate(STORED_BYTES)}
        print(f"week {week}: revision {revision}, {figures[week]}")

    # The owner can still undo the last two clearings, so pages may hold the work of one and a half weeks.
    viewer = team.join("view")
    assert max(team.received[viewer], *(each["joining"] for each in figures.values())) < 2 * week_bytes
    until(wall, lambda: 0.4 * week_bytes < wall.evaluate(STORED_BYTES) < 2 * week_bytes)
    until(wall, lambda: heap_bytes(wall) < 1.5 * figures[SETTLED_WEEK]["heap"])

    # The last clearing is a week old. A Restore has taken it back, so its undo doubles nothing.
    owner.locator("#undo").click()
    expect(owner.locator(BOARD)).not_to_have_attribute("data-rev", str(revision))
    team.agree(owner, viewer)
    assert shown(viewer)[0] == sorted(work_of(WEEKS)[0])

    restore(owner, revisions[1])
    team.agree(owner, wall, viewer)
    assert shown(viewer) == work_of(1)

    owner.locator("#share").click()
    owner.locator("#delete-history").click()
    owner.locator("#confirming-yes").click()
    owner.get_by_text("The history of deleted objects is deleted.").wait_for()
    assert [team.value(f"SELECT count(*) FROM liveboard.{table}") for table in ("archive", "images")] == [0, 1]
    late = team.join("edit")
    team.agree(owner, wall, viewer, late)
    assert shown(late) == shown(wall) == work_of(1)
    restore(late, revisions[2])
    expect(late.locator("#say")).to_contain_text("Nothing was restored")
    assert team.errors == []


def test_note_that_the_page_has_forgotten_returns_to_its_moved_frame(team: Team) -> None:
    page, other = team.join("edit"), team.join("edit")
    for each in (page, other):
        each.set_viewport_size({"width": 1280, "height": 800})
    add_frame(page)
    add_note(page, "tea", 450)
    before = json.loads(exported(page, "save-json"))["marks"]
    page.locator("#above").press("Delete")
    team.agree(page, other)
    other.keyboard.press("Control+a")
    other.locator("#above").press("Shift+ArrowDown")
    team.agree(other, page)
    team.pass_a_week(page)
    page.reload()
    expect(page.locator("#page-bar")).to_be_visible()
    revision = team.agree(page)

    page.locator("#above").press("Control+z")

    expect(other.locator(BOARD)).to_have_attribute("data-rev", str(revision + 2))
    frame, note = json.loads(exported(other, "save-json"))["marks"]
    assert (frame["y0"], note["y"]) == (before[0]["y0"] + 80, before[1]["y"] + 80)
