"""The real runs that the articles' figures show before the first click.

`python -m tests.recordings [NAME ...]` writes them again. Each module of this package lists its `RECORDINGS`.
"""

import importlib
import json
import pkgutil
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

WEB = Path(__file__).parents[2] / "web"
ARTICLE_FOLDERS = {
    "frontrow": "frontrow/article",
    "raft": "raft-lab/article",
    "liveboard": "liveboard/article",
    "gateway": "gateway/article",
}


@dataclass(frozen=True)
class Recording:
    """`record` runs the real code and returns JSON values. A run with measured times is not deterministic."""

    name: str
    record: Callable[[], Awaitable[Any]]
    is_deterministic: bool = True
    needs_servers: bool = False
    """The system's own tests compare such a recording, on the servers that they share."""

    @property
    def file(self) -> Path:
        folder = ARTICLE_FOLDERS.get(self.name.partition("-")[0], "writing")
        return WEB / folder / "recordings" / f"{self.name}.json"

    def stored(self) -> Any:
        return json.loads(self.file.read_text(encoding="utf-8"))


def recordings() -> list[Recording]:
    names = [each.name for each in pkgutil.iter_modules(__path__) if not each.name.startswith(("_", "test_"))]
    return [each for name in names for each in importlib.import_module(f"{__name__}.{name}").RECORDINGS]
