"""What the export of a page of a PDF costs the browser.

    python -m benchmarks.liveboard_pdf [--pages N] [--rounds N]

This checkout and the last release each have a host, and the system's Chromium without a graphics processor. Each opens
the same A4 worksheet, and then they export it in turns. Prints one JSON object. `cpu_s` is the processor time per page
of all the browser's processes until they are quiet again, and `kb` the file's size per page. `stall_ms` is the longest
time in which the page could not handle input, which also depends on the machine's load.
"""

import argparse
import json
import os
import tempfile
from contextlib import ExitStack
from pathlib import Path
from random import Random
from typing import Final

from fpdf import FPDF
from playwright.sync_api import expect, sync_playwright

from benchmarks import release
from benchmarks.chromium import Tab, new_tab
from benchmarks.rounds import Rounds
from host.testing import host_process

TIMEOUT_MS: Final = 1_200_000
LINES: Final = 40
OFFLINE_COPY_MS: Final = 3500
"""The page begins its offline copies 3 s after the board has arrived."""
WATCH_STALLS: Final = """() => {
  window.stall_ms = 0;
  new PerformanceObserver((tasks) => {
    for (const { duration } of tasks.getEntries()) window.stall_ms = Math.max(window.stall_ms, duration);
  }).observe({ type: "longtask" });
}"""


def worksheet(pages: int) -> bytes:
    """Pages full of different equations in 11 points."""
    random = Random(7)
    pdf = FPDF(format="A4")
    pdf.set_font("Times", size=11)
    for _ in range(pages):
        pdf.add_page()
        for line in range(LINES):
            equations = (
                f"{random.randint(2, 99)}x - {random.randint(2, 99)} = {random.randint(2, 999)}" for _ in "abc"
            )
            pdf.text(20, 20 + 6.5 * line, f"{line + 1}. Solve for x, and check each result: {',   '.join(equations)}")
    return bytes(pdf.output())


def open_pdf(tab: Tab, url: str, file: Path) -> None:
    page = tab.page
    page.goto(url)
    expect(page.locator(".board")).to_have_attribute("data-state", "live", timeout=TIMEOUT_MS)
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files(file)
    expect(page.locator("#say")).to_contain_text("Added", timeout=TIMEOUT_MS)
    page.wait_for_timeout(OFFLINE_COPY_MS)
    page.evaluate(WATCH_STALLS)
    tab.settle()


def export(tab: Tab, pages: int) -> dict[str, float]:
    page = tab.page
    page.locator("#menu [data-command=export]").dispatch_event("click")
    page.check("#export input[value=pdf]")
    tab.settle()
    page.evaluate("window.stall_ms = 0")
    before_s = tab.cpu_seconds()
    with page.expect_download(timeout=TIMEOUT_MS) as download:
        page.click("#export button.button-primary")
    size = Path(download.value.path()).stat().st_size
    tab.settle()
    cpu_s = tab.cpu_seconds() - before_s
    return {"cpu_s": cpu_s / pages, "kb": size / 1000 / pages, "stall_ms": page.evaluate("window.stall_ms")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pages", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    rounds = Rounds()
    with ExitStack() as stack:
        playwright = stack.enter_context(sync_playwright())
        file = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "worksheet.pdf"
        file.write_bytes(worksheet(options.pages))
        tabs = {}
        for prefix, start in (("", host_process), ("release.", release.host_process)):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            host = stack.enter_context(start({"liveboard": {}}, data_dir=folder))
            tabs[prefix] = stack.enter_context(new_tab(playwright))
            open_pdf(tabs[prefix], f"{host.url}/liveboard/worksheet", file)
        for prefix in rounds.turns(tabs, options.rounds):
            rounds.add_all(prefix, export(tabs[prefix], options.pages))
    about = {"pages": options.pages, "cores": os.cpu_count(), "load": os.getloadavg()[0]}
    print(json.dumps(rounds.output({"cpu_of_release": rounds.ratio("cpu_s", "release.cpu_s"), **about})))


if __name__ == "__main__":
    main()
