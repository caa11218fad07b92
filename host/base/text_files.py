"""Reads the text files that people save, and names the invisible characters that pasting leaves in a value."""

import json
import re
import unicodedata
from typing import Final

from host.base.errors import HostError

_INVISIBLE: Final = re.compile("[\u00a0\u00ad\u1680\u2000-\u200f\u2028-\u202f\u205f-\u2064\u3000\ufeff]")


def decode_text(data: bytes, name: str) -> str:
    """The text of a file called `name`, in UTF-8, UTF-16 or UTF-32. A byte-order mark is left out.

    Since plugin API 1.5.

    Raises:
        HostError: the file has another encoding. The message has the line.
    """
    try:
        return data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise HostError(f"{name}:{line}: {error} — save the file as UTF-8") from None


def invisible_character(text: str) -> str:
    """Name the first character that looks like a space or like nothing; empty when there is none."""
    found = _INVISIBLE.search(text)
    if found is None:
        return ""
    name = unicodedata.name(found[0], f"U+{ord(found[0]):04X}")
    return f"an invisible character ({name.lower()})"


def made_visible(text: str) -> str:
    """`text` with each invisible character as its escape in TOML and JSON."""
    return _INVISIBLE.sub(lambda found: f"\\u{ord(found[0]):04x}", text)
