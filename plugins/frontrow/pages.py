"""Builds the template contexts of FrontRow's pages."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import trio
from babel.numbers import format_decimal
from cachetools import LRUCache

from host.api import HttpProblem, Request, ServiceError, ServiceUnavailable
from plugins.frontrow import problems
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.office.audit import without_counts
from plugins.frontrow.office.receipt import receipt_of
from plugins.frontrow.orders.document import order_document
from plugins.frontrow.orders.store import Order
from plugins.frontrow.pacing import paced
from plugins.frontrow.sale.booking_routes import id_in, id_of
from plugins.frontrow.sale.listing import Listing, upcoming
from plugins.frontrow.sale.order_lines import Line, lines_of
from plugins.frontrow.sale.page_data import EventData
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.sale.shop import DOCUMENTS, Shop, read_settings
from plugins.frontrow.sale.shop_routes import SHOP, shop_document
from plugins.frontrow.sale.venues import SeatMap
from plugins.frontrow.stampede.demo.limits import COMPARISON_MAX, STAMPEDE_MAX
from plugins.frontrow.stampede.http_figure import read_http_figure
from plugins.frontrow.stampede.run_store import VISITORS_RUNS_KEPT
from plugins.frontrow.texts import (
    Language,
    date_and_time,
    language_of,
    money,
    page_texts,
    texts_in,
    time_of_day,
)
from plugins.frontrow.tickets.desk_news import reserved_until
from plugins.frontrow.tickets.qr import svg_path
from plugins.frontrow.tickets.routes import find_order
from plugins.frontrow.tickets.tickets import place_names, seat_names

if TYPE_CHECKING:
    from plugins.frontrow.service import FrontRow, Plugin

BUYERS_PATHS: Final = (
    *(f"/frontrow/{name}" for name in ("programme", "events", "orders", "shop", "lost-tickets")),
    "/api/frontrow/orders",
    SHOP,
)
"""Where buyers' links lead. Problems there appear in the shop's frame."""
PROBLEM_READ_S: Final = 0.5
"""How long an error page waits for the shop's look before it takes the last known one."""
CONTEXTS_MAX: Final = 64
"""The contexts of events' pages that are kept. When there are more, the least recently used is dropped."""

_RECORDING: Final = Path(__file__).parents[2] / "web/frontrow/article/recordings/frontrow-strategies.json"


class SalePages:
    """The contexts of the templates. All raise `ServiceUnavailable` without a database, but for the first page's."""

    def __init__(self, plugin: "Plugin") -> None:
        self._plugin = plugin
        self._last_shop = Shop()
        self._recorded_comparison = json.loads(_RECORDING.read_bytes())
        self._http_figure = read_http_figure()
        self._event_contexts: LRUCache[object, tuple[object, dict[str, Any]]] = LRUCache(CONTEXTS_MAX)

    @property
    def _front_row(self) -> "FrontRow":
        return self._plugin.front_row

    async def front(self, request: Request) -> dict[str, Any]:
        """The page /frontrow: events, runs, the newest comparison and audit. Without a database it shows none."""
        document = await self._demo(request) if self._plugin.settings.demo else {"is_demo_off": True}
        try:
            with_drafts = self._front_row.sale.drafts.may_see(request.scope)
            without = self._front_row.sale.drafts.unlisted_samples(request.scope)
            events, has_more = await upcoming(self._front_row.ctx.postgres, with_drafts=with_drafts, without=without)
            audits = await self._front_row.office.auditor.latest(1)
        except ServiceUnavailable:
            events, has_more, audits = [], False, []
        if not self._plugin.ctx.is_admin(request.scope):
            audits = [without_counts(each) for each in audits]
        return document | {
            "events": [_listed(each, "en") for each in events],
            "more_events": has_more,
            "audit": audits[0] if audits else None,
        }

    async def _demo(self, request: Request) -> dict[str, Any]:
        """The runs and a comparison. A visitor starts with the recorded one: another's may have any size."""
        stampede, offer = self._front_row.stampede, self._offer(request)
        newest = await stampede.comparison_routes.newest() if offer["is_admin"] else None
        comparison = {"comparison": newest or self._recorded_comparison, "is_recorded": newest is None}
        method = {"wave_size": self._plugin.settings.wave_size, "over_http": self._http_figure}
        return await stampede.run_routes.page_of_runs(request.params) | comparison | offer | method

    def _offer(self, request: Request) -> dict[str, Any]:
        """The faults and sizes that this reader may choose, and how many runs are kept."""
        stampede, settings = self._front_row.stampede, self._plugin.settings
        is_admin = self._plugin.ctx.is_admin(request.scope)
        host_max = {"buyers": settings.buyers_max, "seats": settings.seats_max}
        visitor_max = {name: min(most, STAMPEDE_MAX[name]) for name, most in host_max.items()}
        return {
            "runs_kept": {"all": settings.runs_kept, "each": min(settings.runs_kept, VISITORS_RUNS_KEPT)},
            "faults": stampede.demos.fault_documents() if stampede.demos else [],
            "is_admin": is_admin,
            "stampede_max": host_max if is_admin else visitor_max,
            "comparison_max": {} if is_admin else COMPARISON_MAX,
        }

    async def programme(self, request: Request) -> dict[str, Any]:
        """The published performances by date: all of them, or those of one series."""
        series_id = _number_in(request, "series")
        number = _number_in(request, "page") or 0
        data = await self._front_row.sale.page_data.programmes.ask((series_id, number))
        language = language_of(request)
        return self._frame(data.shop, language) | {
            "events": [_listed(each, language) for each in data.listed],
            "organiser": data.organiser,
            "series_id": series_id,
            "next_page": number + 1 if data.has_more else None,
        }

    async def event(self, request: Request) -> dict[str, Any]:
        """An event's page: its prices, its areas, and whether it has a waiting room.

        Each request gets fresh data. While they are equal, the context is the same object, and is rendered once.
        """
        event = await self._front_row.sale.venues.require(id_of(request, "event_id"))
        await self._front_row.sale.drafts.check(request.scope, event.event_id)
        data = await self._front_row.sale.page_data.events.ask(event.event_id)
        is_demo_sale = event.is_sample and not self._plugin.ctx.is_admin(request.scope)
        mode = self._front_row.orders.checkout.mode
        may_pay = event.is_sample or await self._front_row.sale.payers.may_pay(request.scope)
        is_rehearsal = may_pay and not is_demo_sale and await mode.is_rehearsing()
        language, now = language_of(request), datetime.now(UTC)
        self._last_shop = data.shop
        # These are all that `_event_context` reads and that can change.
        of_event = event.name, event.currency, event.places_per_buyer_max, event.tiers, event.reductions, event.areas
        sale = data.performance.sale_state(now), data.performance.is_sale_over(now)
        facts = of_event, event.revision, event.reduction_limits, data, sale, is_rehearsal
        key = event.event_id, language, is_demo_sale, may_pay
        known, context = self._event_contexts.get(key, (None, {}))
        if known != facts:
            context = self._event_context(event, data, language, now, is_demo_sale=is_demo_sale)
            prices = _prices_of_places(event)
            context["is_rehearsal"] = is_rehearsal and any(prices)
            context["sends_to_box_office"] = not may_pay and any(prices)
            context["sells_nothing"] = not may_pay and all(prices)
            context["is_simulated"] = is_demo_sale or (is_rehearsal and mode.kind == "simulated")
        self._event_contexts[key] = facts, context
        return context

    def _event_context(
        self, event: SeatMap, data: EventData, language: Language, now: datetime, *, is_demo_sale: bool
    ) -> dict[str, Any]:
        return self._frame(data.shop, language) | {
            "performance": performance_document(data.performance, language, now),
            "facts": _facts_of(data.performance),
            "organiser": data.organiser,
            "event": {
                "id": event.event_id,
                "name": event.name,
                "places": data.places,
                "places_free": data.places_free,
                "counts": [format_decimal(count, locale=language) for count in (data.places_free, data.places)],
                "most": event.places_per_buyer_max,
                "tiers": [_tier(event, *tier, language) for tier in event.tiers],
                "seated_tiers": list(event.seating.by_tier),
                "areas": [{"id": area.id, "name": area.name, "tier": area.tier} for area in event.areas],
            },
            "has_room": data.has_waiting_room and not data.performance.is_sale_over(now),
            "is_demo_sale": is_demo_sale,
        }

    async def run(self, params: Mapping[str, str]) -> dict[str, Any]:
        """The page of a stampede."""
        if not self._plugin.settings.demo:
            raise problems.no_demo()
        return await self._front_row.stampede.run_routes.page_of_run(params)

    async def run_for_reader(self, request: Request) -> dict[str, Any]:
        """`run`, with the nearest stampede that this reader may start."""
        run, offer = (await self.run(request.params))["run"], self._offer(request)
        again = {name: min(run[name], most) for name, most in offer["stampede_max"].items()} | {"seed": run["seed"]}
        offered = {fault["name"] for fault in offer["faults"]}
        for fault in run.get("faults", ()):
            if fault["name"] in offered:
                again["fault"] = fault["name"]
        return {"run": run, "again": again, "runs_kept": offer["runs_kept"]}

    async def door(self, request: Request) -> dict[str, Any]:
        """The page that scans tickets."""
        return await self._front_row.door.page(request)

    async def door_list(self, request: Request) -> dict[str, Any]:
        """The list of an event's tickets to print."""
        return await self._front_row.door.printed_list(request)

    async def order(self, request: Request) -> dict[str, Any]:
        """An order's page: its tickets and the amount paid."""
        found = await find_order(self._front_row.orders, request.params["order_id"])
        language = language_of(request)
        if "paid" in request.query and found.state in ("held", "unpaid"):
            await self._front_row.orders.checkout.check_payment_soon(found.id)
        order = order_document(found)
        mail = await self._front_row.tickets.mails.last_state(found.id) if self._plugin.settings.mail_server else None
        event = await self._front_row.sale.venues.seat_map(found.event_id)
        booked = await self._front_row.tickets.tickets.of_booking(found.event_id, found.id, language)
        sums = {
            f"{name}_text": money(order[name], order["currency"] if order[name] else None, language)
            for name in ("price", "captured", "refunded")
        }
        lines = (await lines_of(self._front_row.ctx.postgres, [found.id])).get(found.id, [])
        shop = await self._front_row.sale.page_data.shops.ask(None)
        return self._frame(shop, language) | {
            **await receipt_of(self._front_row.orders, found, language),
            "order": order | sums,
            "is_back_from_paying": "paid" in request.query and found.state == "held",
            "reserved": found.is_reserved and reserved_until(found, booked.performance, language),
            "is_mail_late": bool(mail and mail[1]),
            "is_demo_sale": is_demo(found.id),
            "performance": performance_document(booked.performance, language),
            "organiser": {"name": booked.organiser.name, "email": booked.organiser.email},
            "places": [] if event is None else places_of(event, found, lines, language),
            "tickets": await paced(asdict(ticket) | {"qr": svg_path(ticket.code)} for ticket in booked.tickets),
        }

    async def shop_text(self, request: Request) -> dict[str, Any]:
        """The shop's terms, privacy notice or imprint."""
        name = request.params["name"]
        shop = await self._front_row.sale.page_data.shops.ask(None)
        text = (await read_settings(self._front_row.ctx.postgres))[name] if name in DOCUMENTS else ""
        if not text:
            raise HttpProblem(404, "the shop has no such text")
        return self._frame(shop, language_of(request)) | {"name": name, "blocks": _blocks(text)}

    async def lost_tickets(self, request: Request) -> dict[str, Any]:
        """The form that sends tickets again."""
        return self._frame(await self._front_row.sale.page_data.shops.ask(None), language_of(request))

    async def problem(self, request: Request) -> dict[str, Any]:
        """The frame of an error page. Works without the database, and after the plugin has stopped."""
        shop = self._last_shop
        with trio.move_on_after(PROBLEM_READ_S), suppress(ServiceError):
            shop = await self._front_row.sale.page_data.shops.ask(None)
        order_id = request.scope["path"].partition("/orders/")[2]
        return self._frame(shop, language_of(request)) | {"is_demo_sale": is_demo(order_id)}

    def _frame(self, shop: Shop, language: Language) -> dict[str, Any]:
        self._last_shop = shop
        settings = self._plugin.settings
        document = shop_document(shop, has_samples=settings.demo and settings.samples)
        return page_texts(language) | {"shop": document, "has_mail": bool(settings.mail_server)}


def _prices_of_places(event: SeatMap) -> set[int]:
    tiers = {*event.seating.by_tier, *(area.tier for area in event.areas)}
    return {event.prices.get(tier, 0) for tier in tiers}


def _tier(event: SeatMap, code: str, name: str, price: int, language: Language) -> dict[str, Any]:
    reductions = [
        {"name": reduction, "price_text": money(reduced, event.currency, language)}
        for reduction, reduced in event.reductions_of(code).items()
    ]
    price_text = money(price, event.currency, language)
    return {"code": code, "name": name, "price": price, "price_text": price_text, "reductions": reductions}


def _number_in(request: Request, name: str) -> int | None:
    """A parameter's number, or None without one. Any other value names no page, so it raises `HttpProblem` 404."""
    text = request.query.get(name, "")
    number = id_in(text)
    if text and number is None:
        raise HttpProblem(404, f"{name}: expected a whole number")
    return number


def _blocks(text: str) -> list[dict[str, Any]]:
    """The paragraphs of a plain text. A line that starts with "# " is a heading."""
    parts = re.split(r"^#{1,6} +(.+)$|\n[ \t]*\n", text, flags=re.MULTILINE)
    return [{"text": part.strip(), "is_heading": n % 2 == 1} for n, part in enumerate(parts) if part and part.strip()]


def performance_document(performance: Performance, language: Language, now: datetime | None = None) -> dict[str, Any]:
    """An event's time and place, for display on a page."""
    texts, doors = texts_in(language), performance.doors_at
    state = performance.sale_state(now or datetime.now(UTC))
    sale = texts["sale_on_sale" if state == "open" else "sale_this_sale_is_not_open_now"]
    if performance.cancelled_at:
        sale = texts["performance_cancelled"]
    elif state == "closed":
        sale = texts["sale_ended"]
    elif state == "scheduled" and performance.sale_starts_at:
        sale = texts["sale_starts"].format(time=date_and_time(performance.sale_starts_at, language))
    end = performance.sale_ends_at if state in ("open", "scheduled") else None
    return {
        "id": performance.event_id,
        "state": state,
        "sale": sale,
        "sale_ends": texts["sale_ends"].format(time=date_and_time(end, language)) if end else "",
        "series": performance.series,
        "series_id": performance.series_id,
        "has_picture": performance.picture_id is not None,
        "name": performance.name,
        "starts": date_and_time(performance.starts_at, language) if performance.starts_at else "",
        "doors": texts["doors_open"].format(time=time_of_day(doors, language)) if doors else "",
        "place": performance.place,
        "address": performance.address,
        "text": performance.text,
        "is_cancelled": performance.cancelled_at is not None,
    }


def _listed(listing: Listing, language: Language) -> dict[str, Any]:
    price = money(listing.price_min, listing.performance.currency, language) if listing.price_min else ""
    counts = {"seats": listing.seats, "places": listing.places, "places_free": listing.places_free}
    return performance_document(listing.performance, language) | counts | {"price_min": price}


def places_of(event: SeatMap, order: Order, lines: list[Line], language: Language) -> list[dict[str, Any]]:
    """The seats or area places in an order."""
    names = {code: name for code, name, _ in event.tiers}

    def shown(label: str, tier: str, line: Line | None) -> dict[str, Any]:
        category = line.category if line else names.get(tier, tier)
        return {
            "label": label,
            "tier": category,
            "price_text": money(line.price if line else 0, event.currency, language),
        }

    if order.area:
        label, tier = place_names(event, order.area, language, is_area=True)
        found = [shown(f"{line.quantity} × {label}", tier, line) for line in lines]
        return found or [shown(f"{order.quantity} × {label}", tier, None)]
    paid = {each.seat_id: each for each in lines}
    return [shown(*seat_names(event, seat, language), paid.get(seat)) for seat in order.seats]


def _facts_of(performance: Performance) -> str:
    """What a buyer must know of the performance before paying, in no language. The page does not show the end."""
    told = performance.as_told()
    return json.dumps([told[name] for name in ("name", "starts_at", "doors_at", "place", "address")])
