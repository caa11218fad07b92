-- The schema that the migrations in plugins/liveboard/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0003_owners.sql
CREATE TABLE liveboard.archive (
    room text NOT NULL,
    rev bigint NOT NULL,
    data bytea NOT NULL,
    CONSTRAINT archive_pkey PRIMARY KEY (room, rev),
    CONSTRAINT archive_room_fkey FOREIGN KEY (room) REFERENCES liveboard.rooms(id) ON DELETE CASCADE
);

-- Migrations: 0003_owners.sql, 0013_uptime.sql, 0016_links_of_ended_boards.sql
CREATE TABLE liveboard.ended_rooms (
    id text NOT NULL,
    ending text NOT NULL,
    ended_at timestamp with time zone NOT NULL DEFAULT now(),
    is_reusable boolean NOT NULL DEFAULT false,
    links jsonb,
    CONSTRAINT ended_rooms_pkey PRIMARY KEY (id),
    CONSTRAINT ended_rooms_ending_check CHECK (ending = ANY (ARRAY['deleted'::text, 'expired'::text]))
);
CREATE INDEX ended_rooms_by_age ON liveboard.ended_rooms USING btree (ended_at);

-- Migrations: 0002_guesses.sql
CREATE UNLOGGED TABLE liveboard.guesses (
    key bytea NOT NULL,
    paid_at timestamp with time zone NOT NULL,
    CONSTRAINT guesses_pkey PRIMARY KEY (key)
);
CREATE INDEX guesses_by_age ON liveboard.guesses USING btree (paid_at);

-- Migrations: 0001_boards.sql, 0007_history.sql
CREATE TABLE liveboard.images (
    room text NOT NULL,
    sha256 bytea NOT NULL,
    type text NOT NULL,
    data bytea NOT NULL,
    uploaded_at timestamp with time zone DEFAULT now(),
    archived_at timestamp with time zone,
    CONSTRAINT images_pkey PRIMARY KEY (room, sha256),
    CONSTRAINT images_room_fkey FOREIGN KEY (room) REFERENCES liveboard.rooms(id) ON DELETE CASCADE,
    CONSTRAINT images_sha256_check CHECK (octet_length(sha256) = 32)
);

-- Migrations: 0001_boards.sql
CREATE TABLE liveboard.operations (
    room text NOT NULL,
    rev bigint NOT NULL,
    site bytea NOT NULL,
    seq bigint NOT NULL,
    data bytea STORAGE EXTERNAL NOT NULL,
    committed_at timestamp with time zone NOT NULL DEFAULT now(),
    CONSTRAINT operations_pkey PRIMARY KEY (room, rev),
    CONSTRAINT operations_room_site_seq_key UNIQUE (room, site, seq),
    CONSTRAINT operations_room_fkey FOREIGN KEY (room) REFERENCES liveboard.rooms(id) ON DELETE CASCADE,
    CONSTRAINT operations_rev_check CHECK (rev > 0),
    CONSTRAINT operations_seq_check CHECK (seq > 0),
    CONSTRAINT operations_site_check CHECK (octet_length(site) = 8)
);

-- Migrations: 0009_people.sql, 0011_removed_people.sql
CREATE TABLE liveboard.owners (
    person text NOT NULL,
    room text NOT NULL,
    renewals integer NOT NULL,
    name text NOT NULL DEFAULT ''::text,
    vacant_renewals integer,
    CONSTRAINT owners_pkey PRIMARY KEY (person, room),
    CONSTRAINT owners_room_fkey FOREIGN KEY (room) REFERENCES liveboard.rooms(id) ON DELETE CASCADE
);
CREATE INDEX owners_of_room ON liveboard.owners USING btree (room);

-- Migrations: 0005_pseudonyms.sql
CREATE TABLE liveboard.pseudonym_key (
    key bytea NOT NULL
);

-- Migrations: 0001_boards.sql, 0003_owners.sql, 0004_shares.sql, 0007_history.sql, 0010_classes.sql, 0013_uptime.sql,
--   0015_listed_boards.sql, 0017_password_changes.sql
CREATE TABLE liveboard.rooms (
    id text NOT NULL,
    title text NOT NULL,
    access text NOT NULL,
    others boolean NOT NULL DEFAULT true,
    secret bytea NOT NULL,
    password bytea,
    rev bigint NOT NULL DEFAULT 0,
    bytes bigint NOT NULL DEFAULT 0,
    floor bigint NOT NULL DEFAULT 0,
    created_at timestamp with time zone NOT NULL DEFAULT now(),
    used_at timestamp with time zone NOT NULL DEFAULT now(),
    owned_by text,
    owner_renewals integer NOT NULL DEFAULT 0,
    edit_renewals integer NOT NULL DEFAULT 0,
    view_renewals integer NOT NULL DEFAULT 0,
    chosen_owner_key text,
    kept boolean NOT NULL DEFAULT false,
    version bigint NOT NULL DEFAULT 0,
    demo boolean NOT NULL DEFAULT false,
    crashes integer NOT NULL DEFAULT 0,
    made_by text NOT NULL DEFAULT ''::text,
    kept_by text NOT NULL DEFAULT ''::text,
    image_bytes bigint NOT NULL DEFAULT 0,
    purges integer NOT NULL DEFAULT 0,
    frozen boolean NOT NULL DEFAULT false,
    gatherings bigint NOT NULL DEFAULT 0,
    gathered_view bigint[] NOT NULL DEFAULT '{0,0,0,0}'::bigint[],
    idle_since timestamp with time zone,
    listed boolean NOT NULL DEFAULT false,
    password_changes integer NOT NULL DEFAULT 0,
    CONSTRAINT rooms_pkey PRIMARY KEY (id),
    CONSTRAINT rooms_access_check CHECK (access = ANY (ARRAY['open'::text, 'link'::text])),
    CONSTRAINT rooms_id_check CHECK (id ~ '^[a-z0-9][a-z0-9-]{0,63}$'::text),
    CONSTRAINT rooms_owned_by_check CHECK (owned_by = ANY (ARRAY['owner'::text, 'edit'::text])),
    CONSTRAINT rooms_rev_check CHECK (rev >= 0)
);
CREATE INDEX rooms_by_maker ON liveboard.rooms USING btree (made_by);
CREATE INDEX rooms_by_use ON liveboard.rooms USING btree (used_at);

-- Migrations: 0008_shared_demos.sql
CREATE TABLE liveboard.shared_demos (
    room text NOT NULL,
    created_at timestamp with time zone NOT NULL DEFAULT now(),
    seen_at timestamp with time zone NOT NULL DEFAULT now(),
    clients integer NOT NULL DEFAULT 0,
    CONSTRAINT shared_demos_pkey PRIMARY KEY (room)
);

-- Migrations: 0004_shares.sql
CREATE TABLE liveboard.shares (
    room text NOT NULL,
    visitor text NOT NULL,
    bytes bigint NOT NULL,
    CONSTRAINT shares_pkey PRIMARY KEY (room, visitor),
    CONSTRAINT shares_room_fkey FOREIGN KEY (room) REFERENCES liveboard.rooms(id) ON DELETE CASCADE
);
CREATE INDEX shares_by_visitor ON liveboard.shares USING btree (visitor);

-- Migrations: 0001_boards.sql, 0012_shared_sites.sql, 0014_owners_sites.sql
CREATE TABLE liveboard.sites (
    room text NOT NULL,
    site bytea NOT NULL,
    token bytea NOT NULL,
    retired boolean NOT NULL DEFAULT false,
    seen_at timestamp with time zone NOT NULL DEFAULT now(),
    is_shared boolean NOT NULL DEFAULT false,
    of_owner boolean,
    CONSTRAINT sites_pkey PRIMARY KEY (room, site),
    CONSTRAINT sites_room_fkey FOREIGN KEY (room) REFERENCES liveboard.rooms(id) ON DELETE CASCADE,
    CONSTRAINT sites_site_check CHECK (octet_length(site) = 8)
);

-- Migrations: 0001_boards.sql
CREATE TABLE liveboard.totals (
    name text NOT NULL,
    value bigint NOT NULL,
    CONSTRAINT totals_pkey PRIMARY KEY (name)
);

-- Migrations: 0013_uptime.sql
CREATE TABLE liveboard.uptime (
    seen_at timestamp with time zone NOT NULL,
    written_by xid
);

CREATE OR REPLACE FUNCTION liveboard.pseudonym(address text)
 RETURNS text
 LANGUAGE sql
 STABLE STRICT
AS $function$
    SELECT CASE WHEN address = '' THEN '' ELSE left(encode(sha256(key || convert_to(address, 'UTF8')), 'hex'), 20) END
    FROM liveboard.pseudonym_key
$function$;
