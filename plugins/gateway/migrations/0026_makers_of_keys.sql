-- Who created the key, and so has seen its secret. Both are NULL for a key of an earlier release.
-- The id is '' if nobody was signed in.
ALTER TABLE gateway.keys ADD COLUMN maker_id text, ADD COLUMN maker_name text;
