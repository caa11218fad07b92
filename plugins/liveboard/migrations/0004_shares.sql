ALTER TABLE liveboard.rooms
    -- A demo board expires soon, and whoever may draw on it may crash it.
    ADD COLUMN demo boolean NOT NULL DEFAULT false,
    -- Every host that has the board open drops it from memory when this number grows.
    ADD COLUMN crashes integer NOT NULL DEFAULT 0,
    -- The addresses of the visitors who made and who keep the board; empty for an administrator.
    ADD COLUMN made_by text NOT NULL DEFAULT '',
    ADD COLUMN kept_by text NOT NULL DEFAULT '',
    -- What the board's images count towards the storage limit: their bytes, and 4096 more for each.
    ADD COLUMN image_bytes bigint NOT NULL DEFAULT 0;
CREATE INDEX rooms_by_maker ON liveboard.rooms (made_by);

UPDATE liveboard.rooms SET image_bytes = images.bytes
FROM (SELECT room, sum(octet_length(data) + 4096) AS bytes FROM liveboard.images GROUP BY room) AS images
WHERE id = images.room;

-- What each visitor has stored on each board. It is free again when the board is deleted.
CREATE TABLE liveboard.shares (
    room text NOT NULL REFERENCES liveboard.rooms ON DELETE CASCADE,
    visitor text NOT NULL,
    bytes bigint NOT NULL,
    PRIMARY KEY (room, visitor)
);
CREATE INDEX shares_by_visitor ON liveboard.shares (visitor);
