-- The id of an event's entry in the Redis stream. A Redis that has lost the entry gets it again under this id.
ALTER TABLE frontrow.outbox ADD COLUMN stream_id text;
