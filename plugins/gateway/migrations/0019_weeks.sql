-- Hosts of earlier releases refuse the period "week", so `limits` says "month" and `weekly_limits` has a copy of it.
-- The budget is weekly while the two are equal. An edit on such a host therefore means the month that it showed.
ALTER TABLE gateway.keys ADD COLUMN weekly_limits jsonb;
ALTER TABLE gateway.teams ADD COLUMN weekly_limits jsonb;

-- A week's spend follows that of its days, which hosts of earlier releases write too. Day 0 was a Thursday.
CREATE FUNCTION gateway.add_to_week() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO gateway.spent VALUES (NEW.tenant, 'week', (NEW.period + 3) / 7, NEW.nano_usd - coalesce(OLD.nano_usd, 0))
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = spent.nano_usd + excluded.nano_usd;
    RETURN NULL;
END
$$;
CREATE TRIGGER add_to_week AFTER INSERT OR UPDATE ON gateway.spent
    FOR EACH ROW WHEN (NEW.kind = 'day') EXECUTE FUNCTION gateway.add_to_week();
INSERT INTO gateway.spent
SELECT tenant, 'week', (period + 3) / 7, sum(nano_usd) FROM gateway.spent WHERE kind = 'day' GROUP BY 1, 3;
