-- The plugins that read events, and the events that each has not acknowledged yet.
-- A cursor would not do: an event can commit after one with a higher position.
CREATE TABLE frontrow.readers (name text PRIMARY KEY);
-- No foreign keys: a reader that leaves must not fail a sale, and a reader must learn of a deleted event.
CREATE TABLE frontrow.unread (
    reader text NOT NULL,
    position bigint NOT NULL,
    PRIMARY KEY (reader, position)
);

-- A trigger also covers the sales of earlier releases. The events of demo sales are inserted as sent.
CREATE FUNCTION frontrow.owe_to_readers() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO frontrow.unread SELECT name, NEW.position FROM frontrow.readers;
    RETURN NULL;
END
$$;
CREATE TRIGGER readers_get_events AFTER INSERT ON frontrow.outbox
    FOR EACH ROW WHEN (NEW.sent_at IS NULL) EXECUTE FUNCTION frontrow.owe_to_readers();
