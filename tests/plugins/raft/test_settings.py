"""Changing one setting of a replica changes no other."""

from copy import deepcopy
from pathlib import Path

import pytest

from quartet_raft import Settings
from quartet_raft.network.directory import Address
from quartet_raft.network.options import NodeOptions


def in_force(**options):
    return NodeOptions(1, {1: Address("127.0.0.1", 1)}, Path("unused"), **options).settings._asdict()


@pytest.mark.parametrize("name", Settings._fields)
def test_one_setting_changes_no_other_and_is_in_the_manual(name):
    usual = getattr(Settings(), name)
    for value in (usual, not usual if isinstance(usual, bool) else usual + 1):
        change = {name: value}
        for settings in (Settings(**change), Settings()._replace(**change), deepcopy(Settings(**change))):
            assert in_force(settings=settings) == in_force() | change
    assert f"`{name}`" in (Path(__file__).parents[3] / "docs/raft/library-options.md").read_text()


def test_settings_by_position_count_as_named():
    assert in_force(settings=Settings(150_000)) == in_force() | {"election_timeout_us": 150_000}
