"""Adapts a parsed page to the site: its links, pictures, tables and code."""

import posixpath
from collections.abc import Sequence
from urllib.parse import unquote, urlsplit

from markdown_it.token import Token
from markdown_it.tree import SyntaxTreeNode
from markupsafe import Markup, escape
from PIL import Image

from host.site.listings import coloured
from host.site.manual.passages import text_of
from host.site.manual.places import Places


def point_links_to_site(tree: SyntaxTreeNode, places: Places, page_path: str) -> frozenset[str]:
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
    place = "in the repository" if path in text_of(node) else f"{path} in the repository"
    note = Markup(' <span class="soft">({})</span>').format(place)
    if node.nester_tokens is None:
        assert node.token is not None
        _replace_by_html(node.token, escape(text_of(node)) + note)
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


def tokens_for_site(tree: SyntaxTreeNode) -> list[Token]:
    """The page's tokens, with coloured code and with tables that fit a phone."""
    for table in (node for node in tree.walk() if node.type == "table"):
        _label_cells(table)
    return [each for token in tree.to_tokens() for each in _as_shown(token)]


def _label_cells(table: SyntaxTreeNode) -> None:
    """A narrow screen shows a row's cells below each other, each after its column's name."""
    head, *rows = (node for node in table.walk() if node.type == "tr")
    for row in rows:
        for column, cell in zip(head.children, row.children, strict=True):
            if label := text_of(column):
                cell.attrs["data-label"] = label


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
    lines = coloured(token.content, token.info.strip())
    code = Markup("\n").join(line.html for line in lines)
    return str(Markup('<pre class="listing" tabindex="0"><code>{}</code></pre>\n').format(code))
