-- The administrator's links that were used, and sessions that were signed out. A row stays until its pass expires.
CREATE TABLE quartet_admin.ended_passes (
    id text PRIMARY KEY,
    ends_at timestamptz NOT NULL
);
