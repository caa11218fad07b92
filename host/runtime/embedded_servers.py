"""The embedded servers of one host: started when the first plugin that needs one is enabled, and where they are."""

from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Literal

import trio

from host.base.data_dir import ensure_directory
from host.config.settings import Settings
from host.loader.inventory import Inventory
from host.runtime.data_folder_use import run_marking_use
from host.runtime.external_servers import connections_per_worker, users_of
from host.runtime.last_postgres import record_postgres
from host.services.embedded import Endpoint, run_embedded_postgres, run_embedded_redis
from host.system.start_report import start_line

CONNECTIONS_MIN = 100
"""Minimum connection limit of embedded Postgres: covers one process's plugins, commands and users."""
CONNECTIONS_SPARE = 20


class EmbeddedServers:
    """The embedded servers. `endpoints` maps running ones by service; `announce` gets a line per start."""

    def __init__(self, announce: Callable[[str], None]) -> None:
        self.endpoints: dict[str, Endpoint] = {}
        self._announce = announce
        self._has_marked_folder = False

    def url_of(self, settings: Settings, service: Literal["postgres", "redis"]) -> str:
        """A service's URL. An embedded server may not start until a reload enables a plugin that needs it."""
        endpoint, configured = self.endpoints.get(service), getattr(settings, service).url
        return endpoint.url if endpoint else str(configured.reveal())

    async def start(self, nursery: trio.Nursery, settings: Settings, inventory: Inventory) -> None:
        """Start those that an enabled plugin needs and that do not run yet, and wait until they answer.

        The data folder then records which Postgres the plugins use, embedded or not. It also gets a dump of the
        embedded database if a plugin is about to apply a breaking migration.

        Raises:
            HostError: (or a group of them) one cannot be started, or the folder or the dump cannot be made.
        """
        used = [service for service in ("postgres", "redis") if users_of(service, inventory)]
        needed: set[str] = {service for service in used if getattr(settings, service).url.is_embedded}
        # One more worker runs while they are replaced.
        connections = connections_per_worker(inventory, settings) * (settings.server.worker_count + 1)
        data_dir = ensure_directory(settings.data.dir.absolute())
        await self.start_these(nursery, data_dir, needed, connections)
        if "postgres" in needed:
            # A host without Postgres need not import the driver.
            from host.runtime.upgrade_dump import dump_before_breaking_migrations

            users = users_of("postgres", inventory)
            await dump_before_breaking_migrations(self.endpoints["postgres"].url, data_dir, users)
        if not self._has_marked_folder:
            await nursery.start(run_marking_use, data_dir)
            self._has_marked_folder = True
        if "postgres" in used:
            record_postgres(settings)

    async def start_these(self, nursery: trio.Nursery, data_dir: Path, services: set[str], connections: int) -> None:
        """Start those of `services` that do not run yet. The plugins open up to `connections` to Postgres."""
        needed = services - self.endpoints.keys()

        async def start(service: str, run: Callable[..., Awaitable[None]]) -> None:
            began_s = trio.current_time()
            self.endpoints[service] = await nursery.start(run, data_dir)
            took_s = trio.current_time() - began_s
            self._announce(start_line(service, f"embedded {self.endpoints[service].version}", took_s))

        async with trio.open_nursery() as starting:
            if "postgres" in needed:
                most = max(CONNECTIONS_MIN, connections + CONNECTIONS_SPARE)
                run = partial(run_embedded_postgres, settings={"max_connections": str(most)})
                starting.start_soon(start, "postgres", run)
            if "redis" in needed:
                starting.start_soon(start, "redis", run_embedded_redis)
