-- The team whose requests a key's hold covers, or '' for none. Hosts of earlier releases leave it null.
ALTER TABLE gateway.holds ADD COLUMN team text;

-- gateway.settle_with_likely_costs, for claims that have `team`.
CREATE FUNCTION gateway.settle_with_teams(
    me text, my_seat text, alive_s float8, batch bigint, lines json, charges json, claims json)
RETURNS TABLE (spent bigint, unsettled bigint, room bigint, held bigint, request_room bigint, held_requests bigint)
LANGUAGE plpgsql AS $$
BEGIN
    RETURN QUERY SELECT * FROM gateway.settle_with_likely_costs(me, my_seat, alive_s, batch, lines, charges, claims);
    IF FOUND THEN
        UPDATE gateway.holds SET team = claim.team
          FROM json_to_recordset(claims) AS claim (tenant text, team text)
         WHERE holds.tenant = claim.tenant AND holder = me AND holds.team IS DISTINCT FROM claim.team;
    END IF;
END
$$;
