"""Loads data for the public pages. Concurrent visitors share one set of queries; nothing is cached."""

from collections.abc import Awaitable, Callable, Hashable, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeVar

import trio

from host.api import Postgres
from plugins.frontrow.sale.listing import Listing, upcoming
from plugins.frontrow.sale.performances import Performance, Performances
from plugins.frontrow.sale.shop import Shop, read_shop
from plugins.frontrow.sale.waiting_room import WaitingRooms
from plugins.frontrow.seats.batcher import Batcher
from plugins.frontrow.seats.inventory import Inventory

VISITORS_PER_READ_MAX: Final = 2000

Key = TypeVar("Key", bound=Hashable)
Value = TypeVar("Value")


@dataclass(frozen=True, slots=True)
class EventData:
    """The parts of an event's page that are not in its seat map."""

    performance: Performance
    organiser: str
    places: int
    places_free: int
    has_waiting_room: bool
    shop: Shop = field(default_factory=Shop)


@dataclass(frozen=True, slots=True)
class ProgrammeData:
    """One page of the programme."""

    listed: list[Listing]
    has_more: bool
    organiser: str
    shop: Shop = field(default_factory=Shop)


class PageData:
    """Ask `events` for the id of an event that exists, and `programmes` for a series id and a page number.

    Both answers include the shop. For other pages, ask `shops` for None.
    """

    def __init__(
        self, postgres: Postgres, inventory: Inventory, rooms: WaitingRooms, hidden_samples: Sequence[str] = ()
    ) -> None:
        self._hidden_samples = hidden_samples
        self._postgres = postgres
        self._performances = Performances(postgres)
        self._inventory = inventory
        self._rooms = rooms
        self.events = _shared(self._event)
        self.programmes = _shared(self._programme)
        self.shops = _shared(self._shop)

    async def run(self) -> None:
        """Answer until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.events.run)
            nursery.start_soon(self.programmes.run)
            nursery.start_soon(self.shops.run)

    async def _event(self, event_id: int) -> EventData:
        performance = await self._performances.find(event_id)
        assert performance is not None, "the caller has found the event"
        (counts,), _ = await self._inventory.events(after=event_id - 1, limit=1)
        shop, room = await read_shop(self._postgres), await self._rooms.room(event_id)
        return EventData(performance, shop.name, counts["places"], counts["places_free"], room is not None, shop)

    async def _programme(self, key: tuple[int | None, int]) -> ProgrammeData:
        series_id, page = key
        listed, has_more = await upcoming(self._postgres, series_id=series_id, page=page, without=self._hidden_samples)
        shop = await read_shop(self._postgres)
        return ProgrammeData(listed, has_more, shop.name, shop)

    async def _shop(self, key: None) -> Shop:
        return await read_shop(self._postgres)


def _shared(read: Callable[[Key], Awaitable[Value]]) -> Batcher[Key, Value]:
    async def read_each_once(keys: Sequence[Key]) -> list[Value]:
        found = {key: await read(key) for key in set(keys)}
        return [found[key] for key in keys]

    return Batcher(read_each_once, lambda key: (), batch_max=VISITORS_PER_READ_MAX)
