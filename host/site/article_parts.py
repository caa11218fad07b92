"""What an article shows from other files: code, recorded runs, and the sources that it cites, line by line."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from host.descriptors import Article
from host.site.excerpts import excerpt
from host.site.listings import Line, coloured, is_sql, language_of

CITATION: Final = re.compile(r"""\bcite\("([^"]+)"(?:, "([^"]+)")?""")
"""A file that a template cites, and the function or class in it, if any."""
EXCERPT: Final = re.compile(r"""\bcode\("([^"]+)", "([^"]+)"(?:, "([^"]+)")?\)""")
"""Code that a template shows: its file, its name, and how its first line begins, if not with the definition."""
RECORDING: Final = re.compile(r'\b(?:figure\(|recordings\[)"([\w-]+)"')
"""A recorded run that a template shows, in a figure or by itself."""
_DEFINITION: Final = re.compile(r"\s*(?:async def|def|class|export (?:async )?(?:function|class)) (\w+)")


@dataclass(frozen=True, slots=True)
class Material:
    """The key of `code` is the file, the name and the start, with spaces."""

    code: Mapping[str, tuple[Line, ...]]
    recordings: Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Published:
    """An article of `plugin`, which is "" for the host. The paths that it cites lie below one of `roots`."""

    article: Article
    plugin: str
    roots: tuple[Path, ...]

    def template(self) -> str:
        """The template's text. It is empty if the file is missing, which the article's page reports."""
        file = self.article.folder / f"{self.article.slug}.html"
        return file.read_text(encoding="utf-8") if file.is_file() else ""

    def cited_files(self) -> dict[str, Path | None]:
        """Each file that the template names, or None if this installation lacks it. A wheel has no tests."""
        template = self.template()
        return {path: self._file(path) for path, *_ in (*CITATION.findall(template), *EXCERPT.findall(template))}

    def material(self) -> Material:
        """Read and colour what the template shows. This takes a while, so call it in a thread."""
        template = self.template()
        files = {name: self.article.folder / "recordings" / f"{name}.json" for name in RECORDING.findall(template)}
        return Material(
            {" ".join(each): self._code(*each) for each in EXCERPT.findall(template)},
            {name: json.loads(file.read_text(encoding="utf-8")) for name, file in files.items()},
        )

    def _file(self, path: str) -> Path | None:
        return next((root / path for root in self.roots if (root / path).is_file()), None)

    def _code(self, path: str, name: str, start: str) -> tuple[Line, ...]:
        """The code to show. It is empty if this installation lacks it."""
        file = self._file(path)
        if file is None:
            return ()
        try:
            text = excerpt(file.read_text(encoding="utf-8"), name, start)
        except LookupError:
            return ()
        return coloured(text, "postgresql" if is_sql(text) else "python")


def source_lines(file: Path) -> list[dict[str, Any]]:
    """A file's coloured lines. The first line that defines a name uses that name as its anchor."""
    lines: list[dict[str, Any]] = []
    anchors: set[str] = set()
    for line in coloured(file.read_text(encoding="utf-8"), language_of(file.name)):
        name = _DEFINITION.match(line.text)
        anchor = name[1] if name and name[1] not in anchors else ""
        anchors.add(anchor)
        lines.append({"text": line.text, "anchor": anchor, "html": line.html, "depth": line.depth})
    return lines
