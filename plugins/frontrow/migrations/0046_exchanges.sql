-- Tickets that were exchanged for those of another performance. The new tickets are an order of their own.
CREATE TABLE frontrow.exchanges (
    order_id uuid PRIMARY KEY REFERENCES frontrow.orders ON DELETE CASCADE,
    source_id uuid NOT NULL REFERENCES frontrow.orders ON DELETE CASCADE,
    -- The order at the start of a chain of exchanges. It keeps the payment.
    first_id uuid NOT NULL REFERENCES frontrow.orders ON DELETE CASCADE,
    -- The source's seats, or the numbers of its standing places.
    tickets bigint[] NOT NULL,
    -- What the source paid towards the new order.
    carried bigint NOT NULL CHECK (carried >= 0),
    -- How much of the new order's money is still with the first order's payment provider.
    at_provider bigint NOT NULL CHECK (at_provider BETWEEN 0 AND carried)
);
CREATE INDEX exchanges_of_source ON frontrow.exchanges (source_id);
CREATE INDEX exchanges_of_first ON frontrow.exchanges (first_id);

-- Money that went to another order instead of the buyer. Such a refund is `by_hand`, so no release sends it.
ALTER TABLE frontrow.refunds ADD COLUMN moved_to text NOT NULL DEFAULT '';
