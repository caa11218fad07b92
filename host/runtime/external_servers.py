"""Examines the Postgres and the Redis that the configuration names by URL, and refuses a set-up that cannot work.

A server that is away is no reason to refuse: the plugins wait for it.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import structlog
import trio

from host.base.errors import HostError, PluginError
from host.config.settings import Settings
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import Inventory

if TYPE_CHECKING:
    from host.services.postgres.examination import Examination as PostgresExamination
    from host.services.redis.examination import Examination as RedisExamination

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

START_EXAMINATION_TIMEOUT_S: Final = 3.0
"""The longest time by which a silent server delays the start."""


def users_of(service: Literal["postgres", "redis"], inventory: Inventory) -> list[LoadedPlugin]:
    """The enabled plugins that use the service under their configuration."""
    users = []
    for plugin in inventory.ordered:
        # The plugin's own start reports a `services_of` that raises.
        with suppress(PluginError):
            if plugin.name in inventory.configured and service in plugin.services(inventory.configured[plugin.name][1]):
                users.append(plugin)
    return users


def connections_per_worker(inventory: Inventory, settings: Settings) -> int:
    """How many connections to Postgres the plugins of one worker may hold together."""
    users = (inventory.configured[plugin.name][0] for plugin in users_of("postgres", inventory))
    return sum(own.postgres_connections_max or settings.postgres.connections_max for own in users)


async def examine_postgres(settings: Settings, users: Sequence[LoadedPlugin]) -> "PostgresExamination":
    """Examine the configured Postgres for these plugins. Raises `HostError` if it cannot be asked."""
    from host.services.postgres.examination import examine

    # A plugin that names Postgres only in `services_of` starts without its schema.
    schemas = [plugin.name for plugin in users if plugin.info.migrations and "postgres" in plugin.info.services]
    postgres = settings.postgres
    stores = any(plugin.info.migrations for plugin in users)
    return await examine(
        postgres.url.reveal(), schemas=schemas, session_url=postgres.reveal_session_url(), stores=stores
    )


async def examine_redis(settings: Settings, users: Sequence[LoadedPlugin]) -> "RedisExamination":
    """Examine the configured Redis for these plugins. Raises `HostError` if it cannot be asked."""
    from host.services.redis.examination import examine
    from host.services.redis.rights import needs_of

    needs = [need for plugin in users for need in needs_of(plugin.name, plugin.info)]
    return await examine(settings.redis.url.reveal(), needs)


async def refuse_unusable_servers(settings: Settings, inventory: Inventory) -> None:
    """Examine the servers that required plugins use, and log the obstacles that the host can work with.

    It also applies these plugins' breaking migrations, so that a host beside an old one ends before it serves.

    Raises:
        HostError: a server cannot work as it is set up, or an old host uses it. The message has causes and remedies.
    """
    refusals: list[str] = []
    answered: set[str] = set()

    async def look(subject: str, examine: Callable[[], Awaitable["PostgresExamination | RedisExamination"]]) -> None:
        with trio.move_on_after(START_EXAMINATION_TIMEOUT_S), suppress(HostError):
            found = await examine()
            if found.outage is not None:
                log.error(f"{subject} takes no writes", cause=found.outage.cause, remedy=found.outage.remedy)
            for obstacle in (*found.obstacles, *found.risks):
                if obstacle.is_fatal:
                    refusals.append(f"{subject} cannot be used: {obstacle.cause} — {obstacle.remedy}")
                else:
                    log.warning(f"{subject} works with a limit", cause=obstacle.cause, remedy=obstacle.remedy)
            answered.add(subject)

    def required(service: Literal["postgres", "redis"]) -> list[LoadedPlugin]:
        return [plugin for plugin in users_of(service, inventory) if plugin.name in inventory.required]

    async with trio.open_nursery() as nursery:
        if not settings.postgres.url.is_embedded and (users := required("postgres")):
            nursery.start_soon(look, "Postgres", partial(examine_postgres, settings, users))
        if not settings.redis.url.is_embedded and (users := required("redis")):
            nursery.start_soon(look, "Redis", partial(examine_redis, settings, users))
    if refusals:
        raise HostError("; ".join(sorted(refusals)))
    if "Postgres" in answered:
        from host.runtime.breaking_migrations import apply_breaking_migrations

        await apply_breaking_migrations(settings, required("postgres"))
