"""The system's Chromium without a graphics processor, and the processor time of all its processes."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from playwright.sync_api import Page, Playwright

from benchmarks.servers import tree_cpu_seconds

CHROMIUM: Final = "/usr/bin/chromium"
ARGUMENTS: Final = ("--no-sandbox", "--disable-gpu", "--no-first-run")
WIDTH: Final = 1440
HEIGHT: Final = 900
QUIET_CORES: Final = 0.05
"""A browser that uses less than this has finished its work."""
QUIET_MS: Final = 500
QUIET_TRIES: Final = 120


@dataclass(frozen=True, slots=True)
class Tab:
    """The only page of a browser. `pid` is the browser's first process."""

    page: Page
    pid: int

    def cpu_seconds(self) -> float:
        """The processor time that all the browser's processes have used."""
        return tree_cpu_seconds(self.pid)

    def settle(self) -> None:
        """Wait until the browser has finished its work, for a minute at most."""
        for _ in range(QUIET_TRIES):
            before_s = self.cpu_seconds()
            self.page.wait_for_timeout(QUIET_MS)
            if self.cpu_seconds() - before_s < QUIET_CORES * QUIET_MS / 1000:
                return


@contextmanager
def new_tab(playwright: Playwright) -> Iterator[Tab]:
    """An empty page in a new browser that has finished starting. `QUARTET_CHROMIUM` names another program."""
    browser = playwright.chromium.launch(executable_path=os.environ.get("QUARTET_CHROMIUM", CHROMIUM), args=ARGUMENTS)
    try:
        processes = browser.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
        pid = next(process["id"] for process in processes if process["type"] == "browser")
        tab = Tab(browser.new_page(viewport={"width": WIDTH, "height": HEIGHT}), pid)
        tab.settle()
        yield tab
    finally:
        browser.close()
