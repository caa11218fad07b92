"""Which plugins run: those that the configuration enables and, of several workers, those that this one is to run.

At the start, after each reload and when a worker's part changes, the supervisor is brought in line with that.
"""

from collections.abc import Container
from typing import Final

import structlog
import trio

from host.config.settings import Settings
from host.http.dispatcher import Dispatcher
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import Inventory
from host.runtime.planned_restarts import PlannedRestarts
from host.runtime.plugin_run import RunSettings
from host.runtime.status import Site
from host.runtime.supervisor import UP, Supervised, SupervisedConfig, Supervisor
from host.workers.membership import Membership

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

PROBATION_S: Final = 1.0
"""How long a worker watches restarted plugins before the next worker gets the new configuration."""


class RunningPlugins:
    """Starts, replaces and removes plugins. `membership` says which are this worker's, where there are several."""

    def __init__(
        self, site: Site, supervisor: Supervisor, dispatcher: Dispatcher, membership: Membership | None = None
    ) -> None:
        self._site = site
        self._supervisor = supervisor
        self._dispatcher = dispatcher
        self._membership = membership
        self._inventory: Inventory | None = None
        self._settings = Settings()
        self._versions: dict[str, str] = {}
        self._restarts = PlannedRestarts(site, dispatcher)

    def admit(self, inventory: Inventory, settings: Settings) -> None:
        """Hand the first plugins over to the supervisor, in order, and note those that cannot run."""
        self._take(inventory, settings)
        self._note_absent(inventory)
        for plugin in self._placed(inventory):
            self._supervisor.add(plugin, self._configured(plugin))

    def check_code(self, inventory: Inventory) -> None:
        """Raises `PluginError` for a file that has become unusable. Logs the upgrades that a reload cannot apply."""
        assert self._inventory is not None
        for name, new in inventory.candidates.items():
            error = inventory.errors.get(name)
            if error and error.phase != "ordering" and new.file and name not in self._inventory.errors:
                raise error
            if name in self._versions and self._versions[name] != new.version:
                log.warning("plugin keeps its old code until the host restarts", plugin=name, installed=new.version)

    def with_new_code(self, inventory: Inventory) -> set[str]:
        """The plugins that were imported for this inventory."""
        assert self._inventory is not None
        known = [plugin.module for plugin in self._inventory.ordered]
        return {plugin.name for plugin in inventory.ordered if plugin.module not in known}

    async def reload(
        self, inventory: Inventory, settings: Settings, changed: set[str], *, is_final: bool = False
    ) -> list[str]:
        """Apply a new configuration, while the requests of the plugins that restart wait.

        One of several workers returns to the old configuration if the new one makes plugins fail, unless it
        `is_final`. The result then says what failed, and is empty otherwise.
        """
        assert self._inventory is not None
        old_inventory, old_settings = self._inventory, self._settings
        with self._restarts.changing(self._supervisor.with_dependents(changed)):
            if self._membership is None or is_final:
                await self.apply(inventory, settings, changed)
                return []
            failures = await self._try(inventory, settings, changed)
            if failures:
                await self.apply(old_inventory, old_settings, changed)
                await self._supervisor.wait_settled()
            return failures

    async def _try(self, inventory: Inventory, settings: Settings, changed: set[str]) -> list[str]:
        """Apply a configuration, and say why the plugins that it started are worse off than before."""
        units = self._supervisor.units
        before = {name: (unit, unit.failures) for name, unit in units.items()}
        healthy = {name for name, unit in units.items() if _is_healthy(unit)}
        await self.apply(inventory, settings, changed)
        touched = [units[name] for name in sorted(self._supervisor.with_dependents(changed)) if name in units]
        # A plugin that was added or replaced counts its crashes from zero.
        crashes = {unit.name: 0 for unit in touched}
        crashes |= {name: count for name, (unit, count) in before.items() if name in crashes and unit is units[name]}

        def failures() -> list[str]:
            return [
                f"plugin {unit.name!r}: {unit.reason or unit.last_failure}"
                for unit in touched
                if (unit.failures > crashes[unit.name] and (unit.name in healthy or unit.name not in before))
                or (unit.name in healthy and not _is_healthy(unit))
            ]

        await self._supervisor.wait_settled(crashes)
        with trio.move_on_after(PROBATION_S if touched else 0):
            await self._supervisor.wait_for(lambda: bool(failures()))
        return failures()

    async def apply(self, inventory: Inventory, settings: Settings, changed: set[str]) -> None:
        """Run the plugins a new configuration enables. Those that stay are affected only if in `changed`."""
        self._take(inventory, settings)
        wanted = {plugin.name: plugin for plugin in self._placed(inventory)}
        supervisor, units = self._supervisor, self._supervisor.units
        # In one step, so that the settings of a hook's owner always agree with the list of its extensions.
        supervisor.expect(wanted.values())
        staying = [plugin for name, plugin in wanted.items() if name in changed and name in units]
        restarting = [plugin for plugin in staying if not supervisor.offer(plugin, self._configured(plugin))]
        # An owner that restarts needs its old extensions until then. But a new plugin may need the paths of an old one.
        await self._remove(
            [name for name, unit in units.items() if unit.routes or not unit.plugin.info.extends], wanted
        )
        for name, plugin in wanted.items():
            if name not in units:
                supervisor.add(plugin, self._configured(plugin))
        for plugin in restarting:
            await self._dispatcher.await_answers(supervisor.with_dependents({plugin.name}))
            await supervisor.restart(plugin, self._configured(plugin))
        await self._remove(list(units), wanted)
        # Only now: until it has stopped, a plugin is one that runs.
        self._note_absent(inventory)
        if self._membership is not None:
            self._membership.refresh()

    async def _remove(self, names: list[str], wanted: Container[str]) -> None:
        for name in (name for name in names if name not in wanted):
            await self._supervisor.remove(name)
            self._dispatcher.remove(name)
            if self._membership is not None:
                self._membership.refresh()

    def with_own_files(self, inventory: Inventory) -> set[str]:
        """The plugins whose configuration names files that they read themselves."""
        names = set()
        for plugin in inventory.ordered:
            _, config = inventory.configured[plugin.name]
            if plugin.reads_files(config):
                names.add(plugin.name)
        return names

    async def place_again(self) -> None:
        """Start or stop what this worker has, or no longer has, to run."""
        if self._inventory is None or self._membership is None:
            return
        if {plugin.name for plugin in self._placed(self._inventory)} != self._supervisor.units.keys():
            await self.apply(self._inventory, self._settings, set())

    def _take(self, inventory: Inventory, settings: Settings) -> None:
        self._inventory, self._settings = inventory, settings
        installed = [plugin.candidate for plugin in inventory.loaded if plugin.candidate.distribution]
        self._versions = {each.name: each.version for each in installed} | self._versions
        self._site.required = inventory.required
        self._site.enabled = {plugin.name: plugin for plugin in inventory.ordered}

    def _placed(self, inventory: Inventory) -> list[LoadedPlugin]:
        return inventory.ordered if self._membership is None else self._membership.placed_here(inventory.ordered)

    def _note_absent(self, inventory: Inventory) -> None:
        self._site.not_loaded = dict(inventory.errors)
        self._site.disabled = dict(inventory.disabled)
        for error in inventory.errors.values():
            log.error("plugin not loaded", plugin=error.plugin, reason=str(error))
        for plugin in inventory.ordered:
            for owner in inventory.disabled.keys() & plugin.info.extends:
                log.warning("plugin extends a plugin that is not enabled", plugin=plugin.name, extends=owner)

    def _configured(self, plugin: LoadedPlugin) -> SupervisedConfig:
        assert self._inventory is not None
        host_part, config = self._inventory.configured[plugin.name]
        connections_max = host_part.postgres_connections_max or self._settings.postgres.connections_max
        return SupervisedConfig(
            config=config,
            run=RunSettings(
                services=plugin.services(config),
                threads_max=host_part.threads_max,
                postgres_connections_max=connections_max,
            ),
            on_failure=host_part.on_failure,
            restart_intensity=host_part.restart_intensity,
            restart_window_s=host_part.restart_window,
        )


def _is_healthy(unit: Supervised) -> bool:
    return unit.state in UP and not unit.fails_a_check
