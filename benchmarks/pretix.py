"""FrontRow beside pretix: whole purchases, and a crowd for the last seat.

    python -m benchmarks.pretix [--purchases N] [--rounds N] [--at-once N] [--buyers N] [--install]

Both sell one hall on the same Postgres and Redis, in turns, to the same client. A purchase is three calls of the API:
hold a seat, order it under a name, and pay. Neither side sends e-mails or prints tickets. FrontRow also asks its
simulated payment provider and writes an invoice, while pretix only marks the order as paid.

Then `--buyers` ask for a hold on one seat, each on a new connection, and whoever gets it buys it. That runs once.

Processor time is that of all processes of a side, and of Postgres and Redis, until the side is quiet again. Each
database must end with as many sold seats as the client has bought. `--install` only installs pretix.
"""

import argparse
import json
import resource
import tempfile
import time
import uuid
from abc import ABC, abstractmethod
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, Final

import psycopg

from benchmarks import pretix_site
from benchmarks.checkout import ASK_AGAIN_S, SETTLE_S
from benchmarks.gateway_rivals import RivalMissing
from benchmarks.rounds import Rounds
from benchmarks.servers import servers, tree_cpu_seconds
from host.testing import ADMIN_HEADERS, host_process
from host.testing_servers import fresh_database
from plugins.frontrow.office.plan_files import from_pretix

WAIT_S: Final = 300.0
WARM_UP: Final = 20
ROW_SEATS: Final = 20
QUIET_SHARE: Final = 0.05
"""A side that uses less of a core has done its background work."""
NAME: Final = "Zoë Ångström"
EMAIL: Final = "zoe@example.org"


class Shop(ABC):
    """One side. `prefix` starts the paths of its figures, and `sold` counts its sold seats in SQL."""

    prefix: str
    sold: str

    def __init__(self, port: int, pids: list[int], postgres_url: str, headers: dict[str, str]) -> None:
        self.port, self.pids, self.postgres_url = port, pids, postgres_url
        self.seats: list[Any] = []
        self._headers = headers | {"content-type": "application/json"}

    @abstractmethod
    def open_sale(self, hall: dict[str, Any]) -> None:
        """Put a plan in the format of pretix on sale, and set `seats`."""

    @abstractmethod
    def hold(self, seat: Any) -> tuple[str, dict[str, Any]]:
        """The path and the body with which a new buyer asks for a seat."""

    @abstractmethod
    def is_taken(self, status: int, answer: Any) -> bool:
        """Whether an answer says that somebody else has the seat."""

    @abstractmethod
    def finish(self, seat: Any, held: dict[str, Any]) -> None:
        """Order and pay a held seat."""

    def buy(self, seat: Any) -> None:
        self.finish(seat, self.call(*self.hold(seat)))

    def send(self, path: str, body: object = None, method: str = "POST") -> HTTPConnection:
        """Send a request on a new connection, because gunicorn's workers keep none open."""
        connection = HTTPConnection("127.0.0.1", self.port, timeout=WAIT_S)
        connection.request(method, path, None if body is None else json.dumps(body), self._headers)
        return connection

    def call(self, path: str, body: object = None, method: str = "POST") -> Any:
        status, answer = _answer(self.send(path, body, method))
        if status >= 300:
            raise SystemExit(f"{method} {path}: {status} {answer}")
        return answer

    def quiet_cpu_seconds(self) -> float:
        """Wait until the side is quiet, and return its processor time so far."""
        now = sum(map(tree_cpu_seconds, self.pids))
        for _ in range(round(WAIT_S / SETTLE_S)):
            time.sleep(SETTLE_S)
            before, now = now, sum(map(tree_cpu_seconds, self.pids))
            if now - before < QUIET_SHARE * SETTLE_S:
                return now
        raise SystemExit(f"{type(self).__name__} is still busy after {WAIT_S:g} s")


class FrontRow(Shop):
    prefix = ""
    sold = "SELECT sum(cardinality(seats)) FROM frontrow.orders WHERE state = 'confirmed'"

    def open_sale(self, hall: dict[str, Any]) -> None:
        converted = from_pretix(json.dumps(hall), "")
        assert converted
        plan = converted[0]
        plan["tiers"][0]["price"] = 3000
        venue = self.call("/api/frontrow/venues", plan)
        self._event = self.call("/api/frontrow/events", {"name": "Gala", "venue_id": venue["id"], "tax_rate": 0})
        self.seats = [seat["id"] for seat in self.call(f"{self._event['url']}/seats", method="GET")["seats"]]

    def hold(self, seat: Any) -> tuple[str, dict[str, Any]]:
        return "/api/frontrow/holds", {"event_id": self._event["id"], "seats": [seat], "buyer": uuid.uuid4().hex}

    def is_taken(self, status: int, answer: Any) -> bool:
        return status == 409 and answer["type"] == "held"

    def finish(self, seat: Any, held: dict[str, Any]) -> None:
        details = {"buyer": f"b{seat}", "name": NAME, "email": EMAIL}
        url = self.call("/api/frontrow/orders", {"token": held["token"], **details})["url"]
        until = time.monotonic() + WAIT_S
        while self.call(f"{url}/payment", {"card": "ok"})["state"] != "confirmed" and time.monotonic() < until:
            time.sleep(ASK_AGAIN_S)


class Pretix(Shop):
    prefix = "pretix."
    sold = """SELECT count(seat_id) FROM pretixbase_orderposition
               WHERE order_id IN (SELECT id FROM pretixbase_order WHERE status = 'p')"""
    _event = f"{pretix_site.API}/events/gala"

    def open_sale(self, hall: dict[str, Any]) -> None:
        plan = self.call(f"{pretix_site.API}/seatingplans/", {"name": "Hall", "layout": hall})
        event = {"name": "Gala", "slug": "gala", "currency": "EUR", "date_from": "2099-01-15T19:00Z", "testmode": False}
        self.call(f"{pretix_site.API}/events/", event | {"plugins": ["pretix.plugins.manualpayment"]})
        item = self.call(f"{self._event}/items/", {"name": "Seat", "default_price": "30.00", "admission": True})["id"]
        # The seats limit the sale. A quota without a size needs no lock, which is the fastest way that pretix has.
        self.call(f"{self._event}/quotas/", {"name": "All", "size": None, "items": [item]})
        self.call(f"{self._event}/", {"seating_plan": plan["id"], "seat_category_mapping": {"Stalls": item}}, "PATCH")
        guids = [seat["seat_guid"] for row in hall["zones"][0]["rows"] for seat in row["seats"]]
        self.seats = [{"item": item, "price": "30.00", "seat": guid} for guid in guids]

    def hold(self, seat: Any) -> tuple[str, dict[str, Any]]:
        return f"{self._event}/cartpositions/", seat | {"cart_id": f"{uuid.uuid4().hex}@api"}

    def is_taken(self, status: int, answer: Any) -> bool:
        return status == 400 and "not available" in str(answer)

    def finish(self, seat: Any, held: dict[str, Any]) -> None:
        order = {"email": EMAIL, "locale": "en", "payment_provider": "manual", "send_email": False}
        cart = {"consume_carts": [held["cart_id"]], "positions": [seat | {"attendee_name": NAME}]}
        code = self.call(f"{self._event}/orders/", order | cart)["code"]
        self.call(f"{self._event}/orders/{code}/payments/1/confirm/", {"send_email": False})


def _answer(connection: HTTPConnection) -> tuple[int, Any]:
    with closing(connection):
        response = connection.getresponse()
        is_json = "json" in response.getheader("content-type", "")
        return response.status, json.load(response) if is_json else response.read(300)


def _hall(seats: int) -> dict[str, Any]:
    rows: dict[int, list[dict[str, Any]]] = {}
    for n in range(seats):
        row, place = divmod(n, ROW_SEATS)
        names = {"seat_guid": f"seat-{n}", "seat_number": str(place + 1), "category": "Stalls"}
        rows.setdefault(row + 1, []).append({**names, "position": {"x": 25 * place, "y": 40 * row}})
    listed = [{"row_number": str(number), "seats": row} for number, row in rows.items()]
    return {
        "name": "Hall",
        "categories": [{"name": "Stalls"}],
        "size": {"width": 25 * ROW_SEATS, "height": 40 * len(rows)},
        "zones": [{"name": "Main", "position": {"x": 0, "y": 0}, "rows": listed}],
    }


@contextmanager
def _timed(shop: Shop) -> Iterator[dict[str, float]]:
    """After the block, the result has its `total_ms` and `cpu_ms`."""
    figures: dict[str, float] = {}
    before_s, began = shop.quiet_cpu_seconds(), time.perf_counter()
    yield figures
    figures["total_ms"] = (time.perf_counter() - began) * 1e3
    figures["cpu_ms"] = (shop.quiet_cpu_seconds() - before_s) * 1e3


def _buy(shop: Shop, count: int, at_once: int) -> None:
    with ThreadPoolExecutor(at_once) as pool:
        list(pool.map(shop.buy, [shop.seats.pop() for _ in range(count)]))


def _last_seat(shop: Shop, buyers: int) -> dict[str, float]:
    (seat,) = shop.seats
    with _timed(shop) as figures:
        waiting = [shop.send(*shop.hold(seat)) for _ in range(buyers)]
        answers = [_answer(each) for each in waiting]
        holds = [answer for status, answer in answers if status == 201]
        for held in holds[:1]:
            shop.finish(seat, held)
    refused = sum(shop.is_taken(*each) for each in answers)
    return figures | {"holds": len(holds), "failed": buyers - refused - len(holds)}


def measure(shops: list[Shop], options: argparse.Namespace) -> Rounds:
    rounds, seats = Rounds(), WARM_UP + options.purchases * options.rounds + 1
    for shop in shops:
        shop.open_sale(_hall(seats))
        _buy(shop, WARM_UP, options.at_once)
    for shop in rounds.turns(shops, options.rounds):
        with _timed(shop) as took:
            _buy(shop, options.purchases, options.at_once)
        rounds.add(f"{shop.prefix}purchases_per_cpu_s", options.purchases * 1e3 / took["cpu_ms"])
        rounds.add(f"{shop.prefix}purchases_per_s", options.purchases * 1e3 / took["total_ms"])
    for shop in shops:
        rounds.add_all(f"{shop.prefix}last_seat.", _last_seat(shop, options.buyers))
        with psycopg.connect(shop.postgres_url) as connection:
            if (sold := connection.execute(shop.sold).fetchall()[0][0]) != seats:
                raise SystemExit(f"{type(shop).__name__} has sold {sold} of {seats} seats")
    return rounds


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.pretix", description=__doc__)
    parser.add_argument("--purchases", type=int, default=64, help="per turn")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--at-once", type=int, default=16)
    parser.add_argument("--buyers", type=int, default=1000)
    parser.add_argument("--install", action="store_true")
    options = parser.parse_args()
    if options.install:
        pretix_site.install()
        return
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with servers() as urls, ExitStack() as stack:
        ours, theirs = (Path(stack.enter_context(tempfile.TemporaryDirectory())) for _ in range(2))
        shared, where = [urls["postgres_pid"], urls["redis_pid"]], {n: urls[n] for n in ("postgres_url", "redis_url")}
        host = stack.enter_context(host_process({"frontrow": {"demo": False}}, data_dir=ours, **where))
        port = int(host.url.rpartition(":")[2])
        shops: list[Shop] = [FrontRow(port, [host.pid, *shared], urls["postgres_url"], dict(ADMIN_HEADERS))]
        about: object = {"version": pretix_site.VERSION}
        database = stack.enter_context(fresh_database(urls["postgres_url"]))
        try:
            site = stack.enter_context(pretix_site.running(database, urls["redis_url"], theirs))
            shops.append(Pretix(site.port, [*site.pids, *shared], database, {"authorization": f"Token {site.token}"}))
        except RivalMissing as error:
            about = f"not measured: {error}"
        rounds = measure(shops, options)
    print(json.dumps(rounds.output({"at_once": options.at_once, "pretix": about})))


if __name__ == "__main__":
    main()
