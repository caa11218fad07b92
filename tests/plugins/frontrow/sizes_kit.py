"""Makes many orders at once, and counts what a piece of work asks of Postgres."""

from contextlib import asynccontextmanager
from types import SimpleNamespace

from plugins.frontrow.office.locked import EVENT, locked

_ADD = """
INSERT INTO frontrow.orders (id, event_id, buyer, hold_nonce, currency, price, method, state, pay_by, created_at,
                             steps, buyer_name, buyer_email)
SELECT id, %s, 'program ' || id, id, 'EUR', 0, 'cash', 'refunded', now(), now() - nth * interval '1 s',
       'claimed@1 ', name, email
  FROM (SELECT gen_random_uuid() AS id, *
          FROM unnest(%s::text[], %s::text[]) WITH ORDINALITY AS buyer (name, email, nth)) AS made ORDER BY nth
"""
_ROWS_READ = """
SELECT sum(pg_stat_get_xact_tuples_returned(oid))::int FROM pg_class WHERE relnamespace = 'frontrow'::regnamespace
"""


async def add_orders(shop, names, emails=None):
    """Ended orders of these buyers, the newest first."""
    postgres = shop.front_row.ctx.postgres
    await postgres.execute(_ADD, [shop.event_id, names, emails or [""] * len(names)])
    await postgres.execute("ANALYZE frontrow.orders")


@asynccontextmanager
async def counting_rows(shop):
    """Gives `postgres`, which is one transaction. After the block, `rows` has how many rows it has read."""
    async with locked(shop.front_row.ctx.postgres, EVENT, shop.event_id) as postgres:
        before = await postgres.fetch_value(_ROWS_READ)
        counted = SimpleNamespace(postgres=postgres, rows=None)
        yield counted
        counted.rows = await postgres.fetch_value(_ROWS_READ) - before
