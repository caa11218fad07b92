-- Release 0.1.2 migrated while hosts of earlier releases still ran. This adds what those hosts did not know to write.

-- As in 0003. Since 0.1.2 every new link board has an owner.
UPDATE liveboard.rooms SET owned_by = 'edit', version = version + 1 WHERE access = 'link' AND owned_by IS NULL;

-- As in 0004. Adding the difference keeps an image that a running host stores meanwhile.
UPDATE liveboard.rooms SET image_bytes = image_bytes + uncounted.bytes
FROM (SELECT room, sum(octet_length(data) + 4096) - counted.image_bytes AS bytes
      FROM liveboard.images JOIN liveboard.rooms AS counted ON counted.id = room
      GROUP BY room, counted.image_bytes) AS uncounted
WHERE id = uncounted.room AND uncounted.bytes > 0;
