-- The schema that the migrations in plugins/gateway/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0036_alerts.sql
CREATE TABLE gateway.alerts (
    subject text NOT NULL,
    percent integer NOT NULL,
    level bigint NOT NULL,
    kept_until timestamp with time zone,
    message text,
    raised_at timestamp with time zone NOT NULL DEFAULT now(),
    busy_until timestamp with time zone NOT NULL DEFAULT now(),
    failures integer NOT NULL DEFAULT 0,
    error text NOT NULL DEFAULT ''::text,
    CONSTRAINT alerts_pkey PRIMARY KEY (subject, percent)
);
CREATE INDEX undelivered_alerts ON gateway.alerts USING btree (failures, raised_at) WHERE message IS NOT NULL;

-- Migrations: 0010_files_and_batches.sql, 0038_pieces_of_files.sql
CREATE TABLE gateway.batch_results (
    batch text NOT NULL,
    line integer NOT NULL,
    succeeded boolean NOT NULL,
    output bytea STORAGE EXTERNAL NOT NULL,
    CONSTRAINT batch_results_pkey PRIMARY KEY (batch, line),
    CONSTRAINT batch_results_batch_fkey FOREIGN KEY (batch) REFERENCES gateway.batches(id) ON DELETE CASCADE
);

-- Migrations: 0010_files_and_batches.sql
CREATE TABLE gateway.batches (
    id text NOT NULL,
    number bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    tenant text NOT NULL,
    status text NOT NULL,
    about jsonb NOT NULL,
    holder text,
    held_until timestamp with time zone,
    made_at timestamp with time zone NOT NULL DEFAULT now(),
    CONSTRAINT batches_pkey PRIMARY KEY (id)
);
CREATE INDEX active_batches ON gateway.batches USING btree (number) WHERE status = ANY (ARRAY['validating'::text, 'in_progress'::text, 'finalizing'::text, 'cancelling'::text]);
CREATE INDEX batches_by_age ON gateway.batches USING btree (made_at);
CREATE INDEX batches_by_tenant ON gateway.batches USING btree (tenant, number);

-- Migrations: 0033_life_of_keys.sql
CREATE TABLE gateway.configured (
    name text NOT NULL,
    id text NOT NULL,
    settings text,
    digest bytea NOT NULL,
    CONSTRAINT configured_pkey PRIMARY KEY (name)
);

-- Migrations: 0038_pieces_of_files.sql
CREATE TABLE gateway.file_pieces (
    file text NOT NULL,
    start bigint NOT NULL,
    last_line integer,
    content bytea STORAGE EXTERNAL NOT NULL,
    CONSTRAINT file_pieces_pkey PRIMARY KEY (file, start)
);

-- Migrations: 0010_files_and_batches.sql, 0038_pieces_of_files.sql
CREATE TABLE gateway.files (
    id text NOT NULL,
    number bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    tenant text NOT NULL,
    purpose text NOT NULL,
    bytes bigint NOT NULL,
    expires_at bigint,
    about jsonb NOT NULL,
    CONSTRAINT files_pkey PRIMARY KEY (id)
);
CREATE INDEX files_by_expiry ON gateway.files USING btree (expires_at);
CREATE INDEX files_by_tenant ON gateway.files USING btree (tenant, number);

-- Migrations: 0002_has_had_keys.sql
CREATE TABLE gateway.has_had_keys (
    only_row boolean NOT NULL DEFAULT true,
    CONSTRAINT has_had_keys_pkey PRIMARY KEY (only_row),
    CONSTRAINT has_had_keys_only_row_check CHECK (only_row)
);

-- Migrations: 0033_life_of_keys.sql
CREATE TABLE gateway.history (
    number bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    account text NOT NULL,
    action text NOT NULL,
    by_id text NOT NULL,
    by_name text NOT NULL,
    differences json NOT NULL,
    entries text[] NOT NULL,
    CONSTRAINT history_pkey PRIMARY KEY (number)
);
CREATE INDEX history_by_account ON gateway.history USING btree (account, number);
CREATE INDEX history_by_entry ON gateway.history USING gin (entries);

-- Migrations: 0013_reservations.sql, 0037_estimates.sql
CREATE TABLE gateway.holders (
    id text NOT NULL,
    seat text NOT NULL,
    written bigint NOT NULL,
    alive_until timestamp with time zone NOT NULL,
    estimates json,
    CONSTRAINT holders_pkey PRIMARY KEY (id)
);

-- Migrations: 0013_reservations.sql, 0016_likely_costs.sql, 0025_teams_of_holds.sql
CREATE TABLE gateway.holds (
    tenant text NOT NULL,
    holder text NOT NULL,
    nano_usd bigint NOT NULL,
    requests bigint NOT NULL,
    waiting_since timestamp with time zone,
    likely_nano_usd bigint,
    team text,
    CONSTRAINT holds_pkey PRIMARY KEY (tenant, holder),
    CONSTRAINT holds_holder_fkey FOREIGN KEY (holder) REFERENCES gateway.holders(id) ON DELETE CASCADE
);

-- Migrations: 0029_image_edits.sql
CREATE TABLE gateway.image_edits (
    tenant text NOT NULL,
    request_id text NOT NULL,
    provider_id text NOT NULL,
    expires_at double precision NOT NULL,
    CONSTRAINT image_edits_pkey PRIMARY KEY (tenant, request_id)
);

-- Migrations: 0020_imported.sql, 0022_revoked_limits.sql, 0023_imported_lifetime.sql
CREATE TABLE gateway.imported (
    source text NOT NULL,
    tenant text NOT NULL,
    limits text NOT NULL,
    nano_usd bigint NOT NULL,
    resets text NOT NULL,
    revoked_limits jsonb,
    lifetime_nano_usd bigint,
    CONSTRAINT imported_pkey PRIMARY KEY (source)
);

-- Migrations: 0027_issuers.sql
CREATE TABLE gateway.issuers (
    digest text NOT NULL,
    issuer text NOT NULL,
    expires_at double precision NOT NULL,
    CONSTRAINT issuers_pkey PRIMARY KEY (digest, issuer)
);
CREATE INDEX issuers_by_expiry ON gateway.issuers USING btree (expires_at);

-- Migrations: 0001_keys_and_ledger.sql, 0019_weeks.sql, 0026_makers_of_keys.sql, 0028_grants.sql,
--   0032_without_old_hosts.sql, 0033_life_of_keys.sql
CREATE TABLE gateway.keys (
    name text NOT NULL,
    digest bytea NOT NULL,
    limits jsonb NOT NULL,
    made_at timestamp with time zone NOT NULL DEFAULT now(),
    maker_id text,
    maker_name text,
    provider_objects jsonb NOT NULL DEFAULT '[]'::jsonb,
    id text NOT NULL,
    former_secrets jsonb NOT NULL DEFAULT '[]'::jsonb,
    paused_by text NOT NULL DEFAULT ''::text,
    CONSTRAINT keys_pkey PRIMARY KEY (name),
    CONSTRAINT keys_digest_key UNIQUE (digest),
    CONSTRAINT keys_id_key UNIQUE (id)
);

-- Migrations: 0034_customers_and_traces.sql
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
    CONSTRAINT labelled_spend_pkey PRIMARY KEY (customer, day, digest)
);
CREATE INDEX labelled_spend_by_day ON gateway.labelled_spend USING btree (day, tenant);
CREATE INDEX labelled_spend_by_tag ON gateway.labelled_spend USING gin (tags) WHERE tags <> '{}'::text[];

-- Migrations: 0031_spend_from_redis.sql
CREATE TABLE gateway.last_bill_before_upgrade (
    at timestamp with time zone
);

-- Migrations: 0001_keys_and_ledger.sql, 0011_teams.sql, 0013_reservations.sql, 0016_likely_costs.sql,
--   0034_customers_and_traces.sql
CREATE TABLE gateway.ledger (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    at timestamp with time zone NOT NULL DEFAULT now(),
    tenant text NOT NULL,
    model text NOT NULL,
    requests bigint NOT NULL,
    input_tokens bigint NOT NULL,
    output_tokens bigint NOT NULL,
    nano_usd bigint NOT NULL,
    team text NOT NULL DEFAULT ''::text,
    day date,
    estimated_requests bigint NOT NULL DEFAULT 0,
    cached_tokens bigint NOT NULL DEFAULT 0,
    reasoning_tokens bigint NOT NULL DEFAULT 0,
    is_zero_checked boolean NOT NULL DEFAULT false,
    model_group text NOT NULL DEFAULT ''::text,
    tier text NOT NULL DEFAULT ''::text,
    is_labelled boolean NOT NULL DEFAULT false,
    cache_write_tokens bigint NOT NULL DEFAULT 0,
    CONSTRAINT ledger_pkey PRIMARY KEY (id)
);
CREATE INDEX ledger_at_zero ON gateway.ledger USING btree (day) WHERE nano_usd = 0 AND NOT is_zero_checked;
CREATE UNIQUE INDEX ledger_by_day ON gateway.ledger USING btree (day, tenant, team, model, model_group, tier, is_labelled);
CREATE INDEX ledger_by_name ON gateway.ledger USING btree (split_part(tenant, '~'::text, 1));
CREATE INDEX ledger_by_person ON gateway.ledger USING btree (reverse(split_part(reverse(split_part(tenant, '~'::text, 1)), '.'::text, 1)));
CREATE INDEX ledger_by_team ON gateway.ledger USING btree (team, day);
CREATE INDEX ledger_by_tenant ON gateway.ledger USING btree (tenant, at);
CREATE INDEX ledger_unpriced ON gateway.ledger USING btree (day) WHERE starts_with(model, 'unpriced:'::text);

-- Migrations: 0024_memberships.sql
CREATE TABLE gateway.memberships (
    person text NOT NULL,
    groups text NOT NULL,
    known_at double precision NOT NULL,
    changed_at double precision NOT NULL,
    CONSTRAINT memberships_pkey PRIMARY KEY (person)
);

-- Migrations: 0014_owners.sql
CREATE TABLE gateway.owners (
    id text NOT NULL,
    tenant text NOT NULL,
    expires_at double precision NOT NULL,
    CONSTRAINT owners_pkey PRIMARY KEY (id)
);
CREATE INDEX owners_by_expiry ON gateway.owners USING btree (expires_at);

-- Migrations: 0021_people.sql, 0030_people_seen.sql, 0033_life_of_keys.sql
CREATE TABLE gateway.people (
    tag text NOT NULL,
    id text NOT NULL,
    name text NOT NULL,
    seen_at double precision NOT NULL DEFAULT EXTRACT(epoch FROM now()),
    removed_at timestamp with time zone,
    CONSTRAINT people_pkey PRIMARY KEY (tag)
);

-- Migrations: 0017_price_list.sql
CREATE TABLE gateway.price_list (
    kind text NOT NULL,
    source text NOT NULL,
    at double precision NOT NULL,
    content bytea NOT NULL,
    package text NOT NULL,
    CONSTRAINT price_list_pkey PRIMARY KEY (kind),
    CONSTRAINT price_list_kind_check CHECK (kind = ANY (ARRAY['own'::text, 'fetched'::text]))
);

-- Migrations: 0012_requests.sql, 0018_request_failures.sql, 0034_customers_and_traces.sql
CREATE TABLE gateway.requests (
    number bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    at double precision NOT NULL,
    request_id text NOT NULL,
    endpoint text NOT NULL,
    key text NOT NULL,
    team text NOT NULL,
    model text NOT NULL,
    target text NOT NULL,
    status smallint NOT NULL,
    error text NOT NULL,
    cache text NOT NULL,
    stream boolean NOT NULL,
    retries smallint NOT NULL,
    duration_ms double precision NOT NULL,
    first_token_ms double precision NOT NULL,
    input_tokens bigint NOT NULL,
    output_tokens bigint NOT NULL,
    cost_usd double precision NOT NULL,
    prompt text,
    answer text,
    failures text,
    customer text NOT NULL DEFAULT ''::text,
    tags text[],
    provider_request_id text NOT NULL DEFAULT ''::text,
    attempts jsonb,
    attempt_start_ms double precision,
    attempt_duration_ms double precision,
    CONSTRAINT requests_pkey PRIMARY KEY (number)
);
CREATE INDEX requests_by_attempt ON gateway.requests USING gin (attempts jsonb_path_ops) WHERE attempts IS NOT NULL;
CREATE INDEX requests_by_customer ON gateway.requests USING btree (customer, number) WHERE customer <> ''::text;
CREATE INDEX requests_by_duration ON gateway.requests USING btree (duration_ms) WHERE duration_ms >= 2000::double precision;
CREATE INDEX requests_by_key ON gateway.requests USING btree (key, number);
CREATE INDEX requests_by_provider_id ON gateway.requests USING btree (provider_request_id) WHERE provider_request_id <> ''::text;
CREATE INDEX requests_by_tag ON gateway.requests USING gin (tags) WHERE tags IS NOT NULL;
CREATE INDEX requests_by_team ON gateway.requests USING btree (team, number);
CREATE INDEX requests_by_time ON gateway.requests USING btree (at);
CREATE INDEX unanswered_requests ON gateway.requests USING btree (number) WHERE status <> 200;

-- Migrations: 0003_responses.sql, 0014_owners.sql
CREATE TABLE gateway.responses (
    id text NOT NULL,
    tenant text NOT NULL,
    previous text,
    provider text NOT NULL,
    items text[] NOT NULL,
    input bytea NOT NULL,
    document bytea NOT NULL,
    made_at timestamp with time zone NOT NULL DEFAULT now(),
    CONSTRAINT responses_pkey PRIMARY KEY (id, tenant)
);
CREATE INDEX responses_by_age ON gateway.responses USING btree (made_at);
CREATE INDEX responses_by_item ON gateway.responses USING gin (items);

-- Migrations: 0033_life_of_keys.sql
CREATE TABLE gateway.revocations (
    number bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    at timestamp with time zone NOT NULL DEFAULT now(),
    digest bytea NOT NULL,
    name text NOT NULL,
    key_id text NOT NULL,
    team text NOT NULL,
    is_rotation boolean NOT NULL,
    CONSTRAINT revocations_pkey PRIMARY KEY (number)
);
CREATE INDEX revocations_by_digest ON gateway.revocations USING btree (digest);
CREATE INDEX revocations_by_name ON gateway.revocations USING btree (name);

-- Migrations: 0001_keys_and_ledger.sql
CREATE TABLE gateway.spent (
    tenant text NOT NULL,
    kind text NOT NULL,
    period integer NOT NULL,
    nano_usd bigint NOT NULL,
    CONSTRAINT spent_pkey PRIMARY KEY (tenant, kind, period)
);
CREATE INDEX spent_by_period ON gateway.spent USING btree (kind, period) WHERE NOT starts_with(tenant, 'customer:'::text);
CREATE INDEX spent_of_customers ON gateway.spent USING btree (kind, period) WHERE starts_with(tenant, 'customer:'::text);
CREATE TRIGGER add_to_week AFTER INSERT OR UPDATE ON gateway.spent FOR EACH ROW WHEN (new.kind = 'day'::text) EXECUTE FUNCTION gateway.add_to_week();

-- Migrations: 0031_spend_from_redis.sql
CREATE TABLE gateway.taken_from_redis (
    entry text NOT NULL,
    nano_usd bigint NOT NULL,
    CONSTRAINT taken_from_redis_pkey PRIMARY KEY (entry)
);

-- Migrations: 0011_teams.sql, 0019_weeks.sql, 0021_people.sql, 0028_grants.sql, 0032_without_old_hosts.sql
CREATE TABLE gateway.teams (
    name text NOT NULL,
    limits jsonb NOT NULL,
    made_at timestamp with time zone NOT NULL DEFAULT now(),
    groups jsonb NOT NULL DEFAULT '{}'::jsonb,
    provider_objects jsonb NOT NULL DEFAULT '[]'::jsonb,
    CONSTRAINT teams_pkey PRIMARY KEY (name)
);

-- Migrations: 0028_grants.sql
CREATE TABLE gateway.tools_to_keep (
    tenant text
);

-- Migrations: 0037_estimates.sql
CREATE TABLE gateway.unsettled (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    holder text NOT NULL,
    day date NOT NULL,
    tenants text[] NOT NULL,
    line jsonb NOT NULL,
    requests bigint NOT NULL,
    nano_usd bigint NOT NULL,
    CONSTRAINT unsettled_pkey PRIMARY KEY (id)
);
CREATE INDEX unsettled_by_holder ON gateway.unsettled USING btree (holder);

-- Migrations: 0033_life_of_keys.sql
CREATE TABLE gateway.used_names (
    name text NOT NULL,
    was_stored boolean NOT NULL,
    CONSTRAINT used_names_pkey PRIMARY KEY (name)
);

CREATE OR REPLACE FUNCTION gateway.add_estimates(estimates gateway.unsettled[], counts_requests boolean)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
BEGIN
    PERFORM gateway.write_lines(json_agg(line || jsonb_build_object(
                'day', day, 'nano_usd', nano_usd, 'estimated_requests', requests,
                'requests', CASE WHEN counts_requests THEN requests ELSE 0 END)))
       FROM unnest(estimates);
    -- A trigger adds each day's amount to its week.
    INSERT INTO gateway.spent AS old (tenant, kind, period, nano_usd)
    SELECT tenant, period.kind, period.number, sum(nano_usd)
      FROM unnest(estimates), unnest(tenants) AS tenant,
           LATERAL (VALUES ('total', 0),
                           ('month', (extract(year FROM day) * 12 + extract(month FROM day))::integer),
                           ('day', day - DATE '1970-01-01')) AS period (kind, number)
     GROUP BY 1, 2, 3
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd;
END
$function$;

CREATE OR REPLACE FUNCTION gateway.add_to_week()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    INSERT INTO gateway.spent VALUES (NEW.tenant, 'week', (NEW.period + 3) / 7, NEW.nano_usd - coalesce(OLD.nano_usd, 0))
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = spent.nano_usd + excluded.nano_usd;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION gateway.book_estimates(dead text, version text, found_estimates json)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
DECLARE
    last_day date;
    added gateway.unsettled[];
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    UPDATE gateway.holders SET estimates = NULL WHERE id = dead AND xmin::text = version
    RETURNING (alive_until AT TIME ZONE 'UTC')::date INTO last_day;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    DELETE FROM gateway.holds WHERE holder = dead;
    WITH inserted AS (
        INSERT INTO gateway.unsettled (holder, day, tenants, line, requests, nano_usd)
        SELECT dead, last_day, *
          FROM json_to_recordset(found_estimates) AS estimate (tenants text[], line jsonb, requests bigint, nano_usd bigint)
        RETURNING unsettled
    )
    SELECT array_agg(unsettled) INTO added FROM inserted;
    PERFORM gateway.add_estimates(added, true);
END
$function$;

CREATE OR REPLACE FUNCTION gateway.count_earlier_spend(claims json)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
DECLARE
    claim record;
    earlier bigint;
BEGIN
    FOR claim IN
        SELECT tenant, kind, period, customer[1] AS key, customer[2] AS name,
               (to_timestamp(since) AT TIME ZONE 'UTC')::date AS first_day
          FROM json_to_recordset(claims) AS given (tenant text, kind text, period integer, since float8, customer text[])
         WHERE customer IS NOT NULL
    LOOP
        -- With the key in the WHERE clause, the planner could choose to read all of the key's customers.
        SELECT coalesce(sum(nano_usd) FILTER (WHERE tenant = claim.key), 0) INTO earlier
          FROM gateway.labelled_spend WHERE customer = claim.name AND day >= claim.first_day;
        IF claim.name = '' THEN
            SELECT earlier + coalesce(sum(nano_usd), 0) INTO earlier FROM gateway.ledger
             WHERE tenant = claim.key AND NOT is_labelled AND model <> '(interrupted requests)'
               AND coalesce(day, (at AT TIME ZONE 'UTC')::date) >= claim.first_day;
        END IF;
        IF earlier > 0 THEN
            INSERT INTO gateway.spent AS old VALUES (claim.tenant, claim.kind, claim.period, earlier)
                ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = earlier WHERE old.nano_usd < earlier;
        END IF;
    END LOOP;
END
$function$;

CREATE OR REPLACE FUNCTION gateway.digest_of(parts text[])
 RETURNS uuid
 LANGUAGE sql
 STABLE
RETURN (encode(substr(sha256(convert_to((parts)::text, 'UTF8'::name)), 1, 16), 'hex'::text))::uuid;

CREATE OR REPLACE FUNCTION gateway.lines_in(lines json)
 RETURNS TABLE(day date, key text, team text, model text, "group" text, tier text, customer text, tags text[], requests bigint, estimated_requests bigint, input_tokens bigint, cached_tokens bigint, output_tokens bigint, reasoning_tokens bigint, cache_write_tokens bigint, nano_usd bigint)
 LANGUAGE sql
 STABLE
AS $function$
    SELECT * FROM json_to_recordset(lines) AS line (
        day date, key text, team text, model text, "group" text, tier text, customer text, tags text[],
        requests bigint, estimated_requests bigint, input_tokens bigint, cached_tokens bigint, output_tokens bigint,
        reasoning_tokens bigint, cache_write_tokens bigint, nano_usd bigint)
$function$;

CREATE OR REPLACE FUNCTION gateway.settle(me text, my_seat text, alive_s double precision, batch_number bigint, lines json, charges json, claims json, my_estimates json, results json, outputs bytea[])
 RETURNS TABLE(spent bigint, room bigint, held bigint, request_room bigint, held_requests bigint)
 LANGUAGE plpgsql
AS $function$
DECLARE
    claim record;
    others numeric;
    other_requests bigint;
    my_wait timestamptz;
    other_wait timestamptz;
    began timestamptz;
    withdrawn gateway.unsettled[];
BEGIN
    -- Results can be large, so they are written before the lock is taken. The first result of a line stays.
    IF outputs IS NOT NULL THEN
        INSERT INTO gateway.batch_results (batch, line, succeeded, output)
        SELECT result.* FROM ROWS FROM (json_to_recordset(results) AS (batch text, line integer, succeeded boolean),
                                        unnest(outputs)) AS result (batch, line, succeeded, output)
          JOIN gateway.batches ON id = batch ORDER BY batch, line FOR KEY SHARE OF batches
            ON CONFLICT DO NOTHING;
    END IF;
    -- One holder at a time. This is one statement, so nobody keeps the lock while a client is slow.
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    began := clock_timestamp();
    INSERT INTO gateway.holders AS old
    VALUES (me, my_seat, batch_number, began + make_interval(secs => alive_s), my_estimates)
        ON CONFLICT (id) DO UPDATE SET
           written = excluded.written, alive_until = excluded.alive_until, estimates = excluded.estimates
     WHERE old.written < excluded.written;
    IF NOT FOUND THEN
        -- An attempt that its holder gave up has overtaken this one, or this one is it. The holder sends the next.
        RETURN;
    END IF;
    -- A holder that was only silent bills its calls itself.
    WITH mine AS (DELETE FROM gateway.unsettled WHERE holder = me RETURNING *)
    SELECT array_agg((id, holder, day, tenants, line, -requests, -nano_usd)::gateway.unsettled) INTO withdrawn FROM mine;
    IF withdrawn IS NOT NULL THEN
        PERFORM gateway.add_estimates(withdrawn, true);
    END IF;
    PERFORM gateway.write_lines(lines);
    INSERT INTO gateway.spent AS old (tenant, kind, period, nano_usd)
    SELECT * FROM json_to_recordset(charges) AS charge (tenant text, kind text, period integer, nano_usd bigint)
        ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd;
    PERFORM gateway.count_earlier_spend(claims);
    FOR claim IN SELECT * FROM json_to_recordset(claims) AS claim (
        tenant text, kind text, period integer, budget bigint, kept bigint, wanted bigint, last bigint,
        requests_max bigint, kept_requests bigint, wanted_requests bigint, waited_s float8, likely bigint, team text)
    LOOP
        SELECT coalesce(sum(nano_usd), 0) INTO spent FROM gateway.spent
         WHERE tenant = claim.tenant AND kind = claim.kind AND period = claim.period;
        -- The money of a dead holder counts until gateway.book_estimates has replaced it.
        SELECT coalesce(sum(nano_usd), 0),
               coalesce(sum(requests) FILTER (WHERE alive_until >= began), 0),
               -- A holder with waiting requests writes several times a second.
               min(waiting_since) FILTER (WHERE alive_until > began + make_interval(secs => alive_s - 1))
          INTO others, other_requests, other_wait
          FROM gateway.holds JOIN gateway.holders ON id = holder
         WHERE tenant = claim.tenant AND holder <> me;
        room := greatest(0, claim.budget - spent - others);
        request_room := greatest(0, claim.requests_max - other_requests);
        my_wait := began - make_interval(secs => nullif(claim.waited_s, 0));
        IF other_wait < coalesce(my_wait, 'infinity') THEN
            room := 0;
            request_room := 0;
        END IF;
        held := CASE WHEN room > 0 THEN greatest(claim.kept, least(claim.wanted, room + claim.last)) ELSE claim.kept END;
        held_requests := greatest(claim.kept_requests, least(claim.wanted_requests, request_room));
        IF held > 0 OR held_requests > 0 OR my_wait IS NOT NULL THEN
            INSERT INTO gateway.holds VALUES (claim.tenant, me, held, held_requests, my_wait, claim.likely, claim.team)
                ON CONFLICT (tenant, holder) DO UPDATE SET
                   nano_usd = excluded.nano_usd, requests = excluded.requests, waiting_since = excluded.waiting_since,
                   likely_nano_usd = excluded.likely_nano_usd, team = excluded.team;
        ELSE
            DELETE FROM gateway.holds WHERE tenant = claim.tenant AND holder = me;
        END IF;
        RETURN NEXT;
    END LOOP;
END
$function$;

CREATE OR REPLACE FUNCTION gateway.settle_estimates(account text, cost bigint, OUT estimated bigint)
 RETURNS bigint
 LANGUAGE plpgsql
AS $function$
DECLARE
    corrections gateway.unsettled[];
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('gateway.settle'));
    WITH settled AS (
        DELETE FROM gateway.unsettled WHERE account = ANY(tenants) RETURNING *
    ), summed AS (
        SELECT *, sum(nano_usd) OVER (ORDER BY id) AS so_far, sum(nano_usd) OVER () AS whole FROM settled
    )
    -- Differences of running sums add up to the cost exactly.
    SELECT sum(nano_usd),
           array_agg((id, holder, day, tenants, line, -requests,
                      div(cost * so_far, whole) - div(cost * (so_far - nano_usd), whole) - nano_usd)::gateway.unsettled)
      INTO estimated, corrections FROM summed;
    IF cost IS NOT NULL THEN
        PERFORM gateway.add_estimates(corrections, false);
    END IF;
END
$function$;

CREATE OR REPLACE FUNCTION gateway.write_labelled_lines(lines json)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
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
$function$;

CREATE OR REPLACE FUNCTION gateway.write_lines(lines json)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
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
$function$;
