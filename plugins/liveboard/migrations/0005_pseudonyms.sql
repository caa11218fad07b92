-- The tables name a visitor by a keyed hash of the address. All hosts of an installation share the key.
CREATE TABLE liveboard.pseudonym_key (key bytea NOT NULL);
INSERT INTO liveboard.pseudonym_key VALUES (uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()));

-- The empty name, an administrator, stays empty.
CREATE FUNCTION liveboard.pseudonym(address text) RETURNS text LANGUAGE sql STABLE STRICT AS $$
    SELECT CASE WHEN address = '' THEN '' ELSE left(encode(sha256(key || convert_to(address, 'UTF8')), 'hex'), 20) END
    FROM liveboard.pseudonym_key
$$;

UPDATE liveboard.rooms SET made_by = liveboard.pseudonym(made_by), kept_by = liveboard.pseudonym(kept_by)
WHERE made_by <> '' OR kept_by <> '';
UPDATE liveboard.shares SET visitor = liveboard.pseudonym(visitor);
