"""A page of the last release and a page of the checkout work on one board. Each comes from its own host."""

import io
import json
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from PIL import Image
from playwright.sync_api import Browser, Page, expect

from host.testing_servers import fresh_database
from tests.browser.conftest import FRUGAL, NOTHING_AHEAD, TIMEOUT_MS, Visit, watch
from tests.browser.liveboard import BOARD, add_note, choose, draw, drop_images, make_room, marks, picture, settle
from tests.browser.liveboard_text import edit
from tests.released.releases import CHECKOUT, LAST, Installation

pytestmark = [pytest.mark.browser, pytest.mark.timeout(600)]


@dataclass
class Pages:
    old: Page
    new: Page


@pytest.fixture(scope="module")
def urls(postgres_server_url, redis_server_url, tmp_path_factory) -> Iterator[dict[str, str]]:
    """By version, the addresses of two hosts on one database."""
    folder = tmp_path_factory.mktemp("hosts")
    with fresh_database(postgres_server_url) as postgres_url:
        settings = {"postgres.url": postgres_url, "redis.url": redis_server_url, "overview.prove_at_start": False}
        settings |= {f"plugins.{other}.enabled": False for other in ("frontrow", "raft", "gateway")}
        hosts = {version: Installation(folder, name, settings) for version, name in ((LAST, "old"), (CHECKOUT, "new"))}
        programs = [host.program(version) for version, host in hosts.items()]
        try:
            for program in programs:
                program.start()
            yield {version: host.url for version, host in hosts.items()}
        finally:
            for program in programs:
                program.kill()


@pytest.fixture
def pages(browser: Browser, urls: dict[str, str]) -> Iterator[Pages]:
    path = make_room(urls[CHECKOUT])["edit_url"]
    visits = []
    for version, name in ((LAST, "Olga"), (CHECKOUT, "Nina")):
        context = browser.new_context(viewport={"width": 1280, "height": 800}, **FRUGAL)
        context.set_default_timeout(TIMEOUT_MS)
        context.add_init_script(f"{NOTHING_AHEAD}; localStorage.setItem('liveboard-name', '{name}')")
        visit = Visit(context.new_page())
        watch(visit)
        visit.page.goto(urls[version] + path)
        expect(visit.page.locator(BOARD)).to_have_attribute("data-state", "live")
        visits.append(visit)
    yield Pages(*(visit.page for visit in visits))
    for visit in visits:
        visit.page.context.close()
    assert [fault for visit in visits for fault in visit.faults] == []


def texts_on_both(pages: Pages, folder) -> list[str]:
    for page in (pages.old, pages.new):
        expect(page.locator("#state")).to_have_text("Saved")
    settle(pages.old, pages.new)
    found = marks(pages.new, folder)
    assert marks(pages.old, folder) == found
    return [mark["text"] for mark in found]


def begin_note(page: Page, text: str, x: int) -> None:
    page.keyboard.press("n")
    page.mouse.click(x, 300)
    expect(page.locator("#words")).to_have_attribute("data-form", "note")
    page.keyboard.type(text)


def tip_of_arrow(page: Page) -> int:
    """The rightmost column of the screen with black ink."""
    picture(page)
    screen = Image.open(io.BytesIO(page.screenshot(clip={"x": 220, "y": 180, "width": 840, "height": 440})))
    return 220 + screen.convert("L").point(lambda level: level < 45).getbbox()[2]


def test_both_type_into_a_new_note_and_undo_takes_back_only_ones_own_letters(pages: Pages, tmp_path) -> None:
    begin_note(pages.new, "tea", 600)
    expect(pages.new.locator("#state")).to_have_text("Saved")
    settle(pages.new, pages.old)
    edit(pages.old)
    pages.old.keyboard.press("Home")
    pages.old.keyboard.type("green ")
    pages.new.keyboard.type(" at five")
    for page in (pages.old, pages.new):
        expect(page.locator("#words")).to_have_value("green tea at five")
    for page in (pages.old, pages.new):
        page.keyboard.press("Escape")
    assert texts_on_both(pages, tmp_path) == ["green tea at five"]
    pages.new.locator("#undo").click()
    assert texts_on_both(pages, tmp_path) == ["green "]


def test_draft_that_an_earlier_release_left_in_the_browser_is_offered(pages: Pages, tmp_path) -> None:
    # Pages of 0.3.0 kept a new text in the browser until its author left the field.
    room = pages.new.url.partition("#")[0].rpartition("/")[2]
    drafts = json.dumps([{"mark": "draft 1", "reason": "refused", "text": "forty"}])
    pages.new.evaluate("(item) => localStorage.setItem(...item)", [f"liveboard-unapplied-{room}", drafts])
    pages.new.reload()
    expect(pages.new.get_by_label("Your text")).to_have_text("forty")
    pages.new.get_by_role("button", name="Put back").click()
    assert [mark["text"] for mark in marks(pages.new, tmp_path)] == ["forty"]


def test_arrow_into_a_picture_ends_there_on_both_and_follows_the_picture(pages: Pages) -> None:
    file = io.BytesIO()
    Image.new("RGB", (500, 300), "#dde6f0").save(file, "PNG")
    drop_images(pages.new, file.getvalue())
    expect(pages.old.locator(BOARD)).to_have_attribute("data-rev", "1")
    pages.new.keyboard.press("a")
    draw(pages.new, (250, 450), (750, 450))
    expect(pages.new.locator(BOARD)).to_have_attribute("data-tool", "select")
    pages.new.keyboard.press("Escape")
    settle(pages.new, pages.old)
    assert [tip_of_arrow(page) for page in (pages.old, pages.new)] == pytest.approx([752, 752], abs=3)

    pages.old.keyboard.press("v")
    pages.old.evaluate("import('/liveboard/page/editing_tools.js').then(() => {})")
    before = settle(pages.old, pages.new)
    draw(pages.old, (600, 300), (700, 300))
    expect(pages.new.locator(BOARD)).to_have_attribute("data-rev", str(before + 1))
    pages.old.keyboard.press("Escape")
    assert [tip_of_arrow(page) for page in (pages.old, pages.new)] == pytest.approx([852, 852], abs=3)


def test_each_restores_the_others_deletion(pages: Pages, tmp_path) -> None:
    add_note(pages.old, "tea", 400)
    add_note(pages.new, "cake", 800)
    assert sorted(texts_on_both(pages, tmp_path)) == ["cake", "tea"]
    revision = settle(pages.old, pages.new)
    for deleter, restorer in ((pages.old, pages.new), (pages.new, pages.old)):
        deleter.locator("#above").press("Control+a")
        deleter.keyboard.press("Delete")
        assert texts_on_both(pages, tmp_path) == []
        choose(restorer, "travel")
        restorer.locator("#travel-rev").fill(str(revision))
        if restorer is pages.new:
            expect(restorer.locator("#travel-warning")).to_contain_text("by Olga.")
        restorer.get_by_role("button", name="Restore this").click()
        expect(restorer.locator("#say")).to_contain_text("The board is as it was")
        assert sorted(texts_on_both(pages, tmp_path)) == ["cake", "tea"]
