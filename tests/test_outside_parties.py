"""The table of outside parties names each provider of the gateway, and only commands that exist."""

import re
from pathlib import Path
from typing import get_args

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.dialects.table import Dialect

ROOT = Path(__file__).parents[1]
PAGE = (ROOT / "docs/operating/outside-parties.md").read_text(encoding="utf-8")


def test_each_provider_that_the_gateway_knows_has_a_row():
    parties = " ".join(re.findall(r"^\| (.+?) \|", PAGE, re.M))
    named = set(re.findall(r"\(`(\w+)`\)", parties))
    assert named == {*KNOWN, *get_args(Dialect)}


def test_each_command_is_a_target_of_make():
    makefile = (ROOT / "Makefile").read_text(encoding="utf-8")
    targets = set(re.findall(r"^## ([\w-]+):", makefile, re.M))
    commands = set(re.findall(r"`make ([\w-]+)`", PAGE))
    assert commands
    assert commands <= targets
