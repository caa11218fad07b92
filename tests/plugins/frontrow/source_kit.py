"""The texts in FrontRow's source, for tests that say where a kind of SQL may stand."""

import ast
from functools import cache
from pathlib import Path

ROOT = Path(__file__).parents[3]
FRONTROW = ROOT / "plugins" / "frontrow"


def texts_of(source):
    """Each string of Python source, with adjacent parts joined. A field of an f-string becomes "{}"."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.JoinedStr):
            yield "".join(part.value if isinstance(part, ast.Constant) else "{}" for part in node.values)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value


@cache
def _texts_by_file():
    files = [*FRONTROW.rglob("*.py"), *(ROOT / "quartet" / "former").glob("*.py")]
    return {file: list(texts_of(file.read_text(encoding="utf-8"))) for file in files}


def files_with(pattern):
    """The files in which a string matches, as paths below FrontRow's folder. Forwarders of old names count too."""
    found = [file for file, texts in _texts_by_file().items() if any(map(pattern.search, texts))]
    return {file.relative_to(ROOT).as_posix().removeprefix("plugins/frontrow/") for file in found}
