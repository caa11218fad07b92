"""A command imports what it needs. The commands come from the parsers, so that a new one cannot be forgotten."""

import ast
import json
import subprocess
import sys
from pathlib import Path

import pytest

from host import api
from host.commands.of_plugin import listed_commands, listing_of
from host.loader.discovery import Candidate, commands_of, load
from plugins.gateway.admin.spend import SpendQuery
from plugins.gateway.admin.spend_commands import PARAMETERS
from tests.closed_port import CLOSED
from tests.host.config.regenerate import BUILT_IN
from tests.manual.generated.tools.parsers import host_commands, plugin_commands

HEAVY = {"trio", "asyncio", "pydantic", "httpx", "structlog", "pluggy", "psycopg", "redis", "jinja2", "werkzeug"}
HEAVY |= {f"plugins.{plugin.name}.hooks" for plugin in BUILT_IN.loaded}
NEEDS_MORE = {
    "loads the plugins": ("run", "plugins", "check-config", "schema", "routes", "new-plugin", "doctor"),
    "works in the database": ("dump", "restore", "psql", "frontrow", "gateway import-litellm-keys"),
    "works in Redis": ("gateway import-redis-spend",),
    "checks a whole configuration": ("gateway import-litellm",),
    "speaks HTTP/2": ("raft import",),
    "writes a node's folder": ("raft recover", "raft restore"),
    "is a server": ("raft node",),
    "simulates for seconds": ("raft soak", "raft rules", "liveboard soak"),
}
HEAVY_HELP = tuple(f"quartet frontrow {word}" for word in ("stampede", "compare", "sale", "account"))
HEAVY_HELP += ("quartet gateway import-redis-spend",)
"""Their arguments come from the modules that do their work."""
VALUES = {
    "ID": "1",
    "NODE": "1",
    "FROM": "1",
    "TO": "2",
    "GROUPS…": "1",
    "PERMILLE": "1",
    "STEP": "1",
    "ADDRESS": CLOSED,
}
FURTHER_WORDS = {"quartet gateway erase": ["--tag", "x"]}
SCRIPT = """
import json, sys
from host.cli import main
heavy, lines = json.load(sys.stdin)
for words in lines:
    try:
        main(words)
    except SystemExit as stop:
        assert not stop.code, words
    assert not sys.modules.keys() & heavy, (words, sorted(sys.modules.keys() & heavy))
"""
OUTER = [*host_commands(), *(command for commands in plugin_commands().values() for command in commands)]
COMMANDS = [command for outer in OUTER for command in outer.with_subcommands()]


def run_lightly(lines: list[list[str]], folder: Path, heavy: set[str] = HEAVY) -> None:
    """One process carries out all lines, and looks at its modules after each."""
    given = json.dumps([sorted(heavy), lines])
    command = [sys.executable, "-c", SCRIPT]
    done = subprocess.run(command, input=given, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-1000:]


def line_of(command) -> list[str]:
    words = command.name.split()[1:]
    for argument in command.arguments:
        if argument.is_required:
            value = argument.choices[0] if argument.choices else VALUES.get(argument.value, "x")
            words += [*argument.flags[-1:], value]
        elif "--url" in argument.flags and words[:2] in (["raft", "member"], ["raft", "backup"]):
            words += ["--url", f"http://{CLOSED}"]
    return words + FURTHER_WORDS.get(command.name, [])


def test_commands_that_send_a_request_or_do_little_load_nothing_heavy(tmp_path: Path) -> None:
    excused = tuple(f"quartet {name} " for names in NEEDS_MORE.values() for name in names)
    light = [each for each in COMMANDS if not each.subcommands and not f"{each.name} ".startswith(excused)]
    (tmp_path / "token").write_text("t" * 32)
    port = CLOSED.partition(":")[2]
    (tmp_path / "config.toml").write_text(f'server.port = {port}\nadmin.token = {{ file = "token" }}')
    run_lightly([["--version"], *map(line_of, light)], tmp_path)


def test_no_help_loads_anything_heavy(tmp_path: Path) -> None:
    light = [each for each in COMMANDS if not each.name.startswith(HEAVY_HELP)]
    run_lightly([["--help"], *([*each.name.split()[1:], "--help"] for each in light)], tmp_path)


@pytest.mark.parametrize("plugin", BUILT_IN.loaded, ids=lambda plugin: plugin.name)
def test_each_word_finds_the_command_of_the_plugins_hook(plugin) -> None:
    listing = listing_of(plugin.name)
    for command in commands_of(plugin):
        assert listed_commands(plugin.name, listing, command.name) == [command], "bring help.toml up to date"


def test_the_api_has_the_names_that_type_checkers_see() -> None:
    (typed,) = [node for node in ast.parse(Path(api.__file__).read_text()).body if isinstance(node, ast.If)][:1]
    seen = {(node.module, alias.name) for node in typed.body for alias in node.names}
    assert seen == {(f"host{module}", name) for module, names in api._MODULES.items() for name in names.split()}


def test_a_broken_import_behind_lazy_hooks_fails_the_load(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "lazy_tide").mkdir()
    package = "from host.api import lazy_hooks\n__getattr__, __dir__ = lazy_hooks(globals())"
    (tmp_path / "lazy_tide" / "__init__.py").write_text(package)
    (tmp_path / "lazy_tide" / "hooks.py").write_text("import no_such_library")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(api.PluginError, match=r"failed in import: .*no_such_library.*hooks\.py:1"):
        load(Candidate("tide", "lazy_tide"))


def test_the_options_of_spend_are_the_parameters_of_its_report() -> None:
    descriptions = {name: field.description.lower() for name, field in SpendQuery.model_fields.items()}
    assert {name: text.lower() for name, (_, text) in PARAMETERS.items()} == descriptions


def test_a_host_has_imported_the_toolkit_of_requests_before_its_first_one() -> None:
    modules = {f"host{module}" for module in api._MODULES if module.startswith((".asgi", ".base"))}
    modules -= {"host.base.blocking_client", "host.base.plugin_hookspec", "host.base.tls.https"}
    script = f"import host.application, sys; print(sorted({modules} - sys.modules.keys()))"
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"
