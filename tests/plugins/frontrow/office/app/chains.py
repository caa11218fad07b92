"""A party of guests, and the office's forms that sell, exchange and refund its places, and edit the prices."""

import json
import random
from collections import Counter
from dataclasses import dataclass, field
from decimal import Decimal

from bs4 import BeautifulSoup

from plugins.frontrow.office.money import journal
from plugins.frontrow.sale.venue_plan import VenuePlan
from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted, open_form
from tests.plugins.frontrow.office.app.kit import address, sell
from tests.plugins.frontrow.office.app.reductions_kit import buy, reduce
from tests.plugins.frontrow.office.app.visitor import OFFICE
from tests.plugins.frontrow.shop import Shop

SEATS = range(11)
"""The last seat of the venue is kept back."""
ROW_B = SEATS[6:]
FLOOR = -1
PRICES = (4999, 1555, 1555, 1001)
RATES = ("0", "5.5", "7", "19")
TO_HAND_BACK = "SELECT id::text FROM frontrow.refunds WHERE state = 'to_hand_back'"
VOUCHERS = {"F50": (0, 5000), "P33": (33, 0), "": (0, 0), "F7": (0, 701), "F90": (0, 9000), "P100": (100, 0)}
NEW_VOUCHER = """
INSERT INTO frontrow.vouchers (code, percent, amount, currency)
SELECT %(code)s, nullif(%(percent)s, 0), nullif(%(amount)s, 0), CASE WHEN %(amount)s > 0 THEN 'EUR' END
 WHERE %(code)s <> ''
"""


def seat_name(place):
    return f"{'AB'[place // 6]} {place % 6 + 1}"


def typed(cents):
    return str(Decimal(cents) / 100)


@dataclass(eq=False)
class Evening:
    """A performance as its organiser has entered it. `reduced` has the prices by a reduction's first name."""

    organiser: object
    shop: Shop
    prices: dict[str, int]
    rates: dict[str, str]
    reduced: dict[str, dict[str, int]]
    names: dict[str, str] = field(default_factory=dict)
    """Today's names of categories and reductions."""
    rows: dict[str, str] = field(default_factory=lambda: {"A": "gold", "B": "tin"})

    @property
    def path(self):
        return f"/performances/{self.shop.event_id}/prices"

    def tier_of(self, place):
        return "floor" if place == FLOOR else self.rows[seat_name(place)[0]]

    def price_of(self, place, reduction):
        tier = self.tier_of(place)
        full = self.prices[tier]
        return min(full, self.reduced.get(reduction, {}).get(tier, full))

    async def save_categories(self):
        fields = {}
        for code, price in self.prices.items():
            fields[f"name-{code}"] = self.names.get(code, code.title())
            fields[f"price-{code}"] = typed(price)
            fields[f"tax-{code}"] = self.rates[code]
        form = await open_form(self.organiser, self.path, "[name=name-floor]")
        assert has_acted(await form.send(**fields)), self.organiser.text

    async def close_row_b(self):
        venues = self.shop.front_row.sale.venues
        event = await venues.require(self.shop.event_id)
        plan = json.loads(await venues.plan_text(event.venue_id))
        del plan["sections"][0]["rows"][1]
        assert await venues.change_plan(event.venue_id, 0, VenuePlan.model_validate(plan))
        form = await open_form(self.organiser, f"/performances/{self.shop.event_id}/places", "[name=by]")
        assert has_acted(await form.send()), self.organiser.text
        del self.rows["B"]

    async def save_reduction(self, first_name, name):
        prices = {code: typed(min(price, self.prices[code])) for code, price in self.reduced[first_name].items()}
        await reduce(self.organiser, self.shop, name, was=self.names.get(first_name, ""), **prices)
        assert has_acted(self.organiser.page), self.organiser.text
        self.names[first_name] = name


async def open_evening(organiser, shop, chance):
    prices = {"gold": 4999, "tin": 1555, "floor": chance.choice([1001, 1555])}
    rates = {code: chance.choice(RATES) for code in prices}
    reduced = {"Child": {"gold": 1001, "tin": 633, "floor": 633}, "Senior": {"gold": 1555}}
    evening = Evening(organiser, shop, prices, rates, reduced)
    await evening.save_categories()
    for name in reduced:
        await evening.save_reduction(name, name)
    return evening


@dataclass(eq=False)
class Guest:
    """`ticket` is the id of the seat, or the number of the standing place."""

    reduction: str
    evening: Evening
    place: int
    order: str = ""
    ticket: int = 0

    @property
    def list_price(self):
        return self.evening.price_of(self.place, self.reduction)


@dataclass
class Party:
    """The guests of one purchase. Each step returns the guests whose places it has changed."""

    organiser: object
    evenings: list[Evening]
    chance: random.Random
    may_waive: bool
    guests: list[Guest] = field(default_factory=list)
    story: list[str] = field(default_factory=list)
    was_asked_for_money: bool = False

    @property
    def shop(self):
        return self.evenings[0].shop

    async def order(self, voucher, method):
        evening = self.evenings[0]
        places = sorted(self.chance.sample(SEATS, self.chance.randint(2, 4)))
        for place in places:
            offered = [name for name, prices in evening.reduced.items() if evening.tier_of(place) in prices]
            reduction = self.chance.choice(["", *offered])
            self.guests.append(Guest(reduction, evening, place, ticket=self.shop.seats[place]))
        reductions = [guest.reduction for guest in self.guests]
        if method == "online":
            token = await self.shop.hold(*places)
            order_id = (await buy(self.shop, token, reductions=reductions, voucher=voucher))["id"]
        else:
            fields = {f"reduction-{guest.ticket}": guest.reduction for guest in self.guests}
            order_id = await sell(self.organiser, self.shop, *places, method=method, voucher=voucher, **fields)
        for guest in self.guests:
            guest.order = order_id
        self.story.append(f"{method} {places} {reductions} {voucher}")

    async def refund_of(self, guest):
        """What the office offers for the guest's place. The organiser is at that question afterwards."""
        if len(self._with(guest)) == 1:
            await self.organiser.send(f"/orders/{guest.order}/refund", agreed="")
        else:
            ticket = {"nth" if guest.place == FLOOR else "seat": guest.ticket}
            await self.organiser.send(f"/orders/{guest.order}/places", agreed="", **ticket)
        return int(form_here(self.organiser, "#question").value("agreed"))

    async def refund_one(self):
        if len(self.guests) == 1:
            return []
        guest = self.chance.choice(self.guests)
        self.story.append(f"refund {guest.place} of {guest.order}")
        before = await self.cost()
        offered = await self.refund_of(guest)
        assert has_acted(await form_here(self.organiser, "#question").send()), self.organiser.text
        assert before - await self.cost() == offered, self.story
        self.guests.remove(guest)
        return [guest]

    async def change_seats(self):
        """The form "Exchange seats". It leads to the other form if the clerk charges a difference."""
        guests = self._some_of_one_order()
        if guests[0].place == FLOOR:
            return []
        evening = guests[0].evening
        places = self._free_seats(evening, len(guests))
        guests = guests[: len(places)]
        self.story.append(f"seats {[guest.place for guest in guests]} to {places}")
        fields = {f"new-{guest.ticket}": seat_name(place) for guest, place in zip(guests, places, strict=True)}
        await self.organiser.send(f"/orders/{guests[0].order}/places", exchange="yes", agreed="", **fields)
        self.was_asked_for_money = 'id="question"' in self.organiser.page.text
        charge = BeautifulSoup(self.organiser.page.text, "html.parser").find("a", string="Charge the difference")
        if charge and not self._waives():
            await self._exchange(guests, evening, places, charge["href"].removeprefix(OFFICE), waives=False)
            return guests
        if self.was_asked_for_money:
            await form_here(self.organiser, "#question").send()
        assert has_acted(self.organiser.page), self.organiser.text
        for guest, place in zip(guests, places, strict=True):
            guest.place = place
            guest.ticket = evening.shop.seats[place]
        return guests

    async def change_date(self):
        """The form "Another date", which also leads to the same evening."""
        guests = self._some_of_one_order()
        evening = self.chance.choice(self.evenings)
        places = self._free_seats(evening, len(guests))
        guests = guests[: len(places)]
        tickets = [guest.ticket for guest in guests]
        standing = sum(guest.place == FLOOR and guest.evening is evening for guest in self.guests)
        if self.chance.random() < 0.2 and standing + len(guests) <= 5:
            places = [FLOOR] * len(guests)
            path = address(guests[0].order, tickets, evening.shop, **{f"area-{evening.shop.area}": len(guests)})
        else:
            path = address(guests[0].order, tickets, evening.shop, *places)
        self.story.append(f"date {[guest.place for guest in guests]} to {places} of {evening.shop.event_id}")
        await self._exchange(guests, evening, places, path, waives=self._waives())
        return guests

    async def rename(self):
        evening = self.chance.choice(self.evenings)
        name = self.chance.choice([*evening.reduced, *evening.prices])
        self.story.append(f"rename {name} of {evening.shop.event_id}")
        if name in evening.reduced:
            await evening.save_reduction(name, f"{name} {len(self.story)}")
        else:
            evening.names[name] = f"{name} {len(self.story)}"
            await evening.save_categories()
        return []

    async def change_rate(self):
        evening = self.chance.choice(self.evenings)
        evening.rates[self.chance.choice(list(evening.prices))] = self.chance.choice(RATES)
        self.story.append(f"rates {evening.rates} of {evening.shop.event_id}")
        await evening.save_categories()
        return []

    async def correct_invoices(self):
        evening = self.chance.choice(self.evenings)
        self.story.append(f"correct the invoices of {evening.shop.event_id}")
        await self.organiser.send(f"{evening.path}/invoices")
        return []

    async def change_price(self):
        evening = self.chance.choice(self.evenings)
        evening.prices[self.chance.choice(list(evening.prices))] = self.chance.choice(PRICES)
        self.story.append(f"prices {evening.prices} of {evening.shop.event_id}")
        await evening.save_categories()
        return []

    async def remove_category(self):
        """Row B leaves the performance if no guest sits there. Otherwise it goes to another category."""
        evening = self.chance.choice(self.evenings)
        if "tin" in evening.prices:
            self.story.append(f"remove tin of {evening.shop.event_id}")
            prices = self.shop.front_row.office.prices
            if any(guest.evening is evening and guest.place in ROW_B for guest in self.guests):
                await prices.assign(evening.shop.event_id, "Main", ["B"], "gold", "Ada")
                evening.rows["B"] = "gold"
            else:
                await evening.close_row_b()
            assert await prices.remove(evening.shop.event_id, "tin", "Ada")
            for each in (evening.prices, *evening.reduced.values()):
                each.pop("tin", None)
        return []

    async def entries(self):
        """The journal, once the desk has handed all refunds back."""
        postgres = self.shop.front_row.ctx.postgres
        await self.shop.front_row.orders.invoices.issue_due()
        for (refund_id,) in await postgres.fetch_all(TO_HAND_BACK):
            await self.shop.front_row.orders.checkout.refunds.hand_back(refund_id, "Ada")
        rows = [row async for page in journal(postgres) for row in page]
        return Counter((row.at, row.method, row.document, row.entry.tax_rate, row.entry.gross) for row in rows)

    async def cost(self):
        """What the buyer has paid, less all refunds."""
        return sum(entry[-1] for entry in (await self.entries()).elements())

    async def _exchange(self, guests, evening, places, path, *, waives):
        form = await open_form(self.organiser, path, "[name=difference]")
        self.was_asked_for_money = form.value("difference") != "0"
        way = {"method": "waived"} if waives and self.was_asked_for_money else {}
        self.story.append(f"difference {form.value('difference')} {way}")
        assert has_acted(await form.send(**way)), self.organiser.text
        for nth, (guest, place) in enumerate(zip(guests, places, strict=True), 1):
            guest.order = self.organiser.page.url.path.rsplit("/", 1)[1]
            guest.evening = evening
            guest.place = place
            guest.ticket = nth if place == FLOOR else evening.shop.seats[place]

    def _with(self, guest):
        return [each for each in self.guests if each.order == guest.order]

    def _some_of_one_order(self):
        together = self._with(self.chance.choice(self.guests))
        count = self.chance.choice([1, self.chance.randint(1, len(together))])
        return self.chance.sample(together, count)

    def _free_seats(self, evening, count):
        taken = {guest.place for guest in self.guests if guest.evening is evening}
        free = [place for place in SEATS if place not in taken and seat_name(place)[0] in evening.rows]
        return self.chance.sample(free, min(count, len(free)))

    def _waives(self):
        return self.may_waive and self.chance.random() < 0.5
