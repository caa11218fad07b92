"""Opening the services that a plugin declared, for one run of it, and closing them after.

Each plugin has connections of its own: one that hogs its pool, or leaves a connection in a bad state, takes nothing
from another.
"""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Literal, Self

import trio

from host.config.settings import Settings
from host.context import Lent
from host.loader.discovery import LoadedPlugin
from host.runtime.plugin_run import RunSettings

if TYPE_CHECKING:
    from host.http.client.transport import TrioTransport

EXPIRY_INTERVAL_S: Final = 10.0


@dataclass(frozen=True, slots=True)
class Lender:
    """Where the services are, and how long a plugin waits for them. `url_of` is asked when one is opened."""

    url_of: Callable[[Literal["postgres", "redis"]], str]
    acquire_timeout_s: float
    response_timeout_s: float
    redis_timeout_s: float
    postgres_session_url: str | None = field(default=None, repr=False)

    @classmethod
    def configured(cls, settings: Settings, url_of: Callable[[Literal["postgres", "redis"]], str]) -> Self:
        """A lender with the time limits and the session URL of these settings."""
        postgres = settings.postgres
        session_url = postgres.reveal_session_url()
        return cls(url_of, postgres.acquire_timeout, postgres.response_timeout, settings.redis.timeout, session_url)

    @asynccontextmanager
    async def lend(self, plugin: LoadedPlugin, settings: RunSettings) -> AsyncIterator[Lent]:
        """Open the services the plugin declared. Connections open on first use, so an unavailable server causes no
        error yet. All are closed when the block exits or is cancelled."""
        services = plugin.info.services if settings.services is None else settings.services
        lent = Lent()
        # Imports stand where they are needed, so that a host whose plugins use none of it starts without their weight.
        async with trio.open_nursery() as nursery:
            if "http" in services:
                from host.http.client.proxies import outbound_transport
                from host.http.client.transport import open_client

                lent.http_transport = outbound_transport()
                lent.http = open_client(transport=lent.http_transport)
                nursery.start_soon(_close_expired, lent.http_transport)
            if "postgres" in services:
                from host.services.postgres import Postgres

                lent.postgres = Postgres(
                    self.url_of("postgres"),
                    name=f"quartet/{plugin.name}",
                    connections_max=settings.postgres_connections_max,
                    acquire_timeout_s=self.acquire_timeout_s,
                    response_timeout_s=self.response_timeout_s,
                    session_conninfo=self.postgres_session_url,
                )
            if "redis" in services:
                from host.services.redis import Redis

                lent.redis = Redis(  # type: ignore[abstract]
                    self.url_of("redis"), name=f"quartet-{plugin.name}", timeout_s=self.redis_timeout_s
                )
                await nursery.start(lent.redis.run, name=f"{plugin.name}.redis")
            try:
                yield lent
            finally:
                with trio.CancelScope(shield=True):
                    if lent.http is not None:
                        await lent.http.aclose()
                    if lent.postgres is not None:
                        await lent.postgres.aclose()
                nursery.cancel_scope.cancel("the plugin gives its services back")


async def _close_expired(transport: "TrioTransport") -> None:
    """Close connections that have been idle too long, even if the plugin makes no more requests."""
    while True:
        await trio.sleep(EXPIRY_INTERVAL_S)
        transport.close_expired()
