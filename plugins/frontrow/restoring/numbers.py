"""Keeps the numbers of invoices and credit notes from being used again after a restore."""

from typing import Final

from host.api import LastingFact

_ADD_SERIES: Final = """
INSERT INTO frontrow.invoice_series
SELECT series.* FROM facts, jsonb_populate_record(NULL::frontrow.invoice_series, fact) AS series
    ON CONFLICT DO NOTHING"""
# The name is the second, so that two restores of one dump begin different series. The extra day covers time zones.
_BEGIN_SERIES_IF: Final = """
INSERT INTO frontrow.invoice_series
SELECT upper(to_hex(abs(extract(epoch FROM now() - timestamptz '2026-01-01 UTC'))::bigint)), now(),
       extract(year FROM now() + interval '1 day')
 WHERE {} ON CONFLICT DO NOTHING
RETURNING format('the last invoice is unknown, so invoices and credit notes begin the series %s', name)"""

# The series "R" has the documents that `sales` has renumbered.
_LAST_NUMBERS: Final = """
SELECT kind, year, series, max(nth) AS nth
  FROM (SELECT kind, year, series, nth FROM frontrow.invoices WHERE year > 0
        UNION ALL TABLE frontrow.lost_numbers) AS used
 WHERE series <> 'R' GROUP BY kind, year, series"""
# A database that lacks some of the dump's numbers is an old copy of the site, and does not know the last one either.
_WAS_OLD_COPY: Final = f"""EXISTS (
SELECT FROM ({_LAST_NUMBERS}) AS dumped WHERE NOT EXISTS (
       SELECT FROM facts, jsonb_populate_record(NULL::frontrow.lost_numbers, fact) AS found
        WHERE (found.kind, found.year, found.series) = (dumped.kind, dumped.year, dumped.series)
          AND found.nth >= dumped.nth))"""
_LOSE_NUMBERS: Final = f"""
WITH lost AS (
    INSERT INTO frontrow.lost_numbers
    SELECT DISTINCT kind, year, series, generate_series(coalesce(dumped.nth, 0) + 1, later.nth)
      FROM facts CROSS JOIN jsonb_populate_record(NULL::frontrow.lost_numbers, fact) AS later
      LEFT JOIN ({_LAST_NUMBERS}) AS dumped USING (kind, year, series)
    RETURNING *
)
SELECT 'these numbers stay used: ' || concat_ws(' to ', prefix || min(nth), prefix || nullif(max(nth), min(nth)))
  FROM lost, concat_ws('-', CASE kind WHEN 'credit_note' THEN 'C' END, year, nullif(series, ''), '') AS prefix
 GROUP BY prefix ORDER BY prefix"""

INVOICE_SERIES: Final = LastingFact(
    "invoice series", "TABLE frontrow.invoice_series", (_ADD_SERIES,), if_unknown=(_BEGIN_SERIES_IF.format("true"),)
)
USED_NUMBERS: Final = LastingFact(
    "used invoice numbers", _LAST_NUMBERS, (_BEGIN_SERIES_IF.format(_WAS_OLD_COPY), _LOSE_NUMBERS)
)
