"""What the tests of the board's page share: coming in, drawing, and waiting for what shows."""

import base64
import json
import re
import secrets
from pathlib import Path
from typing import Any

import httpx
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open

BOARD = ".board"
GREETING_OPERATIONS = 8
POLL_MS = 100
POLLS_MAX = 600


def enter(open_page: Open, room: str, **options: object) -> Page:
    page = open_page(f"/liveboard/{room}", **options).page
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    return page


def private_demo() -> str:
    """The path of the page with two screens, on a board that no other test draws on."""
    return f"/liveboard?board=landing-{secrets.token_hex(16)}"


def greeted(page: Page) -> int:
    """Wait until the second screen has drawn its greeting on an empty demo board. Returns the revision."""
    expect_revision(page, GREETING_OPERATIONS)
    expect(page.locator("#screens-verdict")).to_have_text("✓ Same digest")
    return GREETING_OPERATIONS


def settled_demo(page: Page) -> int:
    """The revision of the shared demo board once no greeting is under way. An earlier test may have drawn there."""
    expect(page.locator(BOARD)).to_have_attribute("data-rev", re.compile("[1-9]"))
    expect(page.locator("#screens-verdict")).to_have_text("✓ Same digest")
    return int(page.locator(BOARD).get_attribute("data-rev") or 0)


def draw(page: Page, *points: tuple[int, int]) -> None:
    page.mouse.move(*points[0])
    page.mouse.down()
    for point in points[1:]:
        page.mouse.move(*point, steps=4)
    page.mouse.up()


def expect_revision(page: Page, revision: int) -> str:
    """The digest of the page, once it stands at that revision."""
    expect(page.locator(BOARD)).to_have_attribute("data-rev", str(revision))
    return page.locator(BOARD).get_attribute("data-digest") or ""


def picture(page: Page) -> str:
    """The pixels of the board, once they show all of it."""
    page.wait_for_function(
        "() => (({ painted, digest }) => painted === digest)(document.querySelector('.board').dataset)"
    )
    return str(page.evaluate("document.getElementById('marks').toDataURL()"))


def other_picture(page: Page, before: str) -> str:
    """The pixels once they are others than before: what a wheel or a finger does comes when the browser sends it."""
    page.wait_for_function("(before) => document.getElementById('marks').toDataURL() !== before", arg=before)
    return picture(page)


def choose(page: Page, command: str) -> None:
    """A command of the menu."""
    page.get_by_role("button", name="Menu").click()
    page.locator(f".menu [data-command={command}]").click()


def export(page: Page, command: str, *options: str) -> None:
    """Use the export dialog as in "save-png" or "copy-md", and toggle these options. The pointer stays where it is."""
    action, kind = command.split("-")
    page.locator("#menu [data-command=export]").dispatch_event("click")
    dialog = page.get_by_role("dialog", name="Export")
    dialog.locator(f"[value={kind}]").press("Space")
    for option in options:
        dialog.get_by_label(option).press("Space")
    dialog.get_by_role("button", name=action).press("Enter")


def wait_until(page: Page, script: str, arg: object = None) -> None:
    """Wait until an asynchronous function says true: `wait_for_function` takes the promise itself for a yes."""
    for _ in range(POLLS_MAX):
        if page.evaluate(script, arg):
            return
        page.wait_for_timeout(POLL_MS)
    raise AssertionError(f"it never became true: {script}")


def marks(page: Page, folder: Path) -> list[dict[str, Any]]:
    """What shows, as a file has it."""
    with page.expect_download() as download:
        export(page, "save-json")
    file = folder / "board.json"
    download.value.save_as(file)
    found: list[dict[str, Any]] = json.loads(file.read_text())["marks"]
    return found


def settle(*pages: Page) -> int:
    """Wait until all changes of these pages are saved and have reached all of them. Returns the revision."""
    for page in pages:
        expect(page.locator("#light")).to_contain_text("local 0 sent 0")
    revision = max(int(page.locator(BOARD).get_attribute("data-rev") or 0) for page in pages)
    assert len({expect_revision(page, revision) for page in pages}) == 1
    return revision


def add_note(page: Page, text: str, x: int = 600, y: int = 300) -> None:
    page.keyboard.press("n")
    page.mouse.click(x, y)
    page.keyboard.insert_text(text)
    page.keyboard.press("Escape")
    expect(page.locator(BOARD)).to_have_attribute("data-tool", "select")


def add_frame(page: Page) -> None:
    """Draw a frame from (300, 150) to (900, 450)."""
    page.keyboard.press("r")
    draw(page, (300, 150), (900, 450))
    page.get_by_role("button", name="Arrange").click()
    page.get_by_role("button", name="Toggle frame").click()
    expect(page.locator("#page-bar")).to_be_visible()


def make_room(host_url: str, **wish: object) -> Any:
    return httpx.post(f"{host_url}/api/liveboard/rooms", json=wish).raise_for_status().json()


def drop_images(page: Page, *files: bytes) -> None:
    """Drop PNG files on the board together."""
    script = """(files) => {
      const dataTransfer = new DataTransfer();
      for (const bytes of files.map((file) => Uint8Array.from(atob(file), (letter) => letter.charCodeAt(0))))
        dataTransfer.items.add(new File([bytes], "picture.png", { type: "image/png" }));
      const place = { clientX: innerWidth / 2, clientY: innerHeight / 2 };
      document.getElementById("above").dispatchEvent(new DragEvent("drop", { dataTransfer, ...place, bubbles: true }));
    }"""
    page.evaluate(script, [base64.b64encode(file).decode() for file in files])
