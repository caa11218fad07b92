"""The breaking migrations of all plugins together, for the start, `quartet doctor` and `quartet plugins check`."""

from collections.abc import Sequence
from functools import partial

import structlog

from host.base.errors import HostError
from host.config.settings import Settings
from host.loader.discovery import LoadedPlugin
from host.services.migrations import migrate, pending_stops
from host.services.obstacles import Obstacle
from host.services.old_hosts import REMEDY, WATCH_S, OldHostConnected, Stop, refuse_old_hosts
from host.services.postgres import Postgres

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")


async def apply_breaking_migrations(settings: Settings, plugins: Sequence[LoadedPlugin]) -> None:
    """Migrate the plugins that have a breaking migration pending, after one watch for all of them and all workers.

    Raises:
        OldHostConnected: a host of an earlier version uses one of them. A plugin's own start reports any other error.
    """
    try:
        async with _open(settings) as postgres:
            if stops := await _watch(postgres, plugins, 0):
                log.info(f"looking for hosts of earlier versions for {WATCH_S:g} s", reason=str(stops[0]))
                stopping = {stop.plugin for stop in await _watch(postgres, plugins, WATCH_S)}
                for plugin in plugins:
                    folder, breaking = plugin.info.migrations, plugin.info.breaking_migrations
                    if plugin.name in stopping and folder is not None:
                        for applied in await migrate(postgres, plugin.name, folder, breaking, watch_s=0):
                            log.info("migrated", plugin=plugin.name, migration=applied)
    except OldHostConnected:
        raise
    except HostError as error:
        log.warning("the plugins apply their migrations themselves", reason=str(error))


async def examine_stops(settings: Settings, plugins: Sequence[LoadedPlugin]) -> list[Obstacle]:
    """What one look shows of pending breaking migrations. It is fatal if an old host is connected now."""
    try:
        async with _open(settings) as postgres:
            stops = await _watch(postgres, plugins, 0)
    except OldHostConnected as error:
        return [Obstacle(error.cause, REMEDY)]
    return [Obstacle(str(stop), REMEDY, is_fatal=False) for stop in stops]


def _open(settings: Settings) -> Postgres:
    own = settings.postgres
    return Postgres(own.url.reveal(), name="migrations", acquire_timeout_s=own.acquire_timeout)


async def _watch(postgres: Postgres, plugins: Sequence[LoadedPlugin], watch_s: float) -> list[Stop]:
    breaking = {each.name: each.info.breaking_migrations for each in plugins if each.info.breaking_migrations}
    return await refuse_old_hosts(postgres, partial(pending_stops, breaking), watch_s) if breaking else []
