-- The schema that the migrations in host/sign_in/openid/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_sessions.sql
CREATE TABLE quartet_sign_in.people (
    id text NOT NULL,
    name text NOT NULL,
    groups text[] NOT NULL,
    CONSTRAINT people_pkey PRIMARY KEY (id)
);

-- Migrations: 0001_sessions.sql
CREATE TABLE quartet_sign_in.sessions (
    digest bytea NOT NULL,
    person text NOT NULL,
    sealed bytea NOT NULL,
    checked_at timestamp with time zone NOT NULL,
    ends_at timestamp with time zone NOT NULL,
    is_renewing boolean NOT NULL DEFAULT false,
    next_try_at timestamp with time zone NOT NULL DEFAULT '-infinity'::timestamp with time zone,
    CONSTRAINT sessions_pkey PRIMARY KEY (digest),
    CONSTRAINT sessions_person_fkey FOREIGN KEY (person) REFERENCES quartet_sign_in.people(id) ON DELETE CASCADE
);
CREATE INDEX sessions_by_end ON quartet_sign_in.sessions USING btree (ends_at);
CREATE INDEX sessions_of_person ON quartet_sign_in.sessions USING btree (person);
