"""Orders that 0.4.0 has sold, exchanged and refunded get their records, and the books keep their totals."""

import json
import random
import re
from collections import Counter
from io import BytesIO

import openpyxl
import psycopg
import pytest
from bs4 import BeautifulSoup

from tests.released.releases import CHECKOUT, LAST, Installation
from tests.released.test_old_hosts import API, OFFICE, post, rows, send_form, serving
from tests.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

PURCHASES = 30
VOUCHERS = """
INSERT INTO frontrow.vouchers (code, percent, amount, currency)
VALUES ('P33', 33, NULL, NULL), ('F7', NULL, 701, 'EUR'), ('F60', NULL, 6000, 'EUR')
"""
TIERS = {"gold": ("49.99", "7"), "tin": ("15.55", "19"), "box": ("80", "7"), "floor": ("10.01", "5.5")}
PLAN = {
    "name": "Studio",
    "currency": "EUR",
    "tiers": [{"code": code, "name": code.title(), "price": 100} for code in TIERS],
    "sections": [
        {
            "name": "Stalls",
            "tier": "gold",
            "rows": [
                {"label": label, "tier": tier, "line": {"count": 90, "start": {"y": y}, "end": {"x": 89, "y": y}}}
                for y, (label, tier) in enumerate(zip("ABC", TIERS, strict=False), 1)
            ],
        }
    ],
    "areas": [{"name": "Floor", "tier": "floor", "capacity": 500}],
}
LIVE = "SELECT id::text FROM frontrow.orders WHERE state = 'confirmed' ORDER BY created_at"


class Clerk:
    """Uses the forms that both releases have."""

    def __init__(self, client, postgres_url):
        self.client = client
        self.postgres_url = postgres_url
        self.chance = random.Random(1)

    def send(self, path, **fields):
        token = re.search(r'name="form_token" value="([^"]+)"', self.client.get(f"{OFFICE}/").text)[1]
        return self.client.post(OFFICE + path, data={"form_token": token, **fields})

    def do(self, path, **fields):
        """Send a form, and agree to its question. Returns the last part of the address that it leads to."""
        answer = self.send(path, agreed="", **fields)
        if agreed := re.search(r'name="agreed" value="(-?\d+)"', answer.text):
            answer = self.send(path, agreed=agreed[1], **fields)
        assert answer.status_code == 303, answer.text

    def set_prices(self, event, **changes):
        fields = {}
        for code, (price, rate) in (TIERS | changes).items():
            fields |= {f"name-{code}": code.title(), f"price-{code}": price, f"tax-{code}": rate}
        send_form(self.client, "/", f"/performances/{event}/prices", **fields)

    def free_seats(self, event, count, row="[AB]"):
        query = "SELECT id, label FROM frontrow.seats WHERE event_id = %s AND booking_id IS NULL AND label ~ %s"
        return self.chance.sample(rows(self.postgres_url, f"{query} ORDER BY id", event, f" {row}-"), count)

    def sell(self, event, **fields):
        answer = send_form(self.client, "/", f"/performances/{event}/sell", language="en", **fields)
        return re.search(r"orders/([\w-]+)", answer.headers["location"])[1]

    def tickets_of(self, order):
        query = "SELECT event_id, place_id, nth FROM frontrow.valid_tickets WHERE booking_id = %s ORDER BY 2, 3"
        return rows(self.postgres_url, query, order)

    def change(self, order, events):
        """One refund or exchange of one ticket. Returns the order that has tickets afterwards, or None."""
        tickets = self.tickets_of(order)
        event, place, nth = self.chance.choice(tickets)
        kind = self.chance.choice(["refund", "seat", "date", "date"])
        if kind == "refund" and len(tickets) == 1:
            return self.do(f"/orders/{order}/refund")
        if kind == "refund":
            self.do(f"/orders/{order}/places", **({"nth": nth} if nth else {"seat": place}))
            return order
        if kind == "seat" and not nth:
            ((_, label),) = self.free_seats(event, 1)
            name = label.split()[1].replace("-", " ")
            self.do(f"/orders/{order}/places", exchange="yes", **{f"new-{place}": name})
            return order
        target = self.chance.choice(events)
        ((seat, _),) = self.free_seats(target, 1)
        path = f"/orders/{order}/exchange?ticket={nth or place}&to={target}&seat={seat}&quote=yes"
        difference = int(re.search(r'name="difference" value="(-?\d+)"', self.client.get(OFFICE + path).text)[1])
        method = self.chance.choice(["waived", "cash" if difference > 0 else "refunded"])
        answer = send_form(self.client, "/", path, difference=difference, method=method)
        return re.search(r"orders/([\w-]+)", answer.headers["location"])[1]

    def settle(self):
        """Hand all refunds back, and wait for the orders that exchanges have ended."""
        for (refund,) in rows(self.postgres_url, "SELECT id FROM frontrow.refunds WHERE state = 'to_hand_back'"):
            self.do(f"/refunds/{refund}/handed-back")
        wait_until(lambda: not rows(self.postgres_url, "SELECT 1 FROM frontrow.orders WHERE state = 'refunding'"))

    def books(self, events):
        """The sheets of the export, and the tables of each tab Money."""
        content = self.client.get(f"{OFFICE}/money.xlsx?from=2020-01-01&to=2099-01-01").content
        found = {}
        for sheet in openpyxl.load_workbook(BytesIO(content)):
            found[sheet.title] = Counter(sheet.values)
        for event in events:
            page = BeautifulSoup(self.client.get(f"{OFFICE}/performances/{event}/money").text, "html.parser")
            found[event] = Counter(re.findall(r"\d+\.\d\d", " ".join(cell.text for cell in page.select("td"))))
        return found


def open_evenings(clerk):
    venue = post(clerk.client, f"{API}/venues", PLAN)["id"]
    events = [post(clerk.client, f"{API}/events", {"name": day, "venue_id": venue})["id"] for day in ("Sat", "Sun")]
    for event in events:
        clerk.set_prices(event)
        reduced = {"reduced-gold": "20.01", "reduced-tin": "6.33", "reduced-floor": "4"}
        send_form(clerk.client, "/", f"/performances/{event}/prices/reductions", reduction="Child", **reduced)
    with psycopg.connect(clerk.postgres_url) as connection:
        connection.execute(VOUCHERS)
    return events


def sell_and_change(clerk, events, number):
    chance = clerk.chance
    event = events[0]
    fields = {"method": "cash", "voucher": ["", "P33", "F7", "F60"][number % 4]}
    if number % 5:
        seats = [seat for seat, _ in clerk.free_seats(event, 3)]
        fields |= {"seat": seats, f"reduction-{seats[0]}": chance.choice(["", "Child"])}
    else:
        ((area,),) = rows(clerk.postgres_url, "SELECT id FROM frontrow.areas WHERE event_id = %s", event)
        fields |= {f"area-{area}": 2, f"area-{area}-Child": 1}
    orders = [clerk.sell(event, **fields)]
    for _ in range(chance.randrange(4)):
        if live := [order for order in orders if clerk.tickets_of(order)]:
            new = clerk.change(chance.choice(live), events)
            orders += [new] if new and new not in orders else []


@pytest.fixture
def host(postgres_url, redis_url, tmp_path):
    settings = {f"plugins.{name}.enabled": False for name in ("gateway", "liveboard", "raft")}
    settings |= {"postgres.url": postgres_url, "redis.url": redis_url, "plugins.frontrow.samples": False}
    return Installation(tmp_path, "host", settings | {"overview.prove_at_start": False})


def sign_in(client, postgres_url, page):
    send_form(client, page, page, name="Ottilie", password="a long curtain call")
    return Clerk(client, postgres_url)


def test_books_keep_their_totals_and_all_money_can_go_back(host, postgres_url):
    with serving(host, LAST) as client:
        clerk = sign_in(client, postgres_url, "/first-account")
        events = open_evenings(clerk)
        for number in range(PURCHASES):
            sell_and_change(clerk, events, number)
            if number == PURCHASES // 2:
                clerk.set_prices(events[0], gold=("45", "19"))
                send_form(client, "/", f"/performances/{events[0]}/prices/invoices")
        clerk.settle()
        before = clerk.books(events)
    assert rows(postgres_url, "SELECT count(*) > 15 FROM frontrow.exchanges") == [(True,)]

    with serving(host, CHECKOUT) as client:
        clerk = sign_in(client, postgres_url, "/sign-in")
        assert clerk.books(events) == before
        assert rows(postgres_url, "TABLE frontrow.uneven_orders") == []
        for (order,) in rows(postgres_url, LIVE):
            event, place, nth = clerk.tickets_of(order)[0]
            if not nth:
                ((row,),) = rows(postgres_url, "SELECT row_label FROM frontrow.places WHERE seat_id = %s", place)
                ((seat, _),) = clerk.free_seats(event, 1, row)
                page = client.get(f"{OFFICE}/orders/{order}/exchange?ticket={place}&to={event}&seat={seat}&quote=yes")
                assert 'name="difference" value="0"' in page.text
            clerk.change(order, events)
        for (order,) in rows(postgres_url, LIVE):
            clerk.do(f"/orders/{order}/refund")
        clerk.settle()
        assert rows(postgres_url, "SELECT sum(captured - refunded) FROM frontrow.orders") == [(0,)]
        assert post(client, f"{API}/invariants", {})["verdict"] == "holds"


def test_a_removed_category_gets_its_tax_back_and_the_audit_names_an_uneven_order(host, postgres_url):
    with serving(host, LAST) as client:
        clerk = sign_in(client, postgres_url, "/first-account")
        events = open_evenings(clerk)
        ((box, _),) = clerk.free_seats(events[0], 1, "C")
        clerk.do(f"/orders/{clerk.sell(events[0], method='cash', seat=box)}/refund")
        seats = [seat for seat, _ in clerk.free_seats(events[0], 2, "A")]
        uneven = clerk.sell(events[0], method="cash", seat=seats)
        clerk.do(f"/orders/{uneven}/places", seat=seats[0])
        clerk.settle()
        before = clerk.books([])
    with psycopg.connect(postgres_url) as connection:
        connection.execute("DELETE FROM frontrow.tiers WHERE code = 'box' AND event_id = %s", [events[0]])
    with serving(host, LAST) as client:
        assert sign_in(client, postgres_url, "/sign-in").books([]) != before
    with psycopg.connect(postgres_url) as connection:
        connection.execute("UPDATE frontrow.order_lines SET tax_rate = 19")

    audit = host.run(CHECKOUT, "frontrow", "audit")
    assert audit.returncode == 0, audit.stdout
    assert f"order {uneven} does not add up" in audit.stdout
    listed = json.JSONDecoder().raw_decode(audit.stdout, audit.stdout.index('{\n  "id"'))[0]["uneven_orders"]
    assert [(each["tax_rate"], each["places"], each["invoices"]) for each in listed] == [(7, 0, 4999), (19, 4999, 0)]
    assert rows(postgres_url, "SELECT tax_rate::int FROM frontrow.sold_places WHERE seat_id = %s", box) == [(7,)]
