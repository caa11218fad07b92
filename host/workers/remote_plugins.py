"""The routes of plugins that another worker runs.

Their requests are passed on, and wait while such a plugin moves to a new leader. All workers show one navigation.
"""

import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from typing import Any, Final

import trio

from host.base.errors import HttpProblem
from host.descriptors import Mount, Receive, Scope, Send, WebSocketPolicy
from host.http.dispatcher import RELAYED, Dispatcher
from host.loader.discovery import LoadedPlugin
from host.runtime.status import Site
from host.runtime.supervisor import UP, Supervised
from host.workers.link import WorkerLink
from host.workers.placement import placed_here, runs_in_one
from host.workers.relay import WorkerUnreachable, pass_on

_STARTING: Final = ("configured", "starting")
_STOPPING: Final = ("stopping", "stopped")
MOVE_S: Final = 20.0
"""How long a request waits for a plugin that is moving to another worker."""


class RemotePlugins:
    """Keeps the places of other workers' plugins in `dispatcher` and `site`."""

    def __init__(self, link: WorkerLink, site: Site, dispatcher: Dispatcher) -> None:
        self._link = link
        self._site = site
        self._dispatcher = dispatcher
        # Where each plugin is, or was before it began to move.
        self._places: dict[str, Any] = {}
        self._have_been_up: set[str] = set()
        self._mounted: dict[str, Any] = {}
        self.single: set[str] = set()
        self._changed = trio.Event()
        dispatcher.place = self._place

    async def wait_known(self) -> None:
        """Return when this worker leads, or the leader has started and so has reported its routes."""
        link = self._link
        while not (link.leads or link.state.workers.get(link.state.leader or 0, {}).get("is_settled")):
            await self._changed.wait()

    def placed_here(self, plugins: Sequence[LoadedPlugin]) -> list[LoadedPlugin]:
        """The plugins that this worker is to run now."""
        self.single = runs_in_one(plugins)
        return placed_here(plugins, leads=self._link.leads)

    def refresh(self) -> None:
        """Apply the latest state from the manager."""
        told = {
            name: plugin
            for number, worker in self._link.state.workers.items()
            if number != self._link.number
            for name, plugin in worker["plugins"].items()
            if name in self.single
        }
        here = self._site.supervisor.units
        own = {name: self.report_of(unit) for name, unit in here.items() if name in self.single}
        self._places |= {name: plugin["mounts"] for name, plugin in (told | own).items() if plugin["mounts"]}
        for name in [name for name in self._mounted if name in here or name not in self.single]:
            # Where it runs here now, its run has mounted it anew.
            del self._mounted[name]
            if name not in here:
                self._dispatcher.remove(name)
        for name, mounts in self._places.items():
            if name in self.single and name not in here and self._mounted.get(name) != mounts:
                self._dispatcher.mount(name, [self._mount(name, mount) for mount in mounts])
                self._mounted[name] = mounts
        known = told | own
        self._have_been_up |= {name for name, plugin in known.items() if plugin["record"]["state"] in UP}
        self._site.moving = {
            name for name in self._have_been_up & self.single if name not in known or known[name]["moves"]
        }
        self._dispatcher.hold = self._hold if self._site.moving else None
        self._site.elsewhere = {name: plugin for name, plugin in told.items() if name not in here}
        self._changed.set()
        self._changed = trio.Event()

    def report_of(self, unit: Supervised) -> dict[str, Any]:
        """Describe a local plugin for the other workers, in plain values."""
        starts = unit.state in _STARTING and not unit.failures and not unit.waits_for
        return {
            "record": {
                "name": unit.name,
                "enabled": True,
                "state": unit.state.value,
                "reason": unit.reason,
                "summary": unit.plugin.info.summary,
                "version": unit.plugin.version,
                "origin": unit.plugin.candidate.origin,
                **unit.appearance,
            },
            "moves": starts or (unit.state in _STOPPING and not self._link.leads),
            "pages": unit.navigation,
            "mounts": [
                {
                    "path": entry.path,
                    "body_bytes_max": entry.body_bytes_max,
                    "cross_origin": entry.cross_origin,
                    "own_cors": entry.own_cors,
                    "gives_way": entry.gives_way,
                    "own_sign_in": entry.own_sign_in,
                    "websocket": asdict(entry.websocket),
                }
                for entry in self._dispatcher.entries_of(unit.name)
            ],
        }

    async def _hold(self, owner: str) -> None:
        with trio.move_on_after(MOVE_S):
            while owner in self._site.moving and not self._site.draining:
                await self._changed.wait()

    def _place(self, mount: Mount) -> Mount:
        """Route a mount to the leader if the mount requests it. With no leader, this worker serves it."""

        async def in_leader(scope: Scope, receive: Receive, send: Send) -> None:
            leader = self._link.state.leader
            if leader is not None and not self._link.leads and RELAYED not in scope:
                with suppress(WorkerUnreachable):
                    return await pass_on(
                        self._link.path_of(leader), scope, receive, send, is_rate_limited=True, own_cors=mount.own_cors
                    )
            return await mount.app(scope, receive, send)

        return replace(mount, app=in_leader) if mount.workers == "one" else mount

    def _mount(self, name: str, told: dict[str, Any]) -> Mount:
        own_cors = told.get("own_cors", False)

        async def relay(scope: Scope, receive: Receive, send: Send) -> None:
            deadline = trio.current_time() + MOVE_S
            while trio.current_time() < deadline and name in self.single:
                changed = self._changed
                if (runner := self._runner_of(name)) is not None:
                    with suppress(WorkerUnreachable):
                        return await pass_on(self._link.path_of(runner), scope, receive, send, own_cors=own_cors)
                with trio.move_on_at(deadline):
                    await changed.wait()
            raise HttpProblem(503, f"{name} is moving to another worker", headers={"Retry-After": "1"}, plugin=name)

        # The worker that runs the plugin applies its other limits.
        return Mount(
            told["path"],
            relay,
            content_types=(),
            body_bytes_max=told["body_bytes_max"],
            request_timeout_s=math.inf,
            cross_origin=told["cross_origin"],
            own_cors=own_cors,
            gives_way=told.get("gives_way", False),
            own_sign_in=told.get("own_sign_in", False),
            websocket=WebSocketPolicy(**told["websocket"]),
            rate_limit="none",
        )

    def _runner_of(self, name: str) -> int | None:
        """The worker that runs the plugin; None while it moves. It may have moved here while a request waited."""
        if name in self._site.moving:
            return None
        if (unit := self._site.supervisor.units.get(name)) is not None:
            return self._link.number if unit.state in UP else None
        runners = (number for number, worker in self._link.state.workers.items() if name in worker["plugins"])
        return next((number for number in runners if number != self._link.number), None)
