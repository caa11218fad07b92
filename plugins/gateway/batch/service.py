"""Files and batches put together, for one run of the gateway."""

from host.api import ASGIApp, PluginContext
from plugins.gateway.api.keyed_routes import KeyedRoutes
from plugins.gateway.batch import internal_requests
from plugins.gateway.batch.internal_requests import Answer
from plugins.gateway.batch.memory_store import MemoryBatchStore
from plugins.gateway.batch.postgres_store import PostgresBatchStore
from plugins.gateway.batch.routes import BatchRoutes
from plugins.gateway.batch.runner import Runner
from plugins.gateway.batch.store import BatchStore
from plugins.gateway.config.settings import Settings


class Batches:
    """The store, who works the batches off (`runner.run` must run), and the routes that it adds to `keyed`."""

    def __init__(self, ctx: PluginContext, keyed: KeyedRoutes, app: ASGIApp) -> None:
        settings: Settings = ctx.config
        self.store: BatchStore = PostgresBatchStore(ctx.postgres) if settings.use_postgres else MemoryBatchStore()

        async def ask(path: str, body: bytes, tenant: str, request_id: str) -> Answer:
            return await internal_requests.ask(app, path, body, tenant=tenant, request_id=request_id)

        self.runner = Runner(self.store, ask, settings.batches, ctx.draining)
        BatchRoutes(keyed, self.store, settings.batches, self.runner.wake)
