-- Some providers keep one grant per person, so each sign-in ends the grant before it. The person's sessions then share
-- the newest grant, which stays in the row of the session that got it.
ALTER TABLE quartet_sign_in.sessions
    -- The row with this session's grant, or NULL for its own row. That row stays while a live session names it.
    ADD COLUMN holder bytea REFERENCES quartet_sign_in.sessions ON DELETE CASCADE,
    -- The person's next sign-in, until a renewal shows whether it has replaced this row's grant.
    ADD COLUMN successor bytea REFERENCES quartet_sign_in.sessions ON DELETE SET NULL,
    -- The key of `sealed`, encrypted with the client's secret. NULL if no other session may use the grant.
    ADD COLUMN spare_key bytea;
CREATE INDEX sessions_by_holder ON quartet_sign_in.sessions (holder) WHERE holder IS NOT NULL;
CREATE INDEX sessions_by_successor ON quartet_sign_in.sessions (successor) WHERE successor IS NOT NULL;
