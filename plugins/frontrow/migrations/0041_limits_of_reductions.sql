-- How many places of one online order may have the reduction. NULL is any number, and 0 keeps it for the desk.
-- All rows of one reduction have the same value.
ALTER TABLE frontrow.reductions ADD COLUMN per_order_max integer CHECK (per_order_max >= 0);
