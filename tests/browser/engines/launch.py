"""Starts WebKit and Firefox. Selenium gets each driver's path, and so never runs its manager, which downloads."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from selenium import webdriver

from tests.browser.engines import programs
from tests.browser.engines.tab import Tab

FIREFOX_PREFERENCES = {
    # Firefox would call its vendor's services. The tests use addresses, not names.
    "network.dns.disabled": True,
    "network.proxy.type": 0,
    "dom.ipc.processPrelaunch.enabled": False,
    "browser.download.folderList": 2,
    "browser.download.alwaysOpenPanel": False,
    "pdfjs.disabled": True,
    "ui.prefersReducedMotion": 1,
}
LIKE_SAFARI_16 = {"dom.element.popover.enabled": False, "layout.css.light-dark.enabled": False}
"""No Safari 16 runs on Linux. Without these two features, the oldest Firefox takes the pages' paths for it."""


class _StoppedBySignal:
    def send_remote_shutdown_command(self) -> None:
        """Send nothing. These drivers refuse the request, and Selenium would leave that answer's socket open."""


class _FirefoxService(_StoppedBySignal, webdriver.FirefoxService):
    pass


class _WebKitService(_StoppedBySignal, webdriver.WebKitGTKService):
    pass


def _environment(home: Path) -> dict[str, str]:
    home.mkdir()
    return {"HOME": str(home), "TMPDIR": str(home), "PATH": os.environ["PATH"], "LANG": "C.UTF-8"}


@contextmanager
def _firefox(home: Path, program: str, preferences: dict[str, bool]) -> Iterator[Tab]:
    options = webdriver.FirefoxOptions()
    options.binary_location = program
    options.add_argument("--headless")
    options.preferences.update(FIREFOX_PREFERENCES | preferences)
    options.set_preference("browser.download.dir", str(home))
    driver_path = programs.of_conda_forge("geckodriver", "geckodriver")
    service = _FirefoxService(driver_path, env=_environment(home), log_output=str(home / "log"))
    with webdriver.Firefox(options, service) as driver:
        yield Tab(driver, home)


@contextmanager
def firefox(home: Path) -> Iterator[Tab]:
    with _firefox(home, programs.of_the_system("firefox-esr"), {}) as tab:
        yield tab


@contextmanager
def oldest_firefox(home: Path) -> Iterator[Tab]:
    with _firefox(home, programs.of_conda_forge("firefox", "FirefoxApp/firefox"), LIKE_SAFARI_16) as tab:
        yield tab


@contextmanager
def webkit(home: Path) -> Iterator[Tab]:
    options = webdriver.WebKitGTKOptions()
    options.binary_location = programs.mini_browser()
    options.add_argument("--automation")
    driver_path = programs.of_the_system("WebKitWebDriver")
    with _display() as display:
        # The machine has neither a GPU nor a bus for screen readers.
        desktop = {"DISPLAY": display, "WEBKIT_DISABLE_COMPOSITING_MODE": "1", "NO_AT_BRIDGE": "1"}
        environment = _environment(home) | desktop
        service = _WebKitService(driver_path, env=environment, log_output=str(home / "log"))
        with webdriver.WebKitGTK(options, service) as driver:
            yield Tab(driver, home)


@contextmanager
def _display() -> Iterator[str]:
    """The name of a new X display. WebKitGTK has no headless mode."""
    command = [programs.of_the_system("Xvfb"), "-displayfd", "1", "-screen", "0", "1440x1080x24", "-nolisten", "tcp"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
        try:
            assert server.stdout is not None
            yield f":{int(server.stdout.readline())}"
        finally:
            server.terminate()
