-- The operator's own price list and the fetched one, for all hosts. `at` is in Unix seconds. `package` is the version of
-- genai-prices that was installed then.
CREATE TABLE gateway.price_list (
    kind text PRIMARY KEY CHECK (kind IN ('own', 'fetched')),
    source text NOT NULL,
    at double precision NOT NULL,
    content bytea NOT NULL,
    package text NOT NULL
);
