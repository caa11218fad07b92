"""Connects the store, the runner and the routes of files and batches."""

from collections.abc import Callable
from functools import partial

from host.api import ASGIApp, PluginContext, ServiceError
from plugins.gateway.api.keyed_routes import KeyedRoutes
from plugins.gateway.batch import internal_requests
from plugins.gateway.batch.memory_store import MemoryBatchStore
from plugins.gateway.batch.postgres_store import PostgresBatchStore
from plugins.gateway.batch.routes import BatchRoutes
from plugins.gateway.batch.runner import Runner
from plugins.gateway.batch.store import BatchStore
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.errors import ApiError


class Batches:
    """The store, who works the batches off (`runner.run` must run), and the routes that it adds to `keyed`."""

    def __init__(
        self,
        ctx: PluginContext,
        keyed: KeyedRoutes,
        app: ASGIApp,
        budgets: Budgets,
        has_keys: Callable[[], bool] = lambda: True,
        paused_ids: Callable[[], list[str]] = list,
    ) -> None:
        settings: Settings = ctx.config
        self.store: BatchStore = (
            PostgresBatchStore(ctx.postgres, budgets) if settings.use_postgres else MemoryBatchStore()
        )
        ask = partial(internal_requests.ask, app, budgets.results)
        self.runner = Runner(self.store, ask, settings.batches, ctx.draining, has_keys, paused_ids)
        BatchRoutes(keyed, self.store, settings.batches, self.runner.wake)

    async def read_file(self, tenant: str, file_id: str) -> tuple[str, bytes] | None:
        """See `ReadFile`. Raises `ApiError` 503 while Postgres is unavailable."""
        try:
            file = await self.store.file(tenant, file_id)
            content = None if file is None else await self.store.content(tenant, file_id)
        except ServiceError:
            message = "Files cannot be read now, because Postgres is unavailable. Try again."
            raise ApiError(503, "files_unavailable", message, retry_after_s=1) from None
        return None if file is None or content is None else (file.filename, content)
