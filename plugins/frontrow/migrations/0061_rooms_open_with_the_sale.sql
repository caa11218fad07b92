-- A waiting room opens with its sale, unless it was given a time of its own.
ALTER TABLE frontrow.rooms ADD COLUMN opens_with_sale boolean NOT NULL DEFAULT false;

-- When a sale opens, seen from now. A sale that somebody must still start gets a time that never comes.
CREATE FUNCTION frontrow.sale_opens_at(state text, starts_at timestamptz) RETURNS timestamptz LANGUAGE sql AS $$
    SELECT CASE WHEN state = 'open' THEN greatest(starts_at, clock_timestamp()) ELSE '3000-01-01 00:00+00' END
$$;

-- A trigger moves the room, because the office, the API, the commands and hosts of 0.3.0 all change sales.
-- A room whose hour has come stays open if anybody has entered. An empty one closes again, and replaces a revealed seed.
CREATE FUNCTION frontrow.move_room_with_sale() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    opens timestamptz := frontrow.sale_opens_at(NEW.state, NEW.sale_starts_at);
BEGIN
    -- Entering takes the same lock, so the next statement sees everybody who has entered.
    PERFORM FROM frontrow.rooms WHERE event_id = NEW.id AND opens_with_sale FOR UPDATE;
    UPDATE frontrow.rooms
       SET opens_at = opens, since = opens, opened_at = NULL, entrants_sha256 = NULL,
           seed = CASE WHEN opened_at IS NULL THEN seed ELSE uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()) END
     WHERE event_id = NEW.id AND opens_with_sale
       AND (opens_at > clock_timestamp()
            OR (opens > clock_timestamp() AND NOT EXISTS (SELECT FROM frontrow.room_tickets WHERE event_id = NEW.id)));
    RETURN NULL;
END
$$;

CREATE TRIGGER rooms_open_with_their_sale AFTER UPDATE OF state, sale_starts_at ON frontrow.events FOR EACH ROW
    WHEN (OLD.state <> NEW.state OR OLD.sale_starts_at IS DISTINCT FROM NEW.sale_starts_at)
    EXECUTE FUNCTION frontrow.move_room_with_sale();

-- Earlier releases needed a time for every room, so their users copied the start of the sale.
UPDATE frontrow.rooms
   SET opens_with_sale = true, opens_at = frontrow.sale_opens_at(event.state, event.sale_starts_at),
       since = frontrow.sale_opens_at(event.state, event.sale_starts_at)
  FROM frontrow.events AS event
 WHERE event.id = rooms.event_id AND rooms.opens_at = event.sale_starts_at AND rooms.opens_at > clock_timestamp();
