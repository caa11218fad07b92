"""The changelog and the breaking migrations follow the releases in `benchmarks/release.py`."""

import re
from pathlib import Path

import pytest

from benchmarks.release import COMMITS, VERSION
from host.sign_in import openid
from plugins import frontrow, gateway, liveboard
from tests.released.releases import CHECKOUT, code_of

HERE = Path(__file__).parent


def test_changelog_names_the_commit_of_each_release():
    changelog = (HERE.parents[1] / "CHANGELOG.md").read_text(encoding="utf-8")
    named = re.findall(r"^## (\S+)\n\nCommit `(\w+)`", changelog, re.MULTILINE)
    assert named == list(reversed(COMMITS.items()))


@pytest.mark.parametrize("plugin", [frontrow, gateway, liveboard, openid], ids=lambda plugin: plugin.__name__)
def test_hosts_that_are_older_than_the_last_release_lack_a_breaking_migration(plugin):
    """Otherwise they could run beside today's hosts. A later breaking migration stops the last release's hosts too."""
    info = plugin.quartet_info()
    folder = code_of(VERSION) / info.migrations.relative_to(code_of(CHECKOUT))
    released = sorted(file.name for file in folder.glob("*.sql"))
    # The host treats a plugin's first file as breaking.
    assert max([released[0], *info.breaking_migrations]) >= released[-1], "see Releases in CONTRIBUTING.md"
