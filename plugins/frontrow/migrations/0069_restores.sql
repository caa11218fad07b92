-- After a restore that could not learn the last number, documents up to `last_year` are numbered in a new series.
CREATE TABLE frontrow.invoice_series (
    name text PRIMARY KEY,
    began_at timestamptz NOT NULL,
    last_year integer NOT NULL
);
ALTER TABLE frontrow.invoices ADD COLUMN series text NOT NULL DEFAULT '',
    DROP CONSTRAINT invoices_kind_year_nth_key, ADD UNIQUE (kind, year, series, nth);

-- The numbers of the documents that a restore has dropped. Buyers have them, so they are never used again.
CREATE TABLE frontrow.lost_numbers (
    kind text,
    year integer,
    series text,
    nth bigint,
    PRIMARY KEY (kind, year, series, nth)
);

-- `changed_at` is the last change of the password or the role. An account is known by the time of its creation,
-- because a restore takes the sequence of ids back.
ALTER TABLE frontrow.accounts ADD COLUMN changed_at timestamptz;
CREATE TABLE frontrow.removed_accounts (created_at timestamptz PRIMARY KEY);
