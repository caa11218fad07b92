"""The hooks of Liveboard. Importing them imports its whole server side."""

from collections.abc import Iterable
from pathlib import Path
from typing import Final

from host.api import (
    Article,
    Belongings,
    Card,
    HealthCheck,
    Metric,
    Mount,
    Page,
    PlainCommand,
    PluginContext,
    PluginInfo,
    RedisRights,
    Task,
    WebSocketPolicy,
    hookimpl,
    operations_of,
)
from plugins.liveboard import commands
from plugins.liveboard.api import fault_routes, room_routes
from plugins.liveboard.api.admin_routes import Administration
from plugins.liveboard.api.demo_routes import DemoRoutes
from plugins.liveboard.api.pages import WEB
from plugins.liveboard.api.pages import pages as board_pages
from plugins.liveboard.api.pdf_routes import PdfRoutes
from plugins.liveboard.api.revival_routes import REVIVAL_BYTES_MAX, RevivalRoutes
from plugins.liveboard.core.operations import IMAGE_TYPES
from plugins.liveboard.for_plugins.boards import BoardService
from plugins.liveboard.rooms.belongings import OwnedBoards
from plugins.liveboard.service import Liveboard
from plugins.liveboard.settings import Settings, review_settings
from plugins.liveboard.storage.lasting_links import RENEWED_LINKS
from plugins.liveboard.storage.owners import Owners

BODY_BYTES_MAX: Final = 16 * 1024
PROOF_TIMEOUT_S: Final = 120.0

_COUNTERS: Final = {
    "saved": "Operations saved",
    "commits": "Commits, each of one or more operations",
    "conflicts": "Commits retried because another host committed first",
    "failures": "Commits retried after a database failure",
    "refused": "Operations refused",
    "known": "Operations offered again that were saved before",
    "relayed": "Messages relayed: saved operations times the other clients in the room",
    "operations": "Operations sent to anybody, the author's own and late joiners' boards included",
    "frames": "Frames sent to clients",
    "bytes": "Bytes of frames sent to clients",
    "skipped": "Outdated presence updates skipped for slow clients",
    "images_kept": "Images uploaded and kept, known ones included",
    "image_bytes": "Bytes of images uploaded and kept, known ones included",
    "images_refused": "Images refused for their type or size",
    "pages": "Frames made for a client that was behind, from the log of its board",
    "presence_dropped": "Presence updates dropped because their client sent too many",
    "joined": "Clients that joined without a copy of the board",
    "resumed": "Clients that resumed from their last revision",
    "resynced": "Clients that came back with another board, and were merged",
    "checks_passed": "Client digests that matched the board's",
    "checks_failed": "Client digests that differed from the board's; should stay 0",
}

EMBLEM: Final = (WEB / "card" / "emblem.svg").read_text(encoding="utf-8")
ARTICLE: Final = Article(
    "liveboard-realtime-crdt",
    "A board that converges",
    "How every screen of a shared whiteboard ends with the same picture, and can check that it did.",
    WEB / "article",
)


@hookimpl
def quartet_info() -> PluginInfo:
    """Liveboard's description and dependencies."""
    return PluginInfo(
        summary="A shared whiteboard on which every screen ends with the same picture.",
        requires_api="1.9",
        services=frozenset({"postgres", "redis"}),
        redis_rights=(
            RedisRights(
                "&liveboard:*",
                "ping publish subscribe unsubscribe",
                "Liveboard cannot pass changes between hosts or workers through Redis",
            ),
        ),
        config=Settings,
        review=review_settings,
        migrations=Path(__file__).parent / "migrations",
        breaking_migrations=("0014_owners_sites.sql",),
        articles=(ARTICLE,),
        sign_out_script=WEB / "sign-out.js",
        lasting_facts=(RENEWED_LINKS,),
        workers="every",
    )


@hookimpl
def quartet_metrics() -> Iterable[Metric]:
    """Metrics for the rooms' counters and current state."""
    yield from (Metric("counter", f"{name}_total", help) for name, help in _COUNTERS.items())
    yield Metric("gauge", "rooms", "Rooms open on this host")
    yield Metric("gauge", "clients", "Clients connected to this host")
    yield Metric("gauge", "uncommitted", "Operations that wait to be saved")
    yield Metric("gauge", "hints_dropped", "Hints to other hosts that were dropped, because too many waited")


@hookimpl
def quartet_setup(ctx: PluginContext) -> Liveboard:
    """Put the parts together; nothing is opened or asked yet."""
    return Liveboard(ctx)


@hookimpl
def quartet_routes(ctx: PluginContext, state: Liveboard) -> Iterable[Mount | Page]:
    """The API, the socket, and the page of the board."""
    settings = state.settings
    operations = [*room_routes.OPERATIONS, *fault_routes.OPERATIONS, *operations_of(Administration)]
    if settings.shares_demo:
        operations += operations_of(DemoRoutes)
    if not settings.demo:
        operations = [each for each in operations if not each.path.endswith(("/proof", "/crash"))]
    yield Mount(
        "/api/liveboard",
        state.router,
        tuple(map(room_routes.with_room_headers, operations)),
        content_types=("application/json", *IMAGE_TYPES),
        body_bytes_max=max(BODY_BYTES_MAX, settings.image_bytes_max),
        request_timeout_s=PROOF_TIMEOUT_S,
        websocket=WebSocketPolicy(high_water_bytes=settings.send_bytes_max),
    )
    yield Mount(
        "/api/liveboard/pdf",
        state.router,
        tuple(map(room_routes.with_room_headers, operations_of(PdfRoutes))),
        content_types=("application/pdf",),
        body_bytes_max=settings.pdf_bytes_max or None,
        request_timeout_s=PROOF_TIMEOUT_S,
    )
    yield Mount(
        "/api/liveboard/revivals",
        state.router,
        tuple(map(room_routes.with_room_headers, operations_of(RevivalRoutes))),
        body_bytes_max=REVIVAL_BYTES_MAX,
        request_timeout_s=PROOF_TIMEOUT_S,
    )
    yield from board_pages(settings)


@hookimpl
def quartet_service(state: Liveboard) -> BoardService:
    """The boards, for other plugins."""
    return BoardService(state.rooms)


@hookimpl
def quartet_belongings(ctx: PluginContext, state: Liveboard) -> Belongings:
    """The boards of people."""
    return OwnedBoards(Owners(ctx.postgres), state.rooms)


@hookimpl
def quartet_tasks(ctx: PluginContext, state: Liveboard) -> Iterable[Task]:
    """One task, which holds all rooms."""
    yield Task("rooms", state.serve)


@hookimpl
def quartet_health(ctx: PluginContext, state: Liveboard) -> Iterable[HealthCheck]:
    """Neither makes the host unready: people draw on while the database is away, and see that nothing is saved."""
    yield HealthCheck("postgres", state.check_postgres)
    yield HealthCheck("redis", state.check_redis)


@hookimpl
def quartet_card(ctx: PluginContext, state: Liveboard) -> Card:
    """The simulated network, on the overview."""
    return Card(
        title="Liveboard",
        href="/liveboard",
        hard_thing="The same drawing on every screen",
        promise="Every screen shows the same picture and the same digest, whatever order things arrived in.",
        figures=state.figures,
        proof_url="/api/liveboard/proof" if state.settings.demo else "",
        proof_body={"seeds": 50},
        proves_at_start=state.settings.demo,
        button="Shuffle the arrivals",
        steps=(
            "Simulated changes arrive late, twice and out of order.",
            "Each screen merges them by itself.",
            "Both show the same picture.",
        ),
        picture_url="/liveboard/card/picture.js",
        colour="teal",
        emblem=EMBLEM,
        summary="Keeps a whiteboard in sync",
        score=("converged", "runs ended equal"),
    )


@hookimpl
def quartet_commands() -> Iterable[PlainCommand]:
    """`quartet liveboard soak` and `quartet liveboard verify`."""
    yield commands.SOAK
    yield commands.VERIFY
