"""The generated pages of the manual show today's code."""

import pytest

from tests.manual.generated.tools.parsers import host_commands, plugin_commands
from tests.manual.pages import DOCS, read
from tests.manual.regenerate import generators, pages_of


@pytest.mark.parametrize("generator", generators())
def test_generated_pages_are_current(generator):
    pages = pages_of(generator)
    assert pages
    for page in pages:
        assert read(page.path) == page.text(), "run `python -m tests.manual.regenerate`"


def test_no_page_has_lost_its_generator():
    generated = {DOCS / page.path for generator in generators() for page in pages_of(generator)}
    marked = {path for path in DOCS.glob("*/*.md") if "by `python -m tests.manual.regenerate`" in read(path)}
    assert marked == generated


def test_every_command_and_argument_has_a_help_text():
    outer = [*host_commands(), *(command for commands in plugin_commands().values() for command in commands)]
    commands = [command for each in outer for command in each.with_subcommands()]
    lacking = [command.name for command in commands if not command.description]
    for command in commands:
        lacking += [f"{command.name} {argument.usage()}" for argument in command.arguments if not argument.help]
    assert lacking == []
