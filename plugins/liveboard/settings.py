"""The `[plugins.liveboard]` section of the configuration."""

import re
from collections.abc import Iterator
from typing import Annotated, Final, Literal

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from host.api import Duration, Remark, Retention, Size, Surroundings, without_effect

_ORIGIN: Final = re.compile(r"https?://(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)*(:\d{1,5})?", re.ASCII)
_DISPOSABLE_TTL_S: Final = 30 * 86_400.0
_SHARES: Final = {
    "kept_rooms_max": "rooms_max",
    "visitor_rooms_max": "rooms_max",
    "visitor_bytes_max": "storage_bytes_max",
}
_PARTS: Final = {
    "image_bytes_max": "images_bytes_max",
    "images_bytes_max": "storage_bytes_max",
    "board_bytes_max": "storage_bytes_max",
}


def _origin(text: str) -> str:
    origin = text.lower().removesuffix("/")
    if not _ORIGIN.fullmatch(origin):
        raise ValueError('expected an origin without a path, such as "https://wiki.example.com"')
    return origin


class Settings(BaseModel):
    """Limits and intervals of rooms, boards and clients."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    demo: bool = Field(
        True, description="Offer demo boards, the proof and the fault buttons. Turn it off for real work."
    )
    demo_boards: Literal["shared", "private"] = Field(
        "shared", description='Visitors of /liveboard draw on one "shared" board, or each on a "private" one.'
    )
    demo_ttl: Duration = Field(
        3600.0, gt=0, description="The host deletes a demo board that nobody has opened for this long."
    )
    embed_origins: tuple[Annotated[str, AfterValidator(_origin)], ...] = Field(
        (), description='Sites that may show boards in an iframe, such as "https://wiki.example.com".'
    )
    rooms_max: int = Field(
        10_000, ge=1, description="The most rooms that may exist. Visitors' landing boards are counted apart."
    )
    room_ttl: Retention | None = Field(
        None, gt=0, description="The host deletes a room that nobody has opened for this long. Unset, drawings stay."
    )
    kept_rooms_max: int = Field(
        1000, ge=0, description="The most rooms that owners may keep from expiring, and at most half of rooms_max."
    )
    storage_bytes_max: Size = Field(
        8 * 2**30, ge=1024, description="Disk space for all boards. Above it, boards still open but cannot grow."
    )
    visitor_bytes_max: Size = Field(
        512 * 2**20, ge=1024, description="What one address may store, and at most half of storage_bytes_max."
    )
    visitor_rooms_max: int = Field(
        1000, ge=1, description="The most existing rooms made by one address, and at most half of rooms_max."
    )
    room_idle: Duration = Field(
        60.0, gt=0, description="How long a board stays in memory after its last client has left."
    )
    memory_bytes_max: Size = Field(
        512 * 2**20,
        ge=2**20,
        description="Memory for all open boards. Idle boards close first; then no board may open or grow.",
    )
    clients_per_room_max: int = Field(1000, ge=1, description="The most clients per room on this host.")
    operations_max: int = Field(200_000, ge=1, description="The most operations per board, without its history.")
    board_bytes_max: Size = Field(64 * 2**20, ge=1024, description="The largest total size of a board's operations.")
    archive_bytes_max: Size = Field(
        64 * 2**20,
        ge=0,
        description="How much history each board keeps, of operations and of images each. The oldest part goes first.",
    )
    sites_max: int = Field(10_000, ge=1, description="The most sites per board. Each tab that draws is one site.")
    lamport_jump_max: int = Field(
        1 << 20, ge=1, le=1 << 40, description="How far a client's clock may be ahead of its board's."
    )
    image_bytes_max: Size = Field(2 * 2**20, ge=1, description="The largest image.")
    pdf_bytes_max: Size = Field(64 * 2**20, ge=0, description="The largest PDF to open as pages; 0 refuses all.")
    images_bytes_max: Size = Field(
        256 * 2**20, ge=1, description="The largest total size of a room's images, without its history."
    )

    frame_bytes_max: Size = Field(256 * 1024, ge=65_536, description="The largest message from a client.")
    operations_per_s: float = Field(500.0, gt=0, description="Operations per second and client. A faster client waits.")
    operations_burst: int = Field(5000, ge=1, description="How many operations a client may send at once.")
    presence_per_s: float = Field(
        90.0, gt=0, description="Presence updates per second and client. The host drops the rest."
    )
    uncommitted_max: int = Field(
        20_000, ge=1, description="The most unsaved operations per room. Above this, its clients wait."
    )
    hello_timeout: Duration = Field(10.0, gt=0, description="How long a new connection may take to send its hello.")
    silence_max: Duration = Field(
        30.0, gt=0, description="The host disconnects a client that sends nothing for this long."
    )
    send_bytes_max: Size = Field(
        128 * 1024, ge=4096, description="The send buffer per client. A slow client gets the rest from the log later."
    )
    send_stall: Duration = Field(
        20.0, gt=0, description="The host disconnects a client that reads nothing for this long."
    )

    commit_interval: Duration = Field(
        0.004, ge=0, description="The least time between two commits of one board, in a small room."
    )
    commit_operations_max: int = Field(500, ge=1, le=4096, description="The most operations per commit.")
    commit_retry: Duration = Field(0.25, gt=0, description="The pause before a failed commit is retried.")
    poll_interval: Duration = Field(
        1.0, gt=0, description="How often the host polls the database for other hosts' operations."
    )
    chunk_bytes: Size = Field(
        64 * 1024, ge=1024, description="The approximate size of each message when a board is sent."
    )
    frames_kept: int = Field(
        256, ge=1, description="Recent messages cached per room, for clients that are slightly behind."
    )
    presence_interval: Duration = Field(0.033, gt=0, description="How often the host sends presence in a small room.")
    presence_people: int = Field(
        100, ge=1, description="Rooms with more people than this get updates proportionally less often."
    )
    presence_ttl: Duration = Field(5.0, gt=0, description="A person leaves the list after being silent for this long.")
    people_interval: Duration = Field(
        0.25, gt=0, description="How often the host sends the list of people and their digests."
    )
    compact_interval: Duration = Field(600.0, gt=0, description="How often the host compacts open boards.")
    crash_interval: Duration = Field(
        20.0,
        ge=0,
        description="The pause between crashes of the plugin, or of demo boards by one visitor. 0 forbids both.",
    )
    site_ttl: Retention = Field(
        7 * 86_400.0, gt=0, description="Deleted objects move to the board's history after this long."
    )

    @property
    def disposable_ttl_s(self) -> float:
        """The longest time to live of a demo board, and of a board on which nobody ever drew."""
        return self.room_ttl or _DISPOSABLE_TTL_S

    @property
    def shares_demo(self) -> bool:
        """Whether the visitors of /liveboard meet on a demo board."""
        return self.demo and self.demo_boards == "shared"


def review_settings(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    """The settings of a demo that is off, and the limits that a lower one overrules."""
    if not settings.demo:
        yield from without_effect(settings, "demo_boards demo_ttl crash_interval", "with demo = false")
    elif settings.demo_ttl > settings.disposable_ttl_s:
        yield from without_effect(settings, "demo_ttl", "beyond room_ttl, or beyond 30 days without room_ttl")
    for share, whole in _SHARES.items():
        if getattr(settings, share) > max(1, getattr(settings, whole) // 2):
            yield from without_effect(settings, share, f"above half of {whole}")
    for part, whole in _PARTS.items():
        if getattr(settings, part) > getattr(settings, whole):
            yield from without_effect(settings, part, f"above {whole}")
    if settings.frame_bytes_max > around.websocket_message_bytes_max:
        text = "it is above server.limits.websocket_message_bytes_max, so a large message closes its socket"
        yield Remark(("frame_bytes_max",), f"{text} — raise that limit")
