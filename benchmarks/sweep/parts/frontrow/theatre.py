"""A theatre with a year of sales. Two real orders are copied in SQL, which is much quicker than selling."""

import re
import time
from collections.abc import Mapping
from typing import Any, Final

import httpx

from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import Site

API: Final = "/api/frontrow"
OFFICE: Final = "/frontrow/office"
PASSWORD: Final = "a long curtain call"
WAIT_S: Final = 600.0
_SEATS_PER_ROW: Final = 25
_ROWS_PER_SECTION: Final = 20
_SYLLABLES: Final = ("an", "ber", "chi", "dö", "el", "fa", "gus", "ho", "is", "ko", "lü", "mar", "né", "os", "ri", "ta")

_COLUMNS: Final = """
SELECT column_name FROM information_schema.columns
 WHERE (table_schema, table_name) = ('frontrow', %s) AND is_generated = 'NEVER' AND is_identity = 'NO'
"""
_NEW_EVENTS: Final = """
CREATE TEMPORARY TABLE copy AS
SELECT nextval(pg_get_serial_sequence('frontrow.events', 'id')) AS id, nth,
       now() + interval '30 days' - nth * interval '360 days' / {count} AS at FROM generate_series(1, {count}) AS nth
"""
_COPY_PLACES: Final = """
INSERT INTO frontrow.places
SELECT seat.id, section, row_label, number, x, y, tier
  FROM frontrow.places JOIN frontrow.seats AS old ON old.id = seat_id AND old.event_id = %s
  JOIN frontrow.seats AS seat USING (position) WHERE seat.event_id IN (SELECT id FROM copy)
"""
_NEW_ORDERS: Final = """
INSERT INTO copy
SELECT md5(seats::text)::uuid, event_id, seats, nth, at, name, 'buyer' || seats[1] || '@example.org'
  FROM (SELECT event_id, array_agg(id ORDER BY id) AS seats, row_number() OVER (ORDER BY min(id)) AS nth,
               least(min(starts_at) - interval '30 days', now()) - min(position) * interval '1 s' AS at
          FROM frontrow.seats JOIN frontrow.performances USING (event_id)
         WHERE event_id = ANY(%(events)s) AND position < 2 * %(orders)s GROUP BY event_id, position / 2) AS pair
  JOIN unnest(%(names)s::text[]) WITH ORDINALITY AS buyer (name, nth) USING (nth)
"""
# The thirteenth digit of an id says whether its order is a demo.
_REAL_IDS: Final = "UPDATE copy SET id = overlay(id::text PLACING '4' FROM 15)::uuid"
_SELL_SEATS: Final = """
UPDATE frontrow.seats SET booking_id = sold.id FROM (SELECT id, unnest(seats) AS seat FROM copy) AS sold
 WHERE seats.id = seat
"""
_SEAT: Final = "copy.seats[1 + old.seat_id::int % 2]"
_PAYMENT: Final = (
    "replace({0}, old.{1}::text, copy.id::text) || CASE WHEN old.method = 'card' THEN copy.nth::text ELSE '' END"
)
_NTH: Final = """copy.nth + CASE WHEN old.year > 0 THEN (SELECT max(nth) FROM frontrow.invoices WHERE year > 0)
                            ELSE (SELECT max(nth) FROM frontrow.invoices) END"""
_OF_SALE: Final = {"event_id": "copy.event_id", "buyer": "'program-' || copy.seats[1]", "created_at": "copy.at"}
_ORDER_TABLES: Final[dict[str, tuple[str, dict[str, str]]]] = {
    "bookings": ("id", {}),
    "booking_seats": ("booking_id", {"seat_id": _SEAT}),
    "orders": (
        "id",
        {
            "seats": "copy.seats",
            "hold_nonce": "copy.id",
            "payment_id": _PAYMENT.format("old.payment_id", "id"),
            "buyer_name": "copy.name",
            "buyer_email": "copy.email",
            "changed_at": "copy.at",
            "steps": "regexp_replace(old.steps, '[0-9]+', (extract(epoch FROM copy.at) * 1000)::bigint::text, 'g')",
        },
    ),
    "sold_places": ("order_id", {"seat_id": _SEAT}),
    "simulated_payments": ("order_id", {"id": _PAYMENT.format("old.id", "order_id")}),
    "outbox": ("booking_id", {"id": "copy.id", "sent_at": "copy.at", "batch": "NULL"}),
    "invoices": ("order_id", {"number": f"old.year || '-' || {_NTH}", "nth": _NTH, "issued_at": "copy.at"}),
}
"""For each table of an order: the column that names the order, and the columns that differ in a copy."""


class Theatre:
    """An organiser who is signed in to the office. `form` and `call` are timed, and the other methods are not."""

    def __init__(self, sweep: Sweep, site: Site) -> None:
        self.sweep = sweep
        self.site = site
        self.http = site.http
        self.call = site.call
        self.take_token("/first-account")
        site.call("GET", f"{OFFICE}/first-account")
        self.form("/first-account", name="Ada", password=PASSWORD)
        self.take_token("/settings")

    def take_token(self, path: str) -> None:
        self.token = re.findall(r'name="form_token" value="(\w+)"', self.http.get(OFFICE + path).text)[0]

    def form(self, path: str, how: Mapping[str, Any] | None = None, /, **fields: Any) -> httpx.Response:
        """Time a form of the office. `how` has arguments of `Site.call`."""
        return self.call("POST", OFFICE + path, data={"form_token": self.token} | fields, **(how or {}))

    def send(self, path: str, **fields: Any) -> httpx.Response:
        return self.http.post(OFFICE + path, data={"form_token": self.token} | fields)

    def value(self, sql: str, *values: object) -> Any:
        with self.site.postgres() as connection:
            row = connection.execute(sql.encode(), values or None).fetchone()
        return row and row[0]

    def wait_for_none(self, rows: str) -> None:
        """Wait until a table has none of some rows, such as `orders WHERE ...`."""
        deadline = time.monotonic() + WAIT_S
        with self.site.postgres() as connection:
            while connection.execute(f"SELECT FROM frontrow.{rows} LIMIT 1".encode()).rowcount:
                if time.monotonic() > deadline:
                    raise TimeoutError(f"there are still {rows}")
                time.sleep(0.5)

    def name(self) -> str:
        words = ("".join(self.sweep.random.choices(_SYLLABLES, k=length)).title() for length in (2, 3))
        return " ".join(words)

    def venue(self, name: str, seats: int) -> int:
        return int(self.http.post(f"{API}/venues", json=plan_of(name, seats)).raise_for_status().json()["id"])

    def performance(self, venue: int, name: str) -> int:
        """A performance that is on sale."""
        event = id_in(self.send("/performances/new", venue=venue, name=name, starts_at=day(20), time_zone="UTC"))
        self.send(f"/performances/{event}/sale", state="open", tax="7")
        return int(event)

    def free_seats(self, event: int, count: int) -> list[int]:
        """The last ones, which copies of orders leave free."""
        sql = "SELECT id FROM frontrow.seats WHERE event_id = %s AND booking_id IS NULL ORDER BY id DESC LIMIT %s"
        return sorted(self.value(f"SELECT ARRAY({sql})", event, count))

    def sell(self, event: int, count: int = 2, **fields: Any) -> str:
        """An order of the desk."""
        sale = {"seat": self.free_seats(event, count), "method": "cash", "language": "en", "name": self.name()}
        return id_in(self.send(f"/performances/{event}/sell", **sale | fields))

    def hold(self, event: int) -> dict[str, str]:
        """The fields with which a buyer orders two seats."""
        wanted = {"tier": "stalls", "count": 2, "buyer": "online"}
        held = self.http.post(f"{API}/events/{event}/best-available", json=wanted).raise_for_status()
        return {"token": held.json()["token"], "buyer": "online"}

    def copy_performance(self, event: int, count: int) -> list[int]:
        """Copies without orders, spread over the last eleven months and the next one."""
        with self.site.postgres() as connection:
            connection.execute(_NEW_EVENTS.format(count=count).encode())
            of_event = {"event_id": "copy.id"}
            _copy(connection, "events", f"old.id = {event}", {"id": "copy.id", "name": "'Play ' || copy.nth"})
            _copy(connection, "performances", f"event_id = {event}", of_event | {"starts_at": "copy.at"})
            _copy(connection, "tiers", f"event_id = {event}", of_event)
            _copy(connection, "seats", f"event_id = {event}", of_event | {"booking_id": "NULL"})
            connection.execute("ANALYZE copy, frontrow.seats, frontrow.places")
            connection.execute(_COPY_PLACES, [event])
            return [copy for (copy,) in connection.execute("SELECT id FROM copy")]

    def copy_order(self, order: str, events: list[int], orders: int) -> None:
        """Fill the first seats of each event with so many copies of an order for two neighbouring seats."""
        self.http.get(f"{API}/orders/{order}/invoices")
        names = [self.name() for _ in range(len(events) * orders)]
        with self.site.postgres() as connection, connection.transaction():
            columns = "id uuid, event_id bigint, seats bigint[], nth bigint, at timestamptz, name text, email text"
            connection.execute(f"CREATE TEMPORARY TABLE copy ({columns})".encode())
            connection.execute(_NEW_ORDERS, {"events": events, "orders": orders, "names": names})
            connection.execute(_REAL_IDS)
            connection.execute("ANALYZE")
            for table, (column, changed) in _ORDER_TABLES.items():
                own = {column: "copy.id"} | changed
                _copy(connection, table, f"old.{column} = '{order}'", own, _OF_SALE)
                connection.execute(f"ANALYZE frontrow.{table}".encode())
            connection.execute(_SELL_SEATS)


def _copy(
    connection: Any, table: str, rows: str, changed: dict[str, str], if_there: dict[str, str] | None = None
) -> None:
    """Copy some rows of a table once for each row of the temporary table `copy`."""
    values = {name: (if_there or {}).get(name, f"old.{name}") for (name,) in connection.execute(_COLUMNS, [table])}
    values |= changed
    connection.execute(
        f"""INSERT INTO frontrow.{table} ({", ".join(values)}) OVERRIDING SYSTEM VALUE
            SELECT {", ".join(values.values())} FROM copy, frontrow.{table} AS old WHERE {rows}
             ORDER BY copy.nth, old.ctid"""
    )


def plan_of(name: str, seats: int) -> dict[str, Any]:
    lines = (
        {"count": _SEATS_PER_ROW, "start": {"y": y}, "end": {"x": 14, "y": y}} for y in range(seats // _SEATS_PER_ROW)
    )
    rows = [{"label": f"R{y % _ROWS_PER_SECTION}", "line": line} for y, line in enumerate(lines)]
    sections = [
        {"name": f"S{at // _ROWS_PER_SECTION}", "tier": "stalls", "rows": rows[at : at + _ROWS_PER_SECTION]}
        for at in range(0, len(rows), _ROWS_PER_SECTION)
    ]
    return {"name": name, "tiers": [{"code": "stalls", "name": "Stalls", "price": 3000}], "sections": sections}


def day(days: int) -> str:
    """An evening so many days from now, as the office's forms take it."""
    return time.strftime("%Y-%m-%dT20:00", time.gmtime(time.time() + days * 86_400))


def id_in(redirect: httpx.Response) -> str:
    assert redirect.is_redirect, re.findall(r"(?:notice-fault|field-error)[^>]*>([^<]*)", redirect.text)
    return redirect.headers["location"].partition("?")[0].rpartition("/")[2]
