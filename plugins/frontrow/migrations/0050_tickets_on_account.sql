-- A reservation on account has its tickets before it is paid. Its order's `pay_by` is `checkout.NEVER`, so no release
-- takes the places back. The payment is due at `due_by`.
ALTER TABLE frontrow.reservations ADD COLUMN due_by timestamptz;

CREATE OR REPLACE VIEW frontrow.valid_tickets AS
SELECT booking.id AS booking_id, booking.event_id, sale.seat_id AS place_id, 0 AS nth,
       coalesce(nullif(paid.holders[array_position(paid.seats, sale.seat_id)], ''), paid.buyer_name, '') AS holder,
       coalesce(line.reduction, '') AS reduction
  FROM frontrow.bookings AS booking
  JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.orders AS paid ON paid.id = booking.id
  LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id, line.nth) = (booking.id, sale.seat_id, 0)
 WHERE (booking.state = 'confirmed' OR paid.state = 'unpaid' AND paid.pay_by = '3000-01-01 00:00Z')
UNION ALL
SELECT booking.id, booking.event_id, sale.area_id, place.nth,
       coalesce(nullif(paid.holders[place.nth], ''), paid.buyer_name, ''), coalesce(line.reduction, '')
  FROM frontrow.bookings AS booking
  JOIN frontrow.booking_areas AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.orders AS paid ON paid.id = booking.id
 CROSS JOIN LATERAL generate_series(1, sale.quantity + coalesce(cardinality(paid.nths_given_back), 0)) AS place (nth)
  LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id, line.nth) = (booking.id, 0, place.nth)
 WHERE (booking.state = 'confirmed' OR paid.state = 'unpaid' AND paid.pay_by = '3000-01-01 00:00Z')
   AND place.nth <> ALL (coalesce(paid.nths_given_back, '{}'));
