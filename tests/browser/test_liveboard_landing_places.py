"""Things land where people mean, and stay in sight: arrows, returning objects, restores, notes and votes."""

import io

import httpx
import pytest
from PIL import Image
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import add_frame, add_note, choose, draw, enter, make_room, marks, picture, settle
from tests.browser.liveboard_text import cut, heal, prepare_faults

pytestmark = pytest.mark.browser

NOTE_PIXELS = """() => {
  const canvas = document.getElementById("marks");
  const copy = new OffscreenCanvas(canvas.width, canvas.height).getContext("2d", { willReadFrequently: true });
  copy.drawImage(canvas, 0, 0);
  const { data } = copy.getImageData(0, 0, canvas.width, canvas.height);
  const found = { free: 0, covered: 0, atEdge: 0 };
  for (let y = 0; y < canvas.height; y += 4) for (let x = 0; x < canvas.width; x += 4) {
    const at = 4 * (y * canvas.width + x);
    if (data.slice(at, at + 3).join() !== "251,231,161") continue;
    found[document.elementFromPoint(x, y).closest("#above, .badges") ? "free" : "covered"] += 1;
    if (x === 0 || x + 4 >= canvas.width) found.atEdge += 1;
  }
  return found;
}"""


@pytest.fixture
def join(open_page: Open, host_url: str):
    room = make_room(host_url)

    def as_person(name: str) -> Page:
        storage = [{"origin": host_url, "localStorage": [{"name": "liveboard-name", "value": name}]}]
        path = room["edit_url"].partition("/liveboard/")[2]
        return enter(open_page, path, storage_state={"cookies": [], "origins": storage})

    return as_person


def show_revision(page: Page, revision: int) -> None:
    if page.locator("#travel").is_hidden():
        choose(page, "travel")
    page.locator("#travel-rev").fill(str(revision))


def test_restore_names_the_people_who_lose_work_and_tells_them(join, tmp_path) -> None:
    ann, bob, cem, dora = (join(name) for name in ("Ann", "Bob", "Cem", "Dora"))
    add_note(ann, "tea", 400)
    add_note(dora, "early", 900)
    kept = settle(ann, dora, bob, cem)
    add_note(bob, "cake", 650)
    draw(cem, (400, 600), (500, 620))
    # Dora's later stroke is undone, and her comment stays.
    dora.keyboard.press("c")
    dora.locator("#comment-text").fill("Why?")
    dora.get_by_role("button", name="Post comment").click()
    dora.get_by_role("button", name="Pen", exact=True).click()
    draw(dora, (700, 600), (800, 620))
    dora.keyboard.press("Control+z")
    latest = settle(bob, cem, dora, ann)
    address = cem.url
    cem.goto("/livez")

    show_revision(ann, latest)
    expect(ann.locator("#travel-warning")).to_be_empty()
    show_revision(ann, kept)
    expect(ann.locator("#travel-warning")).to_contain_text("takes back later work by")
    assert ann.locator("#travel-warning").inner_text().partition(" by ")[2] in ("Bob and Cem.", "Cem and Bob.")
    ann.get_by_role("button", name="Restore this").click()
    expect(ann.locator("#say")).to_contain_text("This took back later work by")

    cem.goto(address)
    for page in (bob, cem):
        expect(page.locator("#restored")).to_contain_text("Ann restored an earlier version")
    settle(ann, dora)
    for page in (ann, dora):
        expect(page.locator("#restored")).to_be_hidden()
    cem.get_by_role("button", name="Show my version").click()
    expect(cem.locator("#travel-at")).to_have_text(str(latest))
    cem.locator("#restored").get_by_role("button", name="Close").click()
    cem.reload()
    expect(cem.locator("#restored")).to_be_attached()
    expect(cem.locator("#restored")).to_be_hidden()

    ann.keyboard.press("Control+z")
    expect(bob.locator("#restored")).to_be_hidden()
    assert len(marks(ann, tmp_path)) == 4


def test_restore_names_absent_people_by_their_notes_and_counts_a_deletion_as_work(join) -> None:
    bob, cem = join("Bob"), join("Cem")
    draw(cem, (400, 600), (500, 620))
    kept = settle(cem, bob)
    cem.keyboard.press("Control+a")
    cem.keyboard.press("Delete")
    settle(cem, bob)
    add_note(bob, "cake")
    settle(bob, cem)
    for page in (bob, cem):
        page.goto("/livez")
    ann = join("Ann")
    show_revision(ann, kept)
    expect(ann.locator("#travel-warning")).to_contain_text("by Bob and somebody who is not here now.")


def test_undo_after_a_restore_of_some_notes_puts_the_others_on_their_moved_frame(join, tmp_path) -> None:
    ann, bob = join("Ann"), join("Bob")
    add_frame(ann)
    add_note(ann, "tea", 450)
    with_tea = settle(ann, bob)
    add_note(ann, "cake", 750)
    ann.keyboard.down("Shift")
    ann.mouse.click(450, 300)
    ann.keyboard.up("Shift")
    ann.keyboard.press("Delete")
    settle(ann, bob)
    show_revision(bob, with_tea)
    bob.get_by_role("button", name="Restore this").click()
    expect(bob.locator("#say")).to_contain_text("The board is as it was")
    bob.keyboard.press("v")
    draw(bob, (600, 150), (600, 400))
    settle(bob, ann)

    ann.keyboard.press("Control+z")

    expect(bob.locator("#news")).to_contain_text("move")
    frame, tea, cake = marks(bob, tmp_path)
    assert frame["y0"] < tea["y"] == cake["y"]


def test_put_back_finds_the_frame_that_has_moved_since_the_loss(open_page: Open, host_url: str, tmp_path) -> None:
    room = make_room(host_url)
    page = enter(open_page, room["edit_url"].partition("/liveboard/")[2])
    add_frame(page)
    add_note(page, "tea", 450)
    before = marks(page, tmp_path)
    page.locator("#above").press("Delete")
    settle(page)
    prepare_faults(page)
    cut(page)
    page.locator("#undo").click()
    owner = {"x-liveboard-key": room["owner_key"]}
    httpx.delete(f"{host_url}/api/liveboard/rooms/{room['room']}/history", headers=owner).raise_for_status()
    heal(page)
    expect(page.locator("#unapplied")).to_contain_text("too late")
    draw(page, (600, 150), (900, 170))

    page.get_by_role("button", name="Put back").click()

    frame, note = marks(page, tmp_path)
    assert frame["x0"] > before[0]["x0"]
    assert note["x"] - frame["x0"] == before[1]["x"] - before[0]["x0"]


def test_overlapping_notes_of_one_colour_have_an_edge_between_them(join) -> None:
    page = join("Ann")
    add_note(page, "tea", 600, 300)
    add_note(page, "cake", 700, 340)
    page.keyboard.press("Escape")
    picture(page)
    screen = Image.open(io.BytesIO(page.screenshot())).convert("L")
    across = [screen.getpixel((x, 340)) for x in range(590, 611)]
    assert min(across) < 0.8 * max(across)


def test_panels_of_a_vote_cover_no_note(join) -> None:
    page = join("Ann")
    for x, y in ((330, 300), (640, 300), (1150, 250), (1100, 520)):
        add_note(page, "tea", x, y)
    choose(page, "vote")
    page.get_by_role("button", name="Start vote").click()
    page.keyboard.press("Control+a")
    page.get_by_role("button", name="Add a vote").click()
    for key in ("Shift", "f"):
        page.locator("#above").press(key)
        picture(page)
        found = page.evaluate(NOTE_PIXELS)
        assert (found["covered"], found["atEdge"]) == (0, 0)
        assert found["free"] > 3000
