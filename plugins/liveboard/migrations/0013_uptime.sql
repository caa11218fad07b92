-- When a host last served the boards. The table has one row.
CREATE TABLE liveboard.uptime (
    seen_at timestamptz NOT NULL,
    -- The transaction that wrote the row. After a restore from a dump, it differs from the row's `xmin`.
    written_by xid
);
INSERT INTO liveboard.uptime (seen_at) VALUES (now());

-- A board's time to live counts from the later of this and `used_at`. Each stop of all hosts moves it forward.
ALTER TABLE liveboard.rooms ADD COLUMN idle_since timestamptz;

-- The board expired without an owner or a password, so a plugin may make a new board of that name.
ALTER TABLE liveboard.ended_rooms ADD COLUMN is_reusable boolean NOT NULL DEFAULT false;
