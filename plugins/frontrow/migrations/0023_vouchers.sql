-- A voucher is a code that lowers the price of an order, by a percentage or by an amount.
CREATE TABLE frontrow.vouchers (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    code text NOT NULL UNIQUE,
    percent integer CHECK (percent BETWEEN 1 AND 100),
    amount bigint CHECK (amount > 0),
    currency text,
    -- NULL means no limit in the next four columns.
    uses_max integer CHECK (uses_max > 0),
    last_day date,
    event_id bigint REFERENCES frontrow.events ON DELETE CASCADE,
    series_id bigint REFERENCES frontrow.series,
    note text NOT NULL DEFAULT '',
    is_active boolean NOT NULL DEFAULT true,
    CHECK ((percent IS NULL) <> (amount IS NULL) AND (amount IS NULL) = (currency IS NULL))
);

-- The price of the order is the price after this discount.
CREATE TABLE frontrow.voucher_uses (
    order_id uuid PRIMARY KEY REFERENCES frontrow.orders ON DELETE CASCADE,
    voucher_id bigint NOT NULL REFERENCES frontrow.vouchers ON DELETE CASCADE,
    discount bigint NOT NULL CHECK (discount >= 0)
);
CREATE INDEX voucher_uses_of_voucher ON frontrow.voucher_uses (voucher_id);
