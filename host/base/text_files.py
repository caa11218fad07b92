"""Text files as people save them: with a byte-order mark, in UTF-16, or with what an editor or pasting put there."""

import codecs
import re
import unicodedata
from typing import Final, NamedTuple

from host.base.errors import HostError

# UTF-32's mark begins with that of UTF-16, so the longer one comes first.
_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
# Word processors and web pages write these where a configuration or a JSON document needs plain characters.
_QUOTES: Final = "“”„‟‘’‚‛«»′″＂＇"
_INVISIBLE: Final = re.compile("[\u00a0\u00ad\u1680\u2000-\u200f\u2028-\u202f\u205f-\u2064\u3000\ufeff]")
_STRAY: Final = re.compile(f"[{_QUOTES}]|{_INVISIBLE.pattern}")
_LINE_END: Final = re.compile(r"\r\n?|\n")
_OLD_MAC_LINE_END: Final = re.compile(r"\r(?!\n)")
# CommonMark §4.5, in a text whose lines end with LF.
_FENCE: Final = re.compile(r"^[ \t]*(`{3,}|~{3,})[ \t]*\w*[ \t]*$", re.MULTILINE)
# UTF-16 has a zero byte in every ASCII character, so the first few lines are enough to recognise it.
_SNIFF_BYTES: Final = 200


class Flaw(NamedTuple):
    """Something that keeps a text from being read: its place, counted from 1, and the cause with its remedy."""

    line: int
    column: int
    cause: str


def decode_text(data: bytes, name: str) -> str:
    """The text of a file called `name`: UTF-8, or the encoding that its byte-order mark names. The mark is left out.

    Since plugin API 1.5.

    Raises:
        HostError: it is rich text or in another encoding; the message has the line and the likely cause.
    """
    mark, encoding = next(((mark, name) for mark, name in _MARKS if data.startswith(mark)), (b"", "utf-8"))
    if not mark and b"\0" in data[:_SNIFF_BYTES]:
        raise _not_utf_8(name, 1, "UTF-16 without a byte-order mark, or no text")
    if data.startswith(b"{\\rtf1"):
        raise HostError(f"{name}:1: expected plain text, found rich text (RTF) — save the file as plain text")
    try:
        return data[len(mark) :].decode(encoding)
    except UnicodeDecodeError as error:
        line = len(_LINE_END.split(error.object[: error.start].decode(encoding)))
        found = f"byte 0x{error.object[error.start]:02x}"
        if not mark:
            character = data[error.start : error.start + 1].decode("cp1252", errors="replace")
            found += f', which is "{character}" in Windows-1252' if character.isprintable() else ""
        raise _not_utf_8(name, line, found) from None


def with_plain_line_ends(text: str) -> str:
    """`text` with LF at the end of each line, whichever system wrote it."""
    return _LINE_END.sub("\n", text)


def old_mac_line_end(text: str) -> Flaw | None:
    """The first line that ends with CR alone."""
    found = _OLD_MAC_LINE_END.search(text)
    if found is None:
        return None
    cause = "an old Mac line end (CR without LF) — save the file with Unix (LF) or Windows (CRLF) line ends"
    return Flaw(*_place(text, found.start()), cause)


def code_fence(text: str) -> Flaw | None:
    """The first Markdown code fence. One after the start of a multi-line TOML string may be a part of that string."""
    text = with_plain_line_ends(text)
    found = _FENCE.search(text)
    if found is None or re.search("\"{3}|'{3}", text[: found.start()]):
        return None
    return Flaw(*_place(text, found.start(1)), _fence_cause(found[1]))


def editor_flaw(text: str, line: int, column: int) -> Flaw | None:
    """What pasting or an editor has put into `text`, which a parser refuses at this place."""
    refused = "".join(_LINE_END.split(text)[line - 1 : line])
    if fence := code_fence(text):
        return fence
    # The parser has not read the rest of the line, which may be a comment with any characters.
    cause = _fence_cause(found[1]) if (found := _FENCE.match(refused)) else stray_character(refused[:column], column)
    return Flaw(line, column, cause) if cause else None


def invisible_character(text: str) -> str:
    """Name the first character that looks like a space or like nothing; empty when there is none."""
    found = _INVISIBLE.search(text)
    return f"an invisible character ({_name_of(found[0])})" if found else ""


def made_visible(text: str) -> str:
    """`text` with each invisible character as its escape in TOML and JSON."""
    return _INVISIBLE.sub(lambda found: f"\\u{ord(found[0]):04x}", text)


def stray_character(line: str, column: int = 1) -> str:
    """The character that a parser refuses in this line near `column`, when an editor put it there; else empty."""
    refused = line[column - 1 : column]
    if not refused.isascii() and not _STRAY.match(refused) and (plain := _plain_form(refused)):
        return f"the character {refused} ({_name_of(refused)}) at column {column} — write {plain} instead"
    found = _STRAY.search(line, max(column - 2, 0)) or _STRAY.search(line)
    if found is None:
        return ""
    character = found[0]
    if character in _QUOTES:
        return f"""the quotation mark {character} at column {found.start() + 1} — write a straight " instead"""
    return f"{invisible_character(character)} at column {found.start() + 1} — delete it or write a plain space"


def _not_utf_8(name: str, line: int, found: str) -> HostError:
    return HostError(f"{name}:{line}: expected text in UTF-8, found {found} — save the file as UTF-8")


def _fence_cause(fence: str) -> str:
    return f"a Markdown code fence ({fence}) — delete the fence lines and any text outside them"


def _place(text: str, offset: int) -> tuple[int, int]:
    lines = _LINE_END.split(text[:offset])
    return len(lines), len(lines[-1]) + 1


def _name_of(character: str) -> str:
    return unicodedata.name(character, f"U+{ord(character):04X}").lower()


def _plain_form(character: str) -> str:
    """The ASCII character that a dash or a full-width form stands for; else empty."""
    is_dash = unicodedata.category(character) == "Pd" or character == "\N{MINUS SIGN}"
    plain = "-" if is_dash else unicodedata.normalize("NFKC", character)
    return plain if plain.isascii() else ""
