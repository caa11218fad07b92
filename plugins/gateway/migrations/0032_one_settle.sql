-- Hosts of 0.4.0 cannot run on this schema: they would serve paused keys, and mistake a key's name for its id.

UPDATE gateway.keys SET limits = limits || '{"budget_period": "week"}' WHERE limits = weekly_limits;
UPDATE gateway.teams SET limits = limits || '{"budget_period": "week"}' WHERE limits = weekly_limits;
ALTER TABLE gateway.keys DROP COLUMN weekly_limits;
ALTER TABLE gateway.teams DROP COLUMN weekly_limits;

DROP FUNCTION gateway.settle_with_teams, gateway.settle_with_likely_costs, gateway.settle;

-- Adds lines, as `Ledger.take_unwritten` gives them, to the ledger.
CREATE FUNCTION gateway.write_lines(lines json) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO gateway.ledger AS old (day, tenant, team, model, requests, estimated_requests, input_tokens,
                                       cached_tokens, output_tokens, reasoning_tokens, nano_usd, is_zero_checked)
    SELECT *, nano_usd = 0 FROM json_to_recordset(lines) AS line (
        day date, key text, team text, model text, requests bigint, estimated_requests bigint, input_tokens bigint,
        cached_tokens bigint, output_tokens bigint, reasoning_tokens bigint, nano_usd bigint)
        ON CONFLICT (day, tenant, team, model) DO UPDATE SET
           requests = old.requests + excluded.requests,
           estimated_requests = old.estimated_requests + excluded.estimated_requests,
           input_tokens = old.input_tokens + excluded.input_tokens,
           cached_tokens = old.cached_tokens + excluded.cached_tokens,
           output_tokens = old.output_tokens + excluded.output_tokens,
           reasoning_tokens = old.reasoning_tokens + excluded.reasoning_tokens,
           nano_usd = old.nano_usd + excluded.nano_usd,
           is_zero_checked = old.is_zero_checked OR excluded.is_zero_checked;
END
$$;

-- Writes a holder's batch once, and answers each of its claims. `budgets/books.py` explains the columns.
CREATE FUNCTION gateway.settle(me text, my_seat text, alive_s float8, batch bigint, lines json, charges json, claims json)
RETURNS TABLE (spent bigint, unsettled bigint, room bigint, held bigint, request_room bigint, held_requests bigint)
LANGUAGE plpgsql AS $$
DECLARE
    claim record;
    others numeric;
    other_requests bigint;
    my_wait timestamptz;
    other_wait timestamptz;
    began timestamptz;
BEGIN
    -- One holder at a time. This is one statement, so nobody keeps the lock while a client is slow.
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    began := clock_timestamp();
    INSERT INTO gateway.holders VALUES (me, my_seat, 0, began + make_interval(secs => alive_s))
        ON CONFLICT (id) DO UPDATE SET alive_until = excluded.alive_until;
    UPDATE gateway.holders SET written = batch WHERE id = me AND written < batch;
    IF NOT FOUND THEN
        -- An attempt that its holder gave up has overtaken this one, or this one is it. The holder sends the next.
        RETURN;
    END IF;
    UPDATE gateway.holds SET nano_usd = likely_nano_usd FROM gateway.holders
     WHERE id = holder AND likely_nano_usd < nano_usd AND alive_until < began;
    PERFORM gateway.write_lines(lines);
    INSERT INTO gateway.spent AS old (tenant, kind, period, nano_usd)
    SELECT * FROM json_to_recordset(charges) AS charge (tenant text, kind text, period integer, nano_usd bigint)
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd;
    PERFORM gateway.count_earlier_spend(claims);
    FOR claim IN SELECT * FROM json_to_recordset(claims) AS claim (
        tenant text, kind text, period integer, since float8, budget bigint, kept bigint, wanted bigint, last bigint,
        requests_max bigint, kept_requests bigint, wanted_requests bigint, waited_s float8, likely bigint, team text)
    LOOP
        SELECT coalesce(sum(nano_usd), 0) INTO spent FROM gateway.spent
         WHERE tenant = claim.tenant AND kind = claim.kind AND period = claim.period;
        SELECT coalesce(sum(nano_usd), 0),
               least(coalesce(sum(nano_usd) FILTER (WHERE alive_until < began), 0), claim.budget),
               coalesce(sum(requests) FILTER (WHERE alive_until >= began), 0),
               -- A holder with waiting requests writes several times a second.
               min(waiting_since) FILTER (WHERE alive_until > began + make_interval(secs => alive_s - 1))
          INTO others, unsettled, other_requests, other_wait
          FROM gateway.holds JOIN gateway.holders ON id = holder
         WHERE tenant = claim.tenant AND holder <> me AND alive_until >= to_timestamp(claim.since);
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
