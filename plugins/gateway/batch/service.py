"""Connects the store, the runner and the routes of files and batches."""

from collections.abc import Callable
from functools import partial

import trio

from host.api import ASGIApp, PluginContext, ServiceError
from plugins.gateway.api.file_references import files_too_large
from plugins.gateway.api.keyed_routes import KeyedRoutes
from plugins.gateway.batch import internal_requests
from plugins.gateway.batch.local_store import LocalBatchStore
from plugins.gateway.batch.postgres_store import PostgresBatchStore
from plugins.gateway.batch.routes import BatchRoutes
from plugins.gateway.batch.runner import Runner
from plugins.gateway.batch.store import BatchStore, copy_content
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.errors import ApiError


class Batches:
    """The store, the runner, and the routes that it adds to `keyed`. `run` and `runner.run` must run."""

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
        self._bytes_max = settings.body_bytes_max
        self._local = LocalBatchStore(ctx.data_dir / "files")
        # A run that was killed has left its files.
        self._local.close()
        self.store: BatchStore = PostgresBatchStore(ctx.postgres, budgets) if settings.use_postgres else self._local
        ask = partial(internal_requests.ask, app, budgets.results)
        self.runner = Runner(self.store, ask, settings.batches, ctx.data_dir, ctx.draining, has_keys, paused_ids)
        BatchRoutes(keyed, self.store, settings.batches, ctx.data_dir, self.runner.wake)

    async def run(self) -> None:
        """Delete the local files when the gateway stops."""
        try:
            await trio.sleep_forever()
        finally:
            self._local.close()

    async def read_file(self, tenant: str, file_id: str) -> tuple[str, bytes] | None:
        """See `ReadFile`. Raises `ApiError` 413 for a file above the limit of requests, and 503 without Postgres."""
        pieces: list[bytes] = []

        async def keep(piece: bytes) -> None:
            pieces.append(piece)

        try:
            file = await self.store.file(tenant, file_id)
            if file is not None and file.bytes > self._bytes_max:
                raise files_too_large(self._bytes_max)
            if file is None or not await copy_content(self.store, file, keep):
                return None
        except ServiceError:
            message = "Files cannot be read now, because Postgres is unavailable. Try again."
            raise ApiError(503, "files_unavailable", message, retry_after_s=1) from None
        return file.filename, b"".join(pieces)
