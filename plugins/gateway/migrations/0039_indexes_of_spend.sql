-- A report finds the keys of a name or of a person, and a team's lines, without reading the others.
CREATE INDEX ledger_by_name ON gateway.ledger (split_part(tenant, '~', 1));
CREATE INDEX ledger_by_person ON gateway.ledger (reverse(split_part(reverse(split_part(tenant, '~', 1)), '.', 1)));
CREATE INDEX ledger_by_team ON gateway.ledger (team, day);
-- Lines without a price are rare, and every report asks for them.
CREATE INDEX ledger_unpriced ON gateway.ledger (day) WHERE starts_with(model, 'unpriced:');
CREATE INDEX ledger_at_zero ON gateway.ledger (day) WHERE nano_usd = 0 AND NOT is_zero_checked;
