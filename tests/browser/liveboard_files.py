"""Gives files to a board's page, and takes its exports."""

import base64
from pathlib import Path

from playwright.sync_api import Page, expect

from tests.browser.liveboard import export, picture

DROP = """([name, content]) => {
  document.getElementById("say").textContent = "";
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File([Array.isArray(content) ? new Uint8Array(content) : content], name));
  const drop = new DragEvent("drop", { dataTransfer, clientX: 600, clientY: 400, bubbles: true });
  document.getElementById("above").dispatchEvent(drop);
}"""


def drop(page: Page, name: str, content: str | bytes) -> str:
    """Drop a file on the board. Returns what the page says about it."""
    page.evaluate(DROP, [name, content if isinstance(content, str) else list(content)])
    expect(page.locator("#say")).not_to_be_empty()
    said = page.locator("#say").text_content() or ""
    picture(page)
    return said


def saved(page: Page, command: str, *options: str) -> Path:
    """The file that the export dialog saves."""
    with page.expect_download(timeout=60_000) as download:
        export(page, command, *options)
    return Path(download.value.path())


def exported(page: Page, command: str, *options: str) -> str:
    """The text of that file."""
    return saved(page, command, *options).read_bytes().decode()


PNG = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAIAAAACCAIAAAD91JpzAAAAEElEQVR4nGP4z8AARAwQCgAf7gP9i18U1AAAAABJRU5ErkJggg=="
)
