"""The floor of the sale does the same work in the database as FrontRow."""

import math

import psycopg
import pytest

from benchmarks.checkout import Buyer, buy, new_arena
from benchmarks.http_load import connect
from benchmarks.pgbench import find_pgbench, purchases_per_s
from host.testing import host_process
from tests.waiting import wait_until

# Triggers fill the other tables, and the host empties them.
TABLES = """SELECT tablename FROM pg_tables WHERE schemaname = 'frontrow'
               AND tablename NOT IN ('unaudited', 'search_due', 'search_keys')"""


@pytest.mark.slow
@pytest.mark.skipif("sys.platform != 'linux'", reason="NOT RUN: the buyers use epoll")
def test_pgbench_adds_the_rows_of_a_purchase_and_sells_no_seat_twice(postgres_url, redis_url, tmp_path):
    pgbench = find_pgbench()
    assert pgbench, "the embedded Postgres comes with pgbench"
    where = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    with (
        host_process({"frontrow": {"samples": False}}, **where) as host,
        psycopg.connect(postgres_url, autocommit=True) as database,
    ):
        event_id, seats = new_arena(host)
        tables = database.execute(TABLES).fetchall()

        def rows():
            return {name: database.execute(f"SELECT count(*) FROM frontrow.{name}").fetchone()[0] for (name,) in tables}

        before = rows()
        assert purchases_per_s(pgbench, postgres_url, event_id, seats[:4], clients=2) > 0
        with_one_more = {name: count + (count - before[name]) / 4 for name, count in rows().items()}
        # Connect only now: the host closes a connection that sends no request within `header_read_s`.
        with connect(int(host.url.rpartition(":")[2])) as sock:
            buyer = Buyer(sock, event_id, iter(seats[4:]))
            buyer.is_stopping = True
            buy([buyer], math.inf)
        assert buyer.waits_ms
        wait_until(lambda: rows() == with_one_more)
        with pytest.raises(SystemExit, match="pgbench failed"):
            purchases_per_s(pgbench, postgres_url, event_id, seats[4:5], clients=1)
