-- `queue` is empty for real jobs. Each run of the proof has a queue of its own.
CREATE TABLE job_queue.jobs (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    queue text NOT NULL,
    task text NOT NULL,
    attempt integer NOT NULL DEFAULT 0,
    leased_until timestamptz NOT NULL DEFAULT '-infinity',
    is_done boolean NOT NULL DEFAULT false,
    added_at timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX open_jobs ON job_queue.jobs (queue, id) WHERE NOT is_done;

-- A job's id is not unique here, so that the proof can count what a careless queue does.
CREATE TABLE job_queue.results (
    job bigint NOT NULL REFERENCES job_queue.jobs ON DELETE CASCADE,
    text text NOT NULL
);
CREATE INDEX results_by_job ON job_queue.results (job);
