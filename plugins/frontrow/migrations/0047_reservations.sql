-- A reservation is an 'unpaid' order with the method 'reserved'. Every release keeps its places until `pay_by`.
CREATE TABLE frontrow.reservations (
    order_id uuid PRIMARY KEY REFERENCES frontrow.orders ON DELETE CASCADE,
    note text NOT NULL,
    -- What its invoice says about paying, such as the bank account.
    terms text NOT NULL DEFAULT '',
    -- False once it is paid, or has ended and its invoice is credited.
    is_open boolean NOT NULL DEFAULT true
);
CREATE INDEX reservations_open ON frontrow.reservations (order_id) WHERE is_open;
