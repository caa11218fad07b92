-- The index of the search for orders. A purchase only notes its order in `search_due`, and a host makes the keys later.
-- Neither table has a foreign key, so that making keys locks no order.
CREATE TABLE frontrow.search_keys (
    order_id uuid PRIMARY KEY,
    created_at timestamptz NOT NULL,
    keys tsvector NOT NULL
);
-- Each search reads the whole pending list.
CREATE INDEX search_keys_by_key ON frontrow.search_keys USING gin (keys) WITH (gin_pending_list_limit = 256);
CREATE INDEX search_keys_by_date ON frontrow.search_keys (created_at);

CREATE TABLE frontrow.search_due (
    position bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    order_id uuid NOT NULL
);
INSERT INTO frontrow.search_due (order_id) SELECT id FROM frontrow.orders;

CREATE FUNCTION frontrow.owe_search_keys() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.search_due (order_id) SELECT id FROM changed;
    ELSIF TG_TABLE_NAME = 'orders' THEN
        INSERT INTO frontrow.search_due (order_id) VALUES (NEW.id);
    ELSE
        INSERT INTO frontrow.search_due (order_id) VALUES (NEW.booking_id);
    END IF;
    RETURN NULL;
END
$$;
CREATE TRIGGER search_sees_inserts AFTER INSERT ON frontrow.orders REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION frontrow.owe_search_keys();
CREATE TRIGGER search_sees_deletes AFTER DELETE ON frontrow.orders REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION frontrow.owe_search_keys();
CREATE TRIGGER search_sees_updates
    AFTER UPDATE OF event_id, created_at, buyer, buyer_name, buyer_email, holders, seats, area_id, quantity, nths_given_back
    ON frontrow.orders FOR EACH ROW EXECUTE FUNCTION frontrow.owe_search_keys();
CREATE TRIGGER search_sees_reissues AFTER INSERT OR UPDATE ON frontrow.reissued_tickets
    FOR EACH ROW EXECUTE FUNCTION frontrow.owe_search_keys();

CREATE INDEX orders_by_date ON frontrow.orders (created_at);
CREATE INDEX orders_of_area ON frontrow.orders (area_id) WHERE area_id IS NOT NULL;
-- The orders that are under way, and those whose money came too late for their seats.
CREATE INDEX orders_unsettled ON frontrow.orders (event_id)
 WHERE state IN ('held', 'authorised', 'claimed', 'unpaid', 'captured', 'voiding', 'refunding')
    OR state = 'refunded' AND steps NOT LIKE '%claimed@%';
-- The deletion of a seat needs this one, too.
CREATE INDEX booking_seats_of_seat ON frontrow.booking_seats (seat_id);
CREATE INDEX places_by_name ON frontrow.places (translate(lower(row_label || number), ' -', ''));
CREATE INDEX areas_by_name ON frontrow.areas (lower(name));
CREATE INDEX vouchers_by_plain_code ON frontrow.vouchers (translate(upper(code), ' -', ''));
