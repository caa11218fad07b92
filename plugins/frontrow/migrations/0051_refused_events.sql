-- Why Kafka will not take an event. The relay has passed it, and the office can send it again.
ALTER TABLE frontrow.outbox ADD COLUMN refusal text;
CREATE INDEX outbox_refused ON frontrow.outbox (position) WHERE refusal IS NOT NULL;

-- How often a reader has failed at an event, and why. `try_at` is 'infinity' once the event is given up.
ALTER TABLE frontrow.unread
    ADD COLUMN tries integer NOT NULL DEFAULT 0,
    ADD COLUMN try_at timestamptz NOT NULL DEFAULT '-infinity',
    ADD COLUMN problem text NOT NULL DEFAULT '';
