"""Turns a Markdown file of the manual into HTML for the site, and into passages for the search.

The files are written for GitHub, so headings get GitHub's anchors. Each row of a table gets an anchor too.
"""

from dataclasses import asdict, dataclass
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode
from markupsafe import Markup
from mdit_py_plugins.anchors import anchors_plugin

from host.site.manual.passages import Passage, anchor_of, name_rows, passages_of, text_of
from host.site.manual.places import Places
from host.site.manual.site_html import point_links_to_site, tokens_for_site


@dataclass(frozen=True, slots=True)
class Link:
    """A link's text and its address on the site. `part` is the heading of the third level above it, if any."""

    text: str
    url: str
    part: str = ""


@dataclass(frozen=True, slots=True)
class Section:
    """A heading of the second level, with the links below it that lead to other pages of the manual."""

    title: str
    anchor: str
    links: list[Link]


@dataclass(frozen=True, slots=True)
class Document:
    """A page of the manual. `html` is all that follows the title, and `linked_paths` are the files that it links to."""

    path: str
    url: str
    title: str
    anchor: str
    html: Markup
    sections: list[Section]
    passages: list[Passage]
    linked_paths: frozenset[str]

    def chapters(self) -> list[dict[str, Any]]:
        """The sections that link to pages, for the list beside each page."""
        return [asdict(section) for section in self.sections if section.links]


def read_document(places: Places, url: str) -> Document:
    """Read the page at this address. A long page takes a tenth of a second, so call this in a thread."""
    path = places.pages[url]
    parser = MarkdownIt("commonmark").enable(["table", "strikethrough"]).use(anchors_plugin, max_level=6)
    tokens = parser.parse((places.root / path).read_text(encoding="utf-8"))
    tree = SyntaxTreeNode(tokens)
    name_rows(tree)
    passages = list(passages_of(tree))
    linked_paths = point_links_to_site(tree, places, path)
    sections = _sections(tree, places)
    title = path
    anchor = ""
    if tree.children and tree.children[0].tag == "h1":
        first = tree.children.pop(0)
        title = text_of(first)
        anchor = anchor_of(first)
    html = Markup(parser.renderer.render(tokens_for_site(tree), parser.options, {}))
    return Document(path, url, title, anchor, html, sections, passages, linked_paths)


def _sections(tree: SyntaxTreeNode, places: Places) -> list[Section]:
    sections: list[Section] = []
    part = ""
    for block in tree.children:
        if block.tag == "h2":
            sections.append(Section(text_of(block), anchor_of(block), []))
            part = ""
        elif block.tag == "h3":
            part = text_of(block)
        elif sections:
            links = [each for each in block.walk() if each.type == "link" and each.attrs.get("href") in places.pages]
            sections[-1].links.extend(Link(text_of(link), str(link.attrs["href"]), part) for link in links)
    return sections
