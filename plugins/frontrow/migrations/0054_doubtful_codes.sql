-- Old codes whose orders were already refunded when their import was undone.
CREATE TABLE frontrow.refunded_codes (
    digest text NOT NULL,
    booking_id uuid NOT NULL REFERENCES frontrow.bookings ON DELETE CASCADE,
    PRIMARY KEY (booking_id, digest)
);

-- Old codes that were refunded, exchanged or erased in any performance. Only a person knows whether such a code may
-- return: the refund may have corrected a wrong import, and a season ticket stays valid for its other performances.
CREATE VIEW frontrow.doubtful_codes AS
SELECT digest, booking_id FROM frontrow.refunded_codes
UNION ALL
SELECT old.digest, old.booking_id
  FROM frontrow.imported_tickets AS old JOIN frontrow.orders AS known ON known.id = old.booking_id
 WHERE known.erased_at IS NOT NULL OR known.reason <> 'the performance was cancelled' AND NOT EXISTS (
       SELECT FROM frontrow.valid_tickets AS ticket
        WHERE (ticket.booking_id, ticket.place_id, ticket.nth) = (old.booking_id, old.place_id, old.nth));
