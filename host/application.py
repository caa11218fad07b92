"""The host as one program: services, plugins and listener in their nurseries, signals, drain, reload.

    services: embedded Postgres and Redis, loop lag, signals
        plugins: one supervising task each
            serving: the engine

The first signal drains: readiness goes 503, the listener closes, streams are told, plugins stop in order. The second
cancels everything at once, the third ends the process. SIGHUP reads the configuration again and restarts only what
changed in it; SIGUSR1 opens the log files again.

With `[server] workers`, each worker is such a program: its sockets and embedded servers are its manager's.
"""

import os
import socket
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from importlib.metadata import version
from pathlib import Path
from typing import Any

import structlog
import trio

# No part of the host uses these, and a plugin that looks one up in a handler must not wait for its import.
from host.api import Durations, PasswordHasher, merge_edit, print_result, read_cookie, read_json_file  # noqa: F401
from host.base.crashes import join_host_errors
from host.base.other_workers import Siblings
from host.base.person import SIGN_IN_PLUGIN
from host.base.single_file import forget_edited
from host.config.settings import Settings
from host.descriptors import ASGIApp
from host.http.dispatcher import Dispatcher
from host.http.event_sockets import event_sockets
from host.http.guards.administrator import AdminGuard
from host.http.pages.rendering import Pages
from host.http.server.engine import Engine, SocketFile, engine_named, is_loopback, socket_files, urls
from host.loader.config_reload import changed_by, read_again
from host.loader.discovery import HOST_DISTRIBUTION
from host.loader.inventory import Inventory, take_valid_inventory
from host.review.step import enforce_review
from host.runtime.embedded_servers import EmbeddedServers
from host.runtime.external_servers import refuse_unusable_servers
from host.runtime.host_metrics import HostCollector
from host.runtime.plugin_run import HostServices
from host.runtime.plugin_services import Lender
from host.runtime.reload_outcome import ReloadOutcome
from host.runtime.served_folders import refuse_private_folders
from host.runtime.status import Site
from host.runtime.supervisor import Supervisor
from host.services.embedded import Endpoint
from host.services.loop_lag import run_loop_lag
from host.services.metrics import MetricsPage
from host.sign_in.admin.ended_passes import open_ended_passes
from host.sign_in.admin.passes import Passes
from host.sign_in.admin.sessions import AdminSessions
from host.sign_in.admin.start_hint import admin_hint
from host.sign_in.admin.token import make_token, read_signing_key, read_token
from host.sign_in.group_news import GroupNews
from host.sign_in.guard import SignIn
from host.sign_in.issuer_checks import IssuerChecks
from host.sign_in.paths import SIGN_IN
from host.sign_in.session_checks import SessionChecks
from host.site.admin_sign_in import AdminSignIn
from host.site.first_start import refuse_while_starting
from host.site.manual.routes import manual_routes
from host.site.people import People
from host.site.routes import system_routes
from host.site.sign_out import SignOut
from host.site.start_proofs import StartProofs
from host.site.writing import Writing
from host.system.listeners import bind_configured, policy_of, warn_of_weak_access, with_middleware
from host.system.process import (
    EXIT_FAILURE,
    EXIT_FORCED,
    EXIT_OK,
    HARD_STOP_S,
    collect_a_run,
    collect_after_growth,
    end_if_it_hangs,
    freeze_imports,
    handle_signals,
    spare_the_collector,
)
from host.system.start_report import plugin_lines, ready_line
from host.system.systemd import Systemd
from host.system.watchdog import LoopWatchdog
from host.workers.link import WorkerLink
from host.workers.membership import Membership
from host.workers.options import Options as Options
from host.workers.running_plugins import RunningPlugins
from host.workers.whole_host import WholeHost

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

WEB = Path(__file__).parents[1] / "web"
HOLD_REQUESTS_S = 5.0
"""With `--reload`, how long requests wait for the plugins to start before they get 503."""


class Application:
    """One host, or one worker of it, from its start to its exit code. Not run twice."""

    def __init__(self, settings: Settings, options: Options | None = None) -> None:
        self.settings = settings
        self.options = options or Options()
        self.urls: list[str] = []
        self._servers = self.options.servers or EmbeddedServers(self.options.announce)
        self._stop = trio.Event()
        self._draining = trio.Event()
        self._change_asked = trio.Event()
        self._reload_asked = False
        self._reload_outcome = ReloadOutcome(settings.data.dir)
        self._restore_code: Callable[[], None] = lambda: None
        self._abort = trio.CancelScope()
        self._socket_files: list[SocketFile] = []
        self._systemd = Systemd(os.environ if self.options.owns_process else {})
        self._failure = ""
        self._membership: Membership | None = None
        self.watchdog = LoopWatchdog(self._plugin_modules)
        self.site: Site
        self.supervisor: Supervisor
        self.dispatcher: Dispatcher

    @property
    def endpoints(self) -> dict[str, Endpoint]:
        """The embedded servers that run, by service."""
        return self._servers.endpoints

    def stop(self) -> None:
        """Drain, stop everything in order, and let `run` return."""
        self._stop.set()

    def reload(self) -> None:
        """Read the configuration again and apply what changed, as SIGHUP does; while the host starts, once it has."""
        self._reload_asked = True
        self._change_asked.set()

    async def run(self, *, task_status: trio.TaskStatus["Application"] = trio.TASK_STATUS_IGNORED) -> int:
        """Run until drained and return the exit code; `started()` once every plugin is up, backing off or given up.

        Raises:
            HostError: the host cannot start: the port is taken, an embedded server does not come up, and the like.
        """
        try:
            with join_host_errors():
                # Outside of what the second signal cancels, so that there is somebody to hear the third.
                async with trio.open_nursery() as signals:
                    if self.options.owns_process:
                        await signals.start(
                            partial(handle_signals, stop=self.stop, abort=self._abort.cancel, reload=self.reload)
                        )
                    with self._abort:
                        await self._run(task_status)
                    signals.cancel_scope.cancel("the host has stopped")
        finally:
            self._remove_socket_files()
            self._reload_outcome.close()
        if self._abort.cancelled_caught:
            return EXIT_FORCED
        if self._failure:
            log.error("stopped after a failure", reason=self._failure)
            return EXIT_FAILURE
        return EXIT_OK

    async def _run(self, task_status: trio.TaskStatus["Application"]) -> None:
        began_s = trio.current_time()
        inventory = take_valid_inventory(self.settings, safe_mode=self.options.safe_mode)
        # The manager of several workers has reviewed the configuration for all of them.
        if self.options.link is None:
            await enforce_review(self.settings, inventory)
        if self.options.owns_process:
            freeze_imports()
        limits = self.settings.server.limits.to_limits()
        link = self.options.link
        sockets = [*self.options.sockets, *self._systemd.sockets()] if link is None else link.sockets()
        if not sockets:
            sockets = bind_configured(self.settings)
            self._socket_files = socket_files(sockets)
        async with trio.open_nursery() as services:
            with ExitStack() as unserved:
                # Bound first, since a port that is taken should be found before anything is started.
                for sock in sockets:
                    unserved.enter_context(sock)
                make_token(self.settings)
                self._admin_token = read_token(self.settings)
                self._passes = Passes(read_signing_key(self.settings))
                if link is None:
                    await refuse_unusable_servers(self.settings, inventory)
                    await self._servers.start(services, self.settings, inventory)
                else:
                    self._servers.endpoints = link.endpoints
                    await services.start(self._follow_manager, link)
                unserved.pop_all()
            async with trio.open_nursery() as plugins:
                engine = self._build(plugins, services, sockets)
                async with trio.open_nursery() as serving:
                    # Before anybody can ask whether the host is ready.
                    self._plugins.admit(inventory, self.settings)
                    if self._membership is not None:
                        self._membership.start(services, self._proofs)
                        if self._membership.serves_late:
                            await self._settle()
                            # A worker that failed its trial must not take connections from the others.
                            while self._stop.is_set() and sockets:
                                sockets.pop().close()
                    elif self.options.sockets:
                        with trio.move_on_after(HOLD_REQUESTS_S):
                            await self._settle()
                    balance = link.assignment.balance() if link is not None and sockets else None
                    serve = partial(engine.serve, self._app, sockets, limits, drain=self._draining, balance=balance)
                    await serving.start(serve)
                    services.start_soon(self._watch_failures)
                    services.start_soon(self._tell_systemd)
                    await self._settle()
                    if self.options.owns_process:
                        spare_the_collector()
                        services.start_soon(collect_after_growth)
                    if not self._stop.is_set():
                        self._announce(trio.current_time() - began_s)
                    self.watchdog.end_start()
                    task_status.started(self)
                    await self._change_until_stopped(services)
                    grace_ends = trio.current_time() + self.settings.server.drain_delay + limits.grace_s
                    await self._drain()
                await self.dispatcher.await_background_work(grace_ends)
                await self.supervisor.stop()
                plugins.cancel_scope.cancel("the host has stopped")
            services.cancel_scope.cancel("the host has stopped")

    def _build(self, plugins: trio.Nursery, services: trio.Nursery, sockets: list[socket.socket]) -> Engine:
        """Put the parts together; nothing runs yet but the loop's lag meter."""
        settings, server, link = self.settings, self.settings.server, self.options.link
        metrics = MetricsPage()
        self.urls = urls(sockets, tls=server.certfile is not None)
        if link is None or not link.serves_late:
            warn_of_weak_access(settings, sockets)
        lender = Lender.configured(settings, lambda service: self._servers.url_of(self.settings, service))
        pages = Pages(WEB, self._page_site)
        self.dispatcher = Dispatcher(
            limits=server.limits.to_limits(),
            policy=policy_of(server, loopback=is_loopback(sockets)),
            pages=pages,
            rate_limits=server.rate_limit.to_rates(),
            nursery=services,
        )
        admin = self._build_admin(services, pages)
        authorize = pages.authorize = admin.guard.authorize
        data_dir = settings.data.dir.absolute()
        host_services = HostServices(
            self.dispatcher,
            metrics,
            data_dir,
            authorize,
            lender.lend,
            worker_dir=None if link is None else link.data_dir(data_dir),
            siblings_of=self._siblings_of,
            is_postgres_embedded=settings.postgres.url.is_embedded,
            check_routes=lambda routes: refuse_private_folders(routes, self.settings),
            sources_of=lambda plugin, path: self.settings.raw.sources_of(("plugins", plugin), path),
        )
        self.supervisor = Supervisor(host_services, plugins, self._run_ended)
        self.supervisor.subscribe(lambda unit: self.dispatcher.explain(unit.name, unit.awaited))
        self.dispatcher.check_unclaimed = partial(refuse_while_starting, self.supervisor, WEB / "home")
        self.site = Site(version(HOST_DISTRIBUTION), self.supervisor)
        self._proofs = StartProofs(self.dispatcher, self.site, server.allowed_hosts)
        self._app: ASGIApp = with_middleware(self._proofs, self.dispatcher, settings)
        self._whole = whole = WholeHost(self.site, metrics, link)
        if link is not None:
            self._membership = Membership(link, self.site, self.dispatcher, whole, self._change_asked_by_manager)
        self._plugins = RunningPlugins(self.site, self.supervisor, self.dispatcher, self._membership)
        routes = system_routes(whole, self._draining, WEB, admin.guard)
        routes += manual_routes(WEB, authorize, is_on=settings.site.manual)
        routes.append(Writing(whole, WEB, pages, host_services.check_routes).mount())
        sign_out = self._build_sign_in(services, admin, pages)
        self.dispatcher.mount("host", [*routes, admin.mount(), sign_out.mount(), event_sockets(self.dispatcher)])
        tls = server.tls
        engine = engine_named(server.engine, tls=tls)
        collector = HostCollector(
            self.site,
            self.endpoints,
            engine=engine.statistics,
            http=self.dispatcher.statistics,
            rate_limiter=self.dispatcher.rate_limiter.statistics,
            loop_blocked=self.watchdog.blocked,
            certificate_expiries=None if tls is None else tls.expiries,
        )
        metrics.host.register(collector)
        services.start_soon(self.dispatcher.run_clock)
        services.start_soon(run_loop_lag, metrics.host, self._note_lag)
        if self.options.owns_process:
            self.watchdog.is_starting = True
            services.start_soon(self.watchdog.run)
        return engine

    def _build_admin(self, services: trio.Nursery, pages: Pages) -> AdminSignIn:
        """Let the dispatcher recognise administrators. Returns their way in."""
        settings = self.settings
        workers = settings.server.worker_count
        groups = settings.sign_in.admin_groups
        guard = AdminGuard(self._admin_token, self._passes.metrics_token, workers=workers, groups=groups)
        sessions = AdminSessions(self._passes, open_ended_passes(settings))
        services.start_soon(sessions.run)
        self.dispatcher.admin_sessions = sessions
        self.dispatcher.rate_limiter.is_exempt = guard.is_exempt
        return AdminSignIn(guard, sessions, pages)

    def _build_sign_in(self, services: trio.Nursery, admin: AdminSignIn, pages: Pages) -> SignOut:
        """Put the guard before the dispatcher, and start its tasks. Returns the way out."""
        supervisor = self.supervisor
        belongings = supervisor.extensions_of("quartet_belongings")
        news = GroupNews(belongings)
        services.start_soon(news.run)
        sessions = None
        if self.settings.sign_in.client_id:
            borrow = partial(supervisor.service_of, SIGN_IN_PLUGIN)
            sessions = SessionChecks(borrow, await_start=partial(supervisor.wait_settled, [SIGN_IN_PLUGIN]))
        issuer = None
        if self.settings.sign_in.issuer:
            issuer = IssuerChecks(belongings)
            services.start_soon(self._record_issuer, issuer)
        finders = supervisor.extensions_of("quartet_person")
        self.sign_in = SignIn(self.settings, admin.guard.authorize, finders, sessions, news.note, issuer)
        self.sign_in.guard(self.dispatcher)
        supervisor.subscribe(lambda _: self.sign_in.guard(self.dispatcher))
        self._whole.close_own_sockets = self.sign_in.sockets.close_person
        if sessions is not None:
            services.start_soon(sessions.watch, self.sign_in.sockets, news.note)
        return SignOut(self.settings.sign_in, sessions, admin.sessions, self._whole, pages)

    async def _record_issuer(self, checks: IssuerChecks) -> None:
        # The supervisor gets all plugins at once. Before that, the list of people would be empty.
        await self.supervisor.wait_for(lambda: SIGN_IN_PLUGIN in self.supervisor.units)
        await checks.take_over(People(self._whole).everybody)

    async def _follow_manager(self, link: WorkerLink, *, task_status: trio.TaskStatus[None]) -> None:
        await link.run(task_status=task_status)
        if not self._stop.is_set():
            log.error("the manager of the workers is gone")
            # No drain: the next start of the host needs the port and the plugins' folders.
            end_if_it_hangs(HARD_STOP_S)
            self._abort.cancel("the manager of the workers is gone")

    def _change_asked_by_manager(self, *, reload: bool) -> None:
        self._reload_asked = self._reload_asked or reload
        self._change_asked.set()

    async def _settle(self) -> None:
        """Wait until every plugin is up, backing off or abandoned, or until shutdown is requested."""
        async with trio.open_nursery() as waiting:

            async def cancel_when_draining() -> None:
                await self._stop.wait()
                waiting.cancel_scope.cancel("told to stop while starting")

            waiting.start_soon(cancel_when_draining)
            await self.supervisor.wait_settled()
            if self._membership is not None:
                await self._membership.wait_until_fit_to_serve()
            waiting.cancel_scope.cancel("settled")

    def _announce(self, took_s: float) -> None:
        """Say how each plugin came up, and where to click."""
        if self._membership is not None:
            self._membership.settled()
            return
        say, records = self.options.announce, self.site.plugins()
        for line in plugin_lines(records):
            say(line)
        say(admin_hint(self.settings, self._passes, self.urls[0], shows_link=self.options.shows_link))
        say(ready_line(self.urls, took_s, records))

    def _page_site(self) -> dict[str, Any]:
        login_url = SIGN_IN if self.settings.sign_in.client_id else ""
        return self.site.for_pages() | dict(self.settings.site) | {"login_url": login_url}

    def _siblings_of(self, plugin: str) -> Siblings:
        return self._whole.siblings_of(plugin)

    def _run_ended(self) -> None:
        if self.options.owns_process and not self._stop.is_set():
            collect_a_run()

    def _note_lag(self, lag_s: float) -> None:
        self.site.loop_lag_s = lag_s

    def _plugin_modules(self) -> dict[str, str]:
        return {name: unit.plugin.candidate.module for name, unit in self.supervisor.units.items()}

    async def _watch_failures(self) -> None:
        """End the host when a plugin's failure is configured to, or under `strict_plugins` any failure of a plugin."""

        def broken() -> str:
            if self.supervisor.fatal or not self.options.strict_plugins:
                return self.supervisor.fatal
            errors = [str(error) for error in self.site.not_loaded.values()]
            failed = [unit for unit in self.supervisor.units.values() if unit.failures]
            return "; ".join(errors + [f"plugin {unit.name!r} failed: {unit.last_failure}" for unit in failed])

        await self.supervisor.wait_for(lambda: bool(broken()))
        self._failure = broken()
        if self.options.link is not None:
            self.options.link.tell(failure=self._failure)
        self._stop.set()

    async def _tell_systemd(self) -> None:
        """Say that the service has started, once no required plugin is still starting; then that the loop runs."""
        await self.supervisor.wait_settled(self.site.required)
        self._systemd.notify("READY=1")
        await self._systemd.run_watchdog()

    async def _drain(self) -> None:
        """Let balancers notice that the host stops; then refuse connections, and tell the open ones."""
        server = self.settings.server
        self.site.draining = True
        self._systemd.notify("STOPPING=1")
        if self.options.owns_process:
            end_if_it_hangs(server.drain_delay + server.limits.grace_s + HARD_STOP_S)
        await trio.sleep(server.drain_delay)
        # Plugins first: once the engine drains it closes their WebSockets, which they should do with their own words.
        self.supervisor.drain()
        self._remove_socket_files()
        self._draining.set()
        if self._membership is not None:
            await self._membership.finish_relayed(trio.current_time() + server.limits.grace_s)

    def _remove_socket_files(self) -> None:
        while self._socket_files:
            self._socket_files.pop().remove()

    async def _change_until_stopped(self, services: trio.Nursery) -> None:
        """Apply changes one at a time until shutdown, which cancels any change in progress.

        Not in the task that takes the signals: a plugin may need long to stop, and Ctrl-C must be heard meanwhile.
        """
        async with trio.open_nursery() as changing:

            async def run_changes() -> None:
                while True:
                    await self._change_asked.wait()
                    # Before the file is read: a signal that comes while it is applied is another reload.
                    self._change_asked = trio.Event()
                    if self._reload_asked:
                        self._reload_asked = False
                        if self._membership is None:
                            await self._reload(services)
                        else:
                            await self._membership.reload(partial(self._reload, services))
                    await self._plugins.place_again()

            changing.start_soon(run_changes)
            if self.settings.overview.prove_at_start:
                changing.start_soon(self._proofs.run, self.options.link)
            await self._stop.wait()
            changing.cancel_scope.cancel("the host stops")

    async def _reload(self, services: trio.Nursery) -> bool:
        """Read the configuration again and restart only the plugins whose section or file changed.

        A configuration with anything wrong in it changes nothing, and the result is False.
        """
        if self.options.reload is None:
            return False

        with_own_files: set[str] = set()

        async def prepare(new: Settings, inventory: Inventory) -> None:
            self._plugins.check_code(inventory)
            with_own_files.update(self._plugins.with_own_files(inventory))
            # A new secret may lie in the folder of a plugin that does not restart.
            for name in self.supervisor.units.keys() - changed_by(self.settings, new):
                refuse_private_folders(self.supervisor.units[name].routes, new)
            if self.options.link is None:
                running = {name: unit.routes for name, unit in self.supervisor.units.items()}
                await enforce_review(new, inventory, running)
                await self._servers.start(services, new, inventory)

        is_final = self.options.link is not None and self.options.link.state.takes_back
        if is_final:
            self._restore_code()
        else:
            self._restore_code = forget_edited()
        found = await read_again(
            self.options.reload, prepare, safe_mode=self.options.safe_mode, on_refusal=self._note_reload
        )
        if found is None:
            self._restore_code()
            return False
        new, inventory = found
        changed = changed_by(self.settings, new) | self._plugins.with_new_code(inventory)
        changed |= with_own_files
        old, self.settings = self.settings, new
        if failures := await self._plugins.reload(inventory, new, changed, is_final=is_final):
            self.settings = old
            self._restore_code()
            log.error("the new configuration is not used", problems=failures)
            return False
        self._note_reload([])
        log.info("configuration read again", changed=sorted(changed))
        return True

    def _note_reload(self, problems: list[str]) -> None:
        """Keep the outcome of a reload. With several workers, their manager keeps it and tells them."""
        if self._membership is None:
            self._reload_outcome.note(problems)
            self.site.refused_reload = problems
