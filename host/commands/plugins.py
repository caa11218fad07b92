"""`quartet plugins`: lists, checks and installs plugins."""

import importlib
import shutil
import subprocess
import sys
import warnings
from argparse import Namespace
from collections.abc import Iterable
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from host.base.errors import HostError, PluginError
from host.commands import Exit
from host.commands.dry_run import Offer, offer_of
from host.commands.of_plugin import parser_of
from host.commands.options import settings_from
from host.commands.rehearsal import article_problems, migration_problems, not_callable, route_problems
from host.commands.terminal import Style, Terminal
from host.config.settings import Settings
from host.loader.discovery import Candidate, LoadedPlugin, find_candidates, suggestion
from host.loader.inventory import Inventory, take_inventory
from host.runtime.external_servers import users_of
from host.runtime.served_folders import refuse_private_folders
from host.services.migrations import ignored_files

_STYLES: dict[str, Style] = {"enabled": "green", "disabled": "dim", "broken": "red"}


@dataclass(slots=True)
class Step:
    """One thing that was checked: `problem` is empty when it is well. With `is_note`, `found` is a warning."""

    name: str
    found: str = ""
    problem: str = ""
    is_note: bool = False


def run(arguments: Namespace, terminal: Terminal) -> int:
    action = {"list": _list, "check": _check, "install": _install}[arguments.action]
    return action(arguments, terminal)


def _install(arguments: Namespace, terminal: Terminal) -> int:
    if find_spec("pip"):
        installer = [sys.executable, "-m", "pip", "install"]
    elif uv := shutil.which("uv"):
        installer = [uv, "pip", "install", "--python", sys.executable]
    else:
        terminal.problems([f"there is neither pip nor uv to install with: run {sys.executable} -m ensurepip"])
        return Exit.FAILURE
    source, path = arguments.source, Path(arguments.source)
    if path.exists():
        source = str(path.resolve())
    before = _origins()
    after = _run_installer([*installer, *(["--editable"] if path.is_dir() else []), source], arguments.source)
    is_archive = path.is_file() or "://" in source
    if is_archive and after == before:
        # An installer skips a wheel whose version is installed, even if it was built again with other code.
        after = _run_installer([*installer, "--force-reinstall", "--no-deps", source], arguments.source)
    new = sorted(after.keys() - before.keys())
    _, left_out = find_candidates()
    for error in left_out:
        terminal.note(f"note: {error}")
    if not new:
        terminal.line(f"{arguments.source} is installed, and brings no new plugin: see quartet plugins list")
        if is_archive or path.is_dir() or after != before:
            terminal.line("A running host keeps the old code until you restart it.")
        else:
            terminal.line("No plugin has changed. To upgrade a plugin, name its version, as in NAME==1.2.")
    for name in new:
        terminal.line(f"Plugin {name} is installed. Enable it in config.toml, and start the host again:\n")
        terminal.line(f"  [plugins.{name}]\n  enabled = true")
    return Exit.OK


def _run_installer(words: list[str], source: str) -> dict[str, str]:
    """Run pip or uv, and return the `_origins` afterwards. Raises `HostError` if it fails."""
    if subprocess.run(words, check=False).returncode:
        raise HostError(f"{source} was not installed")
    importlib.invalidate_caches()
    return _origins()


def _origins() -> dict[str, str]:
    """The distribution and version of each installed plugin, by the plugin's name."""
    candidates, _ = find_candidates()
    return {name: candidate.origin for name, candidate in candidates.items()}


def _list(arguments: Namespace, terminal: Terminal) -> int:
    settings, _ = settings_from(arguments)
    inventory = take_inventory(settings, safe_mode=arguments.safe_mode)
    records = _records(inventory)
    if arguments.json:
        terminal.json({"plugins": records})
        return Exit.OK
    rows = [
        (record["name"], record["state"], record["version"], record["origin"], record["reason"] or record["summary"])
        for record in records
    ]
    terminal.table(
        ("NAME", "STATE", "VERSION", "ORIGIN", ""), rows, [_STYLES.get(record["state"]) for record in records]
    )
    return Exit.OK


def _records(inventory: Inventory) -> list[dict[str, Any]]:
    """A record for each plugin: those that run in start order, then the broken ones, then the disabled ones."""
    sound = [plugin for plugin in inventory.ordered if plugin.name in inventory.configured]
    enabled: list[dict[str, Any]] = [
        _record(plugin.candidate, "enabled")
        | {
            "version": plugin.version,
            "summary": plugin.info.summary,
            "requires": list(plugin.info.requires),
            "services": sorted(plugin.info.services),
            "hooks": plugin.hooks,
        }
        for plugin in sound
    ]
    misconfigured = [plugin.candidate for plugin in inventory.ordered if plugin not in sound]
    broken = [
        _record(candidate, "broken", "wrong configuration: see quartet check-config") for candidate in misconfigured
    ]
    for name, error in sorted(inventory.errors.items()):
        known = inventory.candidates.get(name) or Candidate(name, "")
        broken.append(_record(known, "broken", f"{error.phase}: {error.reason}") | {"origin": error.origin})
    disabled = [
        _record(candidate, "disabled", f"set enabled = true under [plugins.{name}]")
        for name, candidate in sorted(inventory.disabled.items())
    ]
    return enabled + broken + disabled


def _record(candidate: Candidate, state: str, reason: str = "") -> dict[str, Any]:
    """The record for a plugin that was not imported."""
    return {
        "name": candidate.name,
        "state": state,
        "version": candidate.version,
        "origin": candidate.origin,
        "module": candidate.module,
        "summary": "",
        "reason": reason,
        "requires": [],
        "services": [],
        "hooks": [],
    }


def _check(arguments: Namespace, terminal: Terminal) -> int:
    settings, _ = settings_from(arguments)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        steps = check_plugin(settings, arguments.name)
    failed = [step for step in steps if step.problem]
    if arguments.json:
        records = [{"check": s.name, "ok": not s.problem, "found": s.found, "problem": s.problem} for s in steps]
        terminal.json({"plugin": arguments.name, "ok": not failed, "checks": records})
    else:
        for step in steps:
            mark = terminal.style("✗", "red") if step.problem else terminal.style("✓", "green")
            if step.is_note:
                mark = terminal.style("!", "yellow")
            terminal.line(f"{mark} {step.name:<14} {step.problem or step.found}".rstrip())
    return Exit.PLUGIN if failed else Exit.OK


def check_plugin(settings: Settings, name: str) -> list[Step]:
    """Import a plugin, call its hooks once and report each step, up to the first that stops it."""
    inventory = take_inventory(settings, only=[name])
    if name not in inventory.candidates:
        return [Step("found", problem=f"there is no plugin {name!r}{suggestion(name, inventory.candidates)}")]
    candidate = inventory.candidates[name]
    steps = [Step("found", f"{candidate.module} ({candidate.origin})")]
    error = inventory.errors.get(name)
    if error is not None and error.phase != "ordering":
        return [
            *steps,
            Step("loads", problem=f"in {error.phase}: {error.reason}{f' — {error.hint}' if error.hint else ''}"),
        ]
    with warnings.catch_warnings(action="ignore"):
        enabled = take_inventory(settings)
        # Some mistakes show only beside the plugins that this one extends.
        together = take_inventory(settings, only=[name, *(other.name for other in enabled.loaded)])
    section = f"plugins.{name}"
    found = dict.fromkeys([*inventory.problems, *together.problems])
    problems = [line for line in found if line.startswith((section + ".", section + " ", section + ":"))]
    if problems:
        return [*steps, Step("loads"), *(Step("configuration", problem=line) for line in problems)]
    plugin = next(plugin for plugin in inventory.loaded if plugin.name == name)
    steps += [
        Step("loads", f"version {plugin.version}, plugin API {plugin.info.requires_api}"),
        Step("configuration", "fits its model" if plugin.info.config else "takes none"),
        Step("requires", ", ".join(plugin.info.requires) or "nothing", _order_problem(plugin, enabled)),
    ]
    steps += [Step("migrations", problem=line) for line in migration_problems(plugin)]
    if plugin.info.migrations is not None:
        steps += [Step("migrations", line, is_note=True) for line in ignored_files(plugin.info.migrations)]
    try:
        offer = offer_of(plugin, inventory.configured[name][1])
        parser_of(plugin, {command.name: command for command in offer.commands})
    except PluginError as raised:
        return [*steps, Step("hooks", problem=f"{raised.phase}: {raised.reason}")]
    if any(task.singleton for task in offer.tasks) and "postgres" not in plugin.services(inventory.configured[name][1]):
        steps.append(Step("services", problem='a singleton task needs "postgres" in PluginInfo.services'))
    if plugin.info.breaking_migrations and plugin in users_of("postgres", inventory):
        steps += _pending_stop(settings, plugin)
    try:
        refuse_private_folders(offer.routes, settings)
    except HostError as refused:
        steps.append(Step("folders", problem=str(refused)))
    steps += [Step("articles", problem=problem) for problem in article_problems(plugin, enabled, settings)]
    return [*steps, *_offered(offer, route_problems(name, offer, enabled))]


def _order_problem(plugin: LoadedPlugin, enabled: Inventory) -> str:
    """Why the plugin gets no place in the start. A disabled plugin only needs its requirements installed."""
    if needs := [other for other in plugin.info.requires if other not in enabled.candidates]:
        return f"not there: {', '.join(needs)}"
    error = enabled.errors.get(plugin.name)
    return "" if error is None else f"{error.reason}{f' — {error.hint}' if error.hint else ''}"


def _pending_stop(settings: Settings, plugin: LoadedPlugin) -> list[Step]:
    """Whether a Postgres that several hosts may share lacks a breaking migration."""
    if settings.postgres.url.is_embedded:
        return []
    from host.commands.doctor.servers import migration_findings

    for finding in migration_findings(settings, [plugin]):
        if finding.subject == "Postgres":
            return [Step("upgrade", f"not checked, for Postgres cannot be asked: {finding.found}")]
        text = f"{finding.found} — {finding.mend}"
        return [Step("upgrade", text, problem=text if finding.state == "failure" else "")]
    return [Step("upgrade", "old hosts may keep running")]


def _offered(offer: Offer, of_routes: Iterable[str]) -> list[Step]:
    def names(items: list[Any], of: str) -> str:
        return ", ".join(str(getattr(item, of)) for item in items) or "none"

    return [
        Step("metrics", names(offer.metrics, "name")),
        Step("routes", names(offer.routes, "path"), "; ".join(of_routes)),
        Step("tasks", names(offer.tasks, "name"), "; ".join(not_callable(offer.tasks, "run"))),
        Step("health checks", names(offer.checks, "name"), "; ".join(not_callable(offer.checks, "check"))),
        Step("commands", names(offer.commands, "name"), "; ".join(not_callable(offer.commands, "run"))),
        Step("card", offer.card.title if offer.card else "none"),
        Step("service", "none" if offer.service is None else type(offer.service).__name__),
        *(Step("extension", hook) for hook in offer.extensions),
    ]
