-- The schema that the migrations in host/sign_in/openid/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0003_issuer.sql
CREATE TABLE quartet_sign_in.former_people (
    id text NOT NULL,
    name text NOT NULL,
    issuer text NOT NULL,
    CONSTRAINT former_people_pkey PRIMARY KEY (id)
);

-- Migrations: 0001_sessions.sql
CREATE TABLE quartet_sign_in.people (
    id text NOT NULL,
    name text NOT NULL,
    groups text[] NOT NULL,
    CONSTRAINT people_pkey PRIMARY KEY (id)
);

-- Migrations: 0001_sessions.sql, 0002_shared_grants.sql
CREATE TABLE quartet_sign_in.sessions (
    digest bytea NOT NULL,
    person text NOT NULL,
    sealed bytea NOT NULL,
    checked_at timestamp with time zone NOT NULL,
    ends_at timestamp with time zone NOT NULL,
    is_renewing boolean NOT NULL DEFAULT false,
    next_try_at timestamp with time zone NOT NULL DEFAULT '-infinity'::timestamp with time zone,
    holder bytea,
    successor bytea,
    spare_key bytea,
    CONSTRAINT sessions_pkey PRIMARY KEY (digest),
    CONSTRAINT sessions_holder_fkey FOREIGN KEY (holder) REFERENCES quartet_sign_in.sessions(digest) ON DELETE CASCADE,
    CONSTRAINT sessions_person_fkey FOREIGN KEY (person) REFERENCES quartet_sign_in.people(id) ON DELETE CASCADE,
    CONSTRAINT sessions_successor_fkey FOREIGN KEY (successor) REFERENCES quartet_sign_in.sessions(digest) ON DELETE SET NULL
);
CREATE INDEX sessions_by_end ON quartet_sign_in.sessions USING btree (ends_at);
CREATE INDEX sessions_by_holder ON quartet_sign_in.sessions USING btree (holder) WHERE holder IS NOT NULL;
CREATE INDEX sessions_by_successor ON quartet_sign_in.sessions USING btree (successor) WHERE successor IS NOT NULL;
CREATE INDEX sessions_of_person ON quartet_sign_in.sessions USING btree (person);

-- Migrations: 0003_issuer.sql
CREATE TABLE quartet_sign_in.site (
    is_only_row boolean NOT NULL DEFAULT true,
    issuer text NOT NULL,
    CONSTRAINT site_pkey PRIMARY KEY (is_only_row),
    CONSTRAINT site_is_only_row_check CHECK (is_only_row)
);
