-- The signed-in people who have shown a board's owner key. They get it again on every device.
CREATE TABLE liveboard.owners (
    person text NOT NULL,
    room text NOT NULL REFERENCES liveboard.rooms ON DELETE CASCADE,
    -- The row counts while this equals the room's own number. So a new owner link ends it, on a host of any version.
    renewals integer NOT NULL,
    PRIMARY KEY (person, room)
);
CREATE INDEX owners_of_room ON liveboard.owners (room);
