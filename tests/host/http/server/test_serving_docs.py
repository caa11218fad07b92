"""The pages on serving link to the table of all limits, and name every key of `[server]`."""

import re
from dataclasses import fields
from pathlib import Path

from host.config.settings import ServerSettings
from host.http.server.limits import Limits

DOCS = Path(__file__).parents[4] / "docs/operating"
TEXT = "".join((DOCS / name).read_text(encoding="utf-8") for name in ("serving.md", "proxies.md"))


def test_every_limit_is_in_the_linked_table() -> None:
    assert "(configuration-keys.md#serverlimits)" in TEXT
    keys = (DOCS / "configuration-keys.md").read_text(encoding="utf-8")
    table = keys.partition("## `[server.limits]`\n")[2].partition("\n## ")[0]
    assert re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE) == [field.name for field in fields(Limits)]


def test_every_key_of_the_server_is_there() -> None:
    missing = [name for name in ServerSettings.model_fields if name != "limits" and not re.search(rf"\b{name}\b", TEXT)]
    assert missing == []
