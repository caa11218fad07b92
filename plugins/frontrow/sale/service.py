"""Builds the public sale and starts its tasks."""

from dataclasses import dataclass
from typing import Final

import trio

from host.api import PluginContext, Router, SideJob
from plugins.frontrow.sale.booking_routes import BookingRoutes
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.event_routes import EventRoutes
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.live_seats import LiveSeatsCache
from plugins.frontrow.sale.map_feed import MapFeed
from plugins.frontrow.sale.map_stream import MapStreams
from plugins.frontrow.sale.page_data import PageData
from plugins.frontrow.sale.payers import Payers, SignedIn
from plugins.frontrow.sale.performances import Performances
from plugins.frontrow.sale.sample_shares import SampleShares
from plugins.frontrow.sale.samples import put_samples_on_sale
from plugins.frontrow.sale.shop_routes import ShopRoutes
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.sale.waiting_room import WaitingRooms
from plugins.frontrow.sale.waiting_room_routes import WaitingRoomRoutes
from plugins.frontrow.seats.box_office import BoxOffice
from plugins.frontrow.seats.claims import BatchedClaims
from plugins.frontrow.seats.service import Seats
from plugins.frontrow.settings import Settings
from plugins.frontrow.visitors import Visitors

CLAIMS_MAX: Final = 1000
"""Claims of the public that wait for a statement at one time; they are sent in batches."""
SAMPLES_RETRY_S: Final = 5.0


@dataclass(frozen=True, slots=True)
class Sale:
    """`box_office` has its own queue and batches, so no customer shares a statement with a stampede."""

    box_office: BoxOffice
    venues: Venues
    performances: Performances
    drafts: Drafts
    rooms: WaitingRooms
    hold_service: HoldService
    live_seats: LiveSeatsCache
    maps: MapStreams
    page_data: PageData
    payers: Payers
    shares: SampleShares | None = None


async def open_sale(
    nursery: trio.Nursery, ctx: PluginContext, router: Router, seats: Seats, signed_in: SignedIn
) -> Sale:
    """Start the tasks of the public sale, and add its routes."""
    settings: Settings = ctx.config
    postgres, holds, installation = ctx.postgres, seats.box_office.holds, seats.installation
    venues, drafts, rooms = Venues(postgres), Drafts(ctx), WaitingRooms(postgres)
    claims = BatchedClaims(postgres)
    box_office = seats.box_office.with_claims(claims, CLAIMS_MAX)
    feed = MapFeed(ctx.redis, installation.namespace, holds)
    live_seats = LiveSeatsCache(postgres, venues, holds, feed)
    maps = MapStreams(live_seats, feed, drafts)
    secret, on_hold_sold = installation.secret, seats.sold_marks.add_hold
    hold_service = HoldService(box_office, postgres, venues, live_seats, secret, rooms, on_hold_sold)
    await nursery.start(claims.run)
    await nursery.start(hold_service.run)
    await nursery.start(maps.run)
    nursery.start_soon(feed.run)
    nursery.start_soon(venues.run)
    nursery.start_soon(seats.sold_marks.run, hold_service.drop_counts)
    if settings.demo and settings.samples:
        nursery.start_soon(_put_samples_on_sale, ctx, venues)
    shares = SampleShares(Visitors(ctx, secret), postgres, venues, hold_service)
    router.include(WaitingRoomRoutes(ctx, rooms, venues, drafts, shares))
    performances = Performances(postgres)
    payers = Payers(ctx, venues, signed_in)
    bookings = BookingRoutes(
        box_office,
        seats.inventory,
        seats.keys,
        installation,
        venues,
        hold_service,
        drafts,
        payers,
        shares,
        performances,
    )
    router.include(bookings)
    events = EventRoutes(ctx, venues, live_seats, maps, hold_service, secret, drafts, payers, performances, shares)
    router.include(events)
    router.include(ShopRoutes(postgres))
    page_data = PageData(postgres, seats.inventory, rooms, drafts.hidden_samples)
    nursery.start_soon(page_data.run)
    return Sale(
        box_office, venues, performances, drafts, rooms, hold_service, live_seats, maps, page_data, payers, shares
    )


async def _put_samples_on_sale(ctx: PluginContext, venues: Venues) -> None:
    job = SideJob(ctx.log, "the samples are not on sale yet")
    while True:
        with job:
            if names := await put_samples_on_sale(venues):
                ctx.log.info("the samples are on sale", venues=names)
            return
        await trio.sleep(SAMPLES_RETRY_S)
