"""One run of a plugin, from opening its services to the end of its last task.

All of it happens inside one call of `PluginRun.run`, in nurseries that the call opens: when it has returned or raised,
nothing of the plugin is left. The supervisor decides when there is another run.
"""

import inspect
from annotationlib import Format
from collections.abc import Callable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

import structlog
import trio

from host.asgi.admin_routes import AdminRoutes
from host.asgi.form_routes import with_form_routes
from host.asgi.input_guard import guard_inputs
from host.asgi.whole_app import tasks_of_apps
from host.base.crashes import crash_in, first_line, leaves
from host.base.data_dir import ensure_private_directory
from host.base.errors import HostError, ServiceError, ServiceUnavailable
from host.base.extensions import Extensions
from host.base.other_workers import Siblings
from host.base.remarks import Source
from host.base.running_plugin import RUNNING_PLUGIN, separate_threads
from host.base.ticks import next_tick
from host.cards import Card
from host.context import Lent, PluginContext
from host.descriptors import HealthCheck, Mount, Page, Scope, Service, Task
from host.loader.discovery import LoadedPlugin
from host.runtime.removals import Removals
from host.runtime.service_checks import trouble_of, with_services
from host.runtime.shared_service import SharedService
from host.services.metrics import MetricsPage, plugin_metrics

if TYPE_CHECKING:
    from host.runtime.singleton import Singleton

TASK_CANCEL_WARN_S = 5.0
"""How long a cancelled task may clean up before the log names it."""

FAILING_INTERVAL_S = 2.0

MIGRATION_RETRY_S = 1.0
"""How often the migrations of a plugin that started without Postgres are tried again."""


class Routes(Protocol):
    """The dispatcher interface that a plugin run needs."""

    def mount(self, owner: str, routes: list[Mount | Page]) -> None: ...
    def unmount(self, owner: str) -> None: ...
    async def drain(self, owner: str, timeout_s: float) -> None: ...


@dataclass(frozen=True, slots=True)
class HostServices:
    """Host facilities for every run: registering routes and metrics, and opening services.

    `worker_dir` is for the files of plugins that run in every worker, where this is not the first: in `data_dir` they
    would be in each other's way. `is_postgres_embedded` means that no other host can use the database.
    """

    routes: Routes
    metrics: MetricsPage
    data_dir: Path
    authorize: Callable[[Scope], None]
    lend: Callable[[LoadedPlugin, "RunSettings"], AbstractAsyncContextManager[Lent]]
    worker_dir: Path | None = None
    siblings_of: Callable[[str], Siblings] = lambda plugin: Siblings()
    is_postgres_embedded: bool = False
    check_routes: Callable[[list[Mount | Page]], None] = lambda routes: None
    sources_of: Callable[[str, Sequence[str]], list[Source]] = lambda plugin, path: []


@dataclass(frozen=True, slots=True)
class RunSettings:
    """The host's own settings of one plugin, beside the plugin's configuration. `services` None: those of its info."""

    services: frozenset[Service] | None = None
    threads_max: int = 8
    postgres_connections_max: int = 10
    drain_s: float = 5.0


@dataclass(slots=True)
class CheckResult:
    """The newest result of a health check: `error` is empty when it passed, `checked_at_s` is Trio's clock."""

    required: bool
    error: str = ""
    checked_at_s: float | None = None


@dataclass(slots=True)
class _RunningTask:
    task: Task
    scope: trio.CancelScope = field(default_factory=trio.CancelScope)
    ended: trio.Event = field(default_factory=trio.Event)
    singleton: "Singleton | None" = None

    @property
    def label(self) -> str:
        waits_for = self.singleton and self.singleton.waits_for
        return f"{self.task.name} (waits for {waits_for})" if waits_for else self.task.name


class PluginRun:
    """One start, life and stop of a plugin. Not used twice."""

    def __init__(
        self,
        plugin: LoadedPlugin,
        config: Any,
        settings: RunSettings,
        services: HostServices,
        *,
        restart_count: int,
        service_of: Callable[[str], AbstractContextManager[Any]],
        extensions_of: Callable[[str], Extensions[Any]] = Extensions,
    ) -> None:
        self.plugin = plugin
        self.checks: dict[str, CheckResult] = {}
        self.failed_tasks: dict[str, str] = {}
        self.card: Card | None = None
        self.routes: list[Mount | Page] = []
        self.lent = Lent()
        self.shared = SharedService(plugin.name, None)
        self.threads = trio.CapacityLimiter(settings.threads_max)
        self._config = config
        self._settings = settings
        self._services = services
        self._restart_count = restart_count
        self._service_of = service_of
        self._extensions_of = extensions_of
        self._draining = trio.Event()
        self._stop = trio.Event()
        self._starting = trio.CancelScope()
        self._tasks: list[_RunningTask] = []
        # Once it is up: what `reconfigure` is called with.
        self._up: tuple[PluginContext, Any] | None = None
        self._log: structlog.stdlib.BoundLogger = structlog.get_logger(f"plugin.{plugin.name}")
        self.on_health: Callable[[], None] = lambda: None

    @property
    def task_names(self) -> list[str]:
        """The names of the tasks that run now. A singleton task that waits says for whom."""
        return [running.label for running in self._tasks if not running.ended.is_set()]

    @property
    def troubles(self) -> list[str]:
        """Why the plugin is degraded: failing checks and failed temporary tasks; empty when it is well."""
        failing = [f"{name}: {result.error}" for name, result in self.checks.items() if result.error]
        return failing + [f"task {name} ended: {error}" for name, error in self.failed_tasks.items()]

    def drain(self) -> None:
        """Tell the plugin that its end is near: long-lived streams end by themselves. Nothing is stopped yet."""
        self._draining.set()

    def reconfigure(self, config: Any) -> bool:
        """Offer a new configuration to the plugin as it runs. Whether it has taken it over.

        Raises:
            PluginError: its hook failed.
        """
        if self._up is None or self._stop.is_set():
            return False
        ctx, state = self._up
        if not self.plugin.call("quartet_reconfigure", ctx=ctx, state=state, config=config):
            return False
        self._config = ctx.config = config
        return True

    @property
    def is_stopping(self) -> bool:
        """Whether `stop` was called."""
        return self._stop.is_set()

    def stop(self) -> None:
        """Ask `run` to stop in order and to return. A start under way is given up."""
        self._draining.set()
        self._stop.set()
        self._starting.cancel("the plugin is stopped while it starts")

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Start the plugin, report `started()` when it is ready, and return after `stop` once nothing of it is left.

        Whatever fails it is raised, as it came. Cancelling ends it at once, after the clean-up of tasks and services.
        """
        name = self.plugin.name
        RUNNING_PLUGIN.set(name)
        separate_threads(name, self._settings.threads_max)
        with structlog.contextvars.bound_contextvars(plugin=name):
            async with self._services.lend(self.plugin, self._settings) as self.lent:
                ctx = self._context()
                try:
                    await self._live(ctx, task_status)
                finally:
                    self._draining.set()
                    self.shared.close()
                    self._services.metrics.detach(name)

    def _context(self) -> PluginContext:
        name = self.plugin.name
        try:
            registry, metrics = plugin_metrics(name, self.plugin.call("quartet_metrics"))
        except ValueError as error:
            raise self.plugin.error("quartet_metrics", error) from error
        shared_dir = data_dir = ensure_private_directory(self._services.data_dir / name)
        if self.plugin.info.workers == "every" and self._services.worker_dir is not None:
            data_dir = ensure_private_directory(self._services.worker_dir / name)
        self._services.metrics.attach(name, registry)
        return PluginContext(
            name=name,
            config=self._config,
            log=self._log,
            metrics=metrics,
            data_dir=data_dir,
            shared_dir=shared_dir,
            siblings=self._services.siblings_of(name),
            threads=self.threads,
            draining=self._draining,
            restart_count=self._restart_count,
            lent=self.lent,
            authorize=self._services.authorize,
            service_of=self._service_of,
            extensions_of=self._extensions_of,
            sources_of=partial(self._services.sources_of, name),
        )

    async def _migrate(self, lent: Lent, folder: Path) -> None:
        from host.services.lasting_facts import apply_lasting_facts
        from host.services.migrations import migrate
        from host.services.old_hosts import SESSION_NAME, WATCH_S
        from host.services.postgres.client import renamed
        from host.services.postgres.session_settings import encoding_obstacle

        if lent.postgres is None:
            reason, hint = "it has migrations, but no database", 'add "postgres" to PluginInfo.services'
            raise self.plugin.candidate.error("migrations", reason, hint)
        # A session of the plugin's own pool would look like an old host's.
        async with renamed(lent.postgres, SESSION_NAME) as own:
            encoding = await own.fetch_value("SHOW server_encoding")
        # The host's start has not examined a server that was away, or one that only optional plugins use.
        if unusable := encoding_obstacle(encoding):
            raise self.plugin.candidate.error("migrations", unusable.cause, unusable.remedy)
        breaking, watch_s = self.plugin.info.breaking_migrations, 0 if self._services.is_postgres_embedded else WATCH_S
        if applied := await migrate(lent.postgres, self.plugin.name, folder, breaking, watch_s):
            self._log.info("migrated", count=len(applied), migration=applied[-1])
        await apply_lasting_facts(lent.postgres, self.plugin.name, self.plugin.info.lasting_facts)

    async def _migrate_now_or_later(self, nursery: trio.Nursery, folder: Path, state: Any) -> None:
        try:
            await self._migrate(self.lent, folder)
        except ServiceError as error:
            may_start = self.plugin.info.starts_without_postgres
            if may_start is None or not may_start(state):
                raise
            self._log.warning("plugin starts without Postgres", reason=first_line(error))
            self._withhold_postgres(error)
            nursery.start_soon(self._migrate_later, folder)

    async def _migrate_later(self, folder: Path) -> None:
        """Apply the migrations once Postgres serves, through a second pool, and then open the plugin's own."""
        async with self._services.lend(self.plugin, replace(self._settings, services=frozenset({"postgres"}))) as lent:
            while True:
                await trio.sleep(MIGRATION_RETRY_S)
                try:
                    await self._migrate(lent, folder)
                    break
                except ServiceError as error:
                    self._withhold_postgres(error)
        self._withhold_postgres(None)

    def _withhold_postgres(self, cause: Exception | None) -> None:
        from host.services.postgres.client import withhold

        assert self.lent.postgres is not None
        withhold(self.lent.postgres, "" if cause is None else f"the migrations wait for Postgres: {first_line(cause)}")

    async def _live(self, ctx: PluginContext, task_status: trio.TaskStatus[None]) -> None:
        call, name = self.plugin.call, self.plugin.name
        state = call("quartet_setup", ctx=ctx)
        routes = call("quartet_routes", ctx=ctx, state=state)
        tasks = [*tasks_of_apps(routes), *call("quartet_tasks", ctx=ctx, state=state)]
        checks = call("quartet_health", ctx=ctx, state=state)
        self.card = call("quartet_card", ctx=ctx, state=state)
        service = call("quartet_service", ctx=ctx, state=state)
        self.shared = SharedService(name, service, self.plugin.extensions(ctx=ctx, state=state))
        # Claims its paths: until the plugin is ready they answer 503, and a clash shows before anything is started.
        self._mount(routes)
        self._services.routes.unmount(name)
        async with trio.open_nursery() as nursery:
            with self._starting:
                is_optional = self.plugin.info.services_of is not None and self.lent.postgres is None
                if self.plugin.info.migrations is not None and not is_optional:
                    await self._migrate_now_or_later(nursery, self.plugin.info.migrations, state)
                for task in tasks:
                    await self._start(nursery, task)
                if (belongings := self.shared.offers.get("quartet_belongings")) is not None:
                    await Removals(self._services.data_dir).catch_up(name, belongings)
                for check in with_services(checks, self.lent, needs_postgres="postgres" in self.plugin.info.services):
                    self.checks[check.name] = CheckResult(check.required)
                    if check.required:
                        # Without its first result, /readyz would take it for passed.
                        await nursery.start(self._watch, check)
                    else:
                        nursery.start_soon(self._watch, check)
            if not self._stop.is_set():
                # A start that was given up lets nobody in: its migrations or tasks may not be there.
                self._mount(routes)
            self._up = ctx, state
            try:
                task_status.started()
                await self._stop.wait()
            except trio.Cancelled:
                # A task failed, or the host is in a hurry: requests under way must not outlive the services.
                self._services.routes.unmount(name)
                with trio.CancelScope(shield=True):
                    await self._services.routes.drain(name, 0)
                raise
            self._services.routes.unmount(name)
            async with trio.open_nursery() as users:
                users.start_soon(self._services.routes.drain, name, self._settings.drain_s)
                users.start_soon(self.shared.drain, self._settings.drain_s)
            self.shared.close()
            for running in reversed(self._tasks):
                await self._end(running)
            nursery.cancel_scope.cancel("the plugin stopped")

    def _mount(self, routes: list[Mount | Page]) -> None:
        admin_routes = AdminRoutes(self._services.authorize)
        try:
            self._services.check_routes(routes)
            checked = guard_inputs(with_form_routes(routes), logs_undeclared=not self.plugin.candidate.is_built_in)
            self._services.routes.mount(self.plugin.name, admin_routes.guard(checked))
        except HostError as error:
            raise self.plugin.error("quartet_routes", error) from error
        self.routes = routes

    async def _start(self, nursery: trio.Nursery, task: Task) -> None:
        """Start a task and wait until it is ready, if it says when it is."""
        running = _RunningTask(task, singleton=self._singleton(task) if task.singleton else None)
        self._tasks.append(running)
        if task.singleton or not _takes_task_status(task.run):
            nursery.start_soon(self._run_task, running, name=f"{self.plugin.name}.{task.name}")
            return
        with trio.move_on_after(task.start_timeout_s) as scope:
            await nursery.start(self._run_task, running, name=f"{self.plugin.name}.{task.name}")
        if scope.cancelled_caught:
            reason = f"task {task.name!r} was not ready within {task.start_timeout_s:g} s"
            if trouble := await trouble_of(self.lent):
                raise ServiceUnavailable(f"{reason}: {trouble}")
            raise self.plugin.candidate.error("start", reason)

    def _singleton(self, task: Task) -> "Singleton":
        from host.runtime.singleton import Singleton

        if self.lent.postgres is None:
            reason, hint = f"singleton task {task.name!r} has no database", 'add "postgres" to PluginInfo.services'
        elif any(other.singleton and other.task.name == task.name for other in self._tasks):
            reason, hint = f"two singleton tasks are named {task.name!r}", "rename one"
        else:
            return Singleton(self.lent.postgres, self.plugin.name, task.name, self._log)
        raise self.plugin.candidate.error("start", reason, hint)

    async def _run_task(
        self, running: _RunningTask, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
    ) -> None:
        task = running.task
        try:
            with running.scope:
                if running.singleton is not None:
                    work = partial(task.run, task_status=task_status) if _takes_task_status(task.run) else task.run
                    await running.singleton.run(work, self._draining)
                elif task_status is trio.TASK_STATUS_IGNORED:
                    await task.run()
                else:
                    await task.run(task_status=task_status)
        except BaseException as error:
            crash = crash_in(error)[0]
            if crash is None:
                raise
            if task.restart != "temporary":
                if any(isinstance(leaf, trio.Cancelled) for leaf in leaves(crash)):
                    # The nursery would take it for its own, and the run would end without a failure.
                    raise RuntimeError(f"task {task.name!r} raised Cancelled, but nothing cancelled it") from error
                raise
            self.failed_tasks[task.name] = first_line(error)
            self._log.exception("task ended", task=task.name)
            self.on_health()
        else:
            if task.restart == "permanent" and not self._draining.is_set():
                reason = f"task {task.name!r} returned, and a permanent task must not"
                raise self.plugin.candidate.error("run", reason)
        finally:
            running.ended.set()

    async def _end(self, running: _RunningTask) -> None:
        """Let a task end by itself within its stop time-out, then cancel it and wait for its clean-up."""
        with trio.move_on_after(running.task.stop_timeout_s):
            await running.ended.wait()
        running.scope.cancel("the plugin is stopping")
        with trio.move_on_after(TASK_CANCEL_WARN_S):
            await running.ended.wait()
            return
        self._log.error("task still cleans up after being cancelled", task=running.task.name)
        await running.ended.wait()

    async def _watch(
        self, check: HealthCheck, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
    ) -> None:
        """Run a health check for ever and keep its newest result. `started()` comes with the first."""
        result = self.checks[check.name]
        while True:
            before = result.error
            try:
                with trio.fail_after(check.timeout_s):
                    await check.check()
            except trio.TooSlowError:
                result.error = f"no answer within {check.timeout_s:g} s"
            except BaseException as error:
                if crash_in(error)[0] is None:
                    raise
                result.error = first_line(error)
            else:
                result.error = ""
            result.checked_at_s = trio.current_time()
            task_status.started()
            task_status = trio.TASK_STATUS_IGNORED
            if result.error != before:
                log = self._log.warning if result.error else self._log.info
                log("health check changed", check=check.name, error=result.error or None)
                self.on_health()
            # One that fails is asked again soon, so that a recovery shows.
            await next_tick(min(check.interval_s, FAILING_INTERVAL_S) if result.error else check.interval_s)


def _takes_task_status(run: Callable[..., Any]) -> bool:
    # Annotations are evaluated on demand (PEP 649), and may name what only a type checker imports.
    signature = inspect.signature(run, annotation_format=Format.FORWARDREF)
    return "task_status" in signature.parameters
