-- Work on many orders that the office has started. It outlasts its request, and a kill of the host.
-- `total`, `done` and `succeeded` count tickets or orders. A job that has ended has no `try_at`.
CREATE TABLE frontrow.bulk_jobs (
    id uuid PRIMARY KEY,
    kind text NOT NULL,
    event_id bigint REFERENCES frontrow.events ON DELETE CASCADE,
    actor text NOT NULL,
    total integer NOT NULL,
    done integer NOT NULL DEFAULT 0,
    succeeded integer NOT NULL DEFAULT 0,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    try_at timestamptz
);

CREATE TABLE frontrow.bulk_steps (
    job_id uuid REFERENCES frontrow.bulk_jobs ON DELETE CASCADE,
    nth integer,
    size integer NOT NULL,
    items jsonb NOT NULL,
    PRIMARY KEY (job_id, nth)
);
