-- What has changed since the last audit. Triggers write it, so it also has the changes that somebody made by hand.
-- `first_id` is the first order of an exchange. `performance_id` is an event whose seats or cancellation have changed,
-- and `buyers_of` one whose buyers' counts may have.
-- `is_all` stands for a rare change that can break anything.
CREATE TABLE frontrow.unaudited (
    sale_id uuid,
    first_id uuid,
    seat_id bigint,
    area_id bigint,
    performance_id bigint,
    buyers_of bigint,
    is_all boolean NOT NULL DEFAULT false
);
ALTER TABLE frontrow.audits ADD COLUMN is_full boolean NOT NULL DEFAULT false;

CREATE INDEX invoices_with_new_rates ON frontrow.invoices (order_id) WHERE content ? 'old_rates_in';
CREATE INDEX refunds_by_end ON frontrow.refunds (done_at) WHERE done_at IS NOT NULL;
DROP INDEX frontrow.bookings_of_event;
CREATE INDEX bookings_of_event ON frontrow.bookings (event_id, buyer);

CREATE FUNCTION frontrow.audit_all() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO frontrow.unaudited (is_all) VALUES (true);
    RETURN NULL;
END
$$;
CREATE TRIGGER audit_all_sees_deletes AFTER DELETE ON frontrow.invoices
    FOR EACH ROW WHEN (OLD.year > 0) EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_all_sees_changes AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON frontrow.lost_numbers
    FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_all_sees_updates AFTER UPDATE OF run_id, trial_id ON frontrow.events
    FOR EACH ROW EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_all_sees_updates AFTER UPDATE OF seats ON frontrow.venues
    FOR EACH ROW WHEN (OLD.seats <> NEW.seats) EXECUTE FUNCTION frontrow.audit_all();

-- Each line makes the function `audit_NAME` and its triggers. It notes `keys`, in which `@` is the changed row, under
-- `columns`. An update counts if it names one of `updated`. A line that is not `whole` leaves all else to another line.
DO $do$
DECLARE
    line record;
    of_table text;
BEGIN
    FOR line IN SELECT * FROM (VALUES
        ('orders', 'orders', 'sale_id', '@.id', true,
         'id, event_id, state, method, payment_id, price, captured, refunded, seats, quantity, steps'),
        ('bookings', 'bookings', 'sale_id, buyers_of', '@.id, @.event_id', true, ''),
        ('booking_seats', 'booking_seats', 'sale_id, seat_id', '@.booking_id, @.seat_id', true, ''),
        ('booking_areas', 'booking_areas', 'sale_id, area_id', '@.booking_id, @.area_id', true, ''),
        ('sold_places', 'sold_places', 'sale_id', '@.order_id', true, ''),
        ('refunds', 'refunds', 'sale_id', '@.order_id', true, 'order_id, state, amount, items, moved_to'),
        ('invoices', 'invoices', 'sale_id', '@.order_id', true, ''),
        ('invoices_due', 'invoices_due', 'sale_id', '@.order_id', true, ''),
        ('reservations', 'reservations', 'sale_id', '@.order_id', true, ''),
        ('uneven_at_upgrade', 'uneven_at_upgrade', 'sale_id', '@.order_id', true, ''),
        ('exchanges', 'exchanges', 'sale_id, first_id', '@.source_id, @.first_id', true, ''),
        ('outbox', 'outbox', 'sale_id', '@.booking_id', true, 'booking_id, kind'),
        ('idempotency_keys', 'idempotency_keys', 'sale_id', '@.booking_id', true, ''),
        ('buyer_counts', 'buyer_counts', 'buyers_of', '@.event_id', true, ''),
        ('areas', 'areas', 'area_id', '@.id', true, ''),
        ('seats', 'seats', 'seat_id, performance_id', 'CASE WHEN @.booking_id IS NOT NULL THEN @.id END, @.event_id',
         true, 'id, event_id'),
        ('seat_owners', 'seats', 'seat_id', '@.id', false, 'booking_id, is_blocked'),
        ('events', 'events', 'performance_id, buyers_of', '@.id, @.id', true, ''),
        ('performances', 'performances', 'performance_id', '@.event_id', true, 'event_id, cancelled_at')
    ) AS line (name, relation, columns, keys, is_whole, updated) LOOP
        EXECUTE format($function$CREATE FUNCTION frontrow.audit_%1$s() RETURNS trigger LANGUAGE plpgsql AS $body$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (%2$s) SELECT %6$s%3$s FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (%2$s) VALUES (%5$s);
        IF TG_OP = 'UPDATE' AND ROW(%5$s) IS DISTINCT FROM ROW(%4$s) THEN
            INSERT INTO frontrow.unaudited (%2$s) VALUES (%4$s);
        END IF;
    END IF;
    RETURN NULL;
END
$body$ $function$, line.name, line.columns, replace(line.keys, '@', 'changed'), replace(line.keys, '@', 'OLD'),
            replace(line.keys, '@', 'NEW'), CASE line.name WHEN 'seats' THEN 'DISTINCT ' END);
        of_table := 'ON frontrow.' || line.relation;
        EXECUTE format('CREATE TRIGGER audit_sees_updates_of_%1$s AFTER UPDATE %2$s %3$s FOR EACH ROW
                        EXECUTE FUNCTION frontrow.audit_%1$s()', line.name, 'OF ' || nullif(line.updated, ''), of_table);
        CONTINUE WHEN NOT line.is_whole;
        -- A purchase's statements often insert nothing into some tables, and a statement's trigger would run all the same.
        -- A due invoice breaks no invariant.
        IF line.name <> 'invoices_due' THEN
            EXECUTE format('CREATE TRIGGER audit_sees_inserts AFTER INSERT %2$s %3$s
                            EXECUTE FUNCTION frontrow.audit_%1$s()', line.name, of_table,
                           CASE WHEN line.name IN ('outbox', 'booking_areas', 'buyer_counts') THEN 'FOR EACH ROW'
                                ELSE 'REFERENCING NEW TABLE AS changed FOR EACH STATEMENT' END);
        END IF;
        EXECUTE format('CREATE TRIGGER audit_sees_deletes AFTER DELETE %2$s REFERENCING OLD TABLE AS changed
                        FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_%1$s()', line.name, of_table);
        EXECUTE format('CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE %s
                        FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all()', of_table);
    END LOOP;
END
$do$;
