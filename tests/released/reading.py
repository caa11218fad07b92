"""Runs the command line, and reads what a release answered, for the tests of released data."""

import json
import os
import re
import subprocess
import sys
import zipfile
import zlib
from io import BytesIO
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from host.sign_in.admin.token import TOKEN_FILE
from tests.admin import TOKEN
from tests.needs import needed

# Longer than any sample will be old, so that no clean-up at the start of a host deletes one.
CENTURY = "36500d"
# `Authorization` stays free for the keys of the gateway.
ADMIN = {"x-admin-token": TOKEN}
_PDF_STRING = rb"\(((?:\\.|[^\\)])*)\)"


def quartet(*words: object) -> str:
    """Run a command that must succeed, and return its standard output."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
    command = [sys.executable, "-m", "quartet", *map(str, words)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def upgraded_config(released: Path, folder: Path) -> Path:
    """A copy of a release's configuration in a data folder, after the upgrade steps. `ADMIN` works there."""
    give_admin_token(folder)
    copy = folder / "config.toml"
    copy.write_text(released.read_text().replace("exempt_loopback = true\n", ""))
    return copy


def give_admin_token(data_dir: Path) -> None:
    """Make `ADMIN` the administrator's headers. Earlier releases trust this machine, and ignore the file."""
    data_dir.mkdir(parents=True, exist_ok=True)
    (data_dir / TOKEN_FILE).touch(mode=0o600)
    (data_dir / TOKEN_FILE).write_text(TOKEN)


def known_part(today: Any, released: Any) -> Any:
    """Today's JSON without the members that the release did not have. An answer may gain members, but no items."""
    if isinstance(today, dict) and isinstance(released, dict):
        return {name: known_part(value, released[name]) for name, value in today.items() if name in released}
    if isinstance(today, list) and isinstance(released, list) and len(today) == len(released):
        return [known_part(*pair) for pair in zip(today, released, strict=True)]
    return today


def board_as_page_reads_it(folder: Path, name: str) -> Any:
    """What today's page makes of a board's certificate and export in that folder."""
    needed("node", "apt-get install nodejs")
    files = [folder / f"{kind}-{name}.json" for kind in ("certificate", "board")]
    return json.loads(subprocess.check_output(["node", Path(__file__).parent / "read_board.mjs", *files]))


def workbook_sheets(content: bytes) -> list[list[list[str]]]:
    """The cells of an xlsx file as texts, by sheet and row."""
    with zipfile.ZipFile(BytesIO(content)) as book:
        shared = book.read("xl/sharedStrings.xml") if "xl/sharedStrings.xml" in book.namelist() else "<sst/>"
        texts = ["".join(item.itertext()) for item in ElementTree.fromstring(shared)]
        names = sorted(name for name in book.namelist() if name.startswith("xl/worksheets/sheet"))
        sheets = [ElementTree.fromstring(book.read(name)) for name in names]

    def text_of(cell: ElementTree.Element) -> str:
        value = "".join(cell.itertext())
        return texts[int(value)] if cell.get("t") == "s" else value

    return [[[text_of(cell) for cell in row] for row in sheet.iterfind(".//{*}row")] for sheet in sheets]


def pdf_texts(content: bytes) -> list[str]:
    """The lines and table cells of a one-page PDF that fpdf2 wrote with embedded fonts, in the order of writing."""
    objects = dict(re.findall(rb"\n(\d+) 0 obj\n(.*?)\nendobj", content, re.DOTALL))

    def stream_of(name: bytes, holder: bytes) -> bytes:
        head, _, rest = objects[re.findall(name + rb" (\d+) 0 R", holder)[0]].partition(b"stream\n")
        return zlib.decompressobj().decompress(rest) if b"/FlateDecode" in head else rest

    fonts = {}
    for name, number in re.findall(rb"/(F\d+) (\d+) 0 R", content):
        pairs = re.findall(r"<(\w{4})> <(\w+)>", stream_of(b"/ToUnicode", objects[number]).decode())
        fonts[name] = {int(glyph, 16): bytes.fromhex(letters) for glyph, letters in pairs}
    texts, font = [b""], {}
    pattern = _PDF_STRING + rb"|/(F\d+) [\d.]+ Tf|\b(ET)\b"
    for string, font_name, end in re.findall(pattern, stream_of(b"/Contents", content), re.DOTALL):
        font = fonts[font_name] if font_name else font
        glyphs = re.sub(rb"\\(.)", lambda found: b"\r" if found[1] == b"r" else found[1], string, flags=re.DOTALL)
        texts[-1] += b"".join(font[int.from_bytes(glyphs[at : at + 2])] for at in range(0, len(glyphs), 2))
        if end:
            texts.append(b"")
    return [text.decode("utf-16-be") for text in texts if text]
