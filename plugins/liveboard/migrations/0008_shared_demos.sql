-- The landing boards that the visitors of /liveboard share. A board's first socket makes its row in `rooms`.
CREATE TABLE liveboard.shared_demos (
    room text PRIMARY KEY,
    created_at timestamptz NOT NULL DEFAULT now(),
    -- When a host last saw somebody on the board, and how many clients it counted then.
    seen_at timestamptz NOT NULL DEFAULT now(),
    clients integer NOT NULL DEFAULT 0
);
