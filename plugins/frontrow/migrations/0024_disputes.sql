-- Payments that buyers dispute at their banks. `id` and `reason` come from the payment provider.
CREATE TABLE frontrow.disputes (
    id text PRIMARY KEY,
    order_id uuid NOT NULL REFERENCES frontrow.orders ON DELETE CASCADE,
    amount bigint NOT NULL,
    currency text NOT NULL,
    reason text NOT NULL,
    state text NOT NULL CHECK (state IN ('open', 'won', 'lost')),
    due_by timestamptz
);
CREATE INDEX disputes_of_order ON frontrow.disputes (order_id);
