-- The relay that has the turn sends the batch of this number. Its lease is over at `ends_at`.
CREATE TABLE frontrow.relay_turn (
    is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only),
    batch bigint NOT NULL DEFAULT 0,
    ends_at timestamptz NOT NULL DEFAULT '-infinity'
);
INSERT INTO frontrow.relay_turn DEFAULT VALUES;

-- The batch in which an event was sent, so that the relay can send it again when Redis has lost it.
ALTER TABLE frontrow.outbox ADD COLUMN batch bigint;
CREATE INDEX outbox_of_batch ON frontrow.outbox (batch) WHERE batch IS NOT NULL;
