"""What can be checked of the manual's commands without a host."""

import re
import shlex

import pytest

from host.api import API_VERSION
from host.commands.command_line import build_parser
from host.commands.of_plugin import parser_of
from host.loader.discovery import commands_of
from tests.host.config.regenerate import BUILT_IN
from tests.manual.left_out import LEFT_OUT
from tests.manual.pages import DOCS, SECTIONS, commands, pages, read


def test_commands_come_from_blocks_and_tables_in_their_order() -> None:
    text = (
        "Run `quartet run`.\n\n    one \\\n      two\n\n```python\nif x:\n\n    no()\n```\n\n"
        "| command | effect |\n| --- | --- |\n| `quartet routes` | as `quartet run` |\n\n"
        "1. Then:\n\n   ```sh\n   three\n\n   four\n   ```\n"
    )
    assert list(commands(text)) == ["one two", "quartet routes", "three", "four"]


def test_every_page_for_users_and_operators_is_read() -> None:
    others = ("development", "plugins", "reports")
    assert {DOCS / page for page in pages(*SECTIONS)} == {
        page for page in DOCS.glob("*/*.md") if page.parent.name not in others
    }


def test_every_command_that_is_left_out_is_still_in_its_page() -> None:
    for page, starts in LEFT_OUT.items():
        for start in starts:
            assert any(command.startswith(start) for command in commands(read(page))), f"{page}: {start}"


def test_quartet_knows_every_command_and_option_that_a_page_names(capsys: pytest.CaptureFixture[str]) -> None:
    parsers = {each.name: parser_of(each, {own.name: own for own in commands_of(each)}) for each in BUILT_IN.loaded}
    for page in pages(*SECTIONS):
        text = read(page)
        for line in {*re.findall(r"`(quartet [^`]*)`", text), *commands(text)}:
            if not re.match(r"quartet [a-z-]", line):
                continue
            # A sentence may leave out arguments, so this asks for the help of the leading words.
            words = shlex.split(re.match(r"quartet((?: [a-z][a-z-]*(?= |$))*)", line)[1])
            first = words[0] if words else None
            parser = parsers[words.pop(0)] if first in parsers else build_parser(first)
            with pytest.raises(SystemExit) as end:
                parser.parse_args([*words, "--help"])
            shown = capsys.readouterr()
            assert end.value.code == 0, f"{page}: `{line}`: {shown.err}"
            assert set(re.findall(r"--[\w-]+", line)) <= set(re.findall(r"--[\w-]+", shown.out)), f"{page}: `{line}`"


def test_the_tutorial_shows_the_present_plugin_api() -> None:
    versions = re.findall(r'(?:plugin API |requires_api=")(\d+\.\d+)', read("plugins/tutorial.md"))
    assert set(versions) == {API_VERSION}
