"""What a restore costs when much has happened since the dump, as a ratio to a restore that carries nothing over.

    python -m benchmarks.restore [--orders 10000] [--customers 100000] [--rounds 2]

The dump has the orders, which are copies of one sale, and the gateway's customers with their spend. After the dump, all
orders are refunded, and each customer spends more. The floor is `quartet restore --replace --moved`. Each figure is in
seconds: `restore_s` for the command, and `start_s` for the next start of the host. Prints one JSON object.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Final

import httpx
import psycopg

from benchmarks.frontrow_sizes import API, Office, id_in
from benchmarks.rounds import Rounds
from benchmarks.servers import servers
from host.testing import ADMIN_HEADERS, HostProcess, host_process

PLUGINS: Final = {"frontrow": {"samples": False}, "gateway": {"use_postgres": True}}
_SEAT: Final = "1000000 + n"
# Ids of version 8 belong to demos.
_ORDER: Final = "overlay(md5(n::text) PLACING '4' FROM 13)::uuid"
# By table: the column that names the sale, and the columns in which a copy differs.
_COPIES: Final = {
    "bookings": ("id", f"'id', {_ORDER}"),
    "orders": ("id", f"'id', {_ORDER}, 'hold_nonce', n, 'payment_id', 'desk_' || n, 'seats', ARRAY[{_SEAT}]"),
    "booking_seats": ("booking_id", f"'booking_id', {_ORDER}, 'seat_id', {_SEAT}"),
    "sold_places": ("order_id", f"'order_id', {_ORDER}, 'seat_id', {_SEAT}"),
    "invoices": ("order_id", f"'order_id', {_ORDER}, 'nth', n + 1, 'number', kind || n"),
    "refunds": ("order_id", f"'order_id', {_ORDER}, 'id', gen_random_uuid()"),
    "outbox": ("booking_id", f"'booking_id', {_ORDER}, 'id', gen_random_uuid(), 'position', position * 1000000 + n"),
}
_ADD_SEATS: Final = f"""
INSERT INTO frontrow.seats (id, event_id, position, label, booking_id) OVERRIDING SYSTEM VALUE
SELECT {_SEAT}, %s, {_SEAT}, n, {_ORDER} FROM generate_series(1, %s) AS n"""
_ADD_CUSTOMERS: Final = """
WITH spent AS (
    INSERT INTO gateway.spent SELECT 'customer:app:' || n, 'total', 0, 1000 FROM generate_series(1, %(count)s) AS n
)
INSERT INTO gateway.labelled_spend
SELECT 1, 0, 9, 0, 9, 0, 0, 1000, current_date, md5('')::uuid, n, 'app', '', 'model', '', '', '{}'
  FROM generate_series(1, %(count)s) AS n"""
_LATER: Final = """
UPDATE gateway.spent SET nano_usd = 2000;
UPDATE gateway.labelled_spend SET requests = 2, nano_usd = 2000;
UPDATE frontrow.seats SET booking_id = NULL"""
_CARRIED: Final = """
SELECT (SELECT count(*) - 1 FROM frontrow.refunds), (SELECT count(*) FROM gateway.spent WHERE nano_usd = 2000)"""

Start = Callable[[], AbstractContextManager[HostProcess]]


def _copy_sale(connection: psycopg.Connection[tuple[object, ...]], order_id: str, count: int) -> None:
    for table in ("bookings", "orders"):
        connection.execute(f"DELETE FROM frontrow.{table} WHERE id <> %s", [order_id])
    connection.execute("DELETE FROM frontrow.outbox WHERE booking_id <> %s", [order_id])
    for table, (column, changes) in _COPIES.items():
        copy = f"""
        INSERT INTO frontrow.{table} OVERRIDING SYSTEM VALUE
        SELECT made.* FROM frontrow.{table} AS own, generate_series(1, %s) AS n,
               jsonb_populate_record(own, jsonb_build_object({changes})) AS made WHERE own.{column} = %s"""
        connection.execute(copy, [count, order_id])


def _fill(start: Start, quartet: Callable[..., None], url: str, orders: int, customers: int) -> None:
    """Write the dumps "night" and "morning"."""
    with start() as host, httpx.Client(base_url=host.url, headers=ADMIN_HEADERS, timeout=300) as web:
        office = Office(web, url, 1)
        order_id = id_in(office.sell(1))
        web.get(f"{API}/orders/{order_id}/invoices")
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute(_ADD_SEATS, [office.event, orders])
            connection.execute(_ADD_CUSTOMERS, {"count": customers})
            _copy_sale(connection, order_id, orders)
            quartet("dump", "night")
            web.post(f"{API}/orders/{order_id}/refund", json={"reason": "ill"}).raise_for_status()
            connection.execute("ANALYZE")
            _copy_sale(connection, order_id, orders)
            connection.execute(_LATER)
            quartet("dump", "morning")


def _quartet(folder: str, url: str, *words: str) -> None:
    sets = [f"--set=postgres.url={url}", f"--set=data.dir={folder}/saved"]
    subprocess.run([sys.executable, "-m", "quartet", *words, *sets], cwd=folder, check=True, capture_output=True)


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.restore", description=__doc__)
    parser.add_argument("--orders", type=int, default=10_000)
    parser.add_argument("--customers", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=2)
    asked = parser.parse_args()
    rounds = Rounds()
    with servers() as urls, tempfile.TemporaryDirectory() as folder:
        url = urls["postgres_url"]
        start = partial(host_process, PLUGINS, postgres_url=url, redis_url=urls["redis_url"], data_dir=Path(folder))
        quartet = partial(_quartet, folder, url)
        _fill(start, quartet, url, asked.orders, asked.customers)
        for name in rounds.turns(("quartet", "floor"), asked.rounds):
            quartet("restore", "morning", "--replace", "--moved")
            began_s = time.monotonic()
            quartet("restore", "night", "--replace", *(["--moved"] if name == "floor" else []))
            restored_s = time.monotonic()
            with start():
                ready_s = time.monotonic()
            times = {"restore_s": restored_s - began_s, "start_s": ready_s - restored_s, "total_s": ready_s - began_s}
            rounds.add_all(f"{name}.", times)
            with psycopg.connect(url) as connection:
                carried = connection.execute(_CARRIED).fetchone()
            assert name == "floor" or carried == (asked.orders, asked.customers), carried
    print(json.dumps(rounds.output({"ratio": rounds.ratio("quartet.total_s", "floor.total_s")})))


if __name__ == "__main__":
    main()
