"""How smooth the board is with ten thousand strokes on screen, and what opening a large board costs.

    python -m benchmarks.liveboard_canvas [--strokes N] [--large N] [--seconds S] [--rounds N]

A host of its own, a board of random strokes opened from a file, and the system's Chromium at 1440 by 900, without a
graphics processor. Each gesture is one event a frame, dispatched to the board, which does the rest as for a hand.
The gestures take turns, and each gets `--seconds` in all.
Prints one JSON object: per gesture `frames`, `fps`, and `p50_ms`, `p99_ms`, `max_ms` between frames; `redraw_ms` is how
long all tiles take to paint after a zoom, off the page's thread; `idle` the same clock with nothing to do, the floor.

A new browser then opens a board of `--large` strokes, in turns with the last release. `large.open_ms` is the wait until
the board is fully painted. `large.cpu_s` is the processor time of all the browser's processes until they are quiet
again, so it includes the minimap and the offline copies of the page and the board.
"""

import argparse
import json
import math
import os
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from random import Random
from typing import Any

from playwright.sync_api import Page, expect, sync_playwright

from benchmarks import chromium, release
from benchmarks.chromium import HEIGHT, WIDTH, Tab, new_tab
from benchmarks.rounds import Rounds
from host.testing import host_process

CHROMIUM, ARGUMENTS = chromium.CHROMIUM, chromium.ARGUMENTS
UNITS = 8
POINTS = 30
TIMEOUT_MS = 120_000
POLL_MS = 100
"""Playwright would look in every frame, and the frames would count as the page's work."""
OFFLINE_COPY_MS = 3500
"""The page begins its offline copies 3 s after the board has arrived."""
IS_OPEN = """(rev) => {
  const { dataset } = document.querySelector(".board");
  return dataset.rev === rev && dataset.painted === dataset.digest;
}"""

# Called once a frame with the number of the frame, until the seconds are over.
GESTURES = {
    "idle": "() => {}",
    "pan": """(at) => board.dispatchEvent(new WheelEvent("wheel", { ...bubbles,
        deltaX: 24 * Math.cos(at / 40), deltaY: 18 * Math.sin(at / 25) }))""",
    "zoom": """(at) => board.dispatchEvent(new WheelEvent("wheel", { ...bubbles, ctrlKey: true,
        deltaY: at % 120 < 60 ? 8 : -8, clientX: 700, clientY: 450 }))""",
    "draw": """(at) => {
        const kind = at % 60 === 0 ? "pointerdown" : at % 60 === 59 ? "pointerup" : "pointermove";
        board.dispatchEvent(new PointerEvent(kind, { ...mouse,
            clientX: 400 + 8 * (at % 60), clientY: 500 + 120 * Math.sin(at / 9) }));
    }""",
    "drag_everything": """(at) => {
        const kind = at === 0 ? "pointerdown" : "pointermove";
        board.dispatchEvent(new PointerEvent(kind, { ...mouse,
            clientX: 700 + 200 * Math.sin(at / 20), clientY: 450 + 90 * Math.cos(at / 20) }));
    }""",
}
RUN = """
(seconds) => new Promise((done) => {
  const board = document.getElementById("above");
  board.setPointerCapture = () => {};
  const bubbles = { bubbles: true, cancelable: true };
  const mouse = { ...bubbles, pointerId: 1, pointerType: "mouse", buttons: 1, button: 0 };
  const act = GESTURE;
  const spans = [];
  const start = performance.now();
  let last = 0;
  let at = 0;
  const step = (now) => {
    if (last) spans.push(now - last);
    last = now;
    if (now - start > 1000 * seconds) return done(spans);
    act(at++);
    requestAnimationFrame(step);
  };
  requestAnimationFrame(step);
})
"""


def drawing(count: int) -> dict[str, Any]:
    """A board file of random pen strokes, all in sight at zoom 1."""
    random = Random(7)
    colors = ("#1d1b17", "#d4453b", "#d27c00", "#2f8f4e", "#0c8577", "#2468cf", "#7247d6", "#c2417c")
    marks = []
    for _ in range(count):
        x = (random.random() - 0.5) * WIDTH * UNITS * 0.9
        y = (random.random() - 0.5) * HEIGHT * UNITS * 0.8
        way = random.random() * math.tau
        points: list[int] = []
        for _ in range(POINTS):
            points += (round(x), round(y))
            way += (random.random() - 0.5) * 0.9
            x += 28 * math.cos(way)
            y += 28 * math.sin(way)
        pressures = [random.randint(60, 180) for _ in range(POINTS)]
        style = {"color": int(random.choice(colors)[1:], 16), "size": 24, "opacity": 100}
        marks.append({"kind": "stroke", "tool": "pen", **style, "points": points, "pressures": pressures})
    return {"format": "liveboard-board-1", "title": "benchmark", "marks": marks}


def figures(spans: list[float]) -> dict[str, float]:
    ordered = sorted(spans)

    def at(part: float) -> float:
        return round(ordered[min(int(part * len(ordered)), len(ordered) - 1)], 1)

    fps = round(1000 * len(spans) / sum(spans), 1)
    return {"frames": len(spans), "fps": fps, "p50_ms": at(0.5), "p99_ms": at(0.99), "max_ms": at(1.0)}


def painted(page: Page) -> None:
    """Wait until the page shows all of its board."""
    page.wait_for_function(
        "() => (({ painted, digest }) => painted === digest)(document.querySelector('.board').dataset)",
        timeout=TIMEOUT_MS,
    )


def measure(page: Page, seconds: float, strokes: int, rounds: Rounds | None = None, count: int = 1) -> dict[str, Any]:
    """Make each gesture `count` times. `rounds` gets the frame rate of each turn."""
    rounds = rounds or Rounds()
    spans: dict[str, list[float]] = {name: [] for name in GESTURES}
    for name in rounds.turns(GESTURES, count):
        page.keyboard.press("Escape")
        page.keyboard.press("0")
        page.keyboard.press("p")
        if name == "drag_everything":
            page.keyboard.press("Control+a")
        painted(page)
        turn = page.evaluate(RUN.replace("GESTURE", GESTURES[name]), seconds / count)
        page.keyboard.press("Escape")
        spans[name] += turn
        rounds.add(f"{name}.fps", figures(turn)["fps"])
        print(name, figures(turn), flush=True)
    result: dict[str, Any] = {name: figures(each) for name, each in spans.items()}
    painted(page)
    started = page.evaluate("performance.now()")
    page.keyboard.press("-")
    painted(page)
    result["redraw_ms"] = round(page.evaluate("performance.now()") - started)
    return {"strokes": strokes, **result}


def fill(page: Page, url: str, strokes: int, file: Path) -> None:
    """Import random strokes into an empty board, and wait until they are saved and painted."""
    file.write_text(json.dumps(drawing(strokes)))
    page.goto(url)
    expect(page.locator(".board")).to_have_attribute("data-state", "live", timeout=TIMEOUT_MS)
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files(file, timeout=TIMEOUT_MS)
    expect(page.locator(".board")).to_have_attribute("data-rev", str(strokes), timeout=TIMEOUT_MS)
    painted(page)


def open_ms(page: Page, url: str, strokes: int) -> int:
    started = time.perf_counter()
    page.goto(url)
    page.wait_for_function(IS_OPEN, arg=str(strokes), polling=POLL_MS, timeout=TIMEOUT_MS)
    return round(1000 * (time.perf_counter() - started))


def opening(tab: Tab, url: str, strokes: int) -> dict[str, float]:
    """A first visit: the wait until the board is painted, and the processor time until the browser is quiet."""
    before_s = tab.cpu_seconds()
    waited_ms = open_ms(tab.page, url, strokes)
    tab.page.wait_for_timeout(OFFLINE_COPY_MS)
    tab.settle()
    return {"open_ms": waited_ms, "cpu_s": tab.cpu_seconds() - before_s}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--strokes", type=int, default=10_000)
    parser.add_argument("--large", type=int, default=50_000)
    parser.add_argument("--seconds", type=float, default=6.0)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    rounds = Rounds()
    with ExitStack() as stack:
        playwright = stack.enter_context(sync_playwright())
        urls = {}
        for prefix, start in (("", host_process), ("release_", release.host_process)):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            # The rate limit would only slow down the preparation.
            host = stack.enter_context(start({"liveboard": {"operations_per_s": 100_000}}, data_dir=folder))
            urls[prefix] = f"{host.url}/liveboard"
        file = folder / "board.json"
        with new_tab(playwright) as tab:
            fill(tab.page, f"{urls['']}/benchmark", options.strokes, file)
            result = measure(tab.page, options.seconds, options.strokes, rounds, options.rounds)
            for url in urls.values():
                fill(tab.page, f"{url}/large", options.large, file)
        for prefix in rounds.turns(urls, options.rounds):
            with new_tab(playwright) as tab:
                for name, value in opening(tab, f"{urls[prefix]}/large", options.large).items():
                    rounds.add(f"large.{prefix}{name}", value)
    about = {"seconds": options.seconds, "cores": os.cpu_count(), "load": os.getloadavg()[0]}
    print(json.dumps(rounds.output({**result, "large": {"strokes": options.large}, **about})))


if __name__ == "__main__":
    main()
