-- One purchase for pgbench. It leaves the same rows as FrontRow. Each statement is a durable commit.
\set seat :first_seat + :bought * :clients + :client_id
\set bought :bought + 1

WITH known AS (
    INSERT INTO frontrow.orders (id, event_id, buyer, hold_nonce, seats, quantity, currency, price, method, buyer_name,
                                 buyer_email, language, holders, pay_by, try_at, steps)
    VALUES (gen_random_uuid(), :event, 'b' || :seat, md5(:seat), ARRAY[:seat::bigint], 0, 'EUR', 9500, 'card',
            'Zoë Ångström', 'zoe@example.org', 'de', '{"山田 太郎"}', now() + '5 min', now() + '5 min', frontrow.step('held'))
    RETURNING id, buyer, hold_nonce
), sold AS (
    INSERT INTO frontrow.sold_places (order_id, seat_id, nth, tier, tier_name, tax_rate, full_price)
    SELECT id, :seat, 0, 'gold', 'Gold', 0, 9500 FROM known
)
SELECT id, buyer, 'pay_' || left(hold_nonce, 24) AS payment FROM known \gset

INSERT INTO frontrow.simulated_payments (id, order_id, amount, currency, method, card, state, authorised, captured, refunded)
VALUES (:payment, :id, 9500, 'EUR', 'card', 'ok', 'authorised', 9500, 0, 0);

-- The claim. If the seat is taken, it returns no row and pgbench fails.
WITH sold AS (
    UPDATE frontrow.seats SET booking_id = :id WHERE id = :seat AND booking_id IS NULL AND NOT is_blocked
    RETURNING id, booking_id, event_id, label
), booked AS (
    INSERT INTO frontrow.bookings (id, event_id, buyer, state) SELECT booking_id, event_id, :buyer, 'claimed' FROM sold
), sale AS (
    INSERT INTO frontrow.booking_seats (booking_id, seat_id) SELECT booking_id, id FROM sold
)
UPDATE frontrow.orders
   SET state = 'claimed', authorised = price, payment_id = :payment, changed_at = now(),
       steps = steps || frontrow.step('authorised') || frontrow.step('claimed')
  FROM sold WHERE orders.id = :id AND state = 'held'
RETURNING label \gset

UPDATE frontrow.simulated_payments SET state = 'captured', captured = authorised WHERE id = :payment;

WITH paid AS (
    UPDATE frontrow.orders
       SET state = 'confirmed', captured = price, try_at = NULL, changed_at = now(),
           steps = steps || frontrow.step('captured') || frontrow.step('confirmed')
     WHERE id = :id AND state = 'claimed'
    RETURNING *
), booked AS (
    UPDATE frontrow.bookings SET state = 'confirmed' WHERE id = :id
), reported AS (
    -- FrontRow writes the provider's reports and the invoice later, from queues. Here they need no commit of their own.
    INSERT INTO frontrow.payment_events (id, order_id, kind, amount)
    SELECT 'evt_' || left(md5(payment_id || kind), 24), id, kind, price
      FROM paid, (VALUES ('payment.authorised'), ('payment.captured')) AS report (kind)
), invoiced AS (
    INSERT INTO frontrow.invoices (number, kind, year, nth, order_id, issued_at, total, content)
    SELECT '2026-' || seats[1], 'invoice', 2026, seats[1], id, now(), price, jsonb_build_object(
           'event', 'Benchmark', 'voucher', '', 'currency', currency, 'language', language, 'time_zone', 'UTC',
           'buyer_name', buyer_name, 'buyer_address', buyer_address, 'has_local_numbers', true,
           'seller', '{"name": "", "email": "", "address": "", "tax_number": ""}'::jsonb,
           'items', jsonb_build_array(jsonb_build_object(
                    'amount', price, 'places', :label::text, 'category', 'Lower ring', 'tax_rate', '0.000')))
      FROM paid
)
INSERT INTO frontrow.outbox (booking_id, event_id, kind, sent_at, batch, payload)
SELECT id, event_id, 'booking.confirmed', now(), 1,
       jsonb_build_object('buyer', buyer, 'price', price, 'currency', currency, 'seats', seats, 'area', area_id,
                          'quantity', quantity, 'reason', reason)
  FROM paid;
