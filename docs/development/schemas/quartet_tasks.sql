-- The schema that the migrations in host/runtime/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_leases.sql
CREATE TABLE quartet_tasks.leases (
    plugin text NOT NULL,
    task text NOT NULL,
    term uuid NOT NULL,
    machine text NOT NULL,
    pid integer NOT NULL,
    ends_at timestamp with time zone NOT NULL,
    CONSTRAINT leases_pkey PRIMARY KEY (plugin, task)
);
