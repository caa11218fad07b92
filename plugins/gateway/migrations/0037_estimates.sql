-- The estimates of a holder's open calls at its last write, as `budgets/estimates.py` gives them. NULL if it has none.
ALTER TABLE gateway.holders ADD COLUMN estimates json;

-- The estimates of dead holders. The ledger has each as `line`, and each of `tenants` has it in its spend.
CREATE TABLE gateway.unsettled (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    holder text NOT NULL,
    day date NOT NULL,
    tenants text[] NOT NULL,
    line jsonb NOT NULL,
    requests bigint NOT NULL,
    nano_usd bigint NOT NULL
);
CREATE INDEX unsettled_by_holder ON gateway.unsettled (holder);

-- Adds these rows' amounts to the ledger and to the spend, on the rows' own days. The amounts may be negative.
-- `requests` changes the estimated requests, and with `counts_requests` also the number of all requests.
CREATE FUNCTION gateway.add_estimates(estimates gateway.unsettled[], counts_requests boolean) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    PERFORM gateway.write_lines(json_agg(line || jsonb_build_object(
                'day', day, 'nano_usd', nano_usd, 'estimated_requests', requests,
                'requests', CASE WHEN counts_requests THEN requests ELSE 0 END)))
       FROM unnest(estimates);
    -- A trigger adds each day's amount to its week.
    INSERT INTO gateway.spent AS old (tenant, kind, period, nano_usd)
    SELECT tenant, period.kind, period.number, sum(nano_usd)
      FROM unnest(estimates), unnest(tenants) AS tenant,
           LATERAL (VALUES ('total', 0),
                           ('month', (extract(year FROM day) * 12 + extract(month FROM day))::integer),
                           ('day', day - DATE '1970-01-01')) AS period (kind, number)
     GROUP BY 1, 2, 3
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd;
END
$$;

-- Replaces a dead holder's estimates and holds with these unsettled estimates. `version` is the `xmin` of the holder's
-- row when they were read. So nothing happens if the holder has written since, or if another process was first.
CREATE FUNCTION gateway.book_estimates(dead text, version text, found_estimates json) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    last_day date;
    added gateway.unsettled[];
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    UPDATE gateway.holders SET estimates = NULL WHERE id = dead AND xmin::text = version
    RETURNING (alive_until AT TIME ZONE 'UTC')::date INTO last_day;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    DELETE FROM gateway.holds WHERE holder = dead;
    WITH inserted AS (
        INSERT INTO gateway.unsettled (holder, day, tenants, line, requests, nano_usd)
        SELECT dead, last_day, *
          FROM json_to_recordset(found_estimates) AS estimate (tenants text[], line jsonb, requests bigint, nano_usd bigint)
        RETURNING unsettled
    )
    SELECT array_agg(unsettled) INTO added FROM inserted;
    PERFORM gateway.add_estimates(added, true);
END
$$;

-- Settles the estimates that charge an account. A `cost` replaces them, and is divided as they are.
CREATE FUNCTION gateway.settle_estimates(account text, cost bigint, OUT estimated bigint) LANGUAGE plpgsql AS $$
DECLARE
    corrections gateway.unsettled[];
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    WITH settled AS (
        DELETE FROM gateway.unsettled WHERE account = ANY(tenants) RETURNING *
    ), summed AS (
        SELECT *, sum(nano_usd) OVER (ORDER BY id) AS so_far, sum(nano_usd) OVER () AS whole FROM settled
    )
    -- Differences of running sums add up to the cost exactly.
    SELECT sum(nano_usd),
           array_agg((id, holder, day, tenants, line, -requests,
                      div(cost * so_far, whole) - div(cost * (so_far - nano_usd), whole) - nano_usd)::gateway.unsettled)
      INTO estimated, corrections FROM summed;
    IF cost IS NOT NULL THEN
        PERFORM gateway.add_estimates(corrections, false);
    END IF;
END
$$;

-- Writes a holder's batch once, and answers each of its claims. `budgets/books.py` explains the columns.
CREATE FUNCTION gateway.settle(
    me text, my_seat text, alive_s float8, batch_number bigint, lines json, charges json, claims json,
    my_estimates json, results json, outputs bytea[])
RETURNS TABLE (spent bigint, room bigint, held bigint, request_room bigint, held_requests bigint)
LANGUAGE plpgsql AS $$
DECLARE
    claim record;
    others numeric;
    other_requests bigint;
    my_wait timestamptz;
    other_wait timestamptz;
    began timestamptz;
    withdrawn gateway.unsettled[];
BEGIN
    -- Results can be large, so they are written before the lock is taken. The first result of a line stays.
    IF outputs IS NOT NULL THEN
        INSERT INTO gateway.batch_results (batch, line, succeeded, output)
        SELECT result.* FROM ROWS FROM (json_to_recordset(results) AS (batch text, line integer, succeeded boolean),
                                        unnest(outputs)) AS result (batch, line, succeeded, output)
          JOIN gateway.batches ON id = batch ORDER BY batch, line FOR KEY SHARE OF batches
            ON CONFLICT DO NOTHING;
    END IF;
    -- One holder at a time. This is one statement, so nobody keeps the lock while a client is slow.
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    began := clock_timestamp();
    INSERT INTO gateway.holders AS old
    VALUES (me, my_seat, batch_number, began + make_interval(secs => alive_s), my_estimates)
        ON CONFLICT (id) DO UPDATE SET
           written = excluded.written, alive_until = excluded.alive_until, estimates = excluded.estimates
     WHERE old.written < excluded.written;
    IF NOT FOUND THEN
        -- An attempt that its holder gave up has overtaken this one, or this one is it. The holder sends the next.
        RETURN;
    END IF;
    -- A holder that was only silent bills its calls itself.
    WITH mine AS (DELETE FROM gateway.unsettled WHERE holder = me RETURNING *)
    SELECT array_agg((id, holder, day, tenants, line, -requests, -nano_usd)::gateway.unsettled) INTO withdrawn FROM mine;
    IF withdrawn IS NOT NULL THEN
        PERFORM gateway.add_estimates(withdrawn, true);
    END IF;
    PERFORM gateway.write_lines(lines);
    INSERT INTO gateway.spent AS old (tenant, kind, period, nano_usd)
    SELECT * FROM json_to_recordset(charges) AS charge (tenant text, kind text, period integer, nano_usd bigint)
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd;
    PERFORM gateway.count_earlier_spend(claims);
    FOR claim IN SELECT * FROM json_to_recordset(claims) AS claim (
        tenant text, kind text, period integer, budget bigint, kept bigint, wanted bigint, last bigint,
        requests_max bigint, kept_requests bigint, wanted_requests bigint, waited_s float8, likely bigint, team text)
    LOOP
        SELECT coalesce(sum(nano_usd), 0) INTO spent FROM gateway.spent
         WHERE tenant = claim.tenant AND kind = claim.kind AND period = claim.period;
        -- The money of a dead holder counts until gateway.book_estimates has replaced it.
        SELECT coalesce(sum(nano_usd), 0),
               coalesce(sum(requests) FILTER (WHERE alive_until >= began), 0),
               -- A holder with waiting requests writes several times a second.
               min(waiting_since) FILTER (WHERE alive_until > began + make_interval(secs => alive_s - 1))
          INTO others, other_requests, other_wait
          FROM gateway.holds JOIN gateway.holders ON id = holder
         WHERE tenant = claim.tenant AND holder <> me;
        room := greatest(0, claim.budget - spent - others);
        request_room := greatest(0, claim.requests_max - other_requests);
        my_wait := began - make_interval(secs => nullif(claim.waited_s, 0));
        IF other_wait < coalesce(my_wait, 'infinity') THEN
            room := 0;
            request_room := 0;
        END IF;
        held := CASE WHEN room > 0 THEN greatest(claim.kept, least(claim.wanted, room + claim.last)) ELSE claim.kept END;
        held_requests := greatest(claim.kept_requests, least(claim.wanted_requests, request_room));
        IF held > 0 OR held_requests > 0 OR my_wait IS NOT NULL THEN
            INSERT INTO gateway.holds VALUES (claim.tenant, me, held, held_requests, my_wait, claim.likely, claim.team)
                ON CONFLICT (tenant, holder) DO UPDATE SET
                   nano_usd = excluded.nano_usd, requests = excluded.requests, waiting_since = excluded.waiting_since,
                   likely_nano_usd = excluded.likely_nano_usd, team = excluded.team;
        ELSE
            DELETE FROM gateway.holds WHERE tenant = claim.tenant AND holder = me;
        END IF;
        RETURN NEXT;
    END LOOP;
END
$$;
