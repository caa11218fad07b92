"""Finds, loads, configures and orders all plugins before any of them runs."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from pydantic import BaseModel

from host.base.errors import ConfigError, PluginError
from host.base.person import SIGN_IN_PLUGIN
from host.config.loading import Models, plugin_config, unknown_plugins
from host.config.settings import PluginSettings, Settings
from host.loader.discovery import Candidate, LoadedPlugin, find_candidates, load, runs_in_one, start_order

_SIGN_IN_MODULE = __package__.removesuffix("loader") + "sign_in.openid"


@dataclass(slots=True)
class Inventory:
    """The result of inspecting every plugin once.

    `disabled` were never imported. Of those that were `loaded`, `ordered` can run, in start order. `errors` has the
    first error of each that was meant to run and cannot; `problems` are the lines about their configuration. `required`
    are the names of those without which the host is not ready.
    """

    candidates: dict[str, Candidate]
    disabled: dict[str, Candidate] = field(default_factory=dict)
    loaded: list[LoadedPlugin] = field(default_factory=list)
    ordered: list[LoadedPlugin] = field(default_factory=list)
    configured: dict[str, tuple[PluginSettings, BaseModel | None]] = field(default_factory=dict)
    models: dict[str, type[BaseModel] | None] = field(default_factory=dict)
    errors: dict[str, PluginError] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)
    required: set[str] = field(default_factory=set)

    @property
    def missing(self) -> set[str]:
        """The names of the required plugins that cannot run."""
        return self.required - {plugin.name for plugin in self.ordered}

    @property
    def usable_models(self) -> Models:
        """The models of the plugins whose configuration could be read."""
        return {name: self.models[name] for name in self.configured if name in self.models}


def take_inventory(settings: Settings, *, safe_mode: bool = False, only: Iterable[str] | None = None) -> Inventory:
    """Find all plugins, import the enabled ones (or `only` these, enabled or not), and check their configuration.

    Never raises for a plugin: one that is broken is in `errors`, and the others are looked at all the same.
    """
    candidates, errors = find_candidates(safe_mode=safe_mode, files=settings.plugin_files)
    everything = find_candidates(files=settings.plugin_files)[0] if safe_mode else candidates
    inventory = Inventory(candidates, errors={error.plugin: error for error in errors})
    # In safe mode the sections of plugins that are left out are no mistakes.
    inventory.problems += unknown_plugins(settings, everything)
    chosen = None if only is None else set(only)
    for name, candidate in candidates.items():
        built_in = candidate.distribution is None
        wanted = settings.is_enabled(name, built_in=built_in) if chosen is None else name in chosen
        if not wanted:
            inventory.disabled[name] = candidate
            continue
        if settings.is_required(name, built_in=candidate.is_built_in):
            inventory.required.add(name)
        try:
            plugin = load(candidate, candidates)
        except PluginError as error:
            inventory.errors[name] = error
            continue
        inventory.models[name] = plugin.info.config
        defaults = plugin.info.workers_config if settings.server.worker_count > 1 else None
        try:
            inventory.configured[name] = plugin_config(settings, name, plugin.info.config, defaults)
            if inventory.configured[name][0].file and not candidate.file:
                raise ConfigError([f"plugins.{name}.file: the name is taken ({candidate.origin}) — rename the section"])
            plugin.services(inventory.configured[name][1])
        except ConfigError as error:
            inventory.problems += error.problems
        except PluginError as error:
            inventory.errors[name] = error
            continue
        inventory.loaded.append(plugin)
    if settings.sign_in.issuer and (chosen is None or SIGN_IN_PLUGIN in chosen):
        _add_sign_in(inventory, settings)
    inventory.ordered, unordered = start_order(inventory.loaded)
    inventory.errors |= {error.plugin: error for error in unordered}
    if settings.server.worker_count > 1:
        inventory.problems += _out_of_reach(inventory.ordered)
    return inventory


def _add_sign_in(inventory: Inventory, settings: Settings) -> None:
    """Add the host's own part that speaks with the issuer. `[sign_in]` is its configuration."""
    if SIGN_IN_PLUGIN in inventory.candidates:
        inventory.problems.append(f"plugins.{SIGN_IN_PLUGIN}: the host needs this name — rename the plugin")
        return
    if settings.sign_in.client_id:
        inventory.required.add(SIGN_IN_PLUGIN)
    candidate = Candidate(SIGN_IN_PLUGIN, _SIGN_IN_MODULE)
    inventory.candidates[SIGN_IN_PLUGIN] = candidate
    try:
        plugin = load(candidate)
    except PluginError as error:
        inventory.errors[SIGN_IN_PLUGIN] = error
        return
    if any(_keeps_people(other, inventory) for other in inventory.loaded):
        # The record of the issuer lies beside the people's data, also on a host that only checks tokens.
        plugin = replace(plugin, info=replace(plugin.info, services_of=lambda _: frozenset({"postgres"})))
    inventory.configured[SIGN_IN_PLUGIN] = (PluginSettings(), settings.sign_in)
    inventory.loaded.append(plugin)


def _keeps_people(plugin: LoadedPlugin, inventory: Inventory) -> bool:
    """Whether the plugin stores data of people in Postgres."""
    if "quartet_belongings" not in plugin.hooks or plugin.name not in inventory.configured:
        return False
    _, config = inventory.configured[plugin.name]
    return "postgres" in plugin.services(config)


def _out_of_reach(plugins: Sequence[LoadedPlugin]) -> list[str]:
    """A line for each extension that only one of its owner's workers would have."""
    single = runs_in_one(plugins)
    everywhere = {"host", *(plugin.name for plugin in plugins)} - single
    return [
        f"plugins.{plugin.name}: it runs in one worker, but extends {owner!r}, which runs in all — "
        'give it and the plugins that it requires PluginInfo(workers="every"), or set server.workers = 1'
        for plugin in plugins
        for owner in _owners_of(plugin)
        if plugin.name in single and owner in everywhere
    ]


def _owners_of(plugin: LoadedPlugin) -> tuple[str, ...]:
    extends_host = "quartet_person" in plugin.hooks or "quartet_belongings" in plugin.hooks
    return ("host",) if extends_host else plugin.info.extends


def take_valid_inventory(
    settings: Settings, problems: Sequence[str] = (), *, safe_mode: bool = False, only: Iterable[str] | None = None
) -> Inventory:
    """Take the inventory. Raises `ConfigError` with the earlier `problems` and its own, if there are any."""
    inventory = take_inventory(settings, safe_mode=safe_mode, only=only)
    if problems or inventory.problems:
        raise ConfigError([*problems, *inventory.problems])
    return inventory
