ALTER TABLE liveboard.images
    -- NULL once compaction has seen a mark with this image. Until then the mark may still be on its way.
    ADD COLUMN uploaded_at timestamptz DEFAULT now(),
    -- Since when only History needs the image. It then counts towards the archive.
    ADD COLUMN archived_at timestamptz;

-- How often the owner has deleted the history. Every host that has the board open compacts it when this number grows.
ALTER TABLE liveboard.rooms ADD COLUMN purges integer NOT NULL DEFAULT 0;
