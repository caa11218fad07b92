-- What a hold is taken to have cost if its holder is killed. Hosts of earlier releases leave it null.
ALTER TABLE gateway.holds ADD COLUMN likely_nano_usd bigint;

-- Hosts of earlier releases write an unknown cost as zero. This marks the lines whose zero comes from a later release.
ALTER TABLE gateway.ledger ADD COLUMN is_zero_checked boolean NOT NULL DEFAULT false;

-- gateway.settle, for claims that have `likely`. It first cuts the holds of killed holders down to their likely cost.
CREATE FUNCTION gateway.settle_with_likely_costs(
    me text, my_seat text, alive_s float8, batch bigint, lines json, charges json, claims json)
RETURNS TABLE (spent bigint, unsettled bigint, room bigint, held bigint, request_room bigint, held_requests bigint)
LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    -- A second early, because gateway.settle reads the clock later and must find no such hold whole.
    UPDATE gateway.holds SET nano_usd = likely_nano_usd FROM gateway.holders
     WHERE id = holder AND id <> me AND likely_nano_usd < nano_usd AND alive_until < clock_timestamp() + interval '1 s';
    RETURN QUERY SELECT * FROM gateway.settle(me, my_seat, alive_s, batch, lines, charges, claims);
    IF FOUND THEN
        UPDATE gateway.holds SET likely_nano_usd = claim.likely
          FROM json_to_recordset(claims) AS claim (tenant text, likely bigint)
         WHERE holds.tenant = claim.tenant AND holder = me AND likely_nano_usd IS DISTINCT FROM claim.likely;
    END IF;
    UPDATE gateway.ledger SET is_zero_checked = true
      FROM json_to_recordset(lines) AS line (day date, key text, team text, model text, nano_usd bigint)
     WHERE line.nano_usd = 0 AND NOT is_zero_checked
       AND (ledger.day, ledger.tenant, ledger.team, ledger.model) = (line.day, line.key, line.team, line.model);
END
$$;
