"""After any change of its seats, an order costs what a direct order of its final seats costs.

The judge is a twin, which a second buyer orders with the same reductions and the same voucher.
"""

import random
import re
from collections import Counter
from dataclasses import dataclass, field
from html import unescape

import pytest

from plugins.frontrow.office.money import journal
from plugins.frontrow.sale.order_lines import places_of
from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted, open_form
from tests.plugins.frontrow.office.app.kit import address, balances, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.reductions_kit import buy, lines, offer, reduce
from tests.plugins.frontrow.office.app.visitor import OFFICE
from tests.plugins.frontrow.shop import ORDERS, Shop
from tests.plugins.frontrow.small_venue import open_house

pytestmark = pytest.mark.usefixtures("real_money")

VOUCHERS = """
INSERT INTO frontrow.vouchers (code, percent, amount, currency)
VALUES ('P33', 33, NULL, NULL), ('P50', 50, NULL, NULL), ('P100', 100, NULL, NULL),
       ('F7', NULL, 701, 'EUR'), ('F50', NULL, 5000, 'EUR'), ('F90', NULL, 9000, 'EUR')
"""
CODES = ("F50", "P33", "F90", "P50", "F7", "", "P100")
PLACES = range(11)
"""Row A is gold, and row B is tin. The last seat of the venue is kept back."""
DOCUMENTS = "SELECT kind, content -> 'items' FROM frontrow.invoices WHERE order_id = %s"
TO_HAND_BACK = "SELECT coalesce(sum(amount), 0) FROM frontrow.refunds WHERE state = 'to_hand_back'"


def name_of(place):
    return f"{'AB'[place // 6]} {place % 6 + 1}"


async def another_evening(shop, name):
    return Shop(shop.front_row, shop.client, *await open_house(shop.client, name=name))


async def set_prices(organiser, shop, gold, tin, tin_tax="7"):
    await organiser.see(path := f"/performances/{shop.event_id}/prices")
    fields = {"name-gold": "Gold", "price-gold": gold, "tax-gold": "7"}
    await organiser.send(path, **fields, **{"name-tin": "Tin", "price-tin": tin, "tax-tin": tin_tax})


async def price_of(shop, order_id):
    return await shop.value("SELECT price FROM frontrow.orders WHERE id = %s", order_id)


async def move(organiser, shop, order_id, moves):
    """Send the form "Exchange seats". The organiser may be at its question afterwards."""
    form = await open_form(organiser, f"/orders/{order_id}", "[name=exchange]")
    return await form.send(exchange="yes", **{f"new-{shop.seats[old]}": name_of(new) for old, new in moves.items()})


async def confirm(organiser):
    if 'id="question"' in organiser.page.text:
        await form_here(organiser, "#question").send()
    assert has_acted(organiser.page), organiser.text


async def give_back(organiser, shop, order_id, *places):
    form = await open_form(organiser, f"/orders/{order_id}", "[name=reason]")
    await form.send(seat=[shop.seats[each] for each in places])
    await confirm(organiser)


@dataclass
class Party:
    """The order of one buyer. `guests` has each guest's reduction by place."""

    organiser: object
    shop: Shop
    voucher: str
    guests: dict[int, str]
    id: str = ""
    is_reserved: bool = False
    story: list[str] = field(default_factory=list)

    async def order(self, method):
        places = sorted(self.guests)
        if method == "online":
            token = await self.shop.hold(*places)
            reductions = [self.guests[each] for each in places]
            self.id = (await buy(self.shop, token, reductions=reductions, voucher=self.voucher))["id"]
            return
        typed = {f"reduction-{self.shop.seats[each]}": self.guests[each] for each in places}
        self.is_reserved = method == "reserved"
        if self.is_reserved:
            typed |= {"name": "Class 4", "until": "2099-01-01T12:00"}
        self.id = await sell(self.organiser, self.shop, *places, method=method, voucher=self.voucher, **typed)

    async def give_one_back(self, chance, evenings):
        if len(self.guests) > 1:
            place = chance.choice(sorted(self.guests))
            self.story.append(f"give back {name_of(place)}")
            await give_back(self.organiser, self.shop, self.id, place)
            del self.guests[place]

    async def move_some(self, chance, evenings):
        """Dearer seats are paid for, and that makes a new order of all tickets."""
        old = chance.sample(sorted(self.guests), chance.randint(1, len(self.guests)))
        new = chance.sample([each for each in PLACES if each not in self.guests], len(old))
        moves = dict(zip(old, new, strict=True))
        await move(self.organiser, self.shop, self.id, moves)
        if "Exchange and waive" in self.organiser.text:
            await self.change_the_date(chance, [self.shop])
            return
        self.story.append(f"move {moves}")
        await confirm(self.organiser)
        self.guests = {moves.get(place, place): reduction for place, reduction in self.guests.items()}

    async def change_the_date(self, chance, evenings):
        if self.is_reserved:
            return
        to = chance.choice(evenings)
        free = [each for each in PLACES if to is not self.shop or each not in self.guests]
        new = chance.sample(free, len(self.guests))
        self.story.append(f"exchange for {new} of event {to.event_id}")
        await self.organiser.see(address(self.id, [self.shop.seats[each] for each in self.guests], to, *new))
        assert has_acted(await form_here(self.organiser, "[name=difference]").send())
        self.id = self.organiser.page.url.path.rsplit("/", 1)[1]
        self.guests = dict(zip(new, self.guests.values(), strict=True))
        self.shop = to

    async def twin(self, shop):
        """The prices of the same places in a direct order, which ends at once."""
        places = sorted(self.guests)
        body = {"token": await shop.hold(*places), "buyer": "ann", "name": "Twin", "voucher": self.voucher}
        made = await shop.client.post(ORDERS, json=body | {"reductions": [self.guests[each] for each in places]})
        prices = [price for _, price in await lines(shop, made.json()["id"])]
        await shop.front_row.orders.checkout.end(made.json()["id"], "a twin")
        return prices


async def check_documents(shop, order_id):
    """Per tax rate, the invoice less its credit notes is what the order's places cost."""
    postgres = shop.front_row.ctx.postgres
    await shop.front_row.orders.invoices.issue_due()
    billed = Counter()
    for kind, items in await postgres.fetch_all(DOCUMENTS, [order_id]):
        for item in items:
            billed[float(item["tax_rate"])] += item["amount"] * (1 if kind == "invoice" else -1)
    for line in (await places_of(postgres, [order_id]))[order_id]:
        billed[float(line.tax_rate)] -= line.price
    assert not any(billed.values())


async def payments(shop):
    """The journal's entries for payments. A later change must leave them as they are."""
    rows = [row async for page in journal(shop.front_row.ctx.postgres) for row in page]
    return {(row.entry.order_id, row.entry.tax_rate, row.entry.gross) for row in rows if not row.entry.is_refund}


@pytest.mark.parametrize("seed", range(14))
async def test_changed_order_costs_what_its_twin_costs(organiser, shop, seed):
    chance = random.Random(seed)
    tin_tax = chance.choice(["7", "19"])
    evenings = [shop, await another_evening(shop, "Sunday")]
    twins = await another_evening(shop, "Twins")
    for each in (*evenings, twins):
        await set_prices(organiser, each, "49.99", "15.55", tin_tax)
        await reduce(organiser, each, "Child", gold="20.01", tin="6.33")
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    guests = {place: chance.choice(["", "", "Child"]) for place in chance.sample(PLACES, chance.randint(2, 5))}
    party = Party(organiser, shop, CODES[seed % len(CODES)], guests)
    await party.order(chance.choice(["online", "online", "cash", "reserved"]))
    for _ in range(6):
        booked = await payments(shop)
        change = chance.choice([party.give_one_back, party.move_some, party.move_some, party.change_the_date])
        await change(chance, evenings)
        twin = await party.twin(twins)
        assert await price_of(shop, party.id) == sum(twin), party.story
        if not party.voucher.startswith("F"):
            assert [price for _, price in await lines(shop, party.id)] == twin, party.story
        if not party.is_reserved:
            kept = sum((await balances(shop)).values()) - await shop.value(TO_HAND_BACK)
            assert kept == sum(twin), party.story
            assert booked <= await payments(shop), party.story
            await check_documents(shop, party.id)
    assert not (await shop.front_row.office.operators.reconcile(None)).differences
    assert await holds_all(shop)


async def test_exchange_for_cheaper_seats_keeps_the_whole_voucher(organiser, shop):
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    order = await buy(shop, await shop.hold(0, 1), voucher="F50")
    await move(organiser, shop, order["id"], {0: 8})
    assert "Exchange and refund 35.00 EUR" in organiser.text
    await confirm(organiser)
    await move(organiser, shop, order["id"], {1: 9})
    await confirm(organiser)
    assert (await shop.ledger(order)).refunded == 5000
    # The voucher covers the seats up to its amount, so it pays for the way back too.
    await give_back(organiser, shop, order["id"], 9)
    assert has_acted(await move(organiser, shop, order["id"], {8: 0}))
    assert await holds_all(shop)


async def test_clerk_charges_or_waives_what_dearer_seats_cost_more(organiser, shop):
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    order = await buy(shop, await shop.hold(8, 9), voucher="P50")
    await move(organiser, shop, order["id"], {8: 0})
    assert ("Exchange and waive 17.50 EUR" in organiser.text, await shop.owner(0)) == (True, None)
    await confirm(organiser)
    assert await shop.value("SELECT detail ->> 'waived' FROM frontrow.operations WHERE action = 'exchange'") == "1750"
    await move(organiser, shop, order["id"], {9: 1})
    link = re.search(rf'href="{OFFICE}([^"]+)">Charge the difference', organiser.page.text)[1]
    await exchange(organiser, unescape(link), method="cash")
    assert "Take 17.50 EUR" in organiser.text
    assert await lines(shop, order["id"]) == [("Main A 1", 750)]
    assert await holds_all(shop)


async def test_places_that_stay_keep_the_price_at_which_they_were_sold(organiser, shop):
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    order = await buy(shop, await shop.hold(0, 1, 2), voucher="F7")
    await set_prices(organiser, shop, "80", "15")
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.vouchers SET is_active = false, last_day = '2020-01-01'")
    for place, price in ((0, 9299), (1, 4299)):
        await give_back(organiser, shop, order["id"], place)
        assert await price_of(shop, order["id"]) == price


async def test_two_dates_share_one_fixed_amount(organiser, shop):
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    sunday = await another_evening(shop, "Sunday")
    first = await buy(shop, await shop.hold(0, 8), voucher="F50")
    second = await exchange(organiser, address(first["id"], shop.seats[:1], sunday, 0))
    assert [await price_of(shop, each) for each in (first["id"], second)] == [346, 1154]
    assert "cost 35.00 EUR more" in await organiser.see(address(first["id"], shop.seats[8:9], sunday, 1))
    await move(organiser, sunday, second, {0: 8})
    await confirm(organiser)
    assert (await shop.ledger(first)).refunded == 1500
    assert await holds_all(shop)


async def test_voucher_for_one_performance_counts_only_there(organiser, shop):
    await offer(organiser, shop)
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.vouchers SET event_id = %s", [shop.event_id])
    sunday = await another_evening(shop, "Sunday")
    first = await buy(shop, await shop.hold(0), voucher="THIRD")
    path = address(first["id"], shop.seats[:1], sunday, 0)
    assert "voucher is not valid for this performance" in await organiser.see(path)
    second = await exchange(organiser, path, method="cash")
    assert has_acted(await move(organiser, sunday, second, {0: 1}))
    third = await exchange(organiser, address(second, sunday.seats[1:2], shop, 0), method="refunded")
    assert [await price_of(shop, each) for each in (second, third)] == [5000, 3350]


@pytest.mark.parametrize("method", ["cash", "reserved"])
async def test_desk_takes_only_the_amount_that_it_has_shown(organiser, shop, method):
    await offer(organiser, shop)
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.vouchers SET uses_max = 1")
    typed = {"method": method, "voucher": "third", f"reduction-{shop.seats[1]}": "Child", "name": "Kim"}
    if method == "reserved":
        typed["until"] = "2099-01-01T12:00"
    await sell(organiser, shop, 0, 1, quote="1", **typed)
    assert organiser.page.json() == {"total": 4690, "text": "46.90 EUR", "note": "The voucher takes off 23.10 EUR."}
    await sell(organiser, shop, 0, 1, seen_total=7000, **typed)
    assert "The price has changed" in organiser.text
    assert await price_of(shop, await sell(organiser, shop, 0, 1, seen_total=4690, **typed)) == 4690
    await sell(organiser, shop, 2, quote="1", voucher="third")
    assert organiser.page.json() == {"total": None, "text": "", "note": "This voucher has already been used."}
