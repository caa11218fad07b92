-- A kept-back seat that the desk has sold is kept back again when it returns.

-- A blocked seat cannot be claimed. So the desk unblocks it and marks it as lent. The shop never offers a lent seat.
ALTER TABLE frontrow.seats ADD COLUMN is_lent boolean NOT NULL DEFAULT false;

-- A trigger covers every way in which a seat returns, also on the hosts of earlier releases.
CREATE FUNCTION frontrow.keep_seat_back() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    UPDATE frontrow.seats SET is_blocked = booking_id IS NULL, is_lent = booking_id IS NOT NULL WHERE id = NEW.id;
    RETURN NULL;
END
$$;
CREATE TRIGGER seats_stay_kept_back AFTER UPDATE OF booking_id ON frontrow.seats
    FOR EACH ROW WHEN (OLD.is_blocked OR OLD.is_lent) EXECUTE FUNCTION frontrow.keep_seat_back();

-- Earlier releases logged the sale of a kept-back seat as a sale and then a release.
UPDATE frontrow.seats SET is_lent = true
  FROM frontrow.operations AS released JOIN frontrow.operations AS sold USING (event_id, actor)
 WHERE released.action = 'release' AND sold.action = 'sell' AND released.at - sold.at BETWEEN '0 s' AND '30 s'
   AND seats.event_id = sold.event_id AND seats.booking_id::text = sold.detail->>'order'
   AND released.detail->'seats' @> to_jsonb(seats.id);
