-- The price list that an operator or the timer loaded last, for all hosts. `at` is in Unix seconds.
CREATE TABLE gateway.price_list (
    is_the_one boolean PRIMARY KEY DEFAULT true CHECK (is_the_one),
    source text NOT NULL,
    at double precision NOT NULL,
    content bytea NOT NULL
);
