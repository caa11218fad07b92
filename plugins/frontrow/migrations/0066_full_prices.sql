-- The price of a place before the voucher. A change of the order's places sets it, and puts the place's share of the
-- order's price into `price`. While it is NULL, `price` is the full price.
ALTER TABLE frontrow.order_lines ADD COLUMN full_price bigint CHECK (full_price >= 0);

-- Whether the purchase's voucher lowers the price of the new order. It is NULL if an earlier release made the exchange.
ALTER TABLE frontrow.exchanges ADD COLUMN has_voucher boolean;
-- How much of a voucher's fixed amount went with the tickets to the new order.
ALTER TABLE frontrow.exchanges ADD COLUMN voucher_amount bigint NOT NULL DEFAULT 0;
