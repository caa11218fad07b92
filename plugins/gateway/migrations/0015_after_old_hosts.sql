-- Release 0.1.2 migrated while hosts of earlier releases still ran. Their later lines in the ledger have no `day`, and
-- were counted only for the kind of period that the budget had. This counts them for the other kinds too.

SELECT pg_advisory_xact_lock(hashtext('gateway.settle'));

WITH late AS (
    SELECT id, tenant, team FROM gateway.ledger
     WHERE day IS NULL AND at > (SELECT applied_at FROM quartet.migrations WHERE plugin = 'gateway' AND number = 13)
), billed AS (
    SELECT account.tenant, period.kind, period.number, sum(line.nano_usd) AS whole,
           sum(line.nano_usd) FILTER (WHERE late.id IS NOT NULL) AS late
      FROM gateway.ledger AS line LEFT JOIN late USING (id),
           LATERAL (SELECT coalesce(line.day, (line.at AT TIME ZONE 'UTC')::date)) AS utc (day),
           LATERAL (VALUES (line.tenant), ('team:' || nullif(line.team, ''))) AS account (tenant),
           LATERAL (VALUES ('total', 0),
                           ('month', (extract(year FROM utc.day) * 12 + extract(month FROM utc.day))::integer),
                           ('day', utc.day - DATE '1970-01-01')) AS period (kind, number)
     WHERE account.tenant <> '' AND EXISTS (SELECT FROM late)
     GROUP BY 1, 2, 3
)
INSERT INTO gateway.spent AS old (tenant, kind, period, nano_usd)
SELECT billed.tenant, billed.kind, number, least(late, whole - coalesce(nano_usd, 0))
  FROM billed LEFT JOIN gateway.spent ON (spent.tenant, spent.kind, period) = (billed.tenant, billed.kind, number)
 WHERE late > 0 AND whole > coalesce(nano_usd, 0)
    ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd;
