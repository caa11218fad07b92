"""`quartet check-config`: lists the mistakes in the configuration, or prints its effective values."""

from argparse import Namespace
from typing import Any

import trio

from host.base.errors import ConfigError, HostError
from host.commands import Exit
from host.commands.options import settings_from
from host.commands.terminal import Terminal
from host.config.errors import value_at
from host.config.loading import effective
from host.config.settings import RESERVED_KEYS, ServerSettings, Settings
from host.config.toml_text import dotted, toml_lines
from host.http.server.engine import resolve
from host.loader.inventory import Inventory, take_inventory
from host.review.step import review


def run(arguments: Namespace, terminal: Terminal) -> int:
    try:
        settings, problems = settings_from(arguments)
    except ConfigError as error:
        return _report(arguments, terminal, error.problems, [])
    if not problems:
        problems = _listener_problems(settings.server)
    inventory = take_inventory(settings, safe_mode=arguments.safe_mode)
    # Without a model too, the host's keys of a plugin were looked at: what is wrong there is told once.
    problems = list(dict.fromkeys([*problems, *inventory.problems]))
    broken = [str(error) for error in inventory.errors.values()]
    if problems or inventory.missing:
        return _report(arguments, terminal, problems, broken)
    found = trio.run(review, settings, inventory)
    if found.refusals:
        return _report(arguments, terminal, found.refusals, broken)
    notes = [f"{error} (the host runs without it: it is not required)" for error in broken]
    notes += [*found.notes, *found.crashes]
    if arguments.show_effective:
        for note in notes:
            terminal.note(f"note: {note}")
        _show(arguments, terminal, settings, inventory)
    elif arguments.json:
        terminal.json({"ok": True, "path": settings.path, "problems": [], "broken_plugins": broken, "notes": notes})
    else:
        for note in notes:
            terminal.line(f"{terminal.style('note', 'yellow')}: {note}")
        names = ", ".join(plugin.name for plugin in inventory.ordered) or "none"
        terminal.line(f"{terminal.style('ok', 'green')}: {settings.path} (plugins enabled: {names})")
    return Exit.OK


def _listener_problems(server: ServerSettings) -> list[str]:
    """Why the host could not listen, whatever else runs on this machine: its name or its certificate."""
    try:
        if not server.host.startswith("unix:"):
            resolve(server.host, server.port)
        if (tls := server.tls) is not None:
            tls.check()
    except HostError as error:
        return [str(error)]
    return []


def _report(arguments: Namespace, terminal: Terminal, problems: list[str], broken: list[str]) -> int:
    if arguments.json:
        terminal.json({"ok": False, "problems": problems, "broken_plugins": broken})
    else:
        terminal.problems([*problems, *broken])
    return Exit.CONFIG if problems else Exit.PLUGIN


def _host_keys(settings: Settings, name: str) -> dict[str, Any]:
    """The host's keys in the section of a plugin that is not loaded. Only the plugin knows which others are secret."""
    return {key: value for key, value in settings.plugins[name].items() if key in RESERVED_KEYS}


def _show(arguments: Namespace, terminal: Terminal, settings: Settings, inventory: Inventory) -> None:
    document = effective(settings, inventory.usable_models)
    for name in sorted(settings.plugins.keys() - document["plugins"].keys()):
        document["plugins"][name] = _host_keys(settings, name)
        if unshown := settings.plugins[name].keys() - document["plugins"][name].keys():
            listed = ", ".join(sorted(unshown))
            terminal.note(f"note: plugins.{name}: the plugin is not loaded, so these keys are not shown: {listed}")
    if arguments.json:
        terminal.json(document)
        return
    for keys, value in toml_lines(document):
        source = settings.raw.source(keys) if value_at(settings.raw.data, keys) is not None else "default"
        line = f"{dotted(keys)} = {value}" if value else f"# {dotted(keys)} is not set"
        terminal.line(f"{line}  {terminal.style(f'# {source}', 'dim')}" if value else terminal.style(line, "dim"))
