-- The alerts that were raised. `alerts/messages.py` explains the first four columns. `message` is the webhook's body
-- until it is delivered. `busy_until` ends a delivery in progress, or the pause after a failed one.
CREATE TABLE gateway.alerts (
    subject text NOT NULL,
    percent integer NOT NULL,
    level bigint NOT NULL,
    kept_until timestamptz,
    message text,
    raised_at timestamptz NOT NULL DEFAULT now(),
    busy_until timestamptz NOT NULL DEFAULT now(),
    failures integer NOT NULL DEFAULT 0,
    error text NOT NULL DEFAULT '',
    PRIMARY KEY (subject, percent)
);
CREATE INDEX undelivered_alerts ON gateway.alerts (failures, raised_at) WHERE message IS NOT NULL;
