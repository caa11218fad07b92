-- The schema that the migrations in examples/job-queue/quartet_job_queue/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0001_jobs.sql
CREATE TABLE job_queue.jobs (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    queue text NOT NULL,
    task text NOT NULL,
    attempt integer NOT NULL DEFAULT 0,
    leased_until timestamp with time zone NOT NULL DEFAULT '-infinity'::timestamp with time zone,
    is_done boolean NOT NULL DEFAULT false,
    added_at timestamp with time zone NOT NULL DEFAULT now(),
    CONSTRAINT jobs_pkey PRIMARY KEY (id)
);
CREATE INDEX open_jobs ON job_queue.jobs USING btree (queue, id) WHERE NOT is_done;

-- Migrations: 0001_jobs.sql
CREATE TABLE job_queue.results (
    job bigint NOT NULL,
    text text NOT NULL,
    CONSTRAINT results_job_fkey FOREIGN KEY (job) REFERENCES job_queue.jobs(id) ON DELETE CASCADE
);
CREATE INDEX results_by_job ON job_queue.results USING btree (job);
