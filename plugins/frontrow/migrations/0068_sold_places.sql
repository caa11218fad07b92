-- One record for each sold place, with all that decides its money. `core.pricing.SoldPlace` explains the columns.
CREATE TABLE frontrow.sold_places (
    order_id uuid NOT NULL REFERENCES frontrow.orders ON DELETE CASCADE,
    seat_id bigint NOT NULL,
    nth integer NOT NULL,
    -- NULL for a record of the sale itself.
    changed_at timestamptz,
    ended_at timestamptz NOT NULL DEFAULT 'infinity',
    tier text NOT NULL,
    tier_name text NOT NULL,
    tax_rate numeric(6, 3) NOT NULL,
    full_price bigint NOT NULL,
    reduction text NOT NULL DEFAULT '',
    reduction_code text NOT NULL DEFAULT '',
    has_voucher boolean NOT NULL DEFAULT false,
    voucher bigint NOT NULL DEFAULT 0,
    waived bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (order_id, seat_id, nth, ended_at),
    CONSTRAINT sold_places_money CHECK (full_price >= 0 AND voucher >= 0 AND voucher + waived <= full_price)
);

CREATE VIEW frontrow.current_places AS
SELECT order_id, seat_id, nth, tier, tier_name, tax_rate, full_price, reduction, reduction_code, has_voucher, voucher,
       waived, full_price - voucher - waived AS price
  FROM frontrow.sold_places WHERE ended_at = 'infinity';

CREATE VIEW frontrow.paid_places AS
SELECT order_id, tax_rate, full_price - voucher - waived AS price FROM frontrow.sold_places WHERE changed_at IS NULL;

-- A reduction keeps its code when it is renamed. NULL means that the code is the name.
ALTER TABLE frontrow.reductions ADD COLUMN code text;
-- How much of a fixed voucher the places of the purchase may use together.
ALTER TABLE frontrow.voucher_uses ADD COLUMN amount bigint NOT NULL DEFAULT 0;

-- The places of the existing orders. Those without a stored line have the present values of their category.
CREATE TEMPORARY TABLE listed ON COMMIT DROP AS
WITH place AS (
    SELECT known.id AS order_id, known.event_id, seat_id, 0 AS nth, places.tier
      FROM frontrow.orders AS known CROSS JOIN LATERAL unnest(known.seats) AS seat_id
      LEFT JOIN frontrow.places USING (seat_id)
    UNION ALL
    SELECT known.id, known.event_id, 0, nth, area.tier
      FROM frontrow.orders AS known JOIN frontrow.areas AS area ON area.id = known.area_id
     CROSS JOIN LATERAL generate_series(1, known.quantity + cardinality(known.nths_given_back)) AS nth
     WHERE nth <> ALL (known.nths_given_back)
)
SELECT place.order_id, place.seat_id, place.nth,
       coalesce(own.taxed_as, CASE WHEN tier.name IS DISTINCT FROM coalesce(own.tier_name, area.tier_name, tier.name) THEN (
           SELECT min(code) FROM frontrow.tiers
            WHERE event_id = place.event_id AND name = coalesce(own.tier_name, area.tier_name)) END,
           place.tier, '') AS tier,
       coalesce(own.tier_name, area.tier_name) AS stored_name, coalesce(tier.name, '') AS present_name,
       coalesce(own.reduction, '') AS reduction,
       coalesce(own.price, area.price, tier.price, 0) AS weight,
       coalesce(own.full_price, own.price, area.price, tier.price, 0) AS full_price,
       coalesce(own.tax_rate, area.tax_rate, tier.tax_rate, 0) AS tax_rate,
       own.full_price IS NOT NULL OR own.taxed_as IS NOT NULL AS was_changed,
       -- An invoice has one item for a seat, and one for all standing places with the same reduction.
       min(place.nth) OVER item AS item_nth, count(*) OVER item AS item_size,
       row_number() OVER (item ORDER BY place.nth) AS in_item
  FROM place
  LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (place.event_id, place.tier)
  LEFT JOIN frontrow.order_lines AS own ON (own.order_id, own.seat_id, own.nth) = (place.order_id, place.seat_id, place.nth)
  LEFT JOIN frontrow.order_lines AS area
         ON (area.order_id, area.seat_id, area.nth) = (place.order_id, 0, 0) AND place.seat_id = 0
WINDOW item AS (PARTITION BY place.order_id, place.seat_id, coalesce(own.reduction, ''));
ANALYZE listed;

-- An order that still has the places of its invoice takes their amounts and tax rates from there.
CREATE TEMPORARY TABLE priced ON COMMIT DROP AS
WITH numbered AS (
    SELECT *, dense_rank() OVER (PARTITION BY order_id ORDER BY seat_id, item_nth)::int AS item FROM listed
), invoice AS (
    SELECT DISTINCT ON (order_id) order_id, content -> 'items' AS items FROM frontrow.invoices
     WHERE kind = 'invoice' ORDER BY order_id, position DESC
), fitting AS MATERIALIZED (
    SELECT invoice.*
      FROM invoice JOIN (SELECT order_id, max(item) AS items FROM numbered
                          GROUP BY order_id HAVING NOT bool_or(was_changed)) AS unchanged USING (order_id)
      JOIN frontrow.orders AS known ON known.id = order_id
     WHERE jsonb_array_length(invoice.items) = unchanged.items AND known.nths_given_back = '{}'
       AND NOT EXISTS (SELECT FROM frontrow.invoices_due WHERE order_id = known.id)
       AND NOT EXISTS (SELECT FROM frontrow.booking_seats WHERE booking_id = known.id AND seat_id <> ALL (known.seats))
), invoiced AS (
    SELECT order_id, seat_id, nth, tier, reduction, full_price, was_changed,
           coalesce(stored_name, line ->> 'category', present_name) AS tier_name,
           coalesce((line ->> 'tax_rate')::numeric, tax_rate) AS tax_rate,
           coalesce(amount * in_item / item_size - amount * (in_item - 1) / item_size, weight) AS weight
      FROM numbered LEFT JOIN fitting USING (order_id),
           LATERAL (SELECT items -> item - 1 AS line, (items -> item - 1 ->> 'amount')::bigint AS amount) AS found
), weighted AS (
    SELECT *, CASE WHEN sum(weight) OVER (PARTITION BY order_id) = 0 THEN 1 ELSE weight END AS part FROM invoiced
), summed AS (
    SELECT *, sum(part) OVER (PARTITION BY order_id ORDER BY seat_id, nth) AS so_far,
           sum(part) OVER (PARTITION BY order_id) AS whole
      FROM weighted
)
SELECT order_id, seat_id, nth, tier, tier_name, tax_rate, reduction, full_price, was_changed,
       (div(known.price * so_far, whole) - div(known.price * (so_far - part), whole))::bigint AS price
  FROM summed JOIN frontrow.orders AS known ON known.id = order_id;
ANALYZE priced;

-- What the voucher has taken off each order. An exchange passed a part of a fixed amount on to its new order.
CREATE TEMPORARY TABLE discounted ON COMMIT DROP AS
WITH used AS (
    SELECT coalesce(link.first_id, used.order_id) AS first_id, voucher.percent, voucher.amount
      FROM frontrow.voucher_uses AS used JOIN frontrow.vouchers AS voucher ON voucher.id = voucher_id
      LEFT JOIN frontrow.exchanges AS link USING (order_id)
), terms AS (
    SELECT sums.*, coalesce(link.first_id, sums.order_id) AS first_id, has.voucher AS has_voucher,
           CASE WHEN has.voucher THEN coalesce(used.percent, 0) ELSE 0 END AS percent,
           CASE WHEN has.voucher THEN greatest(coalesce(link.voucher_amount, used.amount, 0) - coalesce(passed.amount, 0), 0)
                ELSE 0 END AS amount,
           link.order_id IS NOT NULL AND NOT sums.was_changed AS may_have_kept
      FROM (SELECT order_id, sum(full_price) AS full_price, sum(price) AS price, bool_or(was_changed) AS was_changed
              FROM priced GROUP BY order_id) AS sums
      LEFT JOIN frontrow.exchanges AS link USING (order_id)
      LEFT JOIN used ON used.first_id = coalesce(link.first_id, sums.order_id)
      LEFT JOIN (SELECT source_id, sum(voucher_amount) AS amount FROM frontrow.exchanges GROUP BY source_id) AS passed
             ON passed.source_id = sums.order_id,
           LATERAL (SELECT used.first_id IS NOT NULL AND (link.order_id IS NULL OR link.has_voucher IS TRUE) AS voucher) AS has
), compared AS (
    SELECT *, least(amount + div(full_price * percent + 50, 100), full_price) AS off FROM terms
)
-- An order that cost more than its stored full prices explain, without a kept difference, has lost them.
SELECT order_id, first_id, has_voucher, full_price - off = price AS adds_up, has_lost_prices,
       CASE WHEN NOT has_lost_prices THEN off
            WHEN percent BETWEEN 1 AND 99 THEN round(price * percent / (100 - percent))
            ELSE amount END AS off
  FROM compared, LATERAL (SELECT full_price - off < price AND NOT may_have_kept AS has_lost_prices) AS lost;
ANALYZE discounted;

-- By how much the payment of each tax rate differs from the order's present places.
CREATE TEMPORARY TABLE changes ON COMMIT DROP AS
SELECT order_id, (item ->> 'tax_rate')::numeric AS tax_rate, sign * (item ->> 'amount')::bigint AS amount
  FROM (SELECT order_id, items, 1 AS sign FROM frontrow.refunds WHERE NOT is_whole AND state <> 'replaced'
        UNION ALL
        SELECT order_id, content -> 'items', -1 FROM frontrow.invoices WHERE kind = 'invoice' AND content ? 'old_rates_in'
        UNION ALL
        SELECT note.order_id, note.content -> 'items', 1
          FROM frontrow.invoices AS new JOIN frontrow.invoices AS note ON note.number = new.content ->> 'old_rates_in'
         WHERE new.kind = 'invoice') AS changed,
       jsonb_array_elements(items) AS item;

INSERT INTO frontrow.sold_places (order_id, seat_id, nth, changed_at, tier, tier_name, tax_rate, full_price, reduction,
                                  reduction_code, has_voucher, voucher, waived)
WITH gaps AS (
    SELECT *, CASE WHEN has_lost_prices THEN price WHEN adds_up THEN greatest(full_price - price, 0)
                   ELSE full_price END AS weight
      FROM priced JOIN discounted USING (order_id)
), summed AS (
    SELECT *, sum(weight) OVER (PARTITION BY order_id ORDER BY seat_id, nth) AS so_far,
           greatest(sum(weight) OVER (PARTITION BY order_id), 1) AS whole
      FROM gaps
), shared AS (
    SELECT *, div(off * so_far, whole) - div(off * (so_far - weight), whole) AS voucher FROM summed
)
SELECT order_id, seat_id, nth, CASE WHEN changed.order_id IS NOT NULL THEN now() END, tier, tier_name, tax_rate,
       whole_price, reduction, reduction, has_voucher, voucher, whole_price - voucher - price
  FROM shared LEFT JOIN (SELECT DISTINCT order_id FROM changes) AS changed USING (order_id),
       LATERAL (SELECT CASE WHEN has_lost_prices THEN price + voucher ELSE full_price END AS whole_price) AS found;

-- Of a changed order, the sale is known only as one sum for each tax rate.
INSERT INTO frontrow.sold_places (order_id, seat_id, nth, ended_at, tier, tier_name, tax_rate, full_price)
SELECT order_id, 0, row_number() OVER (PARTITION BY order_id ORDER BY tax_rate), now(), '', '', tax_rate, sum(amount)
  FROM (TABLE changes
        UNION ALL SELECT order_id, tax_rate, price FROM priced WHERE order_id IN (SELECT order_id FROM changes)) AS paid
 GROUP BY order_id, tax_rate HAVING sum(amount) > 0;

-- The migration moves no money. So a purchase that still costs something keeps only what it uses of a fixed amount.
UPDATE frontrow.voucher_uses AS used SET amount = voucher.amount
  FROM frontrow.vouchers AS voucher WHERE voucher.id = voucher_id AND voucher.amount IS NOT NULL;
UPDATE frontrow.voucher_uses AS used SET amount = live.voucher
  FROM (SELECT first_id, sum(place.voucher) AS voucher
          FROM discounted JOIN frontrow.current_places AS place USING (order_id)
          JOIN frontrow.orders AS known ON known.id = order_id
         WHERE state NOT IN ('refunding', 'refunded')
         GROUP BY first_id HAVING bool_or(place.has_voucher AND place.price > 0)) AS live
 WHERE used.amount > 0
   AND live.first_id = coalesce((SELECT first_id FROM frontrow.exchanges WHERE order_id = used.order_id), used.order_id);

CREATE OR REPLACE VIEW frontrow.guest_places AS
WITH booking AS NOT MATERIALIZED (
    SELECT booking.id, booking.event_id, paid.seats, paid.holders, paid.buyer_name, paid.nths_given_back,
           booking.state <> 'confirmed' AND paid.pay_by <> '3000-01-01 00:00Z' AS is_unpaid
      FROM frontrow.bookings AS booking LEFT JOIN frontrow.orders AS paid ON paid.id = booking.id
     WHERE booking.state = 'confirmed' OR paid.state = 'unpaid' AND paid.method = 'reserved'
)
SELECT booking.id AS booking_id, booking.event_id, sale.seat_id AS place_id, 0 AS nth,
       coalesce(nullif(holders[array_position(seats, sale.seat_id)], ''), buyer_name, '') AS holder,
       coalesce(line.reduction, '') AS reduction, coalesce(latest.issue, 0) AS issue, is_unpaid
  FROM booking
  JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.current_places AS line ON (line.order_id, line.seat_id, line.nth) = (booking.id, sale.seat_id, 0)
  LEFT JOIN frontrow.reissued_tickets AS latest
         ON (latest.booking_id, latest.place_id, latest.nth) = (booking.id, sale.seat_id, 0)
UNION ALL
SELECT booking.id, booking.event_id, sale.area_id, place.nth, coalesce(nullif(holders[place.nth], ''), buyer_name, ''),
       coalesce(line.reduction, ''), coalesce(latest.issue, 0), is_unpaid
  FROM booking
  JOIN frontrow.booking_areas AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
 CROSS JOIN LATERAL generate_series(1, sale.quantity + coalesce(cardinality(nths_given_back), 0)) AS place (nth)
  LEFT JOIN frontrow.current_places AS line ON (line.order_id, line.seat_id, line.nth) = (booking.id, 0, place.nth)
  LEFT JOIN frontrow.reissued_tickets AS latest
         ON (latest.booking_id, latest.place_id, latest.nth) = (booking.id, sale.area_id, place.nth)
 WHERE place.nth <> ALL (coalesce(nths_given_back, '{}'));

DROP TABLE frontrow.order_lines;
ALTER TABLE frontrow.exchanges DROP COLUMN has_voucher, DROP COLUMN voucher_amount;

-- The tax rates of sold orders for which these three sums differ: the places that the order has now, its invoices less
-- its credit notes, and its lines in the journal once all refunds are done.
CREATE VIEW frontrow.uneven_orders AS
WITH amounts (order_id, tax_rate, places, invoices, journal) AS (
    SELECT order_id, tax_rate, (ended_at = 'infinity')::int * price, 0, (changed_at IS NULL)::int * price
      FROM frontrow.sold_places, LATERAL (SELECT full_price - voucher - waived AS price) AS place
    UNION ALL
    -- An invoice of format 2 with the remark "refunded" has no credit note.
    SELECT order_id, tax_rate, 0, (coalesce((content ->> 'refunded')::bigint, 0) = 0)::int * sign * amount,
           (kind = 'invoice' AND content ? 'old_rates_in' OR number IN (
                SELECT content ->> 'old_rates_in' FROM frontrow.invoices WHERE content ? 'old_rates_in'))::int * sign * amount
      FROM frontrow.invoices, jsonb_to_recordset(content -> 'items') AS item (tax_rate numeric, amount bigint),
           LATERAL (SELECT CASE kind WHEN 'invoice' THEN 1 ELSE -1 END AS sign) AS document
    UNION ALL
    SELECT order_id, item.tax_rate, 0, 0, -item.amount
      FROM frontrow.refunds, jsonb_to_recordset(items) AS item (tax_rate numeric, amount bigint)
     WHERE state <> 'replaced'
), sums AS (
    SELECT order_id, tax_rate, (state = 'confirmed')::int * sum(places)::bigint AS places,
           sum(invoices)::bigint AS invoices, sum(journal)::bigint AS journal
      FROM amounts JOIN frontrow.orders AS known ON known.id = order_id
     WHERE state IN ('confirmed', 'refunded') AND steps LIKE '%confirmed@%' AND NOT frontrow.is_demo(id)
       AND NOT EXISTS (SELECT FROM frontrow.invoices_due WHERE order_id = known.id)
     GROUP BY order_id, state, tax_rate
)
SELECT * FROM sums WHERE places <> invoices OR places <> journal;

-- The audit lists these orders, and does not count them as a broken invariant.
CREATE TABLE frontrow.uneven_at_upgrade (order_id uuid PRIMARY KEY REFERENCES frontrow.orders ON DELETE CASCADE);
ANALYZE frontrow.sold_places;
INSERT INTO frontrow.uneven_at_upgrade SELECT DISTINCT order_id FROM frontrow.uneven_orders;
