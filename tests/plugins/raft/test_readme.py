"""The README's map from paper to file to test names files that exist, and covers every folder."""

import re
from pathlib import Path

TESTS = Path(__file__).parent
PLUGIN = TESTS.parents[2] / "plugins" / "raft"
TABLE = [line for line in (PLUGIN / "README.md").read_text().splitlines() if line.startswith("| ")]
NAMED = sorted({name for line in TABLE for name in re.findall(r"`([\w/.]+/[\w.]*)`", line)})


def test_files_that_the_readme_names_exist() -> None:
    folders = (PLUGIN, TESTS, PLUGIN.parents[1])
    assert [name for name in NAMED if not any((folder / name).exists() for folder in folders)] == []


def test_every_folder_of_the_plugin_is_on_the_map() -> None:
    folders = ("quartet_raft/core/", "quartet_raft/storage/", "sim/", "lab/", "process/")
    assert [folder for folder in folders if not any(name.startswith(folder) for name in NAMED)] == []
