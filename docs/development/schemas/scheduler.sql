-- The schema that the migrations in examples/scheduler/quartet_scheduler/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_jobs.sql
CREATE TABLE scheduler.jobs (
    name text NOT NULL,
    job jsonb NOT NULL,
    next_due timestamp with time zone,
    made_at timestamp with time zone NOT NULL DEFAULT now(),
    CONSTRAINT jobs_pkey PRIMARY KEY (name)
);
CREATE INDEX jobs_due ON scheduler.jobs USING btree (next_due) WHERE next_due IS NOT NULL;

-- Migrations: 0001_jobs.sql
CREATE TABLE scheduler.runs (
    job text NOT NULL,
    due timestamp with time zone NOT NULL,
    host text NOT NULL,
    state text NOT NULL,
    detail text NOT NULL DEFAULT ''::text,
    began timestamp with time zone NOT NULL DEFAULT now(),
    ended timestamp with time zone,
    leased_until timestamp with time zone NOT NULL,
    CONSTRAINT runs_pkey PRIMARY KEY (job, due),
    CONSTRAINT runs_job_fkey FOREIGN KEY (job) REFERENCES scheduler.jobs(name) ON DELETE CASCADE,
    CONSTRAINT runs_state_check CHECK (state = ANY (ARRAY['running'::text, 'done'::text, 'failed'::text, 'unknown'::text, 'missed'::text]))
);
CREATE INDEX runs_running ON scheduler.runs USING btree (leased_until) WHERE state = 'running'::text;
