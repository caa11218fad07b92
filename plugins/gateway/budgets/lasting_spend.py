"""Keeps budgets spent through the restore of a dump, and keeps the bills of this month and the last one."""

from typing import Final

from host.api import LastingFact

# The present period of each kind as in `periods`, and the one before it.
_FIND_SPENT: Final = """
SELECT spent.* FROM gateway.spent, LATERAL (SELECT (now() AT TIME ZONE 'UTC')::date) AS now (today)
 WHERE period + 1 >= CASE kind WHEN 'day' THEN today - DATE '1970-01-01'
                               WHEN 'week' THEN (today - DATE '1970-01-01' + 3) / 7
                               WHEN 'month' THEN extract(year FROM today) * 12 + extract(month FROM today) ELSE 0 END"""
_HIGHER_SPENT: Final = """
CREATE TEMPORARY TABLE higher_spent ON COMMIT DROP AS
SELECT tenant, kind, period, max(later.nano_usd) AS nano_usd, coalesce(max(dumped.nano_usd), 0) AS dumped_nano_usd
  FROM facts CROSS JOIN jsonb_populate_record(NULL::gateway.spent, fact) AS later
  LEFT JOIN gateway.spent AS dumped USING (tenant, kind, period)
 WHERE later.nano_usd > coalesce(dumped.nano_usd, 0) GROUP BY tenant, kind, period"""
_RAISE_SPENT: Final = """
INSERT INTO gateway.spent AS dumped SELECT tenant, kind, period, nano_usd FROM higher_spent WHERE {}
    ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = excluded.nano_usd
 WHERE dumped.nano_usd < excluded.nano_usd"""
_REPORT_SPENT: Final = """
SELECT format('the $%s that %s has spent since the dump stay spent',
              trim_scale(round((nano_usd - dumped_nano_usd) / 1e9, 9)), tenant)
  FROM higher_spent WHERE kind = 'total' AND NOT starts_with(tenant, 'customer:') ORDER BY tenant"""

# The dump's calls that were under way have ended, and are in the spend above. Those of the replaced database may
# have ended with a kill, so their estimates still count.
_FIND_HOLDERS: Final = "SELECT id, seat, written, alive_until, estimates::text FROM gateway.holders"
_END_HOLDERS: Final = "DELETE FROM gateway.holders"
_ADD_HOLDERS: Final = """
INSERT INTO gateway.holders
SELECT DISTINCT ON (id) id, seat, written, least(alive_until, now()), (fact ->> 'estimates')::json
  FROM facts, jsonb_populate_record(NULL::gateway.holders, fact - 'estimates')
 ORDER BY id, written DESC, fact ->> 'estimates' NULLS FIRST"""

_SUMS: Final = (
    "requests",
    "estimated_requests",
    "input_tokens",
    "cached_tokens",
    "output_tokens",
    "reasoning_tokens",
    "cache_write_tokens",
    "nano_usd",
)
_SINCE_LAST_MONTH: Final = "day >= date_trunc('month', now() AT TIME ZONE 'UTC') - interval '1 month'"


def _bills(name: str, table: str, key: str, labels: str) -> LastingFact:
    """A line of a bill is a day's running sum, so the one with more requests is the later one."""
    columns = ", ".join((key, labels, *_SUMS))
    changes = ", ".join(f"{column} = excluded.{column}" for column in _SUMS)
    add = f"""
    INSERT INTO {table} AS dumped ({columns})
    SELECT DISTINCT ON ({key}) {columns} FROM facts, jsonb_populate_record(NULL::{table}, fact)
     ORDER BY {key}, requests DESC
        ON CONFLICT ({key}) DO UPDATE SET {changes} WHERE dumped.requests < excluded.requests"""
    return LastingFact(name, f"SELECT {columns} FROM {table} WHERE {_SINCE_LAST_MONTH}", (add,))


SPEND: Final = (
    LastingFact(
        "spent budgets",
        _FIND_SPENT,
        # A trigger adds each day's rise to its week, so the weeks come last.
        (_HIGHER_SPENT, _RAISE_SPENT.format("kind <> 'week'"), _RAISE_SPENT.format("kind = 'week'"), _REPORT_SPENT),
    ),
    LastingFact("interrupted calls", _FIND_HOLDERS, (_END_HOLDERS, _ADD_HOLDERS)),
    _bills(
        "bills", "gateway.ledger", "day, tenant, team, model, model_group, tier, is_labelled", "at, is_zero_checked"
    ),
    _bills(
        "customers' bills",
        "gateway.labelled_spend",
        "customer, day, digest",
        "tenant, team, model, model_group, tier, tags",
    ),
)
