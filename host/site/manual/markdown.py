"""Turns a Markdown file of the manual into HTML for the site, and into passages for the search.

The files are written for GitHub, so headings get GitHub's anchors. Each row of a table gets an anchor too.
"""

import posixpath
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token
from markdown_it.tree import SyntaxTreeNode
from markupsafe import Markup, escape
from mdit_py_plugins.anchors import anchors_plugin
from mdit_py_plugins.anchors.index import slugify
from PIL import Image
from pygments.util import ClassNotFound

from host.site.listings import coloured
from host.site.manual.places import Places

_ROW_ANCHOR_CHARACTERS_MAX: Final = 60


@dataclass(frozen=True, slots=True)
class Link:
    """A link's text and its address on the site."""

    text: str
    url: str


@dataclass(frozen=True, slots=True)
class Passage:
    """The text below one heading, or one row of a table there.

    `names` are the keys, commands or codes that a row explains: the code in its first cell.
    """

    heading: str
    anchor: str
    text: str
    is_row: bool = False
    names: tuple[str, ...] = ()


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


def read_document(places: Places, url: str) -> Document:
    """Read the page at this address. A long page takes a tenth of a second, so call this in a thread."""
    path = places.pages[url]
    parser = MarkdownIt("commonmark").enable(["table", "strikethrough"]).use(anchors_plugin, max_level=6)
    tokens = parser.parse((places.root / path).read_text(encoding="utf-8"))
    tree = SyntaxTreeNode(tokens)
    _name_rows(tree)
    passages = list(_passages(tree))
    linked_paths = _point_links_to_site(tree, places, path)
    sections = _sections(tree, places)
    title = path
    anchor = ""
    if tree.children and tree.children[0].tag == "h1":
        first = tree.children.pop(0)
        title = _text_of(first)
        anchor = _anchor_of(first)
    shown = [each for token in tree.to_tokens() for each in _as_shown(token)]
    html = Markup(parser.renderer.render(shown, parser.options, {}))
    return Document(path, url, title, anchor, html, sections, passages, linked_paths)


def _text_of(node: SyntaxTreeNode) -> str:
    if node.type in ("text", "code_inline", "fence", "code_block"):
        return node.content
    if node.type in ("softbreak", "hardbreak", "html_inline"):
        return " "
    is_inline = node.type == "inline" or not node.block
    separator = "" if is_inline else " "
    return separator.join(_text_of(child) for child in node.children)


def _anchor_of(node: SyntaxTreeNode) -> str:
    return str(node.attrs.get("id", ""))


def _rows_of(node: SyntaxTreeNode) -> list[SyntaxTreeNode]:
    """The rows of all tables in the node, without the tables' heads."""
    bodies = [each for each in node.walk() if each.type == "tbody"]
    return [row for body in bodies for row in body.children]


def _name_rows(tree: SyntaxTreeNode) -> None:
    """Give each row an anchor from its first cell. No heading's anchor has a dot, so the two kinds never collide."""
    taken: set[str] = set()
    for row in _rows_of(tree):
        words = slugify(_text_of(row.children[0]))
        wanted = f"row.{words[:_ROW_ANCHOR_CHARACTERS_MAX]}"
        anchor = wanted
        number = 1
        while anchor in taken:
            number += 1
            anchor = f"{wanted}.{number}"
        taken.add(anchor)
        row.attrs["id"] = anchor


def _blocks_by_heading(tree: SyntaxTreeNode) -> list[list[SyntaxTreeNode]]:
    """The page's blocks in groups, each of which begins with its heading. The first group may lack one."""
    groups: list[list[SyntaxTreeNode]] = []
    for block in tree.children:
        if block.type == "heading" or not groups:
            groups.append([])
        groups[-1].append(block)
    return groups


def _passages(tree: SyntaxTreeNode) -> Iterator[Passage]:
    for blocks in _blocks_by_heading(tree):
        heading = _text_of(blocks[0]) if blocks[0].type == "heading" else ""
        prose = [_text_of(block) for block in blocks if block.type not in ("heading", "table")]
        yield Passage(heading, _anchor_of(blocks[0]), " ".join(prose))
        for table in (block for block in blocks if block.type == "table"):
            for row in _rows_of(table):
                yield _passage_of_row(heading, row)


def _passage_of_row(heading: str, row: SyntaxTreeNode) -> Passage:
    names = [each.content for each in row.children[0].walk() if each.type == "code_inline"]
    cells = [_text_of(cell) for cell in row.children]
    text = " · ".join(cell for cell in cells if cell)
    return Passage(heading, _anchor_of(row), text, is_row=True, names=tuple(names))


def _sections(tree: SyntaxTreeNode, places: Places) -> list[Section]:
    sections: list[Section] = []
    for block in tree.children:
        if block.tag == "h2":
            sections.append(Section(_text_of(block), _anchor_of(block), []))
        elif sections:
            links = [each for each in block.walk() if each.type == "link" and each.attrs.get("href") in places.pages]
            sections[-1].links.extend(Link(_text_of(link), str(link.attrs["href"])) for link in links)
    return sections


def _point_links_to_site(tree: SyntaxTreeNode, places: Places, page_path: str) -> frozenset[str]:
    """Replace the relative paths of links and pictures by the site's addresses, and return these paths."""
    paths: set[str] = set()
    for node in tree.walk():
        if node.type not in ("link", "image"):
            continue
        attribute = "href" if node.type == "link" else "src"
        target = urlsplit(str(node.attrs[attribute]))
        if target.scheme or target.netloc or not target.path:
            continue
        joined = posixpath.join(posixpath.dirname(page_path), unquote(target.path))
        path = posixpath.normpath(joined)
        paths.add(path)
        address = places.address_of(path)
        if address is None:
            _name_repository_path(node, path)
            continue
        node.attrs[attribute] = f"{address}#{target.fragment}" if target.fragment else address
        if node.type == "image":
            _reserve_room(node, places, path)
    return frozenset(paths)


def _name_repository_path(node: SyntaxTreeNode, path: str) -> None:
    """Turn a link to a file that the site does not serve into text that says where the file is."""
    place = "in the repository" if path in _text_of(node) else f"{path} in the repository"
    note = Markup(' <span class="soft">({})</span>').format(place)
    if node.nester_tokens is None:
        assert node.token is not None
        _replace_by_html(node.token, escape(_text_of(node)) + note)
    else:
        _replace_by_html(node.nester_tokens.opening, Markup())
        _replace_by_html(node.nester_tokens.closing, note)


def _reserve_room(image: SyntaxTreeNode, places: Places, path: str) -> None:
    """With its size given, a picture moves no text when it arrives."""
    with Image.open(places.root / path) as picture:
        image.attrs.update(width=picture.width, height=picture.height, loading="lazy")


def _replace_by_html(token: Token, html: Markup) -> None:
    token.type = "html_inline"
    token.content = str(html)
    token.meta["is_ours"] = True


def _html(html: str) -> Token:
    return Token("html_block", "", 0, content=html)


def _as_shown(token: Token) -> Sequence[Token]:
    """The tokens that the site renders in this token's place."""
    if token.type in ("fence", "code_block"):
        return [_html(_listing(token))]
    if token.type == "table_open":
        # A wide table scrolls, also by keyboard.
        return [_html('<div class="manual-table" tabindex="0">'), token]
    if token.type == "table_close":
        return [token, _html("</div>")]
    if token.type in ("th_open", "td_open") and "style" in token.attrs:
        # The Content-Security-Policy forbids styles on elements.
        style = str(token.attrs.pop("style"))
        token.attrs["data-align"] = style.removeprefix("text-align:")
    if token.type in ("html_block", "html_inline") and "is_ours" not in token.meta:
        return [_html(_without_markup(token.content))]
    if token.type == "inline":
        token.children = [each for child in token.children or [] for each in _as_shown(child)]
    return [token]


def _without_markup(html: str) -> str:
    """Of HTML in a file, line breaks take effect and comments stay hidden. Everything else is shown as text."""
    if html == "<br>":
        return html
    if html.startswith("<!--") and html.rstrip().endswith("-->"):
        return ""
    return str(escape(html))


def _listing(token: Token) -> str:
    try:
        lines = coloured(token.content, token.info.strip())
    except ClassNotFound:
        lines = coloured(token.content, "text")
    code = Markup("\n").join(line.html for line in lines)
    return str(Markup('<pre class="listing" tabindex="0"><code>{}</code></pre>\n').format(code))
