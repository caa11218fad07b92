-- The places that a partial refund is for, in words. Empty if the order kept all its places.
ALTER TABLE frontrow.partial_refunds ADD COLUMN places text NOT NULL DEFAULT '';
