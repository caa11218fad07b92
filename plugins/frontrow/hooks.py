"""The hooks of FrontRow. Importing them imports its whole server side."""

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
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
    PluginContext,
    PluginInfo,
    RealUse,
    RedisRights,
    Task,
    hookimpl,
    mount_app,
    operations_of,
)
from plugins.frontrow.accounts.belongings import UsedAccounts
from plugins.frontrow.door import routes as door_routes
from plugins.frontrow.door.pictures import PICTURE_BYTES_MAX
from plugins.frontrow.extension import FrontRow, Hooks
from plugins.frontrow.figures import routes as figure_routes
from plugins.frontrow.metrics import metrics
from plugins.frontrow.office import audit_routes, invoice_routes, operator_routes
from plugins.frontrow.office.app import app as office_app
from plugins.frontrow.office.attention import AREAS
from plugins.frontrow.orders import routes as order_routes
from plugins.frontrow.orders.stripe import webhooks as stripe_webhooks
from plugins.frontrow.outbox import webhook_routes
from plugins.frontrow.outbox.service import check_kafka
from plugins.frontrow.pages import BUYERS_PATHS, SalePages
from plugins.frontrow.restoring import LASTING_FACTS
from plugins.frontrow.review import review_settings
from plugins.frontrow.sale import booking_routes, event_routes, shop_routes, waiting_room_routes
from plugins.frontrow.service import Plugin
from plugins.frontrow.settings import Settings
from plugins.frontrow.shared_service import SharedFrontRow
from plugins.frontrow.stampede import run_routes
from plugins.frontrow.stampede.chaos import routes as chaos_routes
from plugins.frontrow.stampede.strategies import routes as comparison_routes
from plugins.frontrow.tickets import routes as ticket_routes
from plugins.frontrow.tickets.lost_tickets import LostTickets

WEB: Final = Path(__file__).parents[2] / "web" / "frontrow"
BODY_BYTES_MAX: Final = 16 * 1024
"""The largest request is a hold of ten seats: some hundred bytes."""
EMBLEM: Final = (WEB / "card" / "emblem.svg").read_text(encoding="utf-8")
ARTICLE: Final = Article(
    "frontrow-no-double-booking",
    "One seat, a thousand buyers",
    "How FrontRow never sells a seat twice: Redis decides who waits, and one Postgres statement decides who owns.",
    WEB / "article",
)


@hookimpl
def quartet_info() -> PluginInfo:
    """FrontRow's description and dependencies."""
    return PluginInfo(
        summary="Seat booking that never sells a seat twice, proved by a stampede.",
        requires_api="1.9",
        services=frozenset({"postgres", "redis", "http"}),
        redis_rights=(
            # The pattern is not vital: a narrower one, with the installation's namespace, fails the trial and works.
            RedisRights(
                "~frontrow:*",
                "ping eval evalsha get set mget del exists pttl pexpireat time xadd xrange xrevrange"
                " zadd zrange zrem zremrangebyscore",
                "FrontRow cannot protect holds or update seat maps",
                vital=("+eval", "+evalsha", "+get", "+set", "+exists"),
            ),
        ),
        config=Settings,
        review=review_settings,
        migrations=Path(__file__).parent / "migrations",
        breaking_migrations=("0066_full_prices.sql", "0068_sold_places.sql", "0069_restores.sql"),
        lasting_facts=LASTING_FACTS,
        workers="every",
        hookspecs=Hooks,
        articles=(ARTICLE,),
        sign_out_script=WEB / "door" / "sign-out.js",
    )


@hookimpl
def quartet_metrics() -> Iterable[Metric]:
    """Counters of all parts."""
    return metrics()


@hookimpl
def quartet_setup(ctx: PluginContext) -> Plugin:
    """Opens nothing yet."""
    return Plugin(ctx)


@hookimpl
def quartet_routes(ctx: PluginContext, state: Plugin) -> Iterable[Mount | Page]:
    """The API and the pages."""
    slow_s = state.settings.run_timeout + 3 * state.settings.claim_patience
    has_demo = state.settings.demo
    demo_routes = (comparison_routes.ComparisonRoutes, figure_routes.FigureRoutes, run_routes.RunRoutes)
    operations = operations_of(
        booking_routes.BookingRoutes,
        event_routes.EventRoutes,
        shop_routes.ShopRoutes,
        order_routes.OrderRoutes,
        stripe_webhooks.StripeWebhooks,
        ticket_routes.TicketRoutes,
        LostTickets,
        invoice_routes.InvoiceRoutes,
        audit_routes.AuditRoutes,
        webhook_routes.WebhookRoutes,
        waiting_room_routes.WaitingRoomRoutes,
        operator_routes.OperatorRoutes,
        *(demo_routes if has_demo else ()),
        without=[run_routes.STAMPEDE],
    )
    api = partial(Mount, app=state.router, body_bytes_max=BODY_BYTES_MAX)
    # Runs and comparisons under way, and the visitors' turns, are in the memory of one worker.
    in_one_worker = partial(api, request_timeout_s=slow_s, workers="one")
    yield in_one_worker(chaos_routes.CHAOS, operations=chaos_routes.OPERATIONS if has_demo else ())
    for path in (run_routes.RUNS, comparison_routes.COMPARISONS, audit_routes.INVARIANTS):
        yield in_one_worker(path)
    yield api("/api/frontrow", operations=operations)
    yield api(operator_routes.RECONCILIATION, request_timeout_s=operator_routes.RECONCILIATION_S)
    # Payment providers sign their reports.
    yield api("/api/frontrow/payments", own_sign_in=True)
    yield api(event_routes.VENUES, body_bytes_max=event_routes.PLAN_BYTES_MAX)
    stampede = operations_of(run_routes.RunRoutes, below=run_routes.STAMPEDE) if has_demo else ()
    yield in_one_worker(run_routes.STAMPEDE, operations=stampede)
    yield mount_app(
        office_app.OFFICE,
        office_app.build_app(ctx, lambda: state.front_row.office),
        body_bytes_max=office_app.BODY_BYTES_MAX,
    )
    yield Mount(
        door_routes.API,
        state.router,
        door_routes.OPERATIONS,
        content_types=("application/json", "image/jpeg"),
        body_bytes_max=PICTURE_BYTES_MAX,
    )
    pages = SalePages(state)
    yield Page("/frontrow", "FrontRow", WEB, nav=True, request_context=pages.front)
    yield Page(
        "/frontrow/programme",
        "FrontRow programme",
        WEB,
        "programme.html",
        request_context=pages.programme,
        problem_template="shop_problem.html",
        problem_paths=BUYERS_PATHS,
        problem_context=pages.problem,
    )
    yield Page("/frontrow/shop/{name}", "FrontRow shop", WEB, "shop_document.html", request_context=pages.shop_text)
    yield Page("/frontrow/runs/{run_id}", "FrontRow run", WEB, "run.html", request_context=pages.run_for_reader)
    yield Page(
        "/frontrow/events/{event_id}",
        "FrontRow box office",
        WEB,
        "event.html",
        request_context=pages.event,
        is_shared=True,
    )
    yield Page("/frontrow/orders/{order_id}", "FrontRow order", WEB, "order.html", request_context=pages.order)
    yield Page("/frontrow/lost-tickets", "FrontRow tickets", WEB, "lost.html", request_context=pages.lost_tickets)
    yield Page("/frontrow/door", "FrontRow door", WEB / "door", request_context=pages.door)
    yield Page(
        "/frontrow/door/lists/{event_id}", "FrontRow list", WEB / "door", "list.html", request_context=pages.door_list
    )


@hookimpl
def quartet_tasks(ctx: PluginContext, state: Plugin) -> Iterable[Task]:
    """One task holds all of the plugin's work. Commands share that work, but do not check Kafka."""
    yield Task("box-office", state.serve)
    if state.settings.kafka_brokers:
        yield Task("kafka", partial(check_kafka, ctx), restart="transient")


@hookimpl
def quartet_service(ctx: PluginContext, state: Plugin) -> FrontRow:
    """Events and payment notifications, for other plugins."""
    return SharedFrontRow(lambda: ctx.postgres, lambda: state.front_row.orders.checkout)


@hookimpl
def quartet_belongings(ctx: PluginContext) -> Belongings:
    """The office's sessions and accounts that people use."""
    return UsedAccounts(ctx.postgres)


@hookimpl
def quartet_health(ctx: PluginContext, state: Plugin) -> Iterable[HealthCheck]:
    """Check Postgres, Redis and the office's list. None makes the host unready, so pages can report an outage."""
    yield HealthCheck("postgres", state.check_postgres)
    yield HealthCheck("redis", state.check_redis)
    for area in AREAS:
        yield HealthCheck(area, partial(state.check_attention, area))


@hookimpl
def quartet_card(ctx: PluginContext, state: Plugin) -> Card:
    """The stampede, on the overview."""
    card = Card(
        title="FrontRow",
        href="/frontrow",
        hard_thing="A stampede for the same seat",
        promise="1,000 buyers, 1 seat: 1 booked, 999 rejected, 0 oversold.",
        figures=state.figures,
        proof_url=run_routes.STAMPEDE,
        proof_body={"buyers": 1000, "seats": 1},
        proves_at_start=True,
        button="Send 1,000 buyers",
        steps=(
            "1,000 buyers want one seat at once.",
            "One of them books it. 999 are rejected.",
            "The seat was sold once.",
        ),
        picture_url="/frontrow/card/picture.js",
        colour="amber",
        emblem=EMBLEM,
        summary="Sells seats in a rush, each one once",
        score=("oversold", "seats sold twice"),
        real_use=RealUse(
            "A ticket shop",
            "FrontRow sells a venue’s tickets. Buyers choose their seats and pay, and staff scan the tickets at the "
            "door.",
            "/frontrow/programme",
            "Open the ticket shop",
        ),
    )
    if state.settings.demo:
        return card
    return replace(
        card,
        href="/frontrow/programme",
        promise="No seat is sold twice.",
        proof_url="",
        proof_body={},
        proves_at_start=False,
    )


@hookimpl
def quartet_commands() -> Iterable[Command]:
    """`quartet frontrow stampede`, `compare` and `controls`, and those of operators."""
    from plugins.frontrow.command_line import COMMANDS  # only the command line needs them

    return COMMANDS
