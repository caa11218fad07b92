-- The schema that the migrations in examples/guestbook/quartet_guestbook/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_entries.sql
CREATE TABLE guestbook.entries (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    name text NOT NULL,
    text text NOT NULL,
    CONSTRAINT entries_pkey PRIMARY KEY (id)
);
