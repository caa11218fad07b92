"""Links and paths lead to pages that exist, and every page and picture of the manual can be reached."""

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[1]
DOCS = ROOT / "docs"
FOLDERS = ("benchmarks", "deploy", "docs", "examples", "host", "plugins", "quartet", "quartet_raft", "tests", "web")
SUFFIXES = {"", ".conf", ".html", ".in", ".ini", ".js", ".md", ".mjs", ".py", ".service", ".socket", ".toml", ".yml"}
CODE_BLOCK = re.compile(r"^ *```.*?^ *```$", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"\]\((?!\w+:)([^)\s]+)\)")
# A path that follows a slash belongs to a URL or to `web/docs`.
MANUAL_PATH = re.compile(r"(?<![\w/.-])docs/[\w/-]+(?:\.\w+)?")
SITE_ADDRESS = re.compile(r"/-/manual/((?:[a-z]+/)[a-z-]+)(?![\w/{-])(?:#([\w-]+))?")
OTHER_PROJECTS = {"docs/gen-ai/gen-ai-spans.md"}


def source_files() -> Iterator[Path]:
    """Yield the project's text files, except for installed packages and the samples that releases made."""
    found = [*ROOT.glob("[!.]*"), *(path for folder in FOLDERS for path in (ROOT / folder).rglob("*"))]
    for path in found:
        is_foreign = any(part == "node_modules" or part.startswith((".", "format_")) for part in name(path).split("/"))
        if path.suffix in SUFFIXES and path.is_file() and not is_foreign:
            yield path


def name(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def prose(page: Path) -> str:
    return CODE_BLOCK.sub("", page.read_text(encoding="utf-8"))


def links(page: Path) -> Iterator[tuple[Path, str]]:
    """Yield the file and the anchor of each relative link."""
    for link in LINK.findall(re.sub(r"`[^`\n]*`", "", prose(page))):
        path, _, anchor = link.partition("#")
        yield (page.parent / path).resolve() if path else page, anchor


def anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub gives to the page's headings."""
    headings = re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


SOURCES = list(source_files())
PAGES = [path for path in SOURCES if path.suffix == ".md"]


def test_every_link_and_anchor_resolves() -> None:
    broken = [
        f"{name(page)}: {target}#{anchor}"
        for page in PAGES
        for target, anchor in links(page)
        if not target.exists() or (anchor and anchor not in anchors(target))
    ]
    assert broken == []


def test_every_page_that_the_source_names_exists() -> None:
    missing = [
        f"{name(source)}: {path}"
        for source in SOURCES
        for path in MANUAL_PATH.findall(source.read_text(encoding="utf-8", errors="replace"))
        if path not in OTHER_PROJECTS and not (ROOT / path).exists()
    ]
    assert missing == []


def test_every_address_of_the_manual_in_the_source_leads_to_a_section() -> None:
    named = {
        (name(source), page, anchor)
        for source in SOURCES
        if not name(source).startswith("tests/")
        for page, anchor in SITE_ADDRESS.findall(source.read_text(encoding="utf-8", errors="replace"))
        if not page.startswith(("files/", "pictures/", "project/"))
    }
    missing = [
        f"{source}: {page}#{anchor}"
        for source, page, anchor in named
        if not (DOCS / f"{page}.md").exists() or (anchor and anchor not in anchors(DOCS / f"{page}.md"))
    ]
    assert len(named) > 10
    assert missing == []


def test_index_lists_every_page() -> None:
    index = DOCS / "README.md"
    assert set(DOCS.rglob("*.md")) - {target for target, _ in links(index)} == {index}


def test_every_picture_is_shown() -> None:
    assert set((DOCS / "pictures").iterdir()) - {target for page in PAGES for target, _ in links(page)} == set()
