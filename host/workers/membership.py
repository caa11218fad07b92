"""Makes an `Application` one of several workers: it answers the others, reports to its manager, and follows orders."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Protocol

import trio

from host.descriptors import ASGIApp, Receive, Scope, Send
from host.http.dispatcher import Dispatcher
from host.loader.discovery import LoadedPlugin
from host.runtime.status import Site
from host.runtime.supervisor import PluginState, Supervised
from host.workers.link import WorkerLink
from host.workers.relay import serve_relayed
from host.workers.remote_plugins import RemotePlugins
from host.workers.whole_host import WholeHost


class OnOrder(Protocol):
    """Called when the manager wants the plugins looked at again, with `reload` the configuration, too."""

    def __call__(self, *, reload: bool) -> None: ...


class Membership:
    """One worker among the others."""

    def __init__(
        self, link: WorkerLink, site: Site, dispatcher: Dispatcher, whole: WholeHost, on_order: OnOrder
    ) -> None:
        self._link = link
        self._site = site
        self._whole = whole
        self._on_order = on_order
        self._remote_plugins = RemotePlugins(link, site, dispatcher)
        self._reloads = link.assignment.reloads
        self._led = link.leads
        self._relayed: set[trio.Event] = set()
        site.takes_connections = not link.serves_late

    @property
    def serves_late(self) -> bool:
        """Whether others serve already: then connections come here only once the plugins are up."""
        return self._link.serves_late

    def start(self, services: trio.Nursery, app: ASGIApp) -> None:
        """Answer the others with `app` from now on, and follow the manager."""

        async def tracked(scope: Scope, receive: Receive, send: Send) -> None:
            ended = trio.Event()
            # WebSockets are closed when their plugin stops.
            if scope["type"] == "http":
                self._relayed.add(ended)
            try:
                await app(scope, receive, send)
            finally:
                self._relayed.discard(ended)
                ended.set()

        services.start_soon(serve_relayed, tracked, self._whole.answer, self._link.listener())
        self._site.supervisor.subscribe(self.refresh)
        self._link.on_change = self._follow
        self._follow()

    async def finish_relayed(self, deadline: float) -> None:
        """Wait for the requests that other workers have passed to this one, as the engine does for its own."""
        with trio.move_on_at(deadline):
            while self._relayed:
                await next(iter(self._relayed)).wait()

    def settled(self) -> None:
        """Tell the manager that this worker has started."""
        self._site.takes_connections = True
        self._link.tell(settled=True)

    async def reload(self, apply: Callable[[], Awaitable[bool]]) -> None:
        """Reload with `apply`, and tell the manager whether this worker uses the new configuration."""
        ordered = self._reloads
        is_used = await apply()
        self._link.tell(reloaded=ordered, reload_failed=not is_used)

    def placed_here(self, plugins: Sequence[LoadedPlugin]) -> list[LoadedPlugin]:
        """The plugins that this worker is to run now."""
        return self._remote_plugins.placed_here(plugins)

    def refresh(self, _changed: Supervised | None = None) -> None:
        """Look again at what runs elsewhere."""
        self._remote_plugins.refresh()
        units, single = self._site.supervisor.units, self._remote_plugins.single
        failed = {name for name, unit in units.items() if unit.state is PluginState.FAILED}
        self._link.tell(
            plugins={name: self._remote_plugins.report_of(unit) for name, unit in units.items()},
            is_ready=self._is_ready(),
            has_failed=not self._site.required.isdisjoint({*failed, *self._site.not_loaded}),
            has_single=not single.isdisjoint(units),
            leads=self._link.leads and single <= units.keys(),
        )

    async def wait_until_fit_to_serve(self) -> None:
        """Return when the leader's routes are known. A worker on trial also waits for its required plugins."""
        await self._remote_plugins.wait_known()
        if self._link.assignment.start == "trial":
            await self._site.supervisor.wait_for(self._is_ready)

    def _follow(self) -> None:
        """The manager has said something."""
        state = self._link.state
        self._site.refused_reload = state.refused_reload
        if state.reloads != self._reloads or self._link.leads != self._led:
            reloads, self._reloads, self._led = self._reloads, state.reloads, self._link.leads
            self._on_order(reload=state.reloads != reloads)
        self.refresh()

    def _is_ready(self) -> bool:
        return self._site.required.isdisjoint(self._site.readiness()["down"])
