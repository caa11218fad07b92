-- Tickets that another system has sold. Their orders have the method 'imported' and the price 0.
CREATE TABLE frontrow.imported_tickets (
    -- Of the old code. A season ticket has one code for several performances.
    digest text NOT NULL,
    event_id bigint NOT NULL,
    booking_id uuid NOT NULL REFERENCES frontrow.bookings ON DELETE CASCADE,
    place_id bigint NOT NULL,
    nth integer NOT NULL,
    -- The old order's number, product and price, for a refund in the other system.
    note text NOT NULL,
    PRIMARY KEY (digest, event_id),
    UNIQUE (booking_id, place_id, nth)
);
