"""`quartet plugins check` and the doctor's trial start refuse a plugin that would not work."""

import sys

import pytest
import trio

from host.commands.doctor import trial
from host.commands.plugins import check_plugin
from host.config.loading import load_settings
from host.loader.inventory import take_inventory
from host.review.step import review
from tests.host.fake_plugins import install

PLUGIN = """
from pathlib import Path
from host.api import *

HERE = Path(__file__).parent
async def fails():
    raise ValueError("no tide table")
info = PluginInfo(summary="Tides.")
routes = tasks = checks = ()
{}
@hookimpl
def quartet_info(): return info
@hookimpl
def quartet_routes(): return routes
@hookimpl
def quartet_tasks(): return tasks
@hookimpl
def quartet_health(): return checks
"""
FILES = {
    "index.html": '{% extends "layout.html" %}{% include "optional.html" ignore missing %}',
    "child.html": '{% extends "base.html" %}',
    "sql/1_first.sql": "",
    "more/0001_commits.sql": "BEGIN; SELECT 1; COMMIT;",
    "more/0001_commits.sql.orig": "",
    "more/0002_upper.SQL": "",
}
DATA = "(Operation('GET', '/tide/runs/{id}/data', 'Data'),)"
FAULTS = {
    "routes = [Page('/tide', 'T', HERE), Page('/tide/{rest:path}', 'T', HERE), Mount('/api/tide', Router())]": "",
    "routes = [Page('/tide', 'T', HERE.parent, 'tide/index.html')]": "would publish",
    "routes = [Page('/tide', 'T', HERE, 'absent.html')]": "no template absent.html",
    "routes = [Page('/tide', 'T', HERE, 'child.html')]": "no template base.html",
    "routes = [Page('/tide', 'T', HERE, problem_paths=('/tide',), problem_template='p.html')]": "no template p.html",
    "routes = [Page('/tide/{a}', 'T', HERE), Page('/tide/{b}', 'T', HERE)]": "another route calls",
    "routes = [Page('/{port}', 'T', HERE)]": "belongs to host",
    "routes = [Page('/tide', 'T', HERE), Mount('/tide', Router())]": "a mount and a page",
    "routes = [Mount('/tide/', Router())]": "cannot be mounted",
    "routes = [Mount('/liveboard', Router())]": "belongs to liveboard",
    "routes = [Mount('/api/liveboard/rooms/mine', Router())]": "of liveboard",
    "routes = [Mount('/assets/tide', Router())]": "shadows a part of /assets of host",
    f"routes = [Mount('/tide', Router(), {DATA}), Page('/tide/runs/{{id}}', 'T', HERE)]": "a page has /tide/runs",
    f"routes = [Mount('/api/tide', Router(), {DATA})]": "never reached",
    "tasks = [Task('work', None)]": "must be a function",
    "info = PluginInfo('T', requires=('raft',))": "raft",
    "info = PluginInfo('T', migrations=HERE)": "no database",
    "info = PluginInfo('T', migrations=HERE / 'sql', services=frozenset({'postgres'}))": "named like 0001",
    "info = PluginInfo('T', migrations=HERE / 'more', services=frozenset({'postgres'}))": "ends the transaction",
    "@hookimpl\ndef quartet_commands(): return [Command('ls', '', fails, lambda p: p.add_argument('--set'))]": "--set",
}


@pytest.fixture
def settings_with(tmp_path, monkeypatch):
    def make(line, *others):
        (tmp_path / "tide/sql").mkdir(parents=True)
        (tmp_path / "tide/more").mkdir()
        install(tmp_path / "tide", "tide", PLUGIN.format(line))
        for name, text in {**FILES, "../config.toml": "[plugins.tide]\nenabled = true"}.items():
            (tmp_path / "tide" / name).write_text(text)
        monkeypatch.syspath_prepend(tmp_path / "tide")
        disabled = {"frontrow", "raft", "liveboard", "gateway"} - set(others)
        return load_settings(tmp_path / "config.toml", {}, [f"plugins.{name}.enabled=false" for name in disabled])

    yield make
    sys.modules.pop("tide_module", None)


@pytest.mark.parametrize(("line", "fault"), FAULTS.items(), ids=[fault or "none" for fault in FAULTS.values()])
def test_check_finds_what_would_fail_in_a_host(settings_with, line, fault):
    settings = settings_with(line, *["liveboard"] * ("liveboard" in fault))
    problems = [step.problem for step in check_plugin(settings, "tide") if step.problem]
    assert [fault in problem for problem in problems] == [True] * bool(fault), problems


def test_trial_start_fails_while_a_required_check_does(settings_with, monkeypatch):
    monkeypatch.setattr(trial, "_CHECKS_TIMEOUT_S", 0)
    settings = settings_with("checks = [HealthCheck('table', fails, required=True)]")
    assert trial.failed_plugins(settings, safe_mode=False) == {"tide": "table: ValueError: no tide table"}


def test_migration_with_another_ending_is_reported_as_ignored(settings_with):
    settings = settings_with("info = PluginInfo('T', migrations=HERE / 'more', services=frozenset({'postgres'}))")
    (note,) = [step.found for step in check_plugin(settings, "tide") if step.is_note]
    assert "0002_upper.SQL is ignored" in note
    assert f"plugins.tide: {note}" in trio.run(review, settings, take_inventory(settings)).notes


def test_extension_that_only_one_worker_would_have_is_found(settings_with):
    path = settings_with("info = PluginInfo('T', extends=('gateway',))").path
    steps = check_plugin(load_settings(path, {}, ["server.workers=2"]), "tide")
    assert "it runs in one worker, but extends 'gateway'" in steps[-1].problem
