-- The schema that the migrations in host/sign_in/admin/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_ended_passes.sql
CREATE TABLE quartet_admin.ended_passes (
    id text NOT NULL,
    ends_at timestamp with time zone NOT NULL,
    CONSTRAINT ended_passes_pkey PRIMARY KEY (id)
);
