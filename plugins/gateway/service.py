"""Connects the gateway's parts for one run of the plugin, and applies reloads to them."""

import os
import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from functools import cache, partial
from typing import TYPE_CHECKING, Any, Final

import trio

from host.api import (
    Figure,
    HostError,
    PluginContext,
    PoolLimits,
    Receive,
    Remark,
    Request,
    Scope,
    Send,
    TrioTransport,
    next_tick,
    proxy_of,
)
from plugins.gateway.admin.card import CardFigures
from plugins.gateway.admin.customer_budgets import CustomerBudgetRoutes
from plugins.gateway.admin.dashboard import Dashboard
from plugins.gateway.admin.erasing import ErasureRoutes
from plugins.gateway.admin.groups import check_groups, publish_groups
from plugins.gateway.admin.key_history import HistoryRoutes
from plugins.gateway.admin.key_routes import KeyRoutes
from plugins.gateway.admin.lesson_routes import LessonRoutes
from plugins.gateway.admin.price_routes import PriceRoutes
from plugins.gateway.admin.provider_routes import ProviderRoutes
from plugins.gateway.admin.public_view import PublicView
from plugins.gateway.admin.redis_import import refuse_spend_in_redis
from plugins.gateway.admin.routes import AdminRoutes, require_demo
from plugins.gateway.admin.settle_routes import SettleRoutes
from plugins.gateway.admin.spend_routes import SpendRoutes
from plugins.gateway.admin.stats import Stats
from plugins.gateway.alerts.service import Alerts
from plugins.gateway.api.disconnect_watcher import DisconnectWatcher
from plugins.gateway.api.generation import generation
from plugins.gateway.api.keyed_routes import KeyedRoutes
from plugins.gateway.api.operations import MCP_OPERATION
from plugins.gateway.api.response_routes import VISITORS, Responses
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.api.spans import Spans
from plugins.gateway.batch.service import Batches
from plugins.gateway.budgets.estimates import Payer
from plugins.gateway.cache.semantic import SemanticCache
from plugins.gateway.cache.store import Store
from plugins.gateway.clock import now_ms
from plugins.gateway.config.aws import has_botocore, load_botocore
from plugins.gateway.config.settings import LimitedSettings, Settings
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.usage import Price
from plugins.gateway.demo.keyless import Keyless
from plugins.gateway.demo.routes import DemoRoutes
from plugins.gateway.demo.sandbox import simulated_providers
from plugins.gateway.extension import Hooks
from plugins.gateway.extension_calls import ExtensionCalls
from plugins.gateway.filters.answers import texts_in
from plugins.gateway.filters.chain import Filters
from plugins.gateway.keys.admission import Admission, Key
from plugins.gateway.keys.balances import publish_budgets
from plugins.gateway.keys.belongings import OwnedKeys
from plugins.gateway.keys.limits import LocalLimits, SharedLimits
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.keys.settlement import Settler
from plugins.gateway.providers.credentials import Lease
from plugins.gateway.providers.price_list import INSTALLED, NoPrices, PriceList
from plugins.gateway.providers.price_updates import PriceUpdates
from plugins.gateway.providers.published_prices import load_prices
from plugins.gateway.realtime.endpoint import Realtime
from plugins.gateway.realtime.opener import SessionOpener, connect_directly
from plugins.gateway.request_log.log import RequestLog
from plugins.gateway.request_log.routes import RequestLogRoutes
from plugins.gateway.responses.store import ResponseStore
from plugins.gateway.review.known_models import KnownModels
from plugins.gateway.review.limits import review_limits
from plugins.gateway.shared_redis import SharedRedis
from plugins.gateway.stored_summary import KEYS_MARK, SummaryWriter
from plugins.gateway.telemetry.counters import Telemetry
from plugins.gateway.telemetry.observers import Observers
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from plugins.gateway.mcp.endpoint import McpEndpoint

SWEEP_INTERVAL_S: Final = 1.0
"""How often idle connections and the dashboard's former viewers are dropped."""
IDLE_MAX: Final = 1024
"""Connections kept open for the next request. Opening one costs as much as relaying a short stream, TLS aside."""
_FIXED: Final[tuple[Callable[[Settings], Any], ...]] = (
    lambda settings: (settings.use_postgres, settings.use_redis),
    lambda settings: (settings.upstream_connections_max, settings.body_bytes_max, settings.clocks.total),
    lambda settings: (settings.simulated.enabled == "off", settings.demo),
    lambda settings: (settings.traces, settings.cache.semantic, settings.batches),
    lambda settings: settings.tool_servers,
)
"""Settings that are fixed for a run: services, connection pool, mount limits, the servers it starts, span export
thread, embedder, and MCP server connections."""
_STATES: Final = {"closed": 0, "half_open": 1, "open": 2}


class Gateway:
    """One run of the plugin. `serve` makes it ready; before that its routes answer 503 by the host."""

    def __init__(self, ctx: PluginContext) -> None:
        self.ctx = ctx
        settings: Settings = ctx.config
        workers = Workers(ctx)
        self._postgres = postgres = ctx.postgres if settings.use_postgres else None
        self.simulated = {} if settings.simulated.enabled == "off" else simulated_providers(settings.simulated)
        self.telemetry = Telemetry(ctx.metrics, now_ms)
        mark = ctx.shared_dir / "has-had-keys"
        self.admission = Admission(
            settings.virtual_keys, ctx.require_admin, mark, settings.require_keys, settings.teams
        )
        self.redis = redis = SharedRedis(ctx.redis) if settings.use_redis else None
        self.limits = LocalLimits() if redis is None else SharedLimits(redis, settings.limits)
        seat = f"{socket.gethostname()}:{ctx.data_dir.resolve()}"
        stored_mark = ctx.shared_dir / KEYS_MARK
        self._summary = SummaryWriter(ctx, self.admission, lambda: self.settings.models)
        self.keys = KeyManager(
            self.admission,
            self.limits,
            postgres,
            workers,
            seat,
            stored_mark,
            settings.tool_servers,
            shares_redis=settings.use_redis,
        )
        self.keys.on_change = self._summary.write_as_leader
        self.owned_keys = OwnedKeys(self.admission, self.keys)
        # Several workers set `use_postgres` too. A gateway that would refuse its stored keys must not look ready.
        relies_on_postgres = "use_postgres" in settings.model_fields_set or stored_mark.exists()
        self.starts_without_postgres = settings.use_postgres and not relies_on_postgres
        self._configure_budgets(settings)
        self.telemetry.bill = self._bill
        if postgres is not None:
            self.telemetry.open_calls = self.keys.budgets.open_calls
            self.keys.budgets.open_calls.payer_of = self._payer_of
        most = settings.upstream_connections_max
        self.proxy = proxy_of(os.environ)
        self.transport = TrioTransport(
            limits=PoolLimits(connections_max=most, connections_per_origin_max=most, idle_max=min(most, IDLE_MAX)),
            connect=self.proxy.connect if self.proxy is not None else None,
        )
        self.store = Store(settings.cache, redis, frozenset(self.simulated), workers)
        responses = ResponseStore(postgres, ctx.shared_dir / "owners.sqlite")
        responses.configure(settings.stored_responses)
        self._responses = Responses(responses, settings.clocks.total, workers)
        self._disconnects = DisconnectWatcher(ctx.draining)
        self._semantic = SemanticCache(settings.cache.semantic) if settings.cache.semantic.embedder else None
        self.request_log = RequestLog(settings.request_log, postgres)
        self.filters = Filters(ExtensionCalls("filter", ctx.extensions(Hooks.quartet_gateway_filter)), settings.filters)
        self.observers = Observers(ExtensionCalls("observer", ctx.extensions(Hooks.quartet_gateway_observer)), texts_in)
        self.observers.owner_of = self.keys.owner_of
        self._suppliers = ExtensionCalls("credentials", ctx.extensions(Hooks.quartet_gateway_credentials))
        self.request_log.observers = self.observers
        self.keyed = KeyedRoutes(self.admission, self.limits, self.request_log)
        self.batches = Batches(
            ctx, self.keyed, self.serve_v1, self.keys.budgets, self._has_keys_and_prices, self._paused_ids
        )
        self._shared = SharedState(
            self.transport,
            tuple(self.simulated.values()),
            self.store,
            self._responses,
            self.admission,
            self.limits,
            self.telemetry,
            self._disconnects,
            self.request_log,
            self.batches.read_file,
            self._semantic,
            Spans(settings.traces, self._dialect_of) if settings.traces.endpoint else None,
            filters=self.filters,
            lease_of=cache(partial(Lease, self._suppliers)),
        )
        self.current = generation(settings, self._shared, price_list=NoPrices())
        self._retries_refused_before = 0
        self.keyless = Keyless(settings, self._shared, workers.below("keyless"), ctx.draining)
        self.demo = DemoRoutes(ctx, lambda: self.settings, self.admission.administrator)
        connect = connect_directly if self.proxy is None else self.proxy.connect
        opener = SessionOpener(connect, lambda: self.settings.clocks.connect, self.telemetry.upstream_failed)
        self.realtime = Realtime(
            self.serve_v1,
            self.admission,
            self.limits,
            self.telemetry,
            self.request_log,
            opener,
            lambda: self.current.targets,
            partial(self.filters.check_unseen, "realtime"),
        )
        self.mcp = _mcp(ctx, self.request_log)
        if self.mcp is not None:
            self.keyed.add(MCP_OPERATION.method, MCP_OPERATION.path, partial(self._serve_mcp, self.mcp))
        demos = self.demo.total if settings.has_demo else None
        self._card = CardFigures(self.telemetry, demos, workers)
        stats = Stats(
            self.telemetry,
            self.store,
            self.simulated,
            lambda: self.current,
            demos,
            self.mcp.states if self.mcp else list,
        )
        self._dashboard = Dashboard(stats, PublicView(self.simulated), workers)
        self.admin = AdminRoutes(
            ctx,
            self._dashboard,
            workers,
            self.store,
            self.keys,
            self.simulated,
            self.keyless.sandbox.shared.store,
            self._review_limits,
        )
        self.requests = RequestLogRoutes(ctx, self.request_log, self.admin.router, self.admin.is_admin, self._price_of)
        self.spend = SpendRoutes(ctx, self.keys, self._price_of)
        self.price_updates = PriceUpdates(
            ctx, postgres, workers, lambda: self.settings.price_updates, self._renew_prices
        )
        self.prices = PriceRoutes(
            ctx, self.price_updates, lambda: self.current.targets, self.keys.ledger, self.telemetry
        )
        self._lessons = LessonRoutes(ctx, self._shared.lessons, lambda: self.current.targets, workers)
        self.providers = ProviderRoutes(ctx, lambda: self.current, self._shared, self._lessons)
        settling = SettleRoutes(ctx, Settler(self.admission, self.keys, postgres))
        self.history = HistoryRoutes(ctx, self.keys)
        self.customer_budgets = CustomerBudgetRoutes(ctx, self.admission, self.keys)
        self.admin.router.include(KeyRoutes(ctx, self.keys, self._review_limits), self.history, self.customer_budgets)
        self.admin.router.include(settling, self.spend, self.prices, self.providers, self._lessons)
        self.alerts = Alerts(
            ctx,
            postgres,
            self.admission,
            self.keys.book,
            lambda: self.settings.alert_webhook,
            lambda: self.current.targets,
        )
        self.admin.router.include(self.alerts)
        self.admin.router.include(ErasureRoutes(ctx, self.keys, self.request_log, self.alerts.outbox, workers))
        ctx.metrics.read_at_scrape(self._read_metrics)

    @property
    def settings(self) -> Settings:
        """The newest configuration."""
        return self.current.settings

    def serve_v1(self, scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        """The app of `/v1`: each request goes the ways of the configuration that it begins under."""
        if not self.admission.needs_keys and self.keyless.serves(scope):
            return self.keyless(scope, receive, send)
        return self.current.api(scope, receive, send)

    def reconfigure(self, settings: Settings) -> bool:
        """Take over a new configuration: new requests go by it, those under way end as they began.

        Returns False, with nothing changed, when it differs in what only a new run of the plugin can change.
        """
        if any(part(settings) != part(self.settings) for part in _FIXED):
            return False
        for provider in self.simulated.values():
            provider.first_token_s = settings.simulated.first_token
            provider.token_interval_s = settings.simulated.token_interval
        self.admission.configure(settings.virtual_keys, settings.require_keys, settings.teams)
        self.limits.configure(settings.limits)
        self._configure_budgets(settings)
        self.store.configure(settings.cache)
        self._responses.store.configure(settings.stored_responses)
        self.request_log.configure(settings.request_log)
        self.filters.required = settings.filters
        self.filters.warn_of_gaps(self.admission)
        self._renew(settings)
        self.price_updates.read_file()
        self.keyless.configure(settings)
        self._summary.write_as_leader()
        return True

    async def serve(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Start the simulated providers, then carry flights until cancelled."""
        async with self._closed_at_end(), trio.open_nursery() as nursery:
            for provider in self.simulated.values():
                await nursery.start(provider.run)
            if self.settings.use_redis:
                await nursery.start(refuse_spend_in_redis, self.ctx, self._postgres)
                nursery.start_soon(self.store.run)
            if isinstance(self.limits, SharedLimits):
                nursery.start_soon(self.limits.run)
            if self.current.targets.has_real_providers:
                await trio.to_thread.run_sync(load_prices, limiter=self.ctx.threads)
            if has_botocore() and any(each.signer for each in self.current.targets.providers.values()):
                await trio.to_thread.run_sync(load_botocore, limiter=self.ctx.threads)
            self._renew_prices(INSTALLED)
            await nursery.start(self.keys.run, self.starts_without_postgres)
            nursery.start_soon(self._summary.run)
            nursery.start_soon(self.prices.recall)
            nursery.start_soon(self._responses.store.run)
            nursery.start_soon(self._responses.store.issuers.run)
            if self.settings.use_postgres:
                nursery.start_soon(self.request_log.run)
            if self.mcp is not None:
                await nursery.start(self.mcp.run)
            await nursery.start(self.keyless.sandbox.run)
            await nursery.start(self.demo.visits.run)
            # This comes last, because the other workers tell this one of new prices only once it is ready.
            await nursery.start(self.price_updates.run)
            nursery.start_soon(self._disconnects.run)
            nursery.start_soon(self.batches.run)
            nursery.start_soon(self._lessons.run)
            nursery.start_soon(self.transport.run_watch)
            nursery.start_soon(self._run_sweeps)
            self.current.api.delivery.nursery = nursery
            self.filters.warn_of_gaps(self.admission)
            task_status.started()

    async def figures(self) -> Sequence[Figure]:
        """The figures of the card. The leading worker collects them for all."""
        return await self._card.figures(self.current.targets.offers_simulated) if self.ctx.siblings.is_leader else ()

    async def check_standbys(self) -> None:
        """A health check: the groups have their targets, and these could take their requests."""
        check_groups(self.current)

    async def page(self, request: Request) -> Mapping[str, Any]:
        """The data of `/gateway`, with what this caller can do at `/v1`."""
        is_admin, targets = self.ctx.is_admin(request.scope), self.current.targets
        # A copied example has neither the admin token nor the browser's session.
        needs_key = self.admission.needs_keys or not targets.offers_simulated
        offers = targets.offers(self.current.api.found_models)
        models = [each.name for each in offers if each.is_simulated or (is_admin and needs_key)]
        return {
            **await self.admin.page(request.params, is_admin=is_admin),
            "is_admin": is_admin,
            "is_member": bool(request.person and self.keys.teams.of(request.person)),
            "needs_key": needs_key,
            "form_needs_key": self.admission.needs_keys or (needs_key and not is_admin),
            "example_model": models[0] if models else None,
            "has_cache": self.settings.cache.enabled,
        }

    async def demo_refusal(self, scope: Scope, receive: Receive, send: Send) -> None:
        """An app for the paths of a demo that is off."""
        require_demo(self.settings)

    def _renew(self, settings: Settings, price_list: PriceList | None = None) -> None:
        self._retries_refused_before += self.current.pipeline.retry_budget.refused_count
        self.current = generation(settings, self._shared, self.current, price_list)

    def _renew_prices(self, price_list: PriceList) -> None:
        self._renew(self.settings, price_list)

    def _review_limits(self, limits: LimitedSettings) -> Iterable[Remark]:
        models = KnownModels(self.settings, self.current.targets.price_list)
        return review_limits(limits, self.settings, models)

    def _has_keys_and_prices(self) -> bool:
        return not self.admission.awaits_stored_keys and not self.current.targets.awaits_prices

    def _paused_ids(self) -> list[str]:
        return [key.tenant for key in self.admission.by_name.values() if key.paused_by]

    def _price_of(self, name: str) -> Price:
        return self.current.targets.price_of(name)

    def _bill(self, bill: Bill) -> None:
        if bill.tenant == VISITORS:
            return
        self.keys.bill(bill)
        if bill.nano_usd:
            self._summary.note_bill()
        if self.observers.calls.extensions.names:
            self.observers.charged(bill)

    def _payer_of(self, bill: Bill) -> Payer | None:
        return None if bill.tenant == VISITORS else self.keys.billing.payer_of(bill)

    async def _serve_mcp(self, mcp: "McpEndpoint", request: Request, key: Key) -> None:
        self.filters.check_unseen("mcp", key)
        await mcp.serve(request, key)

    def _configure_budgets(self, settings: Settings) -> None:
        self.telemetry.free_counts = settings.free_counts
        self.keys.budgets.wait_s = settings.limits.wait

    @asynccontextmanager
    async def _closed_at_end(self) -> AsyncIterator[None]:
        try:
            yield
        finally:
            if self.ctx.draining.is_set():
                self.observers.ended.set()
            await self.keys.close()
            await self.transport.aclose()
            if self._shared.spans is not None:
                with trio.CancelScope(shield=True):
                    await trio.to_thread.run_sync(self._shared.spans.close, limiter=self.ctx.threads)

    def _dialect_of(self, provider: str) -> str:
        known = self.current.targets.providers.get(provider)
        return known.dialect if known is not None else ""

    async def _run_sweeps(self) -> None:
        while True:
            self.transport.close_expired()
            self._dashboard.expire_viewers()
            await next_tick(SWEEP_INTERVAL_S)

    def _read_metrics(self) -> dict[str | tuple[str, ...], float]:
        memory = self.store.memory
        worst: dict[str, int] = {}
        for target in self.current.targets.known():
            worst[target.provider.name] = max(worst.get(target.provider.name, 0), _STATES[target.breaker.state])
        gauges = {
            "cache_bytes": memory.bytes_used,
            "cache_entries": len(memory),
            "flights": self.current.api.flights,
            "redis_away": self.redis is not None and self.redis.is_unavailable,
        }
        self.telemetry.publish(gauges, worst)
        publish_budgets(self.admission, self.ctx.metrics)
        publish_groups(self.current, self.ctx.metrics)
        without_redis = self.limits.unavailable_count if isinstance(self.limits, SharedLimits) else 0
        counted = self.telemetry.counted()
        for calls in (self.filters.calls, self.observers.calls, self._suppliers):
            counted |= {("extension_failures_total", name, calls.kind): count for name, count in calls.failures.items()}
        return counted | {
            "cache_evictions_total": memory.evicted_count,
            "retries_refused_total": self._retries_refused_before + self.current.pipeline.retry_budget.refused_count,
            "limits_unavailable_total": without_redis + self.keys.budgets.unavailable_count,
            "semantic_hits_total": self._semantic.hit_count if self._semantic is not None else 0,
            "semantic_failures_total": self._semantic.failure_count if self._semantic is not None else 0,
        }


def _mcp(ctx: PluginContext, request_log: RequestLog) -> "McpEndpoint | None":
    settings: Settings = ctx.config
    if not settings.tool_servers:
        return None
    # The SDK is an extra, and loaded only where it is wanted.
    try:
        from plugins.gateway.mcp.endpoint import McpEndpoint
    except ImportError:
        raise HostError("plugins.gateway.tool_servers needs MCP's SDK: pip install 'quartet-host[mcp]'") from None
    return McpEndpoint(
        settings.tool_servers,
        settings.body_bytes_max,
        request_log=request_log,
        is_leader=lambda: ctx.siblings.is_leader,
    )
