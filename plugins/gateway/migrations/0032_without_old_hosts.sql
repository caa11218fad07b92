-- Hosts of 0.4.0 cannot run on this schema: they would serve paused keys, and mistake a key's name for its id.

UPDATE gateway.keys SET limits = limits || '{"budget_period": "week"}' WHERE limits = weekly_limits;
UPDATE gateway.teams SET limits = limits || '{"budget_period": "week"}' WHERE limits = weekly_limits;
ALTER TABLE gateway.keys DROP COLUMN weekly_limits;
ALTER TABLE gateway.teams DROP COLUMN weekly_limits;

-- 0037 makes one function of these.
DROP FUNCTION gateway.settle_with_teams, gateway.settle_with_likely_costs, gateway.settle;
