-- When the person last made a key, in Unix seconds. Together with `memberships.known_at`, it says when they were last
-- seen. The people who are here already count as seen now.
ALTER TABLE gateway.people ADD COLUMN seen_at double precision NOT NULL DEFAULT extract(epoch FROM now());
