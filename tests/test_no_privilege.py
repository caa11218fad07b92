"""The host and the site's shared files know no plugin by name, so that any plugin can do what the built-in ones do."""

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[1]
OWN_FOLDERS = {"frontrow", "raft-lab", "liveboard", "gateway"}
NAME = re.compile(r"front.?row|(?<![a-z])raft|live.?board|gateway", re.IGNORECASE)
SUFFIXES = {".py", ".in", ".html", ".js", ".css", ".svg", ".json", ".sql", ".toml"}
EXCEPTIONS = {
    "host/services/embedded/download.py": "the library rattler calls its client a Gateway",
    "web/benchmarks/index.html": "the method of the project's own measurements",
    "web/benchmarks/latest.json": "the project's own measurements",
    "web/docs/access.js": "OpenAPI does not say which routes take a gateway key, a door's account or a signature",
    "web/docs/docs.js": "asks the gateway whether the reader needs a key",
    "web/docs/try-it.js": "labels the field for that key",
    "web/writing/four-systems.html": "an article about the four",
    "web/writing/diagrams/house.svg": "that article's diagram",
    "web/writing/trio-host.html": "an article about the host, with the four as its examples",
    "web/writing/figures/crash.js": "that article's demonstration, which crashes Liveboard",
}


def shared_files() -> Iterator[Path]:
    for path in (*(ROOT / "host").rglob("*"), *(ROOT / "web").rglob("*")):
        top, below, *_ = path.relative_to(ROOT).parts
        if path.suffix in SUFFIXES and not (top == "web" and below in OWN_FOLDERS):
            yield path


def test_only_the_listed_shared_files_name_a_built_in_plugin():
    naming = {str(path.relative_to(ROOT)) for path in shared_files() if NAME.search(path.read_text(encoding="utf-8"))}
    assert naming == set(EXCEPTIONS)
