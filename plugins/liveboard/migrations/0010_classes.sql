ALTER TABLE liveboard.rooms
    -- Only the owner changes a frozen board.
    ADD COLUMN frozen boolean NOT NULL DEFAULT false,
    -- How often the owner has brought everybody to a view, and the latest of these views: x, y, width, height.
    ADD COLUMN gatherings bigint NOT NULL DEFAULT 0,
    ADD COLUMN gathered_view bigint[] NOT NULL DEFAULT '{0,0,0,0}';
