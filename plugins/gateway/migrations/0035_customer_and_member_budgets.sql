-- Customers can number a million. Their rows are left out when the spend of all is read, and deleted after their period.
CREATE INDEX spent_by_period ON gateway.spent (kind, period) WHERE NOT starts_with(tenant, 'customer:');
CREATE INDEX spent_of_customers ON gateway.spent (kind, period) WHERE starts_with(tenant, 'customer:');

-- What the members of teams have spent so far. The trigger on the days adds the weeks.
WITH days AS (
    SELECT 'member:' || team || ':' || tag AS tenant, coalesce(day, (at AT TIME ZONE 'UTC')::date) AS day, nano_usd
      FROM gateway.ledger JOIN gateway.people ON tag = substring(tenant FROM '\.([^.]*)$')
     WHERE team <> ''
)
INSERT INTO gateway.spent (tenant, kind, period, nano_usd)
SELECT tenant, kind, period, sum(nano_usd) FROM days, LATERAL (VALUES
    ('day', day - date '1970-01-01'),
    ('month', (extract(year FROM day) * 12 + extract(month FROM day))::integer),
    ('total', 0)) AS periods (kind, period)
 WHERE kind = 'total' OR day >= current_date - 32
 GROUP BY tenant, kind, period;

-- The book charges a customer only while that customer has a budget. For each claim that names a customer, this
-- raises the account's spend to what the ledger has. Call it under the lock of gateway.settle, after the charges.
CREATE FUNCTION gateway.count_earlier_spend(claims json) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    claim record;
    earlier bigint;
BEGIN
    FOR claim IN
        SELECT tenant, kind, period, customer[1] AS key, customer[2] AS name,
               (to_timestamp(since) AT TIME ZONE 'UTC')::date AS first_day
          FROM json_to_recordset(claims) AS given (tenant text, kind text, period integer, since float8, customer text[])
         WHERE customer IS NOT NULL
    LOOP
        -- With the key in the WHERE clause, the planner could choose to read all of the key's customers.
        SELECT coalesce(sum(nano_usd) FILTER (WHERE tenant = claim.key), 0) INTO earlier
          FROM gateway.labelled_spend WHERE customer = claim.name AND day >= claim.first_day;
        IF claim.name = '' THEN
            SELECT earlier + coalesce(sum(nano_usd), 0) INTO earlier FROM gateway.ledger
             WHERE tenant = claim.key AND NOT is_labelled AND model <> '(interrupted requests)'
               AND coalesce(day, (at AT TIME ZONE 'UTC')::date) >= claim.first_day;
        END IF;
        IF earlier > 0 THEN
            INSERT INTO gateway.spent AS old VALUES (claim.tenant, claim.kind, claim.period, earlier)
                ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = earlier WHERE old.nano_usd < earlier;
        END IF;
    END LOOP;
END
$$;
