"""The hooks of the gateway. Importing them imports its whole server side."""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Final

from host.api import (
    Article,
    Belongings,
    Card,
    Command,
    HealthCheck,
    Metric,
    Mount,
    Page,
    PlainCommand,
    PluginContext,
    PluginInfo,
    RateLimit,
    RedisRights,
    Router,
    Service,
    Task,
    hookimpl,
    operations_of,
)
from plugins.gateway.admin.customer_budgets import CustomerBudgetRoutes
from plugins.gateway.admin.erasing import ErasureRoutes
from plugins.gateway.admin.key_history import HistoryRoutes
from plugins.gateway.admin.key_routes import KeyRoutes
from plugins.gateway.admin.lesson_routes import LessonRoutes
from plugins.gateway.admin.price_routes import PRICES, PriceRoutes
from plugins.gateway.admin.provider_routes import ProviderRoutes
from plugins.gateway.admin.routes import BASE, AdminRoutes
from plugins.gateway.admin.settle_routes import SettleRoutes
from plugins.gateway.admin.spend_routes import SpendRoutes
from plugins.gateway.alerts.service import Alerts
from plugins.gateway.api.http_only import http_only
from plugins.gateway.api.model_service import ModelService
from plugins.gateway.api.operations import MCP_OPERATION, RERANK_V2, V1
from plugins.gateway.api.sdk_paths import with_sdk_paths
from plugins.gateway.batch.routes import BATCH_OPERATIONS, BATCHES, FILE_OPERATIONS, FILES, FORM_BYTES_MAX
from plugins.gateway.budgets.lasting_spend import SPEND
from plugins.gateway.config.settings import Settings
from plugins.gateway.demo.routes import DEMO, PROOF, DemoRoutes
from plugins.gateway.extension import Hooks, Models
from plugins.gateway.figures import routes as figures
from plugins.gateway.keys.lasting_revocations import REVOCATIONS
from plugins.gateway.keys.people import with_people
from plugins.gateway.litellm.requests import health_mounts
from plugins.gateway.providers.price_updates import LIST_BYTES_MAX
from plugins.gateway.request_log.routes import RequestLogRoutes
from plugins.gateway.review import review_settings
from plugins.gateway.service import Gateway
from plugins.gateway.shared_redis import CHECK_INTERVAL_S
from plugins.gateway.telemetry.counters import metrics

WEB: Final = Path(__file__).parents[2] / "web" / "gateway"
EMBLEM: Final = (WEB / "card" / "emblem.svg").read_text(encoding="utf-8")
CACHE_PROOF: Final = (
    '<link rel="stylesheet" href="/gateway/proof/cache-proof.css">'
    '<script type="module" src="/gateway/proof/cache-proof.js"></script>'
) + (WEB / "proof" / "cache_proof.html").read_text(encoding="utf-8")
ARTICLE: Final = Article(
    "llm-gateway",
    "A gateway that keeps working",
    "How another provider answers when one fails, and why a stream that was cut is never continued.",
    WEB / "article",
)
BATCHES_STOP_S: Final = 20.0
"""How long a stop waits for the requests of batches that are under way: what they cost would be paid again."""
_OBSERVERS_STOP_S: Final = 15.0
_ALERTS_STOP_S: Final = 2.0
PROOF_S_MAX: Final = 120.0
"""A proof runs for a minute at the most, and its last requests somewhat longer."""
PRICE_CHECK_INTERVAL_S: Final = 5.0
DEMO_LIMIT: Final = RateLimit(per_s=30, burst=600)
"""The page's steady stream must not use up a visitor's allowance for the rest of the site."""


def _services(config: Settings) -> frozenset[Service]:
    wanted: set[Service] = set()
    if config.use_postgres:
        wanted.add("postgres")
    if config.use_redis:
        wanted.add("redis")
    return frozenset(wanted)


@hookimpl
def quartet_info() -> PluginInfo:
    """The gateway's description and dependencies. It uses Postgres and Redis as configured."""
    return PluginInfo(
        summary="An LLM gateway that keeps answering: any OpenAI client on /v1.",
        requires_api="1.9",
        services_of=_services,
        review=review_settings,
        articles=(ARTICLE,),
        reads_files=lambda config: bool(config.price_updates.file),
        redis_rights=(
            RedisRights(
                "~quartet:gateway:*",
                "eval evalsha get set del unlink scan time hmget hgetall hset pexpire pttl",
                "the gateway cannot share its limits and its cache",
                vital=("~quartet:gateway:*", "+eval", "+evalsha", "+hset"),
                sample="quartet:gateway:limit:1:",
            ),
        ),
        config=Settings,
        hookspecs=Hooks,
        migrations=Path(__file__).parent / "migrations",
        breaking_migrations=("0032_without_old_hosts.sql",),
        lasting_facts=(*REVOCATIONS, *SPEND),
        workers="every",
        workers_config={"use_postgres": True, "use_redis": True},
        starts_without_postgres=lambda gateway: gateway.starts_without_postgres,
    )


@hookimpl
def quartet_metrics() -> Iterable[Metric]:
    """Counters, histograms and gauges of requests, upstreams, tokens and the cache."""
    return metrics()


@hookimpl
def quartet_setup(ctx: PluginContext) -> Gateway:
    """Put the parts together; nothing is opened or asked yet."""
    return Gateway(ctx)


@hookimpl
def quartet_service(state: Gateway) -> Models:
    """Other plugins call models through this."""
    return ModelService(state.serve_v1, state.admission)


@hookimpl
def quartet_belongings(state: Gateway) -> Belongings:
    """The keys of people."""
    return state.owned_keys


@hookimpl
def quartet_routes(ctx: PluginContext, state: Gateway) -> Iterable[Mount | Page]:
    """The API of OpenAI's clients, and the gateway's own."""
    slow_s = state.settings.clocks.total + 30
    # The apps check the type and the size of a body themselves, so that errors have the shape that clients read.
    request_bytes_max = state.settings.body_bytes_max + 2**20
    upload_bytes_max = state.settings.batches.file_bytes_max + FORM_BYTES_MAX
    for path, app, operations, bytes_max in (
        ("/v1", state.serve_v1, V1, request_bytes_max),
        # Some clients of rerank ask for /v2/rerank.
        ("/v2/rerank", state.serve_v1, RERANK_V2, request_bytes_max),
        ("/v1/realtime", state.realtime, (), request_bytes_max),
        (FILES, state.keyed, FILE_OPERATIONS, upload_bytes_max),
        (BATCHES, state.keyed, BATCH_OPERATIONS, upload_bytes_max),
    ):
        served = with_people(app, state.admission, state.keys, state.owned_keys)
        mount = Mount(
            path,
            served if app is state.realtime else http_only(served),
            operations,
            content_types=(),
            body_bytes_max=bytes_max,
            request_timeout_s=slow_s,
            cross_origin=True,
            own_sign_in=True,
            # Limits are by key.
            rate_limit="none",
        )
        yield from map(_with_own_inputs, with_sdk_paths(mount))
    yield from health_mounts(ctx)
    if state.mcp is not None:
        yield Mount(
            "/mcp",
            http_only(with_people(state.keyed, state.admission, state.keys, state.owned_keys)),
            (replace(MCP_OPERATION, own_inputs=True),),
            own_sign_in=True,
            body_bytes_max=state.settings.body_bytes_max,
            request_timeout_s=slow_s,
            rate_limit="none",
            workers="one" if state.mcp.needs_leader else "every",
        )
    own = operations_of(
        AdminRoutes,
        KeyRoutes,
        HistoryRoutes,
        CustomerBudgetRoutes,
        RequestLogRoutes,
        SettleRoutes,
        SpendRoutes,
        ErasureRoutes,
        ProviderRoutes,
        LessonRoutes,
        Alerts,
    )
    if not state.settings.demo:
        # These two then answer 404 to everybody.
        own = tuple(replace(each, admin=False) if each.path.endswith(("/fault", "/heal")) else each for each in own)
    yield Mount(BASE, state.admin.router, own, request_timeout_s=PROOF_S_MAX)
    yield Mount(PRICES, state.admin.router, operations_of(PriceRoutes), body_bytes_max=LIST_BYTES_MAX)
    # One worker runs all proofs, one at a time, and keeps all visitors' demo gateways.
    proofs, demo = operations_of(DemoRoutes, below=PROOF), operations_of(DemoRoutes, below=DEMO)
    if not state.settings.has_demo:
        proofs = demo = ()
    yield Mount(PROOF, state.demo.router, proofs, request_timeout_s=PROOF_S_MAX, workers="one")
    yield Mount(DEMO, state.demo.router, demo, request_timeout_s=PROOF_S_MAX, rate_limit=DEMO_LIMIT, workers="one")
    if state.settings.demo:
        yield Mount(figures.FIGURES, Router(*figures.HANDLERS), operations_of(*figures.HANDLERS))
    else:
        yield Mount(figures.FIGURES, state.demo_refusal)
    yield Page("/gateway", "Gateway", WEB, request_context=state.page, nav=True)
    yield Page("/gateway/requests", "Requests", WEB, "admin/requests.html", request_context=state.requests.search_page)
    yield Page(
        "/gateway/requests/{number}", "Request", WEB, "admin/request.html", request_context=state.requests.one_page
    )
    yield Page("/gateway/keys", "Keys and teams", WEB, "admin/keys.html", request_context=state.admin.keys_page)
    yield Page("/gateway/keys/{name}", "Key", WEB, "admin/key.html", request_context=state.history.key_page)
    customers = state.customer_budgets.page
    yield Page("/gateway/keys/{name}/customers", "Customers", WEB, "admin/customers.html", request_context=customers)
    yield Page("/gateway/spend", "Spend", WEB, "admin/spend.html", request_context=state.spend.page)
    yield Page("/gateway/providers", "Providers", WEB, "admin/providers.html", request_context=state.providers.page)


def _with_own_inputs(mount: Mount) -> Mount:
    """The providers' APIs have their own rules for unknown inputs, and their own shape of an error."""
    return replace(mount, operations=tuple(replace(each, own_inputs=True) for each in mount.operations))


@hookimpl
def quartet_tasks(ctx: PluginContext, state: Gateway) -> Iterable[Task]:
    """The tasks that inform observers, hold the work of all requests, send alerts, and make the requests of batches."""
    # Ended last, when no further record can come.
    yield Task("observers", state.observers.run, stop_timeout_s=_OBSERVERS_STOP_S)
    yield Task("gateway", state.serve, stop_timeout_s=0)
    yield Task("alerts", state.alerts.run, restart="transient", stop_timeout_s=_ALERTS_STOP_S)
    # Ended first, while requests are still answered.
    yield Task("batches", state.batches.runner.run, stop_timeout_s=BATCHES_STOP_S)


@hookimpl
def quartet_commands() -> Iterable[Command | PlainCommand]:
    """`quartet gateway keys`, `teams`, `spend`, `erase`, `prices`, `alerts` and the imports from LiteLLM and Redis."""
    from plugins.gateway.admin.commands import ALERTS, ERASE, KEYS, PRICES, SPEND, TEAMS
    from plugins.gateway.admin.import_commands import IMPORT_LITELLM, IMPORT_LITELLM_KEYS
    from plugins.gateway.admin.redis_import import IMPORT_REDIS_SPEND

    return (KEYS, TEAMS, SPEND, ERASE, PRICES, ALERTS, IMPORT_LITELLM, IMPORT_LITELLM_KEYS, IMPORT_REDIS_SPEND)


@hookimpl
def quartet_health(ctx: PluginContext, state: Gateway) -> Iterable[HealthCheck]:
    """Checks of prices, filters, standbys, clashes, alerts, stored keys and Redis. None is required."""
    yield HealthCheck("prices", state.prices.check, interval_s=PRICE_CHECK_INTERVAL_S)
    yield HealthCheck("filters", state.filters.check)
    yield HealthCheck("standbys", state.check_standbys)
    yield HealthCheck("clashes", state.keys.check_clashes)
    yield HealthCheck("alerts", state.alerts.check)
    if state.starts_without_postgres:
        yield HealthCheck("keys", state.keys.check_loaded)
    if state.redis is not None:
        yield HealthCheck("redis", state.redis.check, interval_s=CHECK_INTERVAL_S)


@hookimpl
def quartet_card(ctx: PluginContext, state: Gateway) -> Card:
    """The failover, on the overview."""
    return Card(
        title="Gateway",
        href="/gateway",
        hard_thing="Answers while an AI provider is down",
        promise="A provider dies under load. No request fails before its first token; a stream that is cut says so.",
        figures=state.figures,
        proof_url="/api/gateway/proof" if state.settings.has_demo else "",
        proof_body={"rate": 200, "seconds": 3, "with_cache": True},
        proves_at_start=state.settings.has_demo,
        button="Kill the primary",
        steps=(
            "A simulated AI provider dies under load.",
            "A second one answers instead.",
            "No request failed before its first token.",
        ),
        picture_url="/gateway/card/picture.js",
        colour="blue",
        emblem=EMBLEM,
        summary="Switches between AI providers",
        score=("failed_before_first_token", "requests failed before the first token"),
        extra_html=CACHE_PROOF if state.settings.has_demo else "",
    )


@hookimpl
def quartet_reconfigure(ctx: PluginContext, state: Gateway, config: Settings) -> bool:
    """Go on with the new configuration, and without dropping a token: see `Gateway.reconfigure`."""
    is_taken_over = state.reconfigure(config)
    if not is_taken_over:
        state.keys.warn_of_restart()
    return is_taken_over
