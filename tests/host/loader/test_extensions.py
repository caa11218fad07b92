"""Plugins of one file, and hooks between plugins, with the files that the manual prints."""

import re
import signal
import sys
import tomllib
from pathlib import Path
from unittest.mock import Mock

import httpx
import pytest

from host.api import ChildProcess
from host.commands.command_line import carry_out
from host.commands.plugins import check_plugin
from host.config.loading import load_settings
from host.loader.inventory import take_inventory
from host.testing import host_process, running_host
from host.workers import running_plugins
from tests.host.fake_plugins import install
from tests.host.reload_kit import reload_host
from tests.host.workers.kit import logged

PAGE = (Path(__file__).parents[3] / "docs/plugins/extending.md").read_text(encoding="utf-8")
CONFIG = re.search(r"```toml\n(.*?)```", PAGE, re.S)[1]


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, source in re.findall(r"`(\w+\.py)`:\n\n```python\n(.*?)```", PAGE, re.S):
        Path(name).write_text(source)
    Path("config.toml").write_text(CONFIG)
    yield
    for name in ("quartet_notes", "quartet_shout"):
        sys.modules.pop(name, None)


def edit(name, old, new):
    source = Path(name).read_text()
    assert old in source
    Path(name).write_text(source.replace(old, new))


def settings(*sets):
    return load_settings(Path("config.toml"), {}, sets)


async def test_the_owner_follows_an_extension_that_stops_leaves_and_returns(tmp_path):
    async with running_host(tomllib.loads(CONFIG)["plugins"], data_dir=tmp_path) as host:
        assert (await host.http.get("/notes/hello")).text == "HELLO"
        supervisor = host.application.supervisor
        shout = supervisor.units["shout"]
        await supervisor.stop(["shout"])
        refused = await host.http.get("/notes/hello")
        assert refused.status_code == 503
        assert "'shout' is down" in refused.text
        await supervisor.remove("shout")
        assert (await host.http.get("/notes/hello")).text == "hello"
        supervisor.add(shout.plugin, shout.configured)
        await supervisor.wait_settled()
        assert (await host.http.get("/notes/hello")).text == "HELLO"


@pytest.mark.parametrize(
    ("file", "old", "new", "told"),
    [
        ("shout.py", "notes_editor", "notes_editr", "did you mean 'quartet_notes_editor'"),
        ("shout.py", "editor()", "editor(text)", "{'text'}"),
        ("shout.py", "def quartet_notes", "async def quartet_notes", "is asynchronous"),
        ("shout.py", ', extends=("notes",)', "", 'add extends=("notes",)'),
        ("shout.py", '("notes",)', '("note",)', "not installed (did you mean 'notes'?)"),
        ("shout.py", '("notes",)', '("notes")', "needs a comma"),
        ("shout.py", "return Shout()", "return Shout", "expected Editor, found type"),
        ("shout.py", "return Shout()", "Shout()", "expected Editor, found NoneType"),
        ("shout.py", "def edit", "def edits", "call it 'edit'"),
        ("shout.py", "def edit", "def change", "overrides no method of Editor"),
        ("shout.py", "async def edit", "def edit", "Shout.edit must be written with `async def`"),
        ("notes.py", "async def edit", "def edit", "Shout.edit must be written with `def`"),
        ("shout.py", "class Shout", "clas Shout", "shout.py, line 5"),
        ("notes.py", ", hookspecs=Hooks", "", "declares no hooks"),
        ("notes.py", "quartet_notes_editor", "editor", "declares editor wrongly"),
        ("config.toml", "shout.py", "shuot.py", "there is no file"),
        ("config.toml", "shout.py", ".", "is a folder"),
        ("shout.py", "class Shout", "import notes\nclass Shout", "from . import notes"),
        ("shout.py", "class Shout", "import absent\nclass Shout", "quartet plugins install"),
    ],
)
def test_the_check_names_a_mistake(file, old, new, told):
    edit(file, old, new)
    assert told in " ".join(step.problem for step in check_plugin(settings(), "shout"))


@pytest.mark.parametrize("saved", [{}, {"encoding": "utf-8-sig", "newline": "\r\n"}])
def test_the_check_passes_a_correct_extension_whose_owner_is_off(saved):
    edit("shout.py", "    async def edit", "    def edits(self): ...\n    async def edit")
    Path("shout.py").write_text(Path("shout.py").read_text(), **saved)
    steps = check_plugin(settings("plugins.notes.enabled=false"), "shout")
    assert [step.problem for step in steps if step.problem] == []
    assert steps[-1].found == "quartet_notes_editor"


@pytest.mark.parametrize(("everywhere", "problems"), [((), 0), (("notes.py",), 1), (("notes.py", "shout.py"), 0)])
def test_an_extension_must_run_in_each_worker_of_its_owner(everywhere, problems):
    for name in everywhere:
        edit(name, "requires_api", 'workers="every", requires_api')
    assert take_inventory(settings()).problems == []
    assert len(take_inventory(settings("server.workers=2")).problems) == problems


def test_a_file_may_be_a_package_in_the_home_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("first", "second"):
        Path(name).mkdir()
        Path(name, "__init__.py").write_text(Path("shout.py").read_text() + "from .part import NAME\n")
        Path(name, "part.py").write_text(f"NAME = {name!r}")
        assert take_inventory(settings(f"plugins.shout.file=~/{name}/__init__.py")).errors == {}
        assert name == sys.modules["quartet_shout"].NAME


def test_safe_mode_imports_no_file():
    assert take_inventory(settings(), safe_mode=True).problems == []
    assert "quartet_notes" not in sys.modules


def test_a_file_cannot_take_the_name_of_another_plugin():
    (problem,) = take_inventory(settings("plugins.raft.file=notes.py")).problems
    assert "the name is taken (built-in)" in problem


def test_the_command_line_knows_the_plugin_of_a_file(capsys):
    assert carry_out(["shout", "--config", "config.toml"]) == 2
    assert "plugin 'shout' has no commands" in capsys.readouterr().err


@pytest.mark.parametrize(("services", "problems"), [("()", 1), ("{'postgres'}", 0)])
def test_the_check_asks_a_singleton_task_for_postgres(services, problems):
    edit("shout.py", "PluginInfo, hookimpl", "PluginInfo, Task, hookimpl\nimport trio")
    edit("shout.py", "requires_api", f"services=frozenset({services}), requires_api")
    tasks = "@hookimpl\ndef quartet_tasks():\n    return [Task('wait', trio.sleep_forever, singleton=True)]\n"
    edit("shout.py", "class Shout", f"{tasks}class Shout")
    assert [step.name for step in check_plugin(settings(), "shout") if step.problem] == ["services"] * problems


async def test_a_reload_runs_edited_code_and_refuses_broken_code(tmp_path):
    edit("shout.py", "class Shout", "@hookimpl\ndef quartet_reconfigure():\n    return True\nclass Shout")
    async with running_host(tomllib.loads(CONFIG)["plugins"], data_dir=tmp_path) as host:
        for file, old, new, changed, answer in (
            ("shout.py", "upper", "upper", [], "HELLO"),
            ("shout.py", "upper", "title", ["shout"], "Hello"),
            ("notes.py", "response(text)", "response(text + '!'", None, "Hello"),
            ("notes.py", "'!'", "'!')", ["notes", "shout"], "Hello!"),
        ):
            edit(file, old, new)
            assert (await reload_host(host.application)).get("changed") == changed
            assert (await host.http.get("/notes/hello")).text == answer
            assert sys.modules["quartet_notes"] is host.application.supervisor.units["notes"].plugin.module


@pytest.mark.slow
async def test_a_child_process_runs_the_code_that_its_plugin_was_loaded_with(tmp_path, nursery):
    (tmp_path / "__init__.py").write_text((tmp_path / "notes.py").read_text() + "from .part import work\n")
    (tmp_path / "part.py").write_text("def work(number):\n    return number + 1")
    async with running_host({"notes": {"file": "__init__.py"}}, data_dir=tmp_path) as host:
        old = ChildProcess(), sys.modules["quartet_notes"].work
        edit("part.py", "1", "2")
        await reload_host(host.application)
        for (child, work), result in ((old, 41), ((ChildProcess(), sys.modules["quartet_notes"].work), 42)):
            nursery.start_soon(child.run)
            assert await child.call(work, 40) == result


async def test_a_reload_says_that_an_upgraded_plugin_keeps_its_code(tmp_path, monkeypatch):
    install(tmp_path, "rates", (tmp_path / "quartet_rates.py").read_text())
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(running_plugins, "log", log := Mock())
    async with running_host({"rates": {}}, data_dir=tmp_path) as host:
        edit("rates_dist-1.2.3.dist-info/METADATA", "1.2.3", "2.0")
        assert (await reload_host(host.application))["changed"] == []
    assert log.warning.call_args.kwargs == {"plugin": "rates", "installed": "2.0"}


@pytest.mark.slow
async def test_all_workers_take_edited_code_or_none_does(tmp_path):
    for name in ("notes.py", "shout.py"):
        edit(name, "requires_api", 'workers="every", requires_api')
    edit("shout.py", "editor():", "editor(ctx):\n    assert True")
    with host_process(tomllib.loads(CONFIG)["plugins"], data_dir=tmp_path, sets=("server.workers=2",)) as host:
        for edits, line in (
            ({"upper": "title"}, "all workers use"),
            ({"title": "lower", "True": "ctx.siblings.is_leader"}, "the old configuration stays"),
        ):
            for old, new in edits.items():
                edit("shout.py", old, new)
            since = len(host.output)
            host.signal(signal.SIGHUP)
            await logged(host, line, since)
            async with httpx.AsyncClient(headers={"connection": "close"}, timeout=60, trust_env=False) as http:
                assert {(await http.get(f"{host.url}/notes/hello")).text for _ in range(12)} == {"Hello"}
