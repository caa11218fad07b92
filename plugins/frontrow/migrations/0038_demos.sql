-- Samples, the demo sales that visitors make of them, and whose run or comparison a row is.

-- An organiser takes a sample over by saving its details or prices, which raises its revision.
ALTER TABLE frontrow.events
    ADD COLUMN sample text NOT NULL DEFAULT '' CHECK (sample IN ('', 'opening', 'theatre', 'arena')),
    ADD COLUMN is_sample boolean GENERATED ALWAYS AS (sample <> '' AND revision = 0) STORED;

UPDATE frontrow.events SET sample = found.sample
  FROM (SELECT known.sample, min(event.id) AS id
          FROM frontrow.events AS event
          LEFT JOIN frontrow.venues AS venue ON venue.id = event.venue_id
          JOIN (VALUES ('opening', 'Opening night', ''), ('theatre', 'The Late Show', 'Little Theatre'),
                       ('arena', 'Harbour Lights Tour', 'Harbour Arena')) AS known (sample, name, venue)
            ON (known.name, known.venue) = (event.name, coalesce(venue.name, ''))
         WHERE event.is_public GROUP BY known.sample) AS found
 WHERE events.id = found.id
   AND NOT EXISTS (SELECT FROM frontrow.performances WHERE event_id = found.id AND starts_at IS NOT NULL);

-- The id of a demo sale is a UUID of version 8; all others have version 4. core/demo_ids.py says the same in Python.
CREATE FUNCTION frontrow.is_demo(id uuid) RETURNS boolean LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT get_byte(uuid_send(id), 6) >> 4 = 8
$$;

-- The row is written before the order or the booking, which may never come.
CREATE TABLE frontrow.demo_sales (
    id uuid PRIMARY KEY CHECK (frontrow.is_demo(id)),
    event_id bigint NOT NULL REFERENCES frontrow.events ON DELETE CASCADE,
    -- A keyed digest of the address.
    visitor text NOT NULL,
    hold_nonce text NOT NULL,
    places integer NOT NULL CHECK (places > 0),
    created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX demo_sales_of_visitor ON frontrow.demo_sales (event_id, visitor);
CREATE INDEX demo_sales_by_age ON frontrow.demo_sales (created_at);

-- Whichever statement writes the row, a demo sale gets no invoice and no e-mail, and the relay never sees its events.
-- The conditions spell `is_demo` out, because Postgres would prepare the function anew for every real sale.
CREATE FUNCTION frontrow.skip_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RETURN NULL;
END
$$;
CREATE FUNCTION frontrow.mark_sent() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.sent_at := clock_timestamp();
    RETURN NEW;
END
$$;
CREATE TRIGGER demos_get_no_invoice BEFORE INSERT ON frontrow.invoices_due
    FOR EACH ROW WHEN (get_byte(uuid_send(NEW.order_id), 6) >> 4 = 8) EXECUTE FUNCTION frontrow.skip_row();
CREATE TRIGGER demos_get_no_mail BEFORE INSERT ON frontrow.mails
    FOR EACH ROW WHEN (get_byte(uuid_send(NEW.booking_id), 6) >> 4 = 8) EXECUTE FUNCTION frontrow.skip_row();
CREATE TRIGGER demos_are_not_sent BEFORE INSERT ON frontrow.outbox
    FOR EACH ROW WHEN (get_byte(uuid_send(NEW.booking_id), 6) >> 4 = 8) EXECUTE FUNCTION frontrow.mark_sent();

-- Empty for an administrator.
ALTER TABLE frontrow.runs ADD COLUMN visitor text NOT NULL DEFAULT '';
ALTER TABLE frontrow.trials ADD COLUMN visitor text NOT NULL DEFAULT '';
