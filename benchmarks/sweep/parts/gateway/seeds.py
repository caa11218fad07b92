"""Fills the gateway's tables with a month of use."""

from typing import Final

from benchmarks.sweep.site import Site

KEYS: Final = 900
TEAMS: Final = 90
CUSTOMERS: Final = 20_000
LOGGED: Final = 20_000
FILES: Final = 1000
OWNER: Final = "key-1"
"""The key that has the files and the batches, and makes the requests."""
SECRET: Final = "sweep-secret-of-key-1"
_STATEMENTS: Final = (
    """INSERT INTO gateway.teams (name, limits)
       SELECT 'team-' || n, '{"budget_usd": 1000000}' FROM generate_series(0, %(teams)s - 1) AS n""",
    """INSERT INTO gateway.keys (name, id, digest, limits)
       SELECT name, name, sha256(('sweep-secret-of-' || name)::bytea),
              jsonb_build_object('name', name, 'team', 'team-' || mod(n, %(teams)s), 'budget_usd', 100000)
         FROM generate_series(1, %(keys)s) AS n, concat('key-', n) AS name""",
    """INSERT INTO gateway.spent SELECT id, 'month', extract(year FROM now()) * 12 + extract(month FROM now()), 1000000
         FROM gateway.keys""",
    """INSERT INTO gateway.ledger (day, tenant, team, model, requests, input_tokens, output_tokens, nano_usd)
       SELECT current_date - day, 'key-' || n, 'team-' || mod(n, %(teams)s), 'first/m' || mod(n + day, 7), 9, 900, 90, n
         FROM generate_series(1, 29) AS day, generate_series(1, %(keys)s) AS n""",
    """INSERT INTO gateway.labelled_spend
       SELECT 1, 0, 90, 0, 9, 0, 0, mod(n::bigint * 7919, 100003), current_date - mod(n, 29), md5(n::text)::uuid,
              'customer-' || n, 'key-' || key, 'team-' || mod(key, %(teams)s), 'first/m1', '', '',
              ARRAY['tag-' || mod(n, 30)]
         FROM generate_series(1, %(customers)s) AS n, greatest(1, mod(n, %(keys)s)) AS key""",
    """INSERT INTO gateway.requests (at, request_id, endpoint, key, team, model, target, status, error, cache, stream,
                                     retries, duration_ms, first_token_ms, input_tokens, output_tokens, cost_usd,
                                     customer)
       SELECT extract(epoch FROM now()) - %(logged)s + n, md5(n::text), 'chat', 'key-' || mod(n, %(keys)s),
              'team-' || mod(n, %(teams)s), 'first/m1', 'first/m1', CASE WHEN n <= 60 THEN 502 ELSE 200 END, '', 'miss',
              false, 0, mod(n, 900), 50, 90, 9, 0.001, 'customer-' || n
         FROM generate_series(1, %(logged)s) AS n""",
    """INSERT INTO gateway.unsettled (holder, day, tenants, line, requests, nano_usd)
       SELECT 'killed', current_date, ARRAY['key-' || n, 'team:team-' || mod(n, %(teams)s)], '{}', 1, 1000
         FROM generate_series(1, %(teams)s) AS n""",
    """INSERT INTO gateway.batches (id, tenant, status, about)
       SELECT id, %(owner)s::text, 'completed', jsonb_build_object(
              'id', id, 'tenant', %(owner)s::text, 'status', 'completed', 'endpoint', '/v1/embeddings',
              'input_file_id', '', 'completion_window', '24h', 'created_at', n, 'expires_at', n)
         FROM generate_series(1, %(files)s) AS n, concat('batch_', left(md5(n::text), 24)) AS id""",
    """INSERT INTO gateway.files OVERRIDING SYSTEM VALUE
       SELECT (jsonb_populate_record(NULL::gateway.files, about || jsonb_build_object(
              'about', about, 'number', 1000000 + n, 'content', ''))).*
         FROM generate_series(1, %(files)s) AS n, jsonb_build_object(
              'id', 'file-' || left(md5(n::text), 24), 'tenant', %(owner)s::text, 'filename', 'empty.txt',
              'purpose', 'user_data', 'bytes', 0, 'created_at', n) AS about""",
)


def seed(site: Site, scale: int) -> None:
    counts = {"keys": KEYS, "teams": TEAMS, "customers": CUSTOMERS, "logged": LOGGED, "files": FILES}
    values = {name: count * scale for name, count in counts.items()} | {"owner": OWNER}
    with site.postgres() as connection, connection.transaction():
        for statement in _STATEMENTS:
            connection.execute(statement, values)
    with site.postgres() as connection:
        connection.execute("VACUUM ANALYZE")
