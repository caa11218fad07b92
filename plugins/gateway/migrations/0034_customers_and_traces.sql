-- `is_labelled` marks the lines of requests with a customer or a tag. `gateway.labelled_spend` has the same amounts
-- again, by customer and tags. So that table and the ledger's other lines add up to the whole ledger.
ALTER TABLE gateway.ledger
    ADD COLUMN model_group text NOT NULL DEFAULT '',
    ADD COLUMN tier text NOT NULL DEFAULT '',
    ADD COLUMN is_labelled boolean NOT NULL DEFAULT false,
    ADD COLUMN cache_write_tokens bigint NOT NULL DEFAULT 0;
DROP INDEX gateway.ledger_by_day;
CREATE UNIQUE INDEX ledger_by_day ON gateway.ledger (day, tenant, team, model, model_group, tier, is_labelled);

-- `digest` stands for the columns from `tenant` to `tags`, which together can be too long for an index.
CREATE TABLE gateway.labelled_spend (
    requests bigint NOT NULL,
    estimated_requests bigint NOT NULL,
    input_tokens bigint NOT NULL,
    cached_tokens bigint NOT NULL,
    output_tokens bigint NOT NULL,
    reasoning_tokens bigint NOT NULL,
    cache_write_tokens bigint NOT NULL,
    nano_usd bigint NOT NULL,
    day date NOT NULL,
    digest uuid NOT NULL,
    customer text COLLATE "C" NOT NULL,
    tenant text NOT NULL,
    team text NOT NULL,
    model text NOT NULL,
    model_group text NOT NULL,
    tier text NOT NULL,
    tags text[] COLLATE "C" NOT NULL,
    PRIMARY KEY (customer, day, digest)
);
CREATE INDEX labelled_spend_by_day ON gateway.labelled_spend (day, tenant);
CREATE INDEX labelled_spend_by_tag ON gateway.labelled_spend USING gin (tags) WHERE tags <> '{}';

CREATE FUNCTION gateway.digest_of(parts text[]) RETURNS uuid LANGUAGE sql STABLE
RETURN encode(substr(sha256(convert_to(parts::text, 'UTF8')), 1, 16), 'hex')::uuid;

-- Reads a JSON array of objects with the fields of `Line` in `budgets/ledger.py`.
CREATE FUNCTION gateway.lines_in(lines json) RETURNS TABLE (
    day date, key text, team text, model text, "group" text, tier text, customer text, tags text[],
    requests bigint, estimated_requests bigint, input_tokens bigint, cached_tokens bigint, output_tokens bigint,
    reasoning_tokens bigint, cache_write_tokens bigint, nano_usd bigint)
LANGUAGE sql STABLE AS $$
    SELECT * FROM json_to_recordset(lines) AS line (
        day date, key text, team text, model text, "group" text, tier text, customer text, tags text[],
        requests bigint, estimated_requests bigint, input_tokens bigint, cached_tokens bigint, output_tokens bigint,
        reasoning_tokens bigint, cache_write_tokens bigint, nano_usd bigint)
$$;

CREATE FUNCTION gateway.write_labelled_lines(lines json) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO gateway.labelled_spend AS old
    SELECT sum(requests), sum(estimated_requests), sum(input_tokens), sum(cached_tokens), sum(output_tokens),
           sum(reasoning_tokens), sum(cache_write_tokens), sum(nano_usd),
           day, gateway.digest_of(ARRAY[key, team, model, "group", tier] || tags), customer,
           key, team, model, "group", tier, tags
      FROM gateway.lines_in(lines) WHERE customer <> '' OR tags <> '{}'
     GROUP BY customer, day, key, team, model, "group", tier, tags
        ON CONFLICT (customer, day, digest) DO UPDATE SET
           requests = old.requests + excluded.requests,
           estimated_requests = old.estimated_requests + excluded.estimated_requests,
           input_tokens = old.input_tokens + excluded.input_tokens,
           cached_tokens = old.cached_tokens + excluded.cached_tokens,
           output_tokens = old.output_tokens + excluded.output_tokens,
           reasoning_tokens = old.reasoning_tokens + excluded.reasoning_tokens,
           cache_write_tokens = old.cache_write_tokens + excluded.cache_write_tokens,
           nano_usd = old.nano_usd + excluded.nano_usd;
END
$$;

-- Adds an array of lines to both tables. Several lines may belong to one row, and their amounts may be negative.
CREATE FUNCTION gateway.write_lines(lines json) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    has_labels boolean;
BEGIN
    SELECT bool_or(customer <> '' OR tags <> '{}') INTO has_labels FROM gateway.lines_in(lines);
    IF has_labels IS NULL THEN
        RETURN;
    END IF;
    -- The lock of gateway.settle. Without it, two writers could lock the same rows in different orders.
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    INSERT INTO gateway.ledger AS old (
        day, tenant, team, model, model_group, tier, is_labelled, is_zero_checked, requests, estimated_requests,
        input_tokens, cached_tokens, output_tokens, reasoning_tokens, cache_write_tokens, nano_usd)
    SELECT day, key, team, model, "group", tier, customer <> '' OR tags <> '{}', true, sum(requests),
           sum(estimated_requests), sum(input_tokens), sum(cached_tokens), sum(output_tokens), sum(reasoning_tokens),
           sum(cache_write_tokens), sum(nano_usd)
      FROM gateway.lines_in(lines) GROUP BY 1, 2, 3, 4, 5, 6, 7
        ON CONFLICT (day, tenant, team, model, model_group, tier, is_labelled) DO UPDATE SET
           requests = old.requests + excluded.requests,
           estimated_requests = old.estimated_requests + excluded.estimated_requests,
           input_tokens = old.input_tokens + excluded.input_tokens,
           cached_tokens = old.cached_tokens + excluded.cached_tokens,
           output_tokens = old.output_tokens + excluded.output_tokens,
           reasoning_tokens = old.reasoning_tokens + excluded.reasoning_tokens,
           cache_write_tokens = old.cache_write_tokens + excluded.cache_write_tokens,
           nano_usd = old.nano_usd + excluded.nano_usd,
           is_zero_checked = true;
    IF has_labels THEN
        PERFORM gateway.write_labelled_lines(lines);
    END IF;
END
$$;

-- `attempts` is NULL for a request that its only attempt has answered. That attempt's times have columns of their own.
ALTER TABLE gateway.requests
    ADD COLUMN customer text NOT NULL DEFAULT '',
    ADD COLUMN tags text[],
    ADD COLUMN provider_request_id text NOT NULL DEFAULT '',
    ADD COLUMN attempts jsonb,
    ADD COLUMN attempt_start_ms double precision,
    ADD COLUMN attempt_duration_ms double precision;
-- Each index leaves out the requests that it cannot find, so that these cost no more to write.
CREATE INDEX requests_by_customer ON gateway.requests (customer, number) WHERE customer <> '';
CREATE INDEX requests_by_tag ON gateway.requests USING gin (tags) WHERE tags IS NOT NULL;
CREATE INDEX requests_by_provider_id ON gateway.requests (provider_request_id) WHERE provider_request_id <> '';
CREATE INDEX requests_by_attempt ON gateway.requests USING gin (attempts jsonb_path_ops) WHERE attempts IS NOT NULL;
CREATE INDEX requests_by_duration ON gateway.requests (duration_ms) WHERE duration_ms >= 2000;
