"""The README's map from paper to file to test names files that exist."""

import re
from pathlib import Path

TESTS = Path(__file__).parent
PLUGIN = TESTS.parents[2] / "plugins" / "raft"
TABLE = [line for line in (PLUGIN / "README.md").read_text().splitlines() if line.startswith("| ")]
NAMED = sorted({name for line in TABLE for name in re.findall(r"`([\w/.]+/[\w.]*)`", line)})


def test_files_that_the_readme_names_exist() -> None:
    folders = (PLUGIN, TESTS, PLUGIN.parents[1])
    assert [name for name in NAMED if not any((folder / name).exists() for folder in folders)] == []
