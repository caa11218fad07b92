"""Runs Excalidraw in a page, and compares pictures and elements."""

import math
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import repeat
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from playwright.sync_api import Browser, Route

from tests.web.kit import find_node
from tests.web.node_packages import installed

Element = dict[str, Any]
Traces = dict[str, list[list[float]]]

# The test answers every request of the page itself, so nothing listens here.
ORIGIN = "http://localhost"
PAGE = """<!doctype html><link rel="stylesheet" href="/index.css">
<body><script src="/path.js"></script><script src="/editor.js"></script>"""
BUNDLE = """require("esbuild").buildSync({ entryPoints: [process.argv[1]], outfile: process.argv[2], bundle: true,
  external: ["@excalidraw/mermaid-to-excalidraw"], define: { "process.env.NODE_ENV": '"production"' },
  conditions: ["production"], logLevel: "error" })"""
BUNDLE_TIMEOUT_S = 100


class Excalidraw:
    """The functions of `editor.js`."""

    def __init__(self, page: Any) -> None:
        self._page = page

    def call(self, name: str, *arguments: object) -> Any:
        return self._page.evaluate("([name, given]) => judge[name](...given)", [name, list(arguments)])


@contextmanager
def excalidraw_in(browser: Browser, folder: Path) -> Iterator[Excalidraw]:
    """Bundle Excalidraw into `folder` and open it. No request of its page reaches a network."""
    package = installed("@excalidraw/excalidraw")
    source, bundle = Path(__file__).with_name("editor.js"), folder / "editor.js"
    command = [find_node(), "--input-type=commonjs", "-e", BUNDLE, str(source), str(bundle)]
    subprocess.run(command, cwd=package.parents[2], check=True, timeout=BUNDLE_TIMEOUT_S)
    foreign = []

    def answer(route: Route) -> None:
        path = urlsplit(route.request.url).path
        if not route.request.url.startswith(f"{ORIGIN}/"):
            foreign.append(route.request.url)
            route.abort()
        elif path == "/":
            route.fulfill(body=PAGE, content_type="text/html; charset=utf-8")
        elif path == "/path.js":
            route.fulfill(body=f'window.EXCALIDRAW_ASSET_PATH = "{ORIGIN}/"', content_type="text/javascript")
        else:
            route.fulfill(path=bundle if path == "/editor.js" else package / "dist/prod" / path.lstrip("/"))

    with browser.new_context(service_workers="block") as context:
        context.route("**/*", answer)
        page = context.new_page()
        page.goto(ORIGIN)
        yield Excalidraw(page)
    assert foreign == []


def distances(one: Traces, other: Traces) -> dict[str, float]:
    """By colour, the Hausdorff distance between two pictures; infinite where one lacks the colour."""
    return dict.fromkeys(one.keys() ^ other.keys(), math.inf) | {
        colour: max(_farthest(one[colour], other[colour]), _farthest(other[colour], one[colour]))
        for colour in one.keys() & other.keys()
    }


def relations(elements: list[Element]) -> dict[str, dict[str, object]]:
    """What a picture does not show of each element. Frames go by their names, other elements by their colours."""
    names = {each["id"]: each.get("name") or _colour(each) for each in elements}
    groups: dict[str, set[str]] = {}
    for each in elements:
        for group in each["groupIds"]:
            groups.setdefault(group, set()).add(names[each["id"]])
    return {
        names[each["id"]]: {
            "type": each["type"],
            "text": each.get("originalText"),
            "link": each["link"],
            "dash": each["strokeStyle"],
            "heads": [each.get("startArrowhead"), each.get("endArrowhead")],
            "frame": names.get(each["frameId"]),
            "container": names.get(each.get("containerId")),
            "ends": [names.get((each.get(end) or {}).get("elementId")) for end in ("startBinding", "endBinding")],
            "bound": sorted(names[other["id"]] for other in each["boundElements"] or []),
            "group": [groups[group] for group in each["groupIds"]],
        }
        for each in elements
    }


def _colour(element: Element) -> str:
    return str(element["backgroundColor" if element["strokeColor"] == "transparent" else "strokeColor"])


def _farthest(points: list[list[float]], others: list[list[float]]) -> float:
    return max(min(map(math.dist, repeat(point), others)) for point in points)
