"""Says which of the project's files belong to the manual, and at which address the site serves each.

A *path* is a file's path in the repository, such as `docs/README.md`. The wheel keeps these paths below `quartet/`.
"""

from pathlib import Path, PurePosixPath
from typing import Final

MANUAL: Final = "/-/manual"
SEARCH: Final = f"{MANUAL}/search"
PICTURES: Final = f"{MANUAL}/pictures"
FILES: Final = f"{MANUAL}/files"

INDEX_PATH: Final = "docs/README.md"
PICTURES_PATH: Final = "docs/pictures"

_PAGE_PATTERNS: Final = (
    "docs/**/*.md",
    "README.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    "plugins/*/README.md",
    "examples/*/README.md",
)
# Operators write secrets into the files of `deploy/cluster`, so these patterns leave that folder out.
_ATTACHMENT_PATTERNS: Final = ("deploy/*", "examples/**/*.py")


class Places:
    """The manual's files below `root`, as they are when this is made. It lists folders, so make it in a thread.

    `pages` has the path of each page by its address. An *attachment* is a file that a page may offer as plain text.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.pages = {_page_address(path): path for path in self._find(_PAGE_PATTERNS)}
        self.attachments = frozenset(self._find(_ATTACHMENT_PATTERNS))
        self._pictures = frozenset(self._find((f"{PICTURES_PATH}/*",)))

    def address_of(self, path: str) -> str | None:
        """Where the site serves a file. None if the file is not part of the manual."""
        address = _page_address(path)
        if self.pages.get(address) == path:
            return address
        if path in self._pictures:
            return f"{PICTURES}/{PurePosixPath(path).name}"
        if path in self.attachments:
            return f"{FILES}/{path}"
        return None

    def _find(self, patterns: tuple[str, ...]) -> list[str]:
        paths: list[str] = []
        for pattern in patterns:
            files = sorted(file for file in self.root.glob(pattern) if file.is_file())
            paths += [file.relative_to(self.root).as_posix() for file in files]
        return paths


def _page_address(path: str) -> str:
    if path == INDEX_PATH:
        return MANUAL
    name = path.removesuffix(".md")
    if name.startswith("docs/"):
        return f"{MANUAL}/{name.removeprefix('docs/')}"
    return f"{MANUAL}/project/{name}"
