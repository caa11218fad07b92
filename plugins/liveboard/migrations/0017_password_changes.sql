-- How often the owner has set, changed or removed the password. A restore keeps the password with the higher number.
ALTER TABLE liveboard.rooms ADD COLUMN password_changes integer NOT NULL DEFAULT 0;
