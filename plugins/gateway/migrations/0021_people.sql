-- The people who have had a key. The names of a person's keys end with a dot and the tag.
CREATE TABLE gateway.people (tag text PRIMARY KEY, id text NOT NULL, name text NOT NULL);

-- `member_groups` and `lead_groups`. Hosts of earlier releases would refuse them in `limits`.
ALTER TABLE gateway.teams ADD COLUMN groups jsonb NOT NULL DEFAULT '{}';
