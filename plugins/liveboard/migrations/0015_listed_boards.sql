-- Whether the list that every visitor gets has the board.
ALTER TABLE liveboard.rooms ADD COLUMN listed boolean NOT NULL DEFAULT false;

-- The makers of these boards chose to list them. A board at a typed address has no owner, unless an administrator has
-- renewed its owner link. Its name is then not a random one, or is still its title.
UPDATE liveboard.rooms SET listed = true
 WHERE access = 'open' AND password IS NULL
   AND (id = 'lobby' OR owned_by = 'owner' AND (owner_renewals = 0 OR id ~ '^[a-z2-7]{16}$' AND title <> id));
