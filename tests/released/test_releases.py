"""The changelog and the pinned names follow the list of releases in `benchmarks/release.py`."""

import re
from pathlib import Path

from benchmarks.release import COMMITS, VERSION

HERE = Path(__file__).parent


def test_changelog_names_the_commit_of_each_release():
    changelog = (HERE.parents[1] / "CHANGELOG.md").read_text(encoding="utf-8")
    named = re.findall(r"^## (\S+)\n\nCommit `(\w+)`", changelog, re.MULTILINE)
    assert named == list(reversed(COMMITS.items()))


def test_last_release_is_pinned():
    for folder in ("modules", "names", "signatures"):
        assert (HERE / folder / f"{VERSION}.txt").is_file(), "see Releases in CONTRIBUTING.md"
