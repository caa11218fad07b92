"""The former names of the host's runtime and of its doctor."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager
from typing import Final

import trio

from host.base.secret import ServiceUrl
from host.commands.doctor import servers
from host.commands.doctor.findings import Finding
from host.context import Lent
from host.loader.discovery import LoadedPlugin
from host.runtime.plugin_run import RunSettings
from host.runtime.supervisor import SupervisedConfig, Supervisor

CONNECT_TIMEOUT_S: Final = 3.0
Wait = Callable[[], Awaitable[None]]


async def replace(
    self: Supervisor,
    name: str,
    plugin: LoadedPlugin,
    configured: SupervisedConfig,
    wait: Wait = trio.lowlevel.checkpoint,
) -> None:
    """Give a plugin another configuration: as it runs, where it can take it over, else by a restart.

    A restart begins after `wait`. Its dependents stop before and come back after.
    """
    if not self.offer(plugin, configured):
        await wait()
        await self.restart(plugin, configured)


@asynccontextmanager
async def lend_nothing(plugin: LoadedPlugin, settings: RunSettings) -> AsyncIterator[Lent]:
    """Lend no services at all."""
    yield Lent()


def check_postgres_server(url: ServiceUrl, needed: int) -> Iterator[Finding]:
    """Whether a Postgres that answers has room for one host's connections, and the same time as this machine."""
    found = servers._examined_postgres(url)
    yield from [found] if isinstance(found, Finding) else servers._judge_postgres_server(found, needed)


def check_redis_memory(url: ServiceUrl) -> Finding:
    """Check that a reachable Redis does not evict keys, because it stores locks and seats."""
    found = servers._examined_redis(url)
    return found if isinstance(found, Finding) else servers._judge_eviction(found)
