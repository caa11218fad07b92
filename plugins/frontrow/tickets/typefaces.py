"""Chooses the fonts of a PDF, so that it can print names in any script.

The bundled font has Latin, Greek, Cyrillic, Arabic, Hebrew, Armenian and Georgian letters. Other letters come from the
files in `ticket_fonts`, and then from the fonts that fontconfig finds on this machine.
"""

import subprocess
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Final
from unicodedata import normalize

import structlog
import uharfbuzz  # type: ignore[import-untyped]
from fpdf import FPDF
from fpdf.fonts import TTFFont

FAMILY: Final = "text"
FOLDER: Final = Path(__file__).with_name("fonts")
LOOKUPS_MAX: Final = 12
"""Searches for an installed font per document. One search usually covers a whole script."""
LOOKUP_TIMEOUT_S: Final = 20.0
_OWN_LETTERS: Final = (*range(0x20, 0x100), *range(0x2009, 0x2030), *map(ord, "Œœ€"))
"""The letters of FrontRow's own sentences and dates."""

_log = structlog.get_logger("frontrow")


def add_fonts(document: FPDF, text: str, files: Sequence[str]) -> set[str]:
    """Add `FAMILY`, and only those fallback fonts that `text` needs. Returns the letters that no font has. Blocks."""
    missing = {letter for letter in text if letter.isprintable()}
    fallbacks: list[str] = []

    def load(family: str, file: str | Path, style: str = "") -> None:
        # fpdf2 parses every glyph of a font anew for each document. So it gets only the document's letters.
        face, wanted = uharfbuzz.Face(uharfbuzz.Blob.from_file_path(file)), uharfbuzz.SubsetInput()
        wanted.unicode_set.update({*_OWN_LETTERS, *map(ord, text + normalize("NFC", text) + normalize("NFD", text))})
        wanted.flags = uharfbuzz.SubsetFlags.NOTDEF_OUTLINE | uharfbuzz.SubsetFlags.GLYPH_NAMES
        with NamedTemporaryFile(suffix=".ttf") as part:
            if ord(" ") in face.unicodes:  # HarfBuzz reads no WOFF.
                (file := Path(part.name)).write_bytes(uharfbuzz.subset(face, wanted).blob.data)
            document.add_font(family, style, file)
            font = document.fonts[family + style]
            assert isinstance(font, TTFFont)
            _ = font.hbfont  # Opens the file before it is deleted.
        missing.difference_update([letter for letter in missing if ord(letter) in font.cmap and not style])

    def add_fallback(file: str) -> None:
        fallbacks.append(f"fallback{len(fallbacks)}")
        load(fallbacks[-1], file)

    load(FAMILY, FOLDER / "DejaVuSans.ttf")
    load(FAMILY, FOLDER / "DejaVuSans-Bold.ttf", "B")
    for file in files:
        if missing:
            add_fallback(file)
    searched: set[str] = set()
    while missing - searched and len(searched) < LOOKUPS_MAX:
        searched.add(letter := min(missing - searched))
        if found := installed_font(letter):
            add_fallback(found)
    if missing:
        _log.warning("a PDF lacks letters: install the Noto fonts or set ticket_fonts", example=min(missing))
    document.set_fallback_fonts(fallbacks, exact_match=False)
    document.set_text_shaping(True)
    return missing


def write_lines(document: FPDF, text: str, size: float, style: str = "", width: float = 0) -> None:
    """Write text from the current position downwards. A `width` of 0 reaches the right margin."""
    for line in text.splitlines():
        # After a line that starts in a fallback font, fpdf2 2.9 keeps an earlier font unless the font changes.
        document.set_font(FAMILY, style, size + 1)
        document.set_font(FAMILY, style, size)
        document.multi_cell(width, size * 0.5, line, align="L", new_x="LEFT", new_y="NEXT")


@lru_cache(maxsize=4096)
def installed_font(letter: str) -> str | None:
    """The file of an installed font that has a letter; upright sans-serif if possible."""
    command = ["fc-list", "--format=%{file}\n", f":charset={ord(letter):x}:outline=true:color=false:index=0"]
    try:
        listed = subprocess.run(command, capture_output=True, text=True, timeout=LOOKUP_TIMEOUT_S, check=True).stdout
    except OSError, subprocess.SubprocessError:
        return None
    files = [file for file in listed.splitlines() if file.lower().endswith((".ttf", ".otf", ".ttc"))]
    return min(files, key=lambda file: ("Regular" not in file, "Sans" not in file, len(file), file), default=None)
