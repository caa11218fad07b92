-- Release 0.1.2 migrated while hosts of earlier releases still ran. This adds what those hosts did not know to write.
-- It changes nothing in any other database. Hosts of 0.1.2 may sell meanwhile, so it locks as they do: orders, then numbers.

DO $$
DECLARE
    damaged uuid[];
    known frontrow.orders;
    refund frontrow.refunds;
    invoice frontrow.invoices;
    is_lost boolean;
    lines jsonb;
    rest bigint;
    this_year integer;
    next_nth bigint;
BEGIN
    -- Orders that were sold without an invoice, or refunded without a row in `refunds`.
    damaged := ARRAY(
        SELECT id FROM frontrow.orders AS paid
         WHERE captured > 0 AND NOT frontrow.is_demo(id)
           AND (steps LIKE '%confirmed@%' AND NOT EXISTS (SELECT FROM frontrow.invoices WHERE order_id = paid.id)
                AND NOT EXISTS (SELECT FROM frontrow.invoices_due WHERE order_id = paid.id)
                OR state = 'refunded' AND refunded > (SELECT coalesce(sum(amount), 0) FROM frontrow.refunds
                                                       WHERE order_id = paid.id AND state <> 'replaced'))
         ORDER BY id FOR NO KEY UPDATE);
    IF damaged = '{}' THEN
        RETURN;
    END IF;
    PERFORM FROM frontrow.organiser FOR NO KEY UPDATE;

    FOR known IN SELECT * FROM frontrow.orders WHERE id = ANY(damaged) ORDER BY created_at LOOP
        -- The places that the order has now. Its price is shared out in proportion to the list prices.
        WITH listed AS (
            SELECT seat.id AS nth,
                   coalesce(nullif(concat_ws(' ', nullif(place.section, ''), nullif(place.row_label, ''),
                                             nullif(place.number, '')), ''), seat.label) AS places,
                   coalesce(line.tier_name, tier.name, '') AS category, coalesce(line.price, tier.price, 0) AS price,
                   coalesce(line.tax_rate, tier.tax_rate, 0) AS tax_rate
              FROM frontrow.seats AS seat
              LEFT JOIN frontrow.places AS place ON place.seat_id = seat.id
              LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (known.event_id, place.tier)
              LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id, line.nth) = (known.id, seat.id, 0)
             WHERE seat.id = ANY(known.seats)
            UNION ALL
            SELECT 0, known.quantity || ' × ' || area.name, coalesce(line.tier_name, tier.name, ''), 1,
                   coalesce(line.tax_rate, tier.tax_rate, 0)
              FROM frontrow.areas AS area
              LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (known.event_id, area.tier)
              LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id, line.nth) = (known.id, 0, 0)
             WHERE area.id = known.area_id
        ), weighted AS (
            SELECT *, CASE WHEN sum(price) OVER () = 0 THEN 1 ELSE price END AS weight FROM listed
        ), summed AS (
            SELECT *, sum(weight) OVER (ORDER BY nth) AS so_far, sum(weight) OVER () AS whole FROM weighted
        )
        SELECT jsonb_agg(jsonb_build_object(
                   'places', places, 'category', category, 'tax_rate', tax_rate::text, 'amount',
                   (div(known.price * so_far, whole) - div(known.price * (so_far - weight), whole))::bigint) ORDER BY nth)
          INTO lines FROM summed;

        SELECT known.refunded - coalesce(sum(amount), 0) INTO rest
          FROM frontrow.refunds WHERE order_id = known.id AND state <> 'replaced';
        IF known.state = 'refunded' AND rest > 0 THEN
            INSERT INTO frontrow.refunds (order_id, amount, items, reason, state, created_at, is_whole, by_hand, done_at, try_at)
            SELECT known.id, rest,
                   CASE WHEN rest = known.price THEN lines
                        ELSE jsonb_build_array(lines -> 0 || jsonb_build_object('amount', rest)) END,
                   known.reason, 'done', refunded_at, true, at_desk, refunded_at,
                   -- A bank can still reject a recent refund.
                   CASE WHEN NOT at_desk AND refunded_at > clock_timestamp() - interval '35 days' THEN clock_timestamp() END
              FROM (SELECT coalesce(to_timestamp(substring(known.steps FROM 'refunded@(\d+)')::numeric / 1000),
                                    known.changed_at) AS refunded_at,
                           starts_with(coalesce(known.payment_id, ''), 'desk_') AS at_desk) AS facts;
        END IF;

        -- Money that came too late for a sale has no documents.
        CONTINUE WHEN known.steps NOT LIKE '%confirmed@%';
        -- An invoice is dated today, so that the numbers stay in the order of their dates.
        SELECT extract(year FROM now() AT TIME ZONE coalesce(min(zone.name), 'UTC')) INTO this_year
          FROM frontrow.performances JOIN pg_timezone_names AS zone ON zone.name = time_zone WHERE event_id = known.event_id;
        SELECT * INTO invoice FROM frontrow.invoices WHERE order_id = known.id AND kind = 'invoice' ORDER BY position DESC LIMIT 1;
        is_lost := NOT FOUND;
        IF is_lost THEN
            -- It also lists what was refunded in parts since.
            SELECT lines || coalesce(jsonb_agg(item ORDER BY position), '[]') INTO lines
              FROM frontrow.refunds, jsonb_array_elements(items) AS item
             WHERE order_id = known.id AND state <> 'replaced' AND NOT is_whole;
            SELECT coalesce(max(nth), 0) + 1 INTO next_nth FROM frontrow.invoices WHERE kind = 'invoice' AND year = this_year;
            DELETE FROM frontrow.invoices_due WHERE order_id = known.id;
            INSERT INTO frontrow.invoices (number, kind, year, nth, order_id, issued_at, total, content)
            SELECT this_year || '-' || next_nth, 'invoice', this_year, next_nth, known.id, clock_timestamp(),
                   (SELECT sum((item ->> 'amount')::bigint) FROM jsonb_array_elements(lines) AS item),
                   jsonb_build_object(
                       'seller', jsonb_build_object('name', seller.name, 'address', seller.address, 'email', seller.email,
                                                    'tax_number', seller.tax_number),
                       'buyer_name', known.buyer_name, 'buyer_address', known.buyer_address, 'language', known.language,
                       'event', event.name, 'starts_at', performance.starts_at,
                       'time_zone', coalesce(performance.time_zone, 'UTC'), 'currency', known.currency,
                       'voucher', coalesce(voucher.code, ''), 'items', lines)
              FROM frontrow.organiser AS seller, frontrow.events AS event
              LEFT JOIN frontrow.performances AS performance ON performance.event_id = event.id
              LEFT JOIN frontrow.voucher_uses AS used ON used.order_id = known.id
              LEFT JOIN frontrow.vouchers AS voucher ON voucher.id = used.voucher_id
             WHERE event.id = known.event_id
            RETURNING * INTO invoice;
            -- Its buyer has tickets with plain codes, which a door without a network knows only by this mark.
            UPDATE frontrow.bookings SET has_plain_codes = true WHERE id = known.id;
            -- As in 0039: an event that was sold for real money is no sample.
            UPDATE frontrow.events SET sample = '' WHERE id = known.event_id AND sample <> ''
               AND NOT EXISTS (SELECT FROM frontrow.simulated_payments WHERE order_id = known.id);
        END IF;

        -- An invoice that 0027 made lacks the parts that were refunded before it, so they get no credit notes.
        FOR refund IN SELECT * FROM frontrow.refunds
                       WHERE order_id = known.id AND state <> 'replaced' AND credit_note = '' AND (is_whole OR is_lost)
                       ORDER BY position LOOP
            SELECT coalesce(max(nth), 0) + 1 INTO next_nth FROM frontrow.invoices WHERE kind = 'credit_note' AND year = this_year;
            INSERT INTO frontrow.invoices (number, kind, year, nth, order_id, issued_at, total, content)
            VALUES ('C-' || this_year || '-' || next_nth, 'credit_note', this_year, next_nth, known.id, clock_timestamp(),
                    refund.amount,
                    invoice.content || jsonb_build_object('items', refund.items, 'corrects', invoice.number, 'refunded', 0));
            UPDATE frontrow.refunds SET credit_note = 'C-' || this_year || '-' || next_nth WHERE id = refund.id;
        END LOOP;
    END LOOP;
END
$$;

-- As in 0032: nobody went in with a scan that still waited for another phone.
UPDATE frontrow.admissions SET state = 'withdrawn', position = nextval('frontrow.admission_positions')
 WHERE state = 'asked';

-- As in 0027: a cancelled performance is watched until it has no open order left.
UPDATE frontrow.performances AS known SET refunds_until = cancelled_at
 WHERE cancelled_at IS NOT NULL AND refunds_until IS NULL AND EXISTS (
       SELECT FROM frontrow.orders WHERE event_id = known.event_id AND state IN ('unpaid', 'claimed', 'captured', 'confirmed'));
