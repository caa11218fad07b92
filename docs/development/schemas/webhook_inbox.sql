-- The schema that the migrations in examples/webhook-inbox/quartet_webhook_inbox/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_inboxes.sql
CREATE TABLE webhook_inbox.calls (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    inbox text NOT NULL,
    at timestamp with time zone NOT NULL DEFAULT now(),
    method text NOT NULL,
    path text NOT NULL,
    query text NOT NULL,
    headers jsonb NOT NULL,
    body bytea NOT NULL,
    client text NOT NULL,
    CONSTRAINT calls_pkey PRIMARY KEY (id),
    CONSTRAINT calls_inbox_fkey FOREIGN KEY (inbox) REFERENCES webhook_inbox.inboxes(name) ON DELETE CASCADE
);
CREATE INDEX calls_by_inbox ON webhook_inbox.calls USING btree (inbox, id);

-- Migrations: 0001_inboxes.sql
CREATE TABLE webhook_inbox.inboxes (
    name text NOT NULL,
    received bigint NOT NULL DEFAULT 0,
    received_at timestamp with time zone NOT NULL DEFAULT now(),
    CONSTRAINT inboxes_pkey PRIMARY KEY (name)
);
