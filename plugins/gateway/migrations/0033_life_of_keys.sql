-- `former_secrets` lists the secrets that still work after a rotation. `paused_by` is the role that has paused the key.
ALTER TABLE gateway.keys ADD COLUMN id text UNIQUE, ADD COLUMN former_secrets jsonb NOT NULL DEFAULT '[]',
    ADD COLUMN paused_by text NOT NULL DEFAULT '';
UPDATE gateway.keys SET id = name;
ALTER TABLE gateway.keys ALTER COLUMN id SET NOT NULL;

-- The names that keys have had. `was_stored` says that the name is known to be the id of a stored key.
CREATE TABLE gateway.used_names (name text PRIMARY KEY, was_stored boolean NOT NULL);
INSERT INTO gateway.used_names SELECT name, true FROM gateway.keys;
INSERT INTO gateway.used_names SELECT tenant, false FROM (
    SELECT tenant FROM gateway.ledger UNION SELECT tenant FROM gateway.spent UNION SELECT tenant FROM gateway.holds
    UNION SELECT tenant FROM gateway.files UNION SELECT tenant FROM gateway.batches
    UNION SELECT tenant FROM gateway.responses UNION SELECT tenant FROM gateway.owners
    UNION SELECT tenant FROM gateway.image_edits UNION SELECT tenant FROM gateway.imported
    UNION SELECT key FROM gateway.requests
) AS earlier WHERE tenant <> '' AND tenant NOT LIKE '%:%' ON CONFLICT DO NOTHING;

-- Each secret that was revoked with its key, or replaced by a rotation. Rows are committed in the order of `number`.
CREATE TABLE gateway.revocations (
    number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at timestamptz NOT NULL DEFAULT now(),
    digest bytea NOT NULL,
    name text NOT NULL,
    key_id text NOT NULL,
    team text NOT NULL,
    is_rotation boolean NOT NULL
);
CREATE INDEX revocations_by_digest ON gateway.revocations (digest);
CREATE INDEX revocations_by_name ON gateway.revocations (name);

-- The keys and teams of the configuration that a host has read last. `settings` is NULL after their removal.
CREATE TABLE gateway.configured (name text PRIMARY KEY, id text NOT NULL, settings text, digest bytea NOT NULL);

-- `account` is a key's id, or `team:` and a name. `entries` are the names of customers that `differences` has.
CREATE TABLE gateway.history (
    number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at timestamptz NOT NULL DEFAULT clock_timestamp(),
    account text NOT NULL,
    action text NOT NULL,
    by_id text NOT NULL,
    by_name text NOT NULL,
    differences json NOT NULL,
    entries text[] NOT NULL
);
CREATE INDEX history_by_account ON gateway.history (account, number);
CREATE INDEX history_by_entry ON gateway.history USING gin (entries);

-- The next person with the id of a removed one gets another tag. A removal leaves a person without groups and keys.
ALTER TABLE gateway.people ADD COLUMN removed_at timestamptz;
UPDATE gateway.people SET removed_at = to_timestamp(changed_at) FROM gateway.memberships
 WHERE person = id AND groups = '[]'
   AND NOT EXISTS (SELECT FROM gateway.keys WHERE right(keys.name, length(tag) + 1) = '.' || tag);
