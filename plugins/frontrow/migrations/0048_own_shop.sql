-- The page of the organiser's own shop to which the buyer comes back from paying.
ALTER TABLE frontrow.orders ADD COLUMN return_url text NOT NULL DEFAULT '';

-- The e-mail addresses for which somebody has asked for lost tickets within a day, whether they have any or not.
CREATE TABLE frontrow.ticket_requests (
    digest bytea PRIMARY KEY,
    is_served boolean NOT NULL DEFAULT false,
    -- When to serve the request, and after that when to delete it.
    try_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX ticket_requests_due ON frontrow.ticket_requests (try_at);
