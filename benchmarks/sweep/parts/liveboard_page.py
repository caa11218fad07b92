"""What Liveboard's page does in the browser: it opens a board, saves it in each format, and opens files."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from playwright.sync_api import sync_playwright

from benchmarks.chromium import Tab, new_tab
from benchmarks.sweep.meter import Watched
from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import REQUEST_S, Site
from tests.browser.liveboard import export

_FORMATS: Final = ("json", "excalidraw", "svg", "png", "pdf", "md", "csv")
_HAS_ALL: Final = """(rev) => {
  const board = document.querySelector(".board").dataset;
  return board.state === "live" && board.rev >= rev && board.painted === board.digest;
}"""


def use_page(sweep: Sweep, site: Site, owner_url: str, objects: int) -> None:
    """The board at this address has as many operations as `objects`."""
    with sync_playwright() as playwright, new_tab(playwright) as tab:
        page = tab.page
        page.set_default_timeout(REQUEST_S * 1000)
        page.add_init_script("localStorage.setItem('liveboard-name', 'Ada')")
        page.set_extra_http_headers({"x-admin-token": site.token})
        with _timed(sweep, tab, "open a board"):
            page.goto(site.url + owner_url)
            page.wait_for_function(_HAS_ALL, arg=objects, polling=200)
        for kind in _FORMATS:
            with _timed(sweep, tab, f"save as {kind}"), page.expect_download() as download:
                export(page, f"save-{kind}")
            download.value.save_as(sweep.folder / f"saved.{kind}")
        for kind in ("json", "excalidraw"):
            empty = site.http.post("/api/liveboard/rooms", json={}).json()
            page.goto(site.url + empty["owner_url"])
            page.wait_for_selector(".board[data-state=live]")
            with _timed(sweep, tab, f"open a file of {kind}"):
                with page.expect_file_chooser() as chooser:
                    page.keyboard.press("Control+o")
                chooser.value.set_files(sweep.folder / f"saved.{kind}")
                page.wait_for_function(_HAS_ALL, arg=objects, polling=200)


@contextmanager
def _timed(sweep: Sweep, tab: Tab, name: str) -> Iterator[None]:
    tab.settle()
    sweep.watched.append(Watched(tab.pid))
    try:
        with sweep.timed(f"the browser ({name})", bulk=True):
            yield
    finally:
        sweep.watched.pop()
