"""One supervising task for each plugin: starts it, restarts it when it fails, stops it in order.

    discovered → configured → starting → ready ⇄ degraded
                      ↑           ↓          ↓
                   backoff  ←  (failure) ────┘        failed: given up        stopping → stopped: asked to

A nursery alone is not a supervisor (trio#136): the first failure would cancel all. Here a failure is caught around
one plugin's run, its dependents are stopped in order, and after the back-off all of them start again; the others do
not notice.
"""

import random
from collections.abc import Callable, Container, Iterable
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Any, Literal

import structlog
import trio

from host.base.crashes import crash_in, first_line, leaves
from host.base.errors import HostError, ServiceError, ServiceUnavailable
from host.base.extensions import Extensions
from host.base.redaction import server_in
from host.base.restart_policy import SERVICE_BACKOFF_MAX_S, RestartSchedule, backoff_s
from host.cards import Card
from host.context import Lent
from host.descriptors import Mount, Page
from host.loader.discovery import LoadedPlugin
from host.runtime.plugin_run import HostServices, PluginRun, RunSettings
from host.runtime.removals import Removals

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.supervisor")


class PluginState(StrEnum):
    """Where a plugin is in its life."""

    DISCOVERED = "discovered"
    CONFIGURED = "configured"
    STARTING = "starting"
    READY = "ready"
    DEGRADED = "degraded"
    BACKOFF = "backoff"
    FAILED = "failed"
    STOPPING = "stopping"
    STOPPED = "stopped"


UP = frozenset({PluginState.READY, PluginState.DEGRADED})
RECOVERED_S = 10.0
"""How long a plugin runs before a service that was away counts as back."""
SETTLED = UP | {PluginState.BACKOFF, PluginState.FAILED, PluginState.STOPPED, PluginState.DISCOVERED}


@dataclass(frozen=True, slots=True)
class SupervisedConfig:
    """A plugin's configuration with the host's settings of its run and of its failures."""

    config: Any = None
    run: RunSettings = field(default_factory=RunSettings)
    on_failure: Literal["restart", "stop", "exit"] = "restart"
    restart_intensity: int = 5
    restart_window_s: float = 60.0


@dataclass(slots=True)
class Supervised:
    """A plugin as the supervisor sees it. Read it freely; only the supervisor writes.

    `routes` and `card` are those of the newest start that succeeded: a plugin that is down keeps its place in the
    navigation and on the overview. `waits_for` is what keeps it down without its fault: a service, or plugins that it
    requires. `unavailable` counts the runs in a row that ended for a service.
    """

    plugin: LoadedPlugin
    configured: SupervisedConfig
    schedule: RestartSchedule
    state: PluginState = PluginState.CONFIGURED
    reason: str = ""
    since_s: float = 0.0
    restarts: int = 0
    failures: int = 0
    last_failure: str = ""
    waits_for: str = ""
    unavailable: int = 0
    start_duration_s: float | None = None
    run: PluginRun | None = None
    routes: list[Mount | Page] = field(default_factory=list)
    card: Card | None = None
    wanted: bool = True

    @property
    def name(self) -> str:
        return self.plugin.name

    @property
    def navigation(self) -> list[dict[str, Any]]:
        """Its entries in the site's navigation."""
        pages = (route for route in self.routes if isinstance(route, Page) and route.nav)
        return [{"path": page.path, "title": page.title, "plugin": self.name, "admin": page.admin} for page in pages]

    @property
    def appearance(self) -> dict[str, Any]:
        """How pages show the plugin. It has its card only from its first start on, so the card may be awaited."""
        if self.card is not None:
            return {"title": self.card.title, "colour": self.card.colour or "", "awaits_card": False}
        is_awaited = self.state not in UP and "quartet_card" in self.plugin.hooks
        return {"title": self.name, "colour": "", "awaits_card": is_awaited}

    @property
    def awaited(self) -> str:
        """`waits_for` as visitors may read it: without the service's error."""
        return server_in(self.waits_for) or self.waits_for.partition(":")[0]

    @property
    def fails_a_check(self) -> bool:
        """Whether a health check that the plugin requires fails."""
        return self.run is not None and any(result.required and result.error for result in self.run.checks.values())


class Supervisor:
    """Runs plugins, each under its own task in `nursery`. All methods belong to the Trio thread.

    `on_run_end` is called when a run of a plugin has ended, and again when the next run is up. Until then, the old
    routes and card still refer to it.
    """

    def __init__(
        self, services: HostServices, nursery: trio.Nursery, on_run_end: Callable[[], None] = lambda: None
    ) -> None:
        self.units: dict[str, Supervised] = {}
        self.fatal: str = ""
        self.have_settled: set[str] = set()
        """The plugins that have been up, backing off, given up or stopped at least once."""
        self.removals = Removals(services.data_dir)
        self._names_by_hook: dict[str, tuple[str, ...]] = {}
        self._expected: dict[str, LoadedPlugin] = {}
        self._services = services
        self._nursery = nursery
        self._on_run_end = on_run_end
        self._changed = trio.Event()
        self._on_change: list[Callable[[Supervised], None]] = []

    def subscribe(self, on_change: Callable[[Supervised], None]) -> None:
        """Call `on_change` after every change of a plugin's state or health."""
        self._on_change.append(on_change)

    def add(self, plugin: LoadedPlugin, configured: SupervisedConfig) -> None:
        """Take a plugin in and start it as soon as those it requires are up."""
        schedule = RestartSchedule(configured.restart_intensity, configured.restart_window_s)
        unit = Supervised(plugin, configured, schedule, since_s=trio.current_time())
        self.units[plugin.name] = unit
        self.expect((self._expected | {plugin.name: plugin}).values())
        self._nursery.start_soon(self._supervise, unit, name=f"supervise {plugin.name}")

    async def wait_settled(self, only: Container[str] | None = None) -> None:
        """Return when every plugin, or each in `only`, has been up, backing off, given up or stopped."""
        for unit in tuple(self.units.values()):
            if only is None or unit.name in only:
                # One by one: of several that fail again and again, there may always be one that starts.
                await self.wait_for(lambda unit=unit: unit.state in SETTLED)  # type: ignore[misc]

    async def wait_for(self, holds: Callable[[], bool]) -> None:
        """Return when `holds()` is true, asking again after every change."""
        while not holds():
            await self._changed.wait()

    def next_change(self) -> trio.Event:
        """An event that is set at the next change of any plugin."""
        return self._changed

    def drain(self) -> None:
        """Tell every running plugin that the end is near, without stopping anything."""
        for unit in self.units.values():
            if unit.run is not None:
                unit.run.drain()

    def service_of(self, name: str, hook: str = "") -> AbstractContextManager[Any]:
        """Borrow a plugin's shared service, or what it returned from `hook`, for the duration of a block.

        Raises:
            ServiceUnavailable: the plugin is not up.
        """
        unit = self.units.get(name)
        if unit is None:
            raise ServiceUnavailable(f"plugin {name!r} is not enabled, or could not be loaded")
        if unit.state not in UP or unit.run is None:
            raise ServiceUnavailable(f"plugin {name!r} is down ({unit.state})")
        return unit.run.shared.use(hook)

    def extensions_of(self, hook: str) -> Extensions[Any]:
        """The implementations of a hook."""
        return Extensions(hook, self._names_by_hook, self.service_of, self)

    def with_dependents(self, names: set[str]) -> set[str]:
        """These plugins, and all that require one of them, directly or through others."""
        found = names | {name for name, unit in self.units.items() if names.intersection(unit.plugin.info.requires)}
        return found if found == names else self.with_dependents(found)

    async def stop(self, names: Iterable[str] | None = None) -> None:
        """Stop these plugins (all by default) for good: dependents first, each in order."""
        for unit in self._stop_order(self.with_dependents(set(self.units if names is None else names))):
            unit.wanted = False
            await self._stop_run(unit)
            if unit.state not in (PluginState.FAILED, PluginState.STOPPED):
                self._enter(unit, PluginState.STOPPED, "")

    async def remove(self, name: str) -> None:
        """Stop a plugin and its dependents for good, and forget it."""
        await self.stop([name])
        del self.units[name]
        self.expect(plugin for plugin in self._expected.values() if plugin.name != name)

    def expect(self, plugins: Iterable[LoadedPlugin]) -> None:
        """Show these plugins to the owners of hooks, even before they are added, and no others."""
        self._expected = {plugin.name: plugin for plugin in plugins}
        self._names_by_hook.clear()
        for name, plugin in sorted(self._expected.items()):
            for hook in plugin.extension_hooks:
                self._names_by_hook[hook] = (*self._names_by_hook.get(hook, ()), name)

    def is_coming(self, name: str, hook: str) -> bool:
        """Whether the plugin cannot serve the hook now, but is about to start or restart."""
        unit = self.units.get(name)
        if unit is not None and unit.state in SETTLED and (unit.run is None or hook in unit.run.shared.offers):
            return False
        return name in self._names_by_hook.get(hook, ())

    def is_self_contained(self, name: str) -> bool:
        """Whether the plugin runs without tasks and services, so its objects still work after its stop."""
        run = self.units[name].run if name in self.units else None
        return run is not None and run.lent == Lent() and not run.task_names

    async def restart(self, plugin: LoadedPlugin, configured: SupervisedConfig) -> None:
        """Stop the plugin of this name and its dependents, and start them again."""
        unit = self.units[plugin.name]
        unit.wanted = False
        # It stays up meanwhile, because the last requests of its dependents borrow its service.
        await self._stop_dependents(unit)
        self._enter(unit, PluginState.STOPPING, "its configuration changed")
        await self._stop_run(unit)
        self.add(plugin, configured)
        # A caller may still hold the old unit, which must not keep its run in memory.
        unit.routes, unit.card = [], None
        for dependent in reversed(self._dependents(plugin.name)):
            if dependent.state is PluginState.BACKOFF and dependent.waits_for:
                self._enter(dependent, PluginState.CONFIGURED, "")

    def offer(self, plugin: LoadedPlugin, configured: SupervisedConfig) -> bool:
        """Whether the running plugin has taken the configuration over. New code always needs a restart."""
        unit = self.units[plugin.name]
        if unit.state not in UP or unit.run is None or plugin.module is not unit.plugin.module:
            return False
        if replace(configured, config=None) != replace(unit.configured, config=None):
            return False
        try:
            if not unit.run.reconfigure(configured.config):
                return False
        except HostError as error:
            log.error("plugin could not take over its configuration, it is restarted", reason=str(error))
            return False
        unit.configured = configured
        log.info("plugin took over its configuration", plugin=unit.name)
        return True

    async def _supervise(self, unit: Supervised) -> None:
        while unit.wanted:
            if not await self._await_requirements(unit):
                return
            error = await self._run_once(unit)
            if error is None:
                self._on_run_end()
                continue
            if (away := _service_behind(error)) is not None:
                delay_s: float | None = self._after_unavailable(unit, first_line(away))
            else:
                delay_s = self._after_failure(unit, first_line(error))
            # Their tracebacks hold the whole run.
            del error, away
            self._on_run_end()
            await self._stop_dependents(unit)
            if delay_s is None:
                if unit.configured.on_failure == "exit":
                    self.fatal = f'plugin {unit.name!r} failed and has on_failure = "exit": {unit.reason}'
                    self._notify(unit)
                return
            with trio.move_on_after(delay_s):
                await self.wait_for(lambda: not unit.wanted)

    def _after_unavailable(self, unit: Supervised, reason: str) -> float:
        """Not the plugin's fault: a service cannot do its work now. Wait for it as long as it takes."""
        unit.unavailable += 1
        if unit.unavailable == 1:
            log.warning("plugin waits for a service", plugin=unit.name, reason=reason)
        self._wait(unit, f"a service: {reason}")
        return backoff_s(unit.unavailable, random.random(), SERVICE_BACKOFF_MAX_S)

    def _after_failure(self, unit: Supervised, reason: str) -> float | None:
        """Count the failure. Returns the delay before the next start, None when there is none."""
        unit.unavailable, unit.waits_for = 0, ""
        unit.failures += 1
        unit.last_failure = reason
        delay_s = None
        if unit.configured.on_failure == "restart":
            delay_s = unit.schedule.failed(trio.current_time(), random.random())
        unit.restarts += delay_s is not None
        self._enter(unit, PluginState.FAILED if delay_s is None else PluginState.BACKOFF, reason)
        return delay_s

    def _wait(self, unit: Supervised, waits_for: str) -> None:
        unit.waits_for = waits_for
        self._enter(unit, PluginState.BACKOFF, f"waits for {waits_for}")

    async def _await_requirements(self, unit: Supervised) -> bool:
        """Wait until the plugins that this one requires are up and those it comes after are settled.

        Returns False when it was told to stop meanwhile.
        """
        requires, after = unit.plugin.info.requires, unit.plugin.info.after

        def state(name: str) -> PluginState:
            return self.units[name].state

        while unit.wanted:
            blocked = [name for name in requires if state(name) in SETTLED - UP]
            if blocked:
                self._wait(unit, ", ".join(blocked))
            elif all(map(self._stays_up, requires)) and all(
                # One that is not there, or has been removed meanwhile, is not waited for.
                state(name) in SETTLED
                for name in after
                if name in self.units
            ):
                return True
            await self._changed.wait()
        return False

    def _stays_up(self, name: str) -> bool:
        """Whether the plugin is up, and neither it nor a plugin that it requires is about to stop."""
        unit = self.units[name]
        return unit.state in UP and unit.wanted and all(map(self._stays_up, unit.plugin.info.requires))

    async def _run_once(self, unit: Supervised) -> BaseException | None:
        """Run the plugin once. None: it was stopped in order. Otherwise what failed it, already logged."""
        run = PluginRun(
            unit.plugin,
            unit.configured.config,
            unit.configured.run,
            self._services,
            restart_count=unit.restarts,
            service_of=self.service_of,
            extensions_of=self.extensions_of,
        )
        run.on_health = lambda: self._health_changed(unit)
        unit.run = run
        is_restart = unit.name in self.have_settled
        began_s = trio.current_time()
        self._enter(unit, PluginState.STARTING, f"waits for {unit.waits_for}" if unit.waits_for else "")
        try:
            async with trio.open_nursery() as nursery:
                await nursery.start(run.run, name=f"plugin {unit.name}")
                unit.start_duration_s = trio.current_time() - began_s
                unit.routes, unit.card = run.routes, run.card
                if not run.is_stopping:
                    unit.waits_for = ""
                    self._enter(unit, PluginState.READY, "")
                    self._health_changed(unit)
                if is_restart:
                    self._on_run_end()
                if unit.unavailable:
                    await self._tell_recovery(unit, run)
        except BaseException as group:
            error, rest = crash_in(group)
            if error is not None:
                self._log_failure(unit, error)
            if rest is not None:
                raise rest from None
            return error
        finally:
            unit.run = None
            self._notify(unit)
        return None

    async def _tell_recovery(self, unit: Supervised, run: PluginRun) -> None:
        """Say that the plugin runs again, once it has for a while: the service may go and come."""
        with trio.move_on_after(RECOVERED_S) as steady:
            await self.wait_for(lambda: run.is_stopping)
        if steady.cancelled_caught:
            unit.unavailable = 0
            log.info("plugin runs again: its service is back", plugin=unit.name)

    def _log_failure(self, unit: Supervised, error: BaseException) -> None:
        if _service_behind(error) is not None:
            return
        expected = isinstance(leaves(error)[0], HostError)
        log.error("plugin failed", plugin=unit.name, error=first_line(error), exc_info=None if expected else error)

    def _health_changed(self, unit: Supervised) -> None:
        if unit.state in UP and unit.run is not None:
            troubles = unit.run.troubles
            self._enter(unit, PluginState.DEGRADED if troubles else PluginState.READY, "; ".join(troubles))

    async def _stop_run(self, unit: Supervised) -> None:
        """Stop the plugin's run, if it has one, and wait until nothing is left of it."""
        run = unit.run
        if run is None:
            self._notify(unit)
            return
        self._enter(unit, PluginState.STOPPING, unit.reason if unit.state is PluginState.STOPPING else "")
        run.stop()
        await self.wait_for(lambda: unit.run is not run)

    async def _stop_dependents(self, unit: Supervised) -> None:
        for dependent in self._dependents(unit.name):
            await self._stop_run(dependent)

    def _dependents(self, name: str) -> list[Supervised]:
        """All that require `name`, directly or through others, in the order in which they stop."""
        return self._stop_order(self.with_dependents({name}) - {name})

    def _stop_order(self, names: set[str]) -> list[Supervised]:
        """`units` is in start order. Extensions serve their owners to the end, unless they require a plugin."""
        units = [unit for unit in reversed(self.units.values()) if unit.name in names]
        return sorted(units, key=lambda unit: bool(unit.plugin.info.extends) and not unit.plugin.info.requires)

    def _enter(self, unit: Supervised, state: PluginState, reason: str) -> None:
        if (unit.state, unit.reason) == (state, reason):
            return
        unit.state, unit.reason, unit.since_s = state, reason, trio.current_time()
        if state in SETTLED:
            self.have_settled.add(unit.name)
        self._notify(unit)

    def _notify(self, unit: Supervised) -> None:
        changed, self._changed = self._changed, trio.Event()
        changed.set()
        for on_change in self._on_change:
            on_change(unit)


def _service_behind(error: BaseException) -> BaseException | None:
    """The first service error, if the run ended only from service errors or exceptions raised from them."""
    causes = []
    for leaf in leaves(error):
        cause: BaseException | None = leaf
        while cause is not None and not isinstance(cause, ServiceError):
            cause = cause.__cause__
        causes.append(cause)
    return None if None in causes else causes[0]
