"""FrontRow's pages and files at a usual size, and at ten times that size.

    python -m benchmarks.frontrow_sizes [--only groups|plans|money] [--scales 1 10] [--rounds N] [--release]

At scale 1, groups of 20 fill a hall of 600 seats, a plan has 250 tables, and the books have 10,000 orders. Those orders
are copies of one sale. Each scale gets a host and servers of its own. Prints one JSON object, with the best round of:

- `cpu_ms`: the processor time of the host and Postgres for the request.
- `hold_ms`: the most processor time that the host spent between two answers to `/livez`. It includes the threads, which
  hold up the event loop while they keep the interpreter's lock.

`memory_mb` is the most that the host's memory rose in a round. Needs Linux.
"""

import argparse
import json
import re
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import httpx
import psycopg

from benchmarks import release
from benchmarks.servers import servers, tree_cpu_seconds
from host.testing import ADMIN_HEADERS, HostProcess, host_process

OFFICE: Final = "/frontrow/office"
API: Final = "/api/frontrow"
ROWS: Final = 30
Requests = Iterator[tuple[str, Callable[[], httpx.Response]]]

_COPY_ORDER: Final = """
WITH copy AS MATERIALIZED (SELECT gen_random_uuid() AS id, nth FROM generate_series(2, %s) AS nth), ordered AS (
    INSERT INTO frontrow.orders SELECT made.* FROM frontrow.orders AS known, copy,
           jsonb_populate_record(known, jsonb_build_object('id', copy.id, 'hold_nonce', nth, 'payment_id', nth)) AS made
)
INSERT INTO frontrow.invoices (number, kind, year, nth, order_id, issued_at, total, content)
SELECT year || '-' || copy.nth, kind, year, copy.nth, copy.id, issued_at, total, content FROM frontrow.invoices, copy
"""
_COPY_PLACES: Final = """
INSERT INTO frontrow.sold_places SELECT made.* FROM frontrow.sold_places AS known, frontrow.orders,
       jsonb_populate_record(known, jsonb_build_object('order_id', id)) AS made WHERE id <> known.order_id
"""


class Office:
    """An organiser with a hall on sale."""

    def __init__(self, web: httpx.Client, postgres_url: str, scale: int) -> None:
        self.web, self.postgres_url, self.scale = web, postgres_url, scale
        self._take_token("/first-account")
        self.send("/first-account", name="Ada", password="correct horse battery")
        self._take_token("/")
        lines = [{"count": 20 * scale, "start": {"y": y}, "end": {"x": 11 * scale, "y": y}} for y in range(ROWS)]
        venue = self.upload("/plans", _plan(lines)).json()["url"].rpartition("/")[2]
        self.event = id_in(
            self.send("/performances/new", venue=venue, name="Gala", starts_at="2041-03-14T20:00", time_zone="UTC")
        )
        self.send(f"/performances/{self.event}/sale", state="open", tax="7")
        self.seats = [seat["id"] for seat in web.get(f"{API}/events/{self.event}/seats").json()["seats"]]

    def send(self, path: str, **form: Any) -> httpx.Response:
        return self.web.post(OFFICE + path, data={"form_token": self._token} | form)

    def upload(self, path: str, text: str) -> httpx.Response:
        headers = {"x-form-token": self._token, "content-type": "application/json"}
        return self.web.post(OFFICE + path, content=text, headers=headers)

    def sell(self, count: int) -> httpx.Response:
        seats, self.seats = self.seats[:count], self.seats[count:]
        path = f"/performances/{self.event}/sell"
        return self.send(path, seat=seats, method="cash", language="en", name=f"École {seats[0]}")

    def _take_token(self, path: str) -> None:
        self._token = re.findall(r'name="form_token" value="(\w+)"', self.web.get(OFFICE + path).text)[0]


def id_in(redirect: httpx.Response) -> str:
    return redirect.headers["location"].partition("?")[0].rpartition("/")[2]


def _plan(lines: list[dict[str, Any]]) -> str:
    rows = [{"label": str(label), "line": line} for label, line in enumerate(lines)]
    tiers = [{"code": "all", "name": "All", "price": 1800}]
    return json.dumps({"name": "Hall", "tiers": tiers, "sections": [{"name": "Stalls", "tier": "all", "rows": rows}]})


def _groups(office: Office) -> Requests:
    get, size, performance = office.web.get, 20 * office.scale, f"{OFFICE}/performances/{office.event}"
    door = f"/frontrow/door/api/events/{office.event}"
    order, pair = id_in(office.sell(size)), id_in(office.sell(2))
    tickets = [each["place_id"] for each in get(f"{API}/orders/{order}/tickets").json()["tickets"]]
    exchange = {"ticket": tickets, "to": office.event, "seat": office.seats[:size], "quote": "yes"}
    yield "desk", partial(get, f"{performance}/sell")
    yield "exchange", partial(get, f"{OFFICE}/orders/{order}/exchange", params=exchange)
    names = {f"new-{seat}": f"{ROWS - 1}-{number}" for number, seat in enumerate(tickets)}  # There is no seat 0.
    yield "other_seats", partial(office.send, f"/orders/{order}/places", exchange="yes", **names)
    yield "sale", partial(office.sell, size)
    while office.seats:
        office.sell(size)
    invoice = get(f"{API}/orders/{order}/invoices").json()["invoices"][0]
    paths = {
        "ticket_page": f"/frontrow/orders/{order}",
        "ticket_pdf": f"{API}/orders/{order}/tickets.pdf",
        "ticket_pdf_of_two": f"{API}/orders/{pair}/tickets.pdf",
        "invoice_pdf": invoice["url"],
        "order": f"{OFFICE}/orders/{order}",
        "orders": f"{OFFICE}/orders",
        "guests": f"{performance}/guests",
        "guest_search": f"{performance}/guests?words=ecole+1",
        "guest_file": f"{performance}/guests.xlsx",
        "performance_money": f"{performance}/money",
        "performance_file": f"{OFFICE}/money.xlsx?performance={office.event}",
        "door_list": f"{door}/tickets",
        "door_paper": f"/frontrow/door/lists/{office.event}",
    }
    yield from ((name, partial(get, path)) for name, path in paths.items())
    yield "door_search", partial(office.web.post, f"{door}/search", json={"words": "ecole"})


def _plans(office: Office) -> Requests:
    tables = range(250 * office.scale)

    def pretix(number_of: Callable[[int, int], object]) -> str:
        seats = [
            [{"seat_number": number_of(y, x), "category": "", "position": {"x": 25 * x, "y": 25 * y}} for x in range(8)]
            for y in tables
        ]
        return json.dumps({"zones": [{"rows": [{"row_number": "", "seats": each} for each in seats]}]})

    files = {
        "unnamed_tables": pretix(lambda _, seat: seat),
        "one_long_row": pretix(lambda table, seat: 8 * table + seat),
        "faulty_seats": pretix(lambda *_: None),
        "table": "row,number\n" + "".join(f"{row},{seat}\n" for row in tables for seat in range(8)),
    }
    yield from ((name, partial(office.upload, "/plans/read", text)) for name, text in files.items())
    one_spot = _plan([{"count": 10 * office.scale, "start": {}, "end": {}}] * ROWS)
    yield "seats_on_one_spot", partial(office.upload, "/plans/check", one_spot)


def _money(office: Office) -> Requests:
    office.web.get(f"{API}/orders/{id_in(office.sell(2))}/invoices")
    with psycopg.connect(office.postgres_url, autocommit=True) as connection:
        connection.execute(_COPY_ORDER, [10_000 * office.scale])
        with suppress(psycopg.errors.UndefinedTable):  # The last release has no such records.
            connection.execute(_COPY_PLACES)
        connection.execute("VACUUM ANALYZE")
    paths = {"start": "/", "order_search": "/orders?words=nobody", "money": "/money", "money_file": "/money.xlsx"}
    yield from ((name, partial(office.web.get, OFFICE + path)) for name, path in paths.items())


def _watch(host: HostProcess, postgres_pid: int, send: Callable[[], httpx.Response]) -> dict[str, float]:
    process = Path(f"/proc/{host.pid}")

    def peak_mb() -> float:
        return int(re.findall(r"VmHWM:\s*(\d+)", (process / "status").read_text())[0]) / 1024

    def host_s() -> float:
        return time.clock_gettime(~host.pid << 3 | 2)  # The clock of clock_getcpuclockid(3).

    (process / "clear_refs").write_text("5")  # Resets the peak.
    with ThreadPoolExecutor(1) as pool, httpx.Client(base_url=host.url, timeout=120) as probe:
        before_s, before_mb = host_s() + tree_cpu_seconds(postgres_pid), peak_mb()
        last_s, hold_s, answer = host_s(), 0.0, pool.submit(send)
        while not answer.done():
            time.sleep(0.005)
            probe.get("/livez")
            hold_s, last_s = max(hold_s, host_s() - last_s), host_s()
    return {
        "status": answer.result().status_code,
        "cpu_ms": (host_s() + tree_cpu_seconds(postgres_pid) - before_s) * 1e3,
        "hold_ms": hold_s * 1e3,
        "memory_mb": peak_mb() - before_mb,
    }


def _measure(part: Callable[[Office], Requests], scale: int, arguments: argparse.Namespace) -> dict[str, Any]:
    start: Any = release.host_process if arguments.release else host_process
    found = {}
    with servers() as urls, tempfile.TemporaryDirectory() as folder:
        where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"], "data_dir": Path(folder)}
        with (
            start({"frontrow": {"samples": False}}, **where) as host,
            httpx.Client(base_url=host.url, headers=ADMIN_HEADERS, timeout=300) as web,
        ):
            for name, send in part(Office(web, urls["postgres_url"], scale)):
                rounds = [_watch(host, urls["postgres_pid"], send) for _ in range(arguments.rounds)]
                picks = {"status": max, "cpu_ms": min, "hold_ms": min, "memory_mb": max}
                found[name] = {key: round(pick(each[key] for each in rounds)) for key, pick in picks.items()}
                print(scale, name, found[name], file=sys.stderr)
    return found


def main() -> None:
    """Parse the arguments, run, and print."""
    parts = {"groups": _groups, "plans": _plans, "money": _money}
    parser = argparse.ArgumentParser(prog="python -m benchmarks.frontrow_sizes", description=__doc__)
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--scales", nargs="+", type=int, choices=range(1, 11), default=[1, 10])
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--release", action="store_true", help="measure the last release instead")
    asked = parser.parse_args()
    print(json.dumps({name: {n: _measure(parts[name], n, asked) for n in asked.scales} for name in asked.only}))


if __name__ == "__main__":
    main()
