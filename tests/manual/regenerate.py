"""Writes the manual's generated pages: `python -m tests.manual.regenerate`."""

import importlib
import pkgutil
from dataclasses import dataclass

from tests.manual import generated
from tests.manual.pages import DOCS

NOTICE = "This page is generated from"


@dataclass(frozen=True)
class Page:
    """A generated page. `path` starts below `docs/`, and `source` completes the sentence that `NOTICE` begins."""

    path: str
    title: str
    source: str
    body: str

    def text(self) -> str:
        notice = f"*{NOTICE} {self.source}, by `python -m tests.manual.regenerate`.*"
        return f"# {self.title}\n\n{notice}\n\n{self.body.strip()}\n"


def generators() -> list[str]:
    return [module.name for module in pkgutil.iter_modules(generated.__path__) if not module.ispkg]


def pages_of(generator: str) -> list[Page]:
    return importlib.import_module(f"{generated.__name__}.{generator}").pages()


if __name__ == "__main__":
    for generator in generators():
        for page in pages_of(generator):
            (DOCS / page.path).write_text(page.text(), encoding="utf-8")
