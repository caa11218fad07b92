-- The schema that the migrations in plugins/frontrow/migrations make. It is for reading, and nothing runs it.
-- `python -m tests.schemas.regenerate` writes this file. To change the schema, add a migration.

-- Migrations: 0055_people.sql
CREATE TABLE frontrow.account_users (
    person text NOT NULL,
    name text NOT NULL,
    account_id bigint NOT NULL,
    CONSTRAINT account_users_pkey PRIMARY KEY (person, account_id),
    CONSTRAINT account_users_account_id_fkey FOREIGN KEY (account_id) REFERENCES frontrow.accounts(id) ON DELETE CASCADE
);

-- Migrations: 0014_accounts.sql, 0069_restores.sql
CREATE TABLE frontrow.accounts (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    name text NOT NULL,
    role text NOT NULL,
    password bytea NOT NULL,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    changed_at timestamp with time zone,
    CONSTRAINT accounts_pkey PRIMARY KEY (id),
    CONSTRAINT accounts_role_check CHECK (role = ANY (ARRAY['organiser'::text, 'box-office'::text, 'door'::text]))
);
CREATE UNIQUE INDEX accounts_by_name ON frontrow.accounts USING btree (lower(name));

-- Migrations: 0021_door.sql, 0032_admissions.sql
CREATE TABLE frontrow.admissions (
    booking_id uuid NOT NULL,
    place_id bigint NOT NULL,
    nth integer NOT NULL,
    event_id bigint NOT NULL,
    position bigint NOT NULL DEFAULT nextval('frontrow.admission_positions'::regclass),
    state text NOT NULL,
    door text NOT NULL,
    admitted_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    scan uuid,
    CONSTRAINT admissions_pkey PRIMARY KEY (booking_id, place_id, nth),
    CONSTRAINT admissions_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE,
    CONSTRAINT admissions_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT admissions_state_check CHECK (state = ANY (ARRAY['asked'::text, 'admitted'::text, 'withdrawn'::text]))
);
CREATE INDEX admissions_of_event ON frontrow.admissions USING btree (event_id, position);

-- Migrations: 0003_houses.sql, 0064_changed_places.sql
CREATE TABLE frontrow.areas (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    event_id bigint,
    name text NOT NULL,
    tier text NOT NULL,
    x real NOT NULL DEFAULT 0,
    y real NOT NULL DEFAULT 0,
    capacity integer NOT NULL,
    sold integer NOT NULL DEFAULT 0,
    has_own_capacity boolean NOT NULL DEFAULT false,
    CONSTRAINT areas_pkey PRIMARY KEY (id),
    CONSTRAINT areas_event_id_name_key UNIQUE (event_id, name),
    CONSTRAINT areas_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT areas_capacity_check CHECK (capacity > 0),
    CONSTRAINT areas_within_capacity CHECK (0 <= sold AND sold <= capacity)
) WITH (fillfactor=50);
CREATE INDEX areas_by_name ON frontrow.areas USING btree (lower(name));
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.areas FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.areas REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_areas();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.areas REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_areas();
CREATE TRIGGER audit_sees_updates_of_areas AFTER UPDATE ON frontrow.areas FOR EACH ROW EXECUTE FUNCTION frontrow.audit_areas();

-- Migrations: 0006_audits.sql, 0071_unaudited.sql
CREATE TABLE frontrow.audits (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    checked_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    cause text NOT NULL,
    verdict text NOT NULL,
    elapsed_ms real NOT NULL,
    findings jsonb NOT NULL,
    is_full boolean NOT NULL DEFAULT false,
    CONSTRAINT audits_pkey PRIMARY KEY (id),
    CONSTRAINT audits_verdict_check CHECK (verdict = ANY (ARRAY['holds'::text, 'broke'::text, 'unknown'::text]))
);

-- Migrations: 0003_houses.sql
CREATE TABLE frontrow.booking_areas (
    booking_id uuid NOT NULL,
    area_id bigint NOT NULL,
    quantity integer NOT NULL,
    sold_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    released_at timestamp with time zone,
    CONSTRAINT booking_areas_pkey PRIMARY KEY (booking_id, area_id),
    CONSTRAINT booking_areas_area_id_fkey FOREIGN KEY (area_id) REFERENCES frontrow.areas(id) ON DELETE CASCADE,
    CONSTRAINT booking_areas_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE,
    CONSTRAINT booking_areas_quantity_check CHECK (quantity > 0)
);
CREATE INDEX booking_areas_of_area ON frontrow.booking_areas USING btree (area_id);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.booking_areas FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.booking_areas REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_booking_areas();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.booking_areas FOR EACH ROW EXECUTE FUNCTION frontrow.audit_booking_areas();
CREATE TRIGGER audit_sees_updates_of_booking_areas AFTER UPDATE ON frontrow.booking_areas FOR EACH ROW EXECUTE FUNCTION frontrow.audit_booking_areas();

-- Migrations: 0001_sale.sql
CREATE TABLE frontrow.booking_seats (
    seat_id bigint NOT NULL,
    booking_id uuid NOT NULL,
    sold_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    released_at timestamp with time zone,
    CONSTRAINT booking_seats_pkey PRIMARY KEY (booking_id, seat_id),
    CONSTRAINT booking_seats_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE,
    CONSTRAINT booking_seats_seat_id_fkey FOREIGN KEY (seat_id) REFERENCES frontrow.seats(id) ON DELETE CASCADE
);
CREATE INDEX booking_seats_of_seat ON frontrow.booking_seats USING btree (seat_id);
CREATE UNIQUE INDEX booking_seats_one_live_sale ON frontrow.booking_seats USING btree (seat_id) WHERE released_at IS NULL;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.booking_seats FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.booking_seats REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_booking_seats();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.booking_seats REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_booking_seats();
CREATE TRIGGER audit_sees_updates_of_booking_seats AFTER UPDATE ON frontrow.booking_seats FOR EACH ROW EXECUTE FUNCTION frontrow.audit_booking_seats();
CREATE TRIGGER seats_return_with_new_tickets AFTER UPDATE OF released_at ON frontrow.booking_seats FOR EACH ROW WHEN (old.released_at IS NOT NULL AND new.released_at IS NULL) EXECUTE FUNCTION frontrow.reissue_seat();

-- Migrations: 0001_sale.sql, 0004_orders.sql, 0032_admissions.sql
CREATE TABLE frontrow.bookings (
    id uuid NOT NULL,
    event_id bigint NOT NULL,
    buyer text NOT NULL,
    state text NOT NULL DEFAULT 'confirmed'::text,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    has_plain_codes boolean NOT NULL DEFAULT false,
    CONSTRAINT bookings_pkey PRIMARY KEY (id),
    CONSTRAINT bookings_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT bookings_state_check CHECK (state = ANY (ARRAY['confirmed'::text, 'void'::text, 'claimed'::text, 'cancelled'::text]))
);
CREATE INDEX bookings_of_event ON frontrow.bookings USING btree (event_id, buyer);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.bookings FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.bookings REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_bookings();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.bookings REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_bookings();
CREATE TRIGGER audit_sees_updates_of_bookings AFTER UPDATE ON frontrow.bookings FOR EACH ROW EXECUTE FUNCTION frontrow.audit_bookings();

-- Migrations: 0072_bulk_jobs.sql
CREATE TABLE frontrow.bulk_jobs (
    id uuid NOT NULL,
    kind text NOT NULL,
    event_id bigint,
    actor text NOT NULL,
    total integer NOT NULL,
    done integer NOT NULL DEFAULT 0,
    succeeded integer NOT NULL DEFAULT 0,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    try_at timestamp with time zone,
    CONSTRAINT bulk_jobs_pkey PRIMARY KEY (id),
    CONSTRAINT bulk_jobs_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE
);

-- Migrations: 0072_bulk_jobs.sql
CREATE TABLE frontrow.bulk_steps (
    job_id uuid NOT NULL,
    nth integer NOT NULL,
    size integer NOT NULL,
    items jsonb NOT NULL,
    CONSTRAINT bulk_steps_pkey PRIMARY KEY (job_id, nth),
    CONSTRAINT bulk_steps_job_id_fkey FOREIGN KEY (job_id) REFERENCES frontrow.bulk_jobs(id) ON DELETE CASCADE
);

-- Migrations: 0003_houses.sql
CREATE TABLE frontrow.buyer_counts (
    event_id bigint NOT NULL,
    buyer text NOT NULL,
    places integer NOT NULL,
    CONSTRAINT buyer_counts_pkey PRIMARY KEY (event_id, buyer),
    CONSTRAINT buyer_counts_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT buyer_counts_places_check CHECK (places >= 0)
) WITH (fillfactor=70);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.buyer_counts FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.buyer_counts REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_buyer_counts();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.buyer_counts FOR EACH ROW EXECUTE FUNCTION frontrow.audit_buyer_counts();
CREATE TRIGGER audit_sees_updates_of_buyer_counts AFTER UPDATE ON frontrow.buyer_counts FOR EACH ROW EXECUTE FUNCTION frontrow.audit_buyer_counts();

-- Migrations: 0007_subscriptions.sql, 0042_attention.sql
CREATE TABLE frontrow.deliveries (
    subscription_id bigint NOT NULL,
    position bigint NOT NULL,
    booking_id uuid NOT NULL,
    state text NOT NULL DEFAULT 'due'::text,
    tries integer NOT NULL DEFAULT 0,
    try_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    last_answer text NOT NULL DEFAULT ''::text,
    delivered_at timestamp with time zone,
    is_dismissed boolean NOT NULL DEFAULT false,
    CONSTRAINT deliveries_pkey PRIMARY KEY (subscription_id, position),
    CONSTRAINT deliveries_position_fkey FOREIGN KEY (position) REFERENCES frontrow.outbox(position) ON DELETE CASCADE,
    CONSTRAINT deliveries_subscription_id_fkey FOREIGN KEY (subscription_id) REFERENCES frontrow.subscriptions(id) ON DELETE CASCADE,
    CONSTRAINT deliveries_state_check CHECK (state = ANY (ARRAY['due'::text, 'delivered'::text, 'given_up'::text]))
);
CREATE INDEX deliveries_due ON frontrow.deliveries USING btree (try_at) WHERE state = 'due'::text;
CREATE INDEX deliveries_in_order ON frontrow.deliveries USING btree (subscription_id, booking_id, position) WHERE state = 'due'::text;
CREATE INDEX deliveries_open ON frontrow.deliveries USING btree (subscription_id) WHERE state <> 'delivered'::text AND NOT is_dismissed;

-- Migrations: 0038_demos.sql
CREATE TABLE frontrow.demo_sales (
    id uuid NOT NULL,
    event_id bigint NOT NULL,
    visitor text NOT NULL,
    hold_nonce text NOT NULL,
    places integer NOT NULL,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT demo_sales_pkey PRIMARY KEY (id),
    CONSTRAINT demo_sales_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT demo_sales_id_check CHECK (frontrow.is_demo(id)),
    CONSTRAINT demo_sales_places_check CHECK (places > 0)
);
CREATE INDEX demo_sales_by_age ON frontrow.demo_sales USING btree (created_at);
CREATE INDEX demo_sales_of_visitor ON frontrow.demo_sales USING btree (event_id, visitor);

-- Migrations: 0024_disputes.sql, 0042_attention.sql
CREATE TABLE frontrow.disputes (
    id text NOT NULL,
    order_id uuid NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    reason text NOT NULL,
    state text NOT NULL,
    due_by timestamp with time zone,
    is_dismissed boolean NOT NULL DEFAULT false,
    CONSTRAINT disputes_pkey PRIMARY KEY (id),
    CONSTRAINT disputes_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT disputes_state_check CHECK (state = ANY (ARRAY['open'::text, 'won'::text, 'lost'::text]))
);
CREATE INDEX disputes_of_order ON frontrow.disputes USING btree (order_id);

-- Migrations: 0021_door.sql
CREATE TABLE frontrow.door_keepers (
    event_id bigint NOT NULL,
    device uuid NOT NULL,
    door text NOT NULL,
    reached bigint NOT NULL DEFAULT 0,
    heard_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT door_keepers_pkey PRIMARY KEY (event_id),
    CONSTRAINT door_keepers_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE
);

-- Migrations: 0001_sale.sql, 0003_houses.sql, 0010_trials.sql, 0013_performances.sql, 0015_corrections.sql,
--   0025_planned_seats.sql, 0038_demos.sql, 0064_changed_places.sql
CREATE TABLE frontrow.events (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    name text NOT NULL,
    run_id text,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    venue_id bigint,
    state text NOT NULL DEFAULT 'open'::text,
    currency text,
    stage_x real NOT NULL DEFAULT 0,
    stage_y real NOT NULL DEFAULT 0,
    places_per_buyer_max integer,
    trial_id text,
    is_public boolean GENERATED ALWAYS AS (run_id IS NULL AND trial_id IS NULL) STORED,
    sale_starts_at timestamp with time zone,
    sale_ends_at timestamp with time zone,
    revision integer NOT NULL DEFAULT 0,
    places_per_buyer_before integer NOT NULL DEFAULT 0,
    seats_planned integer,
    sample text NOT NULL DEFAULT ''::text,
    is_sample boolean GENERATED ALWAYS AS (sample <> ''::text AND revision = 0) STORED,
    layout integer NOT NULL DEFAULT 0,
    CONSTRAINT events_pkey PRIMARY KEY (id),
    CONSTRAINT events_run_id_key UNIQUE (run_id),
    CONSTRAINT events_run_id_fkey FOREIGN KEY (run_id) REFERENCES frontrow.runs(id) ON DELETE CASCADE,
    CONSTRAINT events_trial_id_fkey FOREIGN KEY (trial_id) REFERENCES frontrow.trials(id) ON DELETE CASCADE,
    CONSTRAINT events_venue_id_fkey FOREIGN KEY (venue_id) REFERENCES frontrow.venues(id),
    CONSTRAINT events_currency_check CHECK (currency ~ '^[A-Z]{3}$'::text),
    CONSTRAINT events_places_per_buyer_max_check CHECK (places_per_buyer_max > 0),
    CONSTRAINT events_sample_check CHECK (sample = ANY (ARRAY[''::text, 'opening'::text, 'theatre'::text, 'arena'::text])),
    CONSTRAINT events_state_check CHECK (state = ANY (ARRAY['draft'::text, 'open'::text, 'paused'::text, 'closed'::text]))
);
CREATE INDEX events_of_trial ON frontrow.events USING btree (trial_id) WHERE trial_id IS NOT NULL;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.events FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_all_sees_updates AFTER UPDATE OF run_id, trial_id ON frontrow.events FOR EACH ROW EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.events REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_events();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.events REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_events();
CREATE TRIGGER audit_sees_updates_of_events AFTER UPDATE ON frontrow.events FOR EACH ROW EXECUTE FUNCTION frontrow.audit_events();
CREATE TRIGGER rooms_open_with_their_sale AFTER UPDATE OF state, sale_starts_at ON frontrow.events FOR EACH ROW WHEN (old.state <> new.state OR old.sale_starts_at IS DISTINCT FROM new.sale_starts_at) EXECUTE FUNCTION frontrow.move_room_with_sale();

-- Migrations: 0032_admissions.sql
CREATE TABLE frontrow.exchanged_seats (
    booking_id uuid NOT NULL,
    old_seat_id bigint NOT NULL,
    seat_id bigint NOT NULL,
    CONSTRAINT exchanged_seats_pkey PRIMARY KEY (booking_id, old_seat_id),
    CONSTRAINT exchanged_seats_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE
);

-- Migrations: 0046_exchanges.sql, 0066_full_prices.sql, 0068_sold_places.sql
CREATE TABLE frontrow.exchanges (
    order_id uuid NOT NULL,
    source_id uuid NOT NULL,
    first_id uuid NOT NULL,
    tickets bigint[] NOT NULL,
    carried bigint NOT NULL,
    at_provider bigint NOT NULL,
    CONSTRAINT exchanges_pkey PRIMARY KEY (order_id),
    CONSTRAINT exchanges_first_id_fkey FOREIGN KEY (first_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT exchanges_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT exchanges_source_id_fkey FOREIGN KEY (source_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT exchanges_carried_check CHECK (carried >= 0),
    CONSTRAINT exchanges_check CHECK (at_provider >= 0 AND at_provider <= carried)
);
CREATE INDEX exchanges_of_first ON frontrow.exchanges USING btree (first_id);
CREATE INDEX exchanges_of_source ON frontrow.exchanges USING btree (source_id);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.exchanges FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.exchanges REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_exchanges();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.exchanges REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_exchanges();
CREATE TRIGGER audit_sees_updates_of_exchanges AFTER UPDATE ON frontrow.exchanges FOR EACH ROW EXECUTE FUNCTION frontrow.audit_exchanges();

-- Migrations: 0033_guesses.sql
CREATE UNLOGGED TABLE frontrow.guesses (
    key bytea NOT NULL,
    paid_at timestamp with time zone NOT NULL,
    CONSTRAINT guesses_pkey PRIMARY KEY (key)
);
CREATE INDEX guesses_by_age ON frontrow.guesses USING btree (paid_at);

-- Migrations: 0001_sale.sql
CREATE TABLE frontrow.idempotency_keys (
    buyer text NOT NULL,
    route text NOT NULL,
    key text NOT NULL,
    request_sha256 bytea NOT NULL,
    booking_id uuid NOT NULL,
    attempt_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    status smallint,
    answer jsonb,
    CONSTRAINT idempotency_keys_pkey PRIMARY KEY (buyer, route, key)
);
CREATE INDEX idempotency_keys_by_age ON frontrow.idempotency_keys USING btree (attempt_at);
CREATE INDEX idempotency_keys_of_booking ON frontrow.idempotency_keys USING btree (booking_id);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.idempotency_keys FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.idempotency_keys REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_idempotency_keys();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.idempotency_keys REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_idempotency_keys();
CREATE TRIGGER audit_sees_updates_of_idempotency_keys AFTER UPDATE ON frontrow.idempotency_keys FOR EACH ROW EXECUTE FUNCTION frontrow.audit_idempotency_keys();

-- Migrations: 0052_imported_tickets.sql
CREATE TABLE frontrow.imported_tickets (
    digest text NOT NULL,
    event_id bigint NOT NULL,
    booking_id uuid NOT NULL,
    place_id bigint NOT NULL,
    nth integer NOT NULL,
    note text NOT NULL,
    CONSTRAINT imported_tickets_pkey PRIMARY KEY (digest, event_id),
    CONSTRAINT imported_tickets_booking_id_place_id_nth_key UNIQUE (booking_id, place_id, nth),
    CONSTRAINT imported_tickets_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE
);

-- Migrations: 0001_sale.sql
CREATE TABLE frontrow.installation (
    is_only boolean NOT NULL DEFAULT true,
    id uuid NOT NULL DEFAULT gen_random_uuid(),
    secret bytea NOT NULL DEFAULT decode(replace(gen_random_uuid()::text || gen_random_uuid()::text, '-'::text, ''::text), 'hex'::text),
    CONSTRAINT installation_pkey PRIMARY KEY (is_only),
    CONSTRAINT installation_is_only_check CHECK (is_only)
);

-- Migrations: 0069_restores.sql
CREATE TABLE frontrow.invoice_series (
    name text NOT NULL,
    began_at timestamp with time zone NOT NULL,
    last_year integer NOT NULL,
    CONSTRAINT invoice_series_pkey PRIMARY KEY (name)
);

-- Migrations: 0027_refunds.sql, 0069_restores.sql
CREATE TABLE frontrow.invoices (
    number text NOT NULL,
    position bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    kind text NOT NULL,
    year integer NOT NULL,
    nth bigint NOT NULL,
    order_id uuid NOT NULL,
    issued_at timestamp with time zone NOT NULL,
    total bigint NOT NULL,
    content jsonb NOT NULL,
    is_migrated boolean NOT NULL DEFAULT false,
    series text NOT NULL DEFAULT ''::text,
    CONSTRAINT invoices_pkey PRIMARY KEY (number),
    CONSTRAINT invoices_kind_year_series_nth_key UNIQUE (kind, year, series, nth),
    CONSTRAINT invoices_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT invoices_kind_check CHECK (kind = ANY (ARRAY['invoice'::text, 'credit_note'::text])),
    CONSTRAINT invoices_total_check CHECK (total >= 0)
);
CREATE INDEX invoices_by_date ON frontrow.invoices USING btree (issued_at);
CREATE INDEX invoices_credit_notes ON frontrow.invoices USING btree (order_id) WHERE kind = 'credit_note'::text;
CREATE INDEX invoices_of_order ON frontrow.invoices USING btree (order_id);
CREATE INDEX invoices_with_new_rates ON frontrow.invoices USING btree (order_id) WHERE content ? 'old_rates_in'::text;
CREATE TRIGGER audit_all_sees_deletes AFTER DELETE ON frontrow.invoices FOR EACH ROW WHEN (old.year > 0) EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.invoices FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.invoices REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_invoices();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.invoices REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_invoices();
CREATE TRIGGER audit_sees_updates_of_invoices AFTER UPDATE ON frontrow.invoices FOR EACH ROW EXECUTE FUNCTION frontrow.audit_invoices();
CREATE TRIGGER invoices_are_kept BEFORE UPDATE ON frontrow.invoices FOR EACH STATEMENT EXECUTE FUNCTION frontrow.refuse_invoice_change();

-- Migrations: 0027_refunds.sql
CREATE TABLE frontrow.invoices_due (
    order_id uuid NOT NULL,
    position bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    CONSTRAINT invoices_due_pkey PRIMARY KEY (order_id)
);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.invoices_due FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.invoices_due REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_invoices_due();
CREATE TRIGGER audit_sees_updates_of_invoices_due AFTER UPDATE ON frontrow.invoices_due FOR EACH ROW EXECUTE FUNCTION frontrow.audit_invoices_due();
CREATE TRIGGER demos_get_no_invoice BEFORE INSERT ON frontrow.invoices_due FOR EACH ROW WHEN ((get_byte(uuid_send(new.order_id), 6) >> 4) = 8) EXECUTE FUNCTION frontrow.skip_row();

-- Migrations: 0042_attention.sql
CREATE TABLE frontrow.last_answers (
    service text NOT NULL,
    problem text NOT NULL,
    CONSTRAINT last_answers_pkey PRIMARY KEY (service)
);

-- Migrations: 0069_restores.sql
CREATE TABLE frontrow.lost_numbers (
    kind text NOT NULL,
    year integer NOT NULL,
    series text NOT NULL,
    nth bigint NOT NULL,
    CONSTRAINT lost_numbers_pkey PRIMARY KEY (kind, year, series, nth)
);
CREATE TRIGGER audit_all_sees_changes AFTER INSERT OR DELETE OR UPDATE OR TRUNCATE ON frontrow.lost_numbers FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();

-- Migrations: 0020_mails.sql, 0027_refunds.sql, 0042_attention.sql
CREATE TABLE frontrow.mails (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    position bigint,
    booking_id uuid NOT NULL,
    kind text NOT NULL,
    state text NOT NULL DEFAULT 'due'::text,
    tries integer NOT NULL DEFAULT 0,
    try_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    last_answer text NOT NULL DEFAULT ''::text,
    sent_at timestamp with time zone,
    details jsonb,
    is_dismissed boolean NOT NULL DEFAULT false,
    leased_until timestamp with time zone NOT NULL DEFAULT '-infinity'::timestamp with time zone,
    CONSTRAINT mails_pkey PRIMARY KEY (id),
    CONSTRAINT mails_position_key UNIQUE (position),
    CONSTRAINT mails_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT mails_position_fkey FOREIGN KEY (position) REFERENCES frontrow.outbox(position) ON DELETE CASCADE,
    CONSTRAINT mails_state_check CHECK (state = ANY (ARRAY['due'::text, 'sent'::text, 'given_up'::text]))
);
CREATE INDEX mails_due ON frontrow.mails USING btree (try_at) WHERE state = 'due'::text;
CREATE INDEX mails_given_up ON frontrow.mails USING btree (id) WHERE state = 'given_up'::text AND NOT is_dismissed;
CREATE INDEX mails_of_booking ON frontrow.mails USING btree (booking_id);
CREATE TRIGGER demos_get_no_mail BEFORE INSERT ON frontrow.mails FOR EACH ROW WHEN ((get_byte(uuid_send(new.booking_id), 6) >> 4) = 8) EXECUTE FUNCTION frontrow.skip_row();

-- Migrations: 0045_new_places.sql
CREATE TABLE frontrow.new_places (
    event_id bigint NOT NULL,
    places text[] NOT NULL,
    CONSTRAINT new_places_pkey PRIMARY KEY (event_id),
    CONSTRAINT new_places_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE
);

-- Migrations: 0032_admissions.sql
CREATE TABLE frontrow.offline_admissions (
    booking_id uuid NOT NULL,
    place_id bigint NOT NULL,
    nth integer NOT NULL,
    device uuid NOT NULL,
    admitted_at timestamp with time zone NOT NULL,
    event_id bigint NOT NULL,
    door text NOT NULL,
    verdict text NOT NULL,
    CONSTRAINT offline_admissions_pkey PRIMARY KEY (booking_id, place_id, nth, device, admitted_at),
    CONSTRAINT offline_admissions_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE,
    CONSTRAINT offline_admissions_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT offline_admissions_verdict_check CHECK (verdict = ANY (ARRAY['admitted'::text, 'used'::text, 'invalid'::text]))
);
CREATE INDEX offline_admissions_of_event ON frontrow.offline_admissions USING btree (event_id);

-- Migrations: 0009_operations.sql
CREATE TABLE frontrow.operations (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    actor text NOT NULL,
    action text NOT NULL,
    event_id bigint,
    detail jsonb NOT NULL,
    CONSTRAINT operations_pkey PRIMARY KEY (id)
);
CREATE INDEX operations_of_event ON frontrow.operations USING btree (event_id, id);
CREATE INDEX operations_of_order ON frontrow.operations USING btree ((detail ->> 'order'::text)) WHERE (detail ->> 'order'::text) IS NOT NULL;
CREATE TRIGGER details_are_kept BEFORE UPDATE ON frontrow.operations FOR EACH ROW WHEN (new.detail <> (old.detail - 'reason'::text)) EXECUTE FUNCTION frontrow.refuse_change();
CREATE TRIGGER operations_are_kept BEFORE DELETE OR UPDATE OF id, at, actor, action, event_id OR TRUNCATE ON frontrow.operations FOR EACH STATEMENT EXECUTE FUNCTION frontrow.refuse_change();

-- Migrations: 0004_orders.sql, 0012_whole_claims.sql, 0013_performances.sql, 0017_box_office.sql, 0027_refunds.sql,
--   0029_reductions.sql, 0048_own_shop.sql, 0056_rehearsals.sql, 0058_order_of_a_hold.sql
CREATE TABLE frontrow.orders (
    id uuid NOT NULL,
    event_id bigint NOT NULL,
    buyer text NOT NULL,
    hold_nonce text NOT NULL,
    seats bigint[] NOT NULL DEFAULT '{}'::bigint[],
    area_id bigint,
    quantity integer NOT NULL DEFAULT 0,
    currency text NOT NULL,
    price bigint NOT NULL,
    state text NOT NULL DEFAULT 'held'::text,
    method text NOT NULL,
    payment_id text,
    authorised bigint NOT NULL DEFAULT 0,
    captured bigint NOT NULL DEFAULT 0,
    refunded bigint NOT NULL DEFAULT 0,
    reason text NOT NULL DEFAULT ''::text,
    pay_by timestamp with time zone NOT NULL,
    try_at timestamp with time zone,
    tries integer NOT NULL DEFAULT 0,
    steps text NOT NULL DEFAULT ''::text,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    changed_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    buyer_name text NOT NULL DEFAULT ''::text,
    buyer_email text NOT NULL DEFAULT ''::text,
    buyer_address text NOT NULL DEFAULT ''::text,
    language text NOT NULL DEFAULT 'en'::text,
    holders text[] NOT NULL DEFAULT '{}'::text[],
    erased_at timestamp with time zone,
    nths_given_back integer[] NOT NULL DEFAULT '{}'::integer[],
    return_url text NOT NULL DEFAULT ''::text,
    is_rehearsal boolean NOT NULL DEFAULT false,
    seats_as_held bigint[],
    CONSTRAINT orders_pkey PRIMARY KEY (id),
    CONSTRAINT orders_hold_nonce_key UNIQUE (hold_nonce),
    CONSTRAINT orders_payment_id_key UNIQUE (payment_id),
    CONSTRAINT orders_area_id_fkey FOREIGN KEY (area_id) REFERENCES frontrow.areas(id),
    CONSTRAINT orders_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT orders_authorised_check CHECK (authorised >= 0),
    CONSTRAINT orders_language_check CHECK (language = ANY (ARRAY['en'::text, 'de'::text, 'fr'::text, 'es'::text])),
    CONSTRAINT orders_method_is_named CHECK (method <> ''::text),
    CONSTRAINT orders_money CHECK (0 <= refunded AND refunded <= captured),
    CONSTRAINT orders_price_check CHECK (price >= 0),
    CONSTRAINT orders_quantity_check CHECK (quantity >= 0),
    CONSTRAINT orders_state_check CHECK (state = ANY (ARRAY['held'::text, 'authorised'::text, 'claimed'::text, 'unpaid'::text, 'captured'::text, 'confirmed'::text, 'voiding'::text, 'voided'::text, 'refunding'::text, 'refunded'::text, 'expired'::text, 'declined'::text, 'cancelled'::text]))
) WITH (fillfactor=60);
CREATE INDEX orders_by_date ON frontrow.orders USING btree (created_at);
CREATE INDEX orders_of_area ON frontrow.orders USING btree (area_id) WHERE area_id IS NOT NULL;
CREATE INDEX orders_of_event ON frontrow.orders USING btree (event_id, created_at);
CREATE INDEX orders_of_rehearsals ON frontrow.orders USING btree (event_id) WHERE is_rehearsal;
CREATE INDEX orders_paid_online ON frontrow.orders USING btree (method) WHERE captured > 0 AND (method = ANY (ARRAY['card'::text, 'instant'::text])) AND NOT is_rehearsal;
CREATE INDEX orders_to_try ON frontrow.orders USING btree (try_at) WHERE try_at IS NOT NULL;
CREATE INDEX orders_unsettled ON frontrow.orders USING btree (event_id) WHERE (state = ANY (ARRAY['held'::text, 'authorised'::text, 'claimed'::text, 'unpaid'::text, 'captured'::text, 'voiding'::text, 'refunding'::text])) OR state = 'refunded'::text AND steps !~~ '%claimed@%'::text;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.orders FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.orders REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_orders();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.orders REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_orders();
CREATE TRIGGER audit_sees_updates_of_orders AFTER UPDATE OF id, event_id, state, method, payment_id, price, captured, refunded, seats, quantity, steps ON frontrow.orders FOR EACH ROW EXECUTE FUNCTION frontrow.audit_orders();
CREATE TRIGGER search_sees_deletes AFTER DELETE ON frontrow.orders REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.owe_search_keys();
CREATE TRIGGER search_sees_inserts AFTER INSERT ON frontrow.orders REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.owe_search_keys();
CREATE TRIGGER search_sees_updates AFTER UPDATE OF event_id, created_at, buyer, buyer_name, buyer_email, holders, seats, area_id, quantity, nths_given_back ON frontrow.orders FOR EACH ROW EXECUTE FUNCTION frontrow.owe_search_keys();
CREATE TRIGGER tickets_on_account_end AFTER UPDATE OF pay_by, method ON frontrow.orders FOR EACH ROW WHEN (old.pay_by = '3000-01-01 00:00:00+00'::timestamp with time zone AND (new.pay_by <> old.pay_by OR old.steps ~~ '%expired@%'::text)) EXECUTE FUNCTION frontrow.reissue_order();

-- Migrations: 0013_performances.sql
CREATE TABLE frontrow.organiser (
    is_only boolean NOT NULL DEFAULT true,
    name text NOT NULL DEFAULT ''::text,
    address text NOT NULL DEFAULT ''::text,
    email text NOT NULL DEFAULT ''::text,
    tax_number text NOT NULL DEFAULT ''::text,
    CONSTRAINT organiser_pkey PRIMARY KEY (is_only),
    CONSTRAINT organiser_is_only_check CHECK (is_only)
);

-- Migrations: 0004_orders.sql, 0037_relay_turn.sql, 0051_refused_events.sql, 0067_stream_ids.sql
CREATE TABLE frontrow.outbox (
    position bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    id uuid NOT NULL DEFAULT gen_random_uuid(),
    booking_id uuid NOT NULL,
    event_id bigint NOT NULL,
    kind text NOT NULL,
    payload jsonb NOT NULL,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    sent_at timestamp with time zone,
    batch bigint,
    refusal text,
    stream_id text,
    CONSTRAINT outbox_pkey PRIMARY KEY (position),
    CONSTRAINT outbox_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE
);
CREATE INDEX outbox_of_batch ON frontrow.outbox USING btree (batch) WHERE batch IS NOT NULL;
CREATE INDEX outbox_of_booking ON frontrow.outbox USING btree (booking_id);
CREATE UNIQUE INDEX outbox_one_confirmation ON frontrow.outbox USING btree (booking_id) WHERE kind = 'booking.confirmed'::text;
CREATE INDEX outbox_refused ON frontrow.outbox USING btree (position) WHERE refusal IS NOT NULL;
CREATE INDEX outbox_unsent ON frontrow.outbox USING btree (position) WHERE sent_at IS NULL;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.outbox FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.outbox REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_outbox();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.outbox FOR EACH ROW EXECUTE FUNCTION frontrow.audit_outbox();
CREATE TRIGGER audit_sees_updates_of_outbox AFTER UPDATE OF booking_id, kind ON frontrow.outbox FOR EACH ROW EXECUTE FUNCTION frontrow.audit_outbox();
CREATE TRIGGER demos_are_not_sent BEFORE INSERT ON frontrow.outbox FOR EACH ROW WHEN ((get_byte(uuid_send(new.booking_id), 6) >> 4) = 8) EXECUTE FUNCTION frontrow.mark_sent();
CREATE TRIGGER readers_get_events AFTER INSERT ON frontrow.outbox FOR EACH ROW WHEN (new.sent_at IS NULL) EXECUTE FUNCTION frontrow.owe_to_readers();
CREATE TRIGGER rehearsals_say_so BEFORE INSERT ON frontrow.outbox FOR EACH ROW EXECUTE FUNCTION frontrow.mark_rehearsal();

-- Migrations: 0027_refunds.sql
CREATE TABLE frontrow.overpayments (
    order_id uuid NOT NULL,
    amount bigint NOT NULL,
    CONSTRAINT overpayments_pkey PRIMARY KEY (order_id),
    CONSTRAINT overpayments_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT overpayments_amount_check CHECK (amount >= 0)
);

-- Migrations: 0004_orders.sql
CREATE TABLE frontrow.payment_events (
    id text NOT NULL,
    order_id uuid NOT NULL,
    kind text NOT NULL,
    amount bigint NOT NULL,
    received_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT payment_events_pkey PRIMARY KEY (id),
    CONSTRAINT payment_events_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE
);
CREATE INDEX payment_events_of_order ON frontrow.payment_events USING btree (order_id);

-- Migrations: 0027_refunds.sql
CREATE TABLE frontrow.payment_status (
    is_only boolean NOT NULL DEFAULT true,
    problem text NOT NULL DEFAULT ''::text,
    status integer NOT NULL DEFAULT 0,
    webhook_at timestamp with time zone,
    CONSTRAINT payment_status_pkey PRIMARY KEY (is_only),
    CONSTRAINT payment_status_is_only_check CHECK (is_only)
);

-- Migrations: 0019_payouts.sql
CREATE TABLE frontrow.payouts (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    paid_on date NOT NULL,
    currency text NOT NULL,
    amount bigint NOT NULL,
    fee bigint NOT NULL DEFAULT 0,
    reference text NOT NULL DEFAULT ''::text,
    CONSTRAINT payouts_pkey PRIMARY KEY (id),
    CONSTRAINT payouts_amount_check CHECK (amount >= 0),
    CONSTRAINT payouts_currency_check CHECK (currency ~ '^[A-Z]{3}$'::text),
    CONSTRAINT payouts_fee_check CHECK (fee >= 0)
);
CREATE INDEX payouts_by_date ON frontrow.payouts USING btree (paid_on DESC, id DESC);

-- Migrations: 0013_performances.sql, 0015_corrections.sql, 0034_end_of_sale.sql
CREATE TABLE frontrow.performances (
    event_id bigint NOT NULL,
    series_id bigint,
    starts_at timestamp with time zone,
    doors_at timestamp with time zone,
    ends_at timestamp with time zone,
    time_zone text NOT NULL DEFAULT 'UTC'::text,
    place text NOT NULL DEFAULT ''::text,
    address text NOT NULL DEFAULT ''::text,
    text text NOT NULL DEFAULT ''::text,
    picture_id bigint,
    tax_name text NOT NULL DEFAULT 'VAT'::text,
    cancelled_at timestamp with time zone,
    archived_at timestamp with time zone,
    refunds_until timestamp with time zone,
    calendar_uid text NOT NULL DEFAULT gen_random_uuid()::text,
    calendar_sequence bigint NOT NULL DEFAULT 0,
    CONSTRAINT performances_pkey PRIMARY KEY (event_id),
    CONSTRAINT performances_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT performances_picture_id_fkey FOREIGN KEY (picture_id) REFERENCES frontrow.pictures(id) ON DELETE SET NULL,
    CONSTRAINT performances_series_id_fkey FOREIGN KEY (series_id) REFERENCES frontrow.series(id) ON DELETE SET NULL
);
CREATE INDEX performances_by_date ON frontrow.performances USING btree (starts_at, event_id);
CREATE INDEX performances_of_series ON frontrow.performances USING btree (series_id);
CREATE INDEX performances_to_refund ON frontrow.performances USING btree (refunds_until) WHERE refunds_until IS NOT NULL;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.performances FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.performances REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_performances();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.performances REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_performances();
CREATE TRIGGER audit_sees_updates_of_performances AFTER UPDATE OF event_id, cancelled_at ON frontrow.performances FOR EACH ROW EXECUTE FUNCTION frontrow.audit_performances();

-- Migrations: 0013_performances.sql
CREATE TABLE frontrow.pictures (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    content_type text NOT NULL,
    content bytea NOT NULL,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT pictures_pkey PRIMARY KEY (id),
    CONSTRAINT pictures_content_type_check CHECK (content_type = ANY (ARRAY['image/jpeg'::text, 'image/png'::text, 'image/webp'::text]))
);

-- Migrations: 0003_houses.sql
CREATE TABLE frontrow.places (
    seat_id bigint NOT NULL,
    section text NOT NULL,
    row_label text NOT NULL,
    number text NOT NULL,
    x real NOT NULL,
    y real NOT NULL,
    tier text NOT NULL,
    kind text NOT NULL DEFAULT 'standard'::text,
    aisle_after boolean NOT NULL DEFAULT false,
    CONSTRAINT places_pkey PRIMARY KEY (seat_id),
    CONSTRAINT places_seat_id_fkey FOREIGN KEY (seat_id) REFERENCES frontrow.seats(id) ON DELETE CASCADE,
    CONSTRAINT places_kind_check CHECK (kind = ANY (ARRAY['standard'::text, 'accessible'::text, 'companion'::text]))
);
CREATE INDEX places_by_name ON frontrow.places USING btree (translate(lower(row_label || number), ' -'::text, ''::text));

-- Migrations: 0043_readers.sql
CREATE TABLE frontrow.readers (
    name text NOT NULL,
    CONSTRAINT readers_pkey PRIMARY KEY (name)
);

-- Migrations: 0029_reductions.sql, 0041_limits_of_reductions.sql, 0068_sold_places.sql
CREATE TABLE frontrow.reductions (
    event_id bigint NOT NULL,
    tier text NOT NULL,
    name text NOT NULL,
    price bigint NOT NULL,
    per_order_max integer,
    code text,
    CONSTRAINT reductions_pkey PRIMARY KEY (event_id, tier, name),
    CONSTRAINT reductions_event_id_tier_fkey FOREIGN KEY (event_id, tier) REFERENCES frontrow.tiers(event_id, code) ON DELETE CASCADE,
    CONSTRAINT reductions_name_check CHECK (name <> ''::text),
    CONSTRAINT reductions_per_order_max_check CHECK (per_order_max >= 0),
    CONSTRAINT reductions_price_check CHECK (price >= 0)
);

-- Migrations: 0054_doubtful_codes.sql
CREATE TABLE frontrow.refunded_codes (
    digest text NOT NULL,
    booking_id uuid NOT NULL,
    CONSTRAINT refunded_codes_pkey PRIMARY KEY (booking_id, digest),
    CONSTRAINT refunded_codes_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE
);

-- Migrations: 0027_refunds.sql, 0046_exchanges.sql, 0049_purchases.sql
CREATE TABLE frontrow.refunds (
    id uuid NOT NULL DEFAULT gen_random_uuid(),
    position bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    order_id uuid NOT NULL,
    amount bigint NOT NULL,
    items jsonb NOT NULL,
    reason text NOT NULL,
    state text NOT NULL,
    created_at timestamp with time zone NOT NULL,
    credit_note text NOT NULL DEFAULT ''::text,
    is_whole boolean NOT NULL,
    by_hand boolean NOT NULL DEFAULT false,
    provider_id text NOT NULL DEFAULT ''::text,
    attempt integer NOT NULL DEFAULT 0,
    problem text NOT NULL DEFAULT ''::text,
    done_at timestamp with time zone,
    failed_at timestamp with time zone,
    try_at timestamp with time zone,
    tries integer NOT NULL DEFAULT 0,
    moved_to text NOT NULL DEFAULT ''::text,
    paid_by text NOT NULL DEFAULT ''::text,
    CONSTRAINT refunds_pkey PRIMARY KEY (id),
    CONSTRAINT refunds_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT refunds_amount_check CHECK (amount > 0),
    CONSTRAINT refunds_state_check CHECK (state = ANY (ARRAY['requested'::text, 'pending'::text, 'done'::text, 'failed'::text, 'to_hand_back'::text, 'replaced'::text]))
);
CREATE INDEX refunds_by_end ON frontrow.refunds USING btree (done_at) WHERE done_at IS NOT NULL;
CREATE INDEX refunds_of_order ON frontrow.refunds USING btree (order_id);
CREATE INDEX refunds_open ON frontrow.refunds USING btree (created_at) WHERE state <> ALL (ARRAY['done'::text, 'replaced'::text]);
CREATE INDEX refunds_to_try ON frontrow.refunds USING btree (try_at) WHERE try_at IS NOT NULL;
CREATE INDEX refunds_won_back ON frontrow.refunds USING btree (order_id) WHERE paid_by = 'won_back'::text;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.refunds FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.refunds REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_refunds();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.refunds REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_refunds();
CREATE TRIGGER audit_sees_updates_of_refunds AFTER UPDATE OF order_id, state, amount, items, moved_to ON frontrow.refunds FOR EACH ROW EXECUTE FUNCTION frontrow.audit_refunds();

-- Migrations: 0057_ticket_issues.sql
CREATE TABLE frontrow.reissued_tickets (
    booking_id uuid NOT NULL,
    place_id bigint NOT NULL,
    nth integer NOT NULL,
    issue smallint NOT NULL,
    CONSTRAINT reissued_tickets_pkey PRIMARY KEY (booking_id, place_id, nth),
    CONSTRAINT reissued_tickets_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT reissued_tickets_issue_check CHECK (issue > 0)
);
CREATE TRIGGER search_sees_reissues AFTER INSERT OR UPDATE ON frontrow.reissued_tickets FOR EACH ROW EXECUTE FUNCTION frontrow.owe_search_keys();

-- Migrations: 0037_relay_turn.sql, 0042_attention.sql
CREATE TABLE frontrow.relay_turn (
    is_only boolean NOT NULL DEFAULT true,
    batch bigint NOT NULL DEFAULT 0,
    ends_at timestamp with time zone NOT NULL DEFAULT '-infinity'::timestamp with time zone,
    problem text NOT NULL DEFAULT ''::text,
    CONSTRAINT relay_turn_pkey PRIMARY KEY (is_only),
    CONSTRAINT relay_turn_is_only_check CHECK (is_only)
);

-- Migrations: 0069_restores.sql
CREATE TABLE frontrow.removed_accounts (
    created_at timestamp with time zone NOT NULL,
    CONSTRAINT removed_accounts_pkey PRIMARY KEY (created_at)
);

-- Migrations: 0057_ticket_issues.sql
CREATE TABLE frontrow.replaced_tickets (
    booking_id uuid NOT NULL,
    old_seat_id bigint NOT NULL,
    old_issue smallint NOT NULL,
    seat_id bigint NOT NULL,
    issue smallint NOT NULL,
    CONSTRAINT replaced_tickets_pkey PRIMARY KEY (booking_id, old_seat_id, old_issue),
    CONSTRAINT replaced_tickets_booking_id_fkey FOREIGN KEY (booking_id) REFERENCES frontrow.bookings(id) ON DELETE CASCADE
);

-- Migrations: 0047_reservations.sql, 0050_tickets_on_account.sql
CREATE TABLE frontrow.reservations (
    order_id uuid NOT NULL,
    note text NOT NULL,
    terms text NOT NULL DEFAULT ''::text,
    is_open boolean NOT NULL DEFAULT true,
    due_by timestamp with time zone,
    CONSTRAINT reservations_pkey PRIMARY KEY (order_id),
    CONSTRAINT reservations_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE
);
CREATE INDEX reservations_open ON frontrow.reservations USING btree (order_id) WHERE is_open;
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.reservations FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.reservations REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_reservations();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.reservations REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_reservations();
CREATE TRIGGER audit_sees_updates_of_reservations AFTER UPDATE ON frontrow.reservations FOR EACH ROW EXECUTE FUNCTION frontrow.audit_reservations();

-- Migrations: 0008_waiting_rooms.sql
CREATE TABLE frontrow.room_tickets (
    ticket uuid NOT NULL,
    event_id bigint NOT NULL,
    buyer text NOT NULL,
    entered_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    place bigint,
    CONSTRAINT room_tickets_pkey PRIMARY KEY (ticket),
    CONSTRAINT room_tickets_event_id_buyer_key UNIQUE (event_id, buyer),
    CONSTRAINT room_tickets_event_id_place_key UNIQUE (event_id, place),
    CONSTRAINT room_tickets_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.rooms(event_id) ON DELETE CASCADE
);

-- Migrations: 0008_waiting_rooms.sql, 0061_rooms_open_with_the_sale.sql
CREATE TABLE frontrow.rooms (
    event_id bigint NOT NULL,
    seed bytea NOT NULL,
    opens_at timestamp with time zone NOT NULL,
    opened_at timestamp with time zone,
    entrants_sha256 text,
    last_place bigint NOT NULL DEFAULT 0,
    base bigint NOT NULL,
    since timestamp with time zone NOT NULL,
    per_s double precision NOT NULL,
    opens_with_sale boolean NOT NULL DEFAULT false,
    CONSTRAINT rooms_pkey PRIMARY KEY (event_id),
    CONSTRAINT rooms_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT rooms_base_check CHECK (base >= 0),
    CONSTRAINT rooms_per_s_check CHECK (per_s >= 0::double precision)
);

-- Migrations: 0001_sale.sql, 0038_demos.sql
CREATE TABLE frontrow.runs (
    id text NOT NULL,
    host text NOT NULL,
    state text NOT NULL DEFAULT 'running'::text,
    seed bigint NOT NULL,
    buyers integer NOT NULL,
    seats integer NOT NULL,
    started_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    deadline_at timestamp with time zone NOT NULL,
    result jsonb,
    history bytea,
    visitor text NOT NULL DEFAULT ''::text,
    CONSTRAINT runs_pkey PRIMARY KEY (id),
    CONSTRAINT runs_buyers_check CHECK (buyers > 0),
    CONSTRAINT runs_seats_check CHECK (seats > 0),
    CONSTRAINT runs_state_check CHECK (state = ANY (ARRAY['running'::text, 'done'::text, 'unknown'::text, 'failed'::text]))
);
CREATE INDEX runs_newest_first ON frontrow.runs USING btree (started_at DESC, id DESC);

-- Migrations: 0070_search_keys.sql
CREATE TABLE frontrow.search_due (
    position bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    order_id uuid NOT NULL,
    CONSTRAINT search_due_pkey PRIMARY KEY (position)
);

-- Migrations: 0070_search_keys.sql
CREATE TABLE frontrow.search_keys (
    order_id uuid NOT NULL,
    created_at timestamp with time zone NOT NULL,
    keys tsvector NOT NULL,
    CONSTRAINT search_keys_pkey PRIMARY KEY (order_id)
);
CREATE INDEX search_keys_by_date ON frontrow.search_keys USING btree (created_at);
CREATE INDEX search_keys_by_key ON frontrow.search_keys USING gin (keys) WITH (gin_pending_list_limit='256');

-- Migrations: 0001_sale.sql, 0003_houses.sql, 0044_kept_back_seats.sql, 0064_changed_places.sql
CREATE TABLE frontrow.seats (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    event_id bigint,
    position integer NOT NULL,
    label text NOT NULL,
    booking_id uuid,
    is_blocked boolean NOT NULL DEFAULT false,
    is_lent boolean NOT NULL DEFAULT false,
    CONSTRAINT seats_pkey PRIMARY KEY (id),
    CONSTRAINT seats_event_id_position_key UNIQUE (event_id, position),
    CONSTRAINT seats_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT seats_blocked_is_unsold CHECK (NOT is_blocked OR booking_id IS NULL),
    CONSTRAINT seats_position_check CHECK (position >= 0)
) WITH (fillfactor=50);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.seats FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.seats REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_seats();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.seats REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_seats();
CREATE TRIGGER audit_sees_updates_of_seat_owners AFTER UPDATE OF booking_id, is_blocked ON frontrow.seats FOR EACH ROW EXECUTE FUNCTION frontrow.audit_seat_owners();
CREATE TRIGGER audit_sees_updates_of_seats AFTER UPDATE OF id, event_id ON frontrow.seats FOR EACH ROW EXECUTE FUNCTION frontrow.audit_seats();
CREATE TRIGGER seats_stay_kept_back AFTER UPDATE OF booking_id ON frontrow.seats FOR EACH ROW WHEN (old.is_blocked OR old.is_lent) EXECUTE FUNCTION frontrow.keep_seat_back();

-- Migrations: 0035_sent_forms.sql
CREATE TABLE frontrow.sent_forms (
    digest bytea NOT NULL,
    sent_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    state text NOT NULL DEFAULT 'working'::text,
    location text NOT NULL DEFAULT ''::text,
    document text NOT NULL DEFAULT ''::text,
    CONSTRAINT sent_forms_pkey PRIMARY KEY (digest),
    CONSTRAINT sent_forms_state_check CHECK (state = ANY (ARRAY['working'::text, 'done'::text, 'unknown'::text]))
);
CREATE INDEX sent_forms_by_age ON frontrow.sent_forms USING btree (sent_at);

-- Migrations: 0013_performances.sql
CREATE TABLE frontrow.series (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    name text NOT NULL,
    CONSTRAINT series_pkey PRIMARY KEY (id),
    CONSTRAINT series_name_key UNIQUE (name)
);

-- Migrations: 0014_accounts.sql, 0055_people.sql
CREATE TABLE frontrow.sessions (
    digest bytea NOT NULL,
    account_id bigint NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    person text,
    CONSTRAINT sessions_pkey PRIMARY KEY (digest),
    CONSTRAINT sessions_account_id_fkey FOREIGN KEY (account_id) REFERENCES frontrow.accounts(id) ON DELETE CASCADE
);
CREATE INDEX sessions_by_end ON frontrow.sessions USING btree (expires_at);
CREATE INDEX sessions_of_account ON frontrow.sessions USING btree (account_id);

-- Migrations: 0036_shop.sql
CREATE TABLE frontrow.shop (
    is_only boolean NOT NULL DEFAULT true,
    name text NOT NULL DEFAULT ''::text,
    colour text NOT NULL DEFAULT ''::text,
    logo bytea,
    logo_width integer NOT NULL DEFAULT 0,
    logo_height integer NOT NULL DEFAULT 0,
    icon bytea,
    logo_version text NOT NULL DEFAULT ''::text,
    terms text NOT NULL DEFAULT ''::text,
    privacy text NOT NULL DEFAULT ''::text,
    imprint text NOT NULL DEFAULT ''::text,
    CONSTRAINT shop_pkey PRIMARY KEY (is_only),
    CONSTRAINT shop_colour_check CHECK (colour ~ '^(#[0-9a-f]{6})?$'::text),
    CONSTRAINT shop_is_only_check CHECK (is_only)
);

-- Migrations: 0005_simulated_payments.sql, 0011_one_key_of_a_payment.sql
CREATE TABLE frontrow.simulated_payments (
    id text NOT NULL,
    order_id uuid NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    method text NOT NULL,
    card text NOT NULL,
    state text NOT NULL,
    authorised bigint NOT NULL DEFAULT 0,
    captured bigint NOT NULL DEFAULT 0,
    refunded bigint NOT NULL DEFAULT 0,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT simulated_payments_pkey PRIMARY KEY (id),
    CONSTRAINT simulated_payments_amount_check CHECK (amount >= 0),
    CONSTRAINT simulated_payments_check CHECK (0 <= refunded AND refunded <= captured AND captured <= amount)
);
CREATE INDEX simulated_payments_of_order ON frontrow.simulated_payments USING btree (order_id);

-- Migrations: 0068_sold_places.sql
CREATE TABLE frontrow.sold_places (
    order_id uuid NOT NULL,
    seat_id bigint NOT NULL,
    nth integer NOT NULL,
    changed_at timestamp with time zone,
    ended_at timestamp with time zone NOT NULL DEFAULT 'infinity'::timestamp with time zone,
    tier text NOT NULL,
    tier_name text NOT NULL,
    tax_rate numeric(6,3) NOT NULL,
    full_price bigint NOT NULL,
    reduction text NOT NULL DEFAULT ''::text,
    reduction_code text NOT NULL DEFAULT ''::text,
    has_voucher boolean NOT NULL DEFAULT false,
    voucher bigint NOT NULL DEFAULT 0,
    waived bigint NOT NULL DEFAULT 0,
    CONSTRAINT sold_places_pkey PRIMARY KEY (order_id, seat_id, nth, ended_at),
    CONSTRAINT sold_places_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT sold_places_money CHECK (full_price >= 0 AND voucher >= 0 AND (voucher + waived) <= full_price)
);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.sold_places FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.sold_places REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_sold_places();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.sold_places REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_sold_places();
CREATE TRIGGER audit_sees_updates_of_sold_places AFTER UPDATE ON frontrow.sold_places FOR EACH ROW EXECUTE FUNCTION frontrow.audit_sold_places();

-- Migrations: 0022_stripe.sql, 0056_rehearsals.sql
CREATE TABLE frontrow.stripe_sessions (
    order_id uuid NOT NULL,
    session_id text NOT NULL,
    attempt integer NOT NULL,
    livemode boolean,
    CONSTRAINT stripe_sessions_pkey PRIMARY KEY (order_id),
    CONSTRAINT stripe_sessions_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE
);
CREATE INDEX stripe_sessions_of_tests ON frontrow.stripe_sessions USING btree (order_id) WHERE NOT COALESCE(livemode,
CASE
    WHEN starts_with(session_id, 'cs_live_'::text) THEN true
    WHEN starts_with(session_id, 'cs_test_'::text) THEN false
    ELSE NULL::boolean
END);

-- Migrations: 0007_subscriptions.sql
CREATE TABLE frontrow.subscriptions (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    url text NOT NULL,
    secret text NOT NULL,
    kinds text[] NOT NULL DEFAULT '{}'::text[],
    state text NOT NULL DEFAULT 'active'::text,
    reason text NOT NULL DEFAULT ''::text,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT subscriptions_pkey PRIMARY KEY (id),
    CONSTRAINT subscriptions_state_check CHECK (state = ANY (ARRAY['active'::text, 'disabled'::text]))
);

-- Migrations: 0048_own_shop.sql
CREATE TABLE frontrow.ticket_requests (
    digest bytea NOT NULL,
    is_served boolean NOT NULL DEFAULT false,
    try_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT ticket_requests_pkey PRIMARY KEY (digest)
);
CREATE INDEX ticket_requests_due ON frontrow.ticket_requests USING btree (try_at);

-- Migrations: 0003_houses.sql, 0013_performances.sql, 0049_purchases.sql
CREATE TABLE frontrow.tiers (
    event_id bigint NOT NULL,
    code text NOT NULL,
    name text NOT NULL,
    price bigint NOT NULL,
    tax_rate numeric(6,3) NOT NULL DEFAULT 0,
    has_tax_rate boolean NOT NULL DEFAULT false,
    CONSTRAINT tiers_pkey PRIMARY KEY (event_id, code),
    CONSTRAINT tiers_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT tiers_price_check CHECK (price >= 0),
    CONSTRAINT tiers_tax_rate_check CHECK (0::numeric <= tax_rate AND tax_rate < 100::numeric)
);

-- Migrations: 0010_trials.sql
CREATE TABLE frontrow.trial_sales (
    trial_id text NOT NULL,
    strategy text NOT NULL,
    position integer NOT NULL,
    buyer integer NOT NULL,
    CONSTRAINT trial_sales_trial_id_fkey FOREIGN KEY (trial_id) REFERENCES frontrow.trials(id) ON DELETE CASCADE
);
CREATE INDEX trial_sales_of_trial ON frontrow.trial_sales USING btree (trial_id, strategy);

-- Migrations: 0010_trials.sql
CREATE TABLE frontrow.trial_seats (
    trial_id text NOT NULL,
    strategy text NOT NULL,
    position integer NOT NULL,
    owner integer,
    version integer NOT NULL DEFAULT 0,
    CONSTRAINT trial_seats_pkey PRIMARY KEY (trial_id, strategy, position),
    CONSTRAINT trial_seats_trial_id_fkey FOREIGN KEY (trial_id) REFERENCES frontrow.trials(id) ON DELETE CASCADE
) WITH (fillfactor=50);

-- Migrations: 0010_trials.sql, 0038_demos.sql
CREATE TABLE frontrow.trials (
    id text NOT NULL,
    started_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    result jsonb,
    visitor text NOT NULL DEFAULT ''::text,
    CONSTRAINT trials_pkey PRIMARY KEY (id)
);
CREATE INDEX trials_newest_first ON frontrow.trials USING btree (started_at DESC, id DESC);

-- Migrations: 0071_unaudited.sql
CREATE TABLE frontrow.unaudited (
    sale_id uuid,
    first_id uuid,
    seat_id bigint,
    area_id bigint,
    performance_id bigint,
    buyers_of bigint,
    is_all boolean NOT NULL DEFAULT false
);

-- Migrations: 0068_sold_places.sql
CREATE TABLE frontrow.uneven_at_upgrade (
    order_id uuid NOT NULL,
    CONSTRAINT uneven_at_upgrade_pkey PRIMARY KEY (order_id),
    CONSTRAINT uneven_at_upgrade_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE
);
CREATE TRIGGER audit_all_sees_truncates AFTER TRUNCATE ON frontrow.uneven_at_upgrade FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_all();
CREATE TRIGGER audit_sees_deletes AFTER DELETE ON frontrow.uneven_at_upgrade REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_uneven_at_upgrade();
CREATE TRIGGER audit_sees_inserts AFTER INSERT ON frontrow.uneven_at_upgrade REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION frontrow.audit_uneven_at_upgrade();
CREATE TRIGGER audit_sees_updates_of_uneven_at_upgrade AFTER UPDATE ON frontrow.uneven_at_upgrade FOR EACH ROW EXECUTE FUNCTION frontrow.audit_uneven_at_upgrade();

-- Migrations: 0043_readers.sql, 0051_refused_events.sql
CREATE TABLE frontrow.unread (
    reader text NOT NULL,
    position bigint NOT NULL,
    tries integer NOT NULL DEFAULT 0,
    try_at timestamp with time zone NOT NULL DEFAULT '-infinity'::timestamp with time zone,
    problem text NOT NULL DEFAULT ''::text,
    CONSTRAINT unread_pkey PRIMARY KEY (reader, position)
);

-- Migrations: 0003_houses.sql, 0016_changed_plans.sql
CREATE TABLE frontrow.venues (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    name text NOT NULL,
    plan jsonb NOT NULL,
    seats integer NOT NULL,
    places integer NOT NULL,
    created_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
    revision integer NOT NULL DEFAULT 0,
    CONSTRAINT venues_pkey PRIMARY KEY (id),
    CONSTRAINT venues_name_key UNIQUE (name),
    CONSTRAINT venues_places_check CHECK (places > 0),
    CONSTRAINT venues_seats_check CHECK (seats >= 0)
);
CREATE TRIGGER audit_all_sees_updates AFTER UPDATE OF seats ON frontrow.venues FOR EACH ROW WHEN (old.seats <> new.seats) EXECUTE FUNCTION frontrow.audit_all();

-- Migrations: 0023_vouchers.sql, 0068_sold_places.sql
CREATE TABLE frontrow.voucher_uses (
    order_id uuid NOT NULL,
    voucher_id bigint NOT NULL,
    discount bigint NOT NULL,
    amount bigint NOT NULL DEFAULT 0,
    CONSTRAINT voucher_uses_pkey PRIMARY KEY (order_id),
    CONSTRAINT voucher_uses_order_id_fkey FOREIGN KEY (order_id) REFERENCES frontrow.orders(id) ON DELETE CASCADE,
    CONSTRAINT voucher_uses_voucher_id_fkey FOREIGN KEY (voucher_id) REFERENCES frontrow.vouchers(id) ON DELETE CASCADE,
    CONSTRAINT voucher_uses_discount_check CHECK (discount >= 0)
);
CREATE INDEX voucher_uses_of_voucher ON frontrow.voucher_uses USING btree (voucher_id);

-- Migrations: 0023_vouchers.sql, 0062_vouchers_until_the_performance.sql
CREATE TABLE frontrow.vouchers (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    code text NOT NULL,
    percent integer,
    amount bigint,
    currency text,
    uses_max integer,
    last_day date,
    event_id bigint,
    series_id bigint,
    note text NOT NULL DEFAULT ''::text,
    is_active boolean NOT NULL DEFAULT true,
    is_until_performance boolean NOT NULL DEFAULT false,
    CONSTRAINT vouchers_pkey PRIMARY KEY (id),
    CONSTRAINT vouchers_code_key UNIQUE (code),
    CONSTRAINT vouchers_event_id_fkey FOREIGN KEY (event_id) REFERENCES frontrow.events(id) ON DELETE CASCADE,
    CONSTRAINT vouchers_series_id_fkey FOREIGN KEY (series_id) REFERENCES frontrow.series(id),
    CONSTRAINT vouchers_amount_check CHECK (amount > 0),
    CONSTRAINT vouchers_check CHECK ((percent IS NULL) <> (amount IS NULL) AND (amount IS NULL) = (currency IS NULL)),
    CONSTRAINT vouchers_percent_check CHECK (percent >= 1 AND percent <= 100),
    CONSTRAINT vouchers_uses_max_check CHECK (uses_max > 0)
);
CREATE INDEX vouchers_by_plain_code ON frontrow.vouchers USING btree (translate(upper(code), ' -'::text, ''::text));

CREATE SEQUENCE frontrow.admission_positions;

-- Migrations: 0068_sold_places.sql
-- Columns: order_id, seat_id, nth, tier, tier_name, tax_rate, full_price, reduction, reduction_code, has_voucher,
--   voucher, waived, price
CREATE VIEW frontrow.current_places AS
SELECT order_id, seat_id, nth, tier, tier_name, tax_rate, full_price, reduction, reduction_code, has_voucher, voucher,
       waived, full_price - voucher - waived AS price
  FROM frontrow.sold_places WHERE ended_at = 'infinity';

-- Migrations: 0054_doubtful_codes.sql, 0057_ticket_issues.sql
-- Columns: digest, booking_id
CREATE VIEW frontrow.doubtful_codes AS
SELECT digest, booking_id FROM frontrow.refunded_codes
UNION ALL
SELECT old.digest, old.booking_id
  FROM frontrow.imported_tickets AS old JOIN frontrow.orders AS known ON known.id = old.booking_id
 WHERE known.erased_at IS NOT NULL OR known.reason <> 'the performance was cancelled' AND NOT EXISTS (
       SELECT FROM frontrow.valid_tickets AS ticket
        WHERE (ticket.booking_id, ticket.place_id, ticket.nth, ticket.issue) = (old.booking_id, old.place_id, old.nth, 0));

-- Migrations: 0057_ticket_issues.sql, 0068_sold_places.sql
-- Columns: booking_id, event_id, place_id, nth, holder, reduction, issue, is_unpaid
CREATE VIEW frontrow.guest_places AS
WITH booking AS NOT MATERIALIZED (
    SELECT booking.id, booking.event_id, paid.seats, paid.holders, paid.buyer_name, paid.nths_given_back,
           booking.state <> 'confirmed' AND paid.pay_by <> '3000-01-01 00:00Z' AS is_unpaid
      FROM frontrow.bookings AS booking LEFT JOIN frontrow.orders AS paid ON paid.id = booking.id
     WHERE booking.state = 'confirmed' OR paid.state = 'unpaid' AND paid.method = 'reserved'
)
SELECT booking.id AS booking_id, booking.event_id, sale.seat_id AS place_id, 0 AS nth,
       coalesce(nullif(holders[array_position(seats, sale.seat_id)], ''), buyer_name, '') AS holder,
       coalesce(line.reduction, '') AS reduction, coalesce(latest.issue, 0) AS issue, is_unpaid
  FROM booking
  JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.current_places AS line ON (line.order_id, line.seat_id, line.nth) = (booking.id, sale.seat_id, 0)
  LEFT JOIN frontrow.reissued_tickets AS latest
         ON (latest.booking_id, latest.place_id, latest.nth) = (booking.id, sale.seat_id, 0)
UNION ALL
SELECT booking.id, booking.event_id, sale.area_id, place.nth, coalesce(nullif(holders[place.nth], ''), buyer_name, ''),
       coalesce(line.reduction, ''), coalesce(latest.issue, 0), is_unpaid
  FROM booking
  JOIN frontrow.booking_areas AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
 CROSS JOIN LATERAL generate_series(1, sale.quantity + coalesce(cardinality(nths_given_back), 0)) AS place (nth)
  LEFT JOIN frontrow.current_places AS line ON (line.order_id, line.seat_id, line.nth) = (booking.id, 0, place.nth)
  LEFT JOIN frontrow.reissued_tickets AS latest
         ON (latest.booking_id, latest.place_id, latest.nth) = (booking.id, sale.area_id, place.nth)
 WHERE place.nth <> ALL (coalesce(nths_given_back, '{}'));

-- Migrations: 0060_real_orders.sql
-- Columns: id, event_id, state, method, currency, price, captured, refunded, created_at, changed_at, steps, seats,
--   area_id, quantity, nths_given_back
CREATE VIEW frontrow.journal_orders AS
SELECT id, event_id, state, method, currency, price, captured, refunded, created_at, changed_at, steps,
       seats, area_id, quantity, nths_given_back
  FROM frontrow.orders AS known
 WHERE NOT frontrow.is_demo(id)
   AND (NOT is_rehearsal OR EXISTS (SELECT FROM frontrow.real_invoices WHERE order_id = known.id));

-- Migrations: 0068_sold_places.sql
-- Columns: order_id, tax_rate, price
CREATE VIEW frontrow.paid_places AS
SELECT order_id, tax_rate, full_price - voucher - waived AS price FROM frontrow.sold_places WHERE changed_at IS NULL;

-- Migrations: 0056_rehearsals.sql
-- Columns: number, order_id, position
CREATE VIEW frontrow.real_invoices AS SELECT number, order_id, position FROM frontrow.invoices WHERE year > 0;

-- Migrations: 0060_real_orders.sql
-- Columns: id, event_id, state, method, currency, price, captured, refunded
CREATE VIEW frontrow.real_orders AS
SELECT id, event_id, state, method, currency, price, captured, refunded
  FROM frontrow.orders
 WHERE NOT frontrow.is_demo(id) AND NOT is_rehearsal;

-- Migrations: 0034_end_of_sale.sql
-- Columns: event_id, is_over, is_cancelled, state
CREATE VIEW frontrow.sales AS
SELECT event_id, is_over, is_cancelled, CASE WHEN is_over AND state <> 'draft' THEN 'closed' ELSE state END AS state
  FROM (SELECT event.id AS event_id, event.state, known.cancelled_at IS NOT NULL AS is_cancelled,
               known.cancelled_at IS NOT NULL OR known.archived_at IS NOT NULL
               OR coalesce(event.sale_ends_at, known.starts_at, 'infinity') <= statement_timestamp() AS is_over
          FROM frontrow.events AS event
          LEFT JOIN frontrow.performances AS known ON known.event_id = event.id) AS sale;

-- Migrations: 0056_rehearsals.sql
-- Columns: order_id, session_id, is_live
CREATE VIEW frontrow.stripe_modes AS
SELECT order_id, session_id, coalesce(livemode, CASE WHEN starts_with(session_id, 'cs_live_') THEN true
                                                     WHEN starts_with(session_id, 'cs_test_') THEN false END) AS is_live
  FROM frontrow.stripe_sessions WHERE session_id <> '';

-- Migrations: 0056_rehearsals.sql
-- Columns: order_id
CREATE VIEW frontrow.test_payments AS
SELECT known.id AS order_id FROM frontrow.simulated_payments AS paid
  JOIN frontrow.orders AS known ON known.id = paid.order_id AND known.payment_id = paid.id
UNION ALL
SELECT order_id FROM frontrow.stripe_modes WHERE NOT is_live;

-- Migrations: 0068_sold_places.sql
-- Columns: order_id, tax_rate, places, invoices, journal
CREATE VIEW frontrow.uneven_orders AS
WITH amounts (order_id, tax_rate, places, invoices, journal) AS (
    SELECT order_id, tax_rate, (ended_at = 'infinity')::int * price, 0, (changed_at IS NULL)::int * price
      FROM frontrow.sold_places, LATERAL (SELECT full_price - voucher - waived AS price) AS place
    UNION ALL
    -- An invoice of format 2 with the remark "refunded" has no credit note.
    SELECT order_id, tax_rate, 0, (coalesce((content ->> 'refunded')::bigint, 0) = 0)::int * sign * amount,
           (kind = 'invoice' AND content ? 'old_rates_in' OR number IN (
                SELECT content ->> 'old_rates_in' FROM frontrow.invoices WHERE content ? 'old_rates_in'))::int * sign * amount
      FROM frontrow.invoices, jsonb_to_recordset(content -> 'items') AS item (tax_rate numeric, amount bigint),
           LATERAL (SELECT CASE kind WHEN 'invoice' THEN 1 ELSE -1 END AS sign) AS document
    UNION ALL
    SELECT order_id, item.tax_rate, 0, 0, -item.amount
      FROM frontrow.refunds, jsonb_to_recordset(items) AS item (tax_rate numeric, amount bigint)
     WHERE state <> 'replaced'
), sums AS (
    SELECT order_id, tax_rate, (state = 'confirmed')::int * sum(places)::bigint AS places,
           sum(invoices)::bigint AS invoices, sum(journal)::bigint AS journal
      FROM amounts JOIN frontrow.orders AS known ON known.id = order_id
     WHERE state IN ('confirmed', 'refunded') AND steps LIKE '%confirmed@%' AND NOT frontrow.is_demo(id)
       AND NOT EXISTS (SELECT FROM frontrow.invoices_due WHERE order_id = known.id)
     GROUP BY order_id, state, tax_rate
)
SELECT * FROM sums WHERE places <> invoices OR places <> journal;

-- Migrations: 0029_reductions.sql, 0050_tickets_on_account.sql, 0057_ticket_issues.sql
-- Columns: booking_id, event_id, place_id, nth, holder, reduction, issue
CREATE VIEW frontrow.valid_tickets AS
SELECT booking_id, event_id, place_id, nth, holder, reduction, issue FROM frontrow.guest_places WHERE NOT is_unpaid;

CREATE OR REPLACE FUNCTION frontrow.audit_all()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    INSERT INTO frontrow.unaudited (is_all) VALUES (true);
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_areas()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (area_id) SELECT changed.id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (area_id) VALUES (NEW.id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.id) IS DISTINCT FROM ROW(OLD.id) THEN
            INSERT INTO frontrow.unaudited (area_id) VALUES (OLD.id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_booking_areas()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id, area_id) SELECT changed.booking_id, changed.area_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id, area_id) VALUES (NEW.booking_id, NEW.area_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.booking_id, NEW.area_id) IS DISTINCT FROM ROW(OLD.booking_id, OLD.area_id) THEN
            INSERT INTO frontrow.unaudited (sale_id, area_id) VALUES (OLD.booking_id, OLD.area_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_booking_seats()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id, seat_id) SELECT changed.booking_id, changed.seat_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id, seat_id) VALUES (NEW.booking_id, NEW.seat_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.booking_id, NEW.seat_id) IS DISTINCT FROM ROW(OLD.booking_id, OLD.seat_id) THEN
            INSERT INTO frontrow.unaudited (sale_id, seat_id) VALUES (OLD.booking_id, OLD.seat_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_bookings()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id, buyers_of) SELECT changed.id, changed.event_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id, buyers_of) VALUES (NEW.id, NEW.event_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.id, NEW.event_id) IS DISTINCT FROM ROW(OLD.id, OLD.event_id) THEN
            INSERT INTO frontrow.unaudited (sale_id, buyers_of) VALUES (OLD.id, OLD.event_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_buyer_counts()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (buyers_of) SELECT changed.event_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (buyers_of) VALUES (NEW.event_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.event_id) IS DISTINCT FROM ROW(OLD.event_id) THEN
            INSERT INTO frontrow.unaudited (buyers_of) VALUES (OLD.event_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_events()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (performance_id, buyers_of) SELECT changed.id, changed.id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (performance_id, buyers_of) VALUES (NEW.id, NEW.id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.id, NEW.id) IS DISTINCT FROM ROW(OLD.id, OLD.id) THEN
            INSERT INTO frontrow.unaudited (performance_id, buyers_of) VALUES (OLD.id, OLD.id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_exchanges()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id, first_id) SELECT changed.source_id, changed.first_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id, first_id) VALUES (NEW.source_id, NEW.first_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.source_id, NEW.first_id) IS DISTINCT FROM ROW(OLD.source_id, OLD.first_id) THEN
            INSERT INTO frontrow.unaudited (sale_id, first_id) VALUES (OLD.source_id, OLD.first_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_idempotency_keys()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.booking_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.booking_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.booking_id) IS DISTINCT FROM ROW(OLD.booking_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.booking_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_invoices()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.order_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.order_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.order_id) IS DISTINCT FROM ROW(OLD.order_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.order_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_invoices_due()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.order_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.order_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.order_id) IS DISTINCT FROM ROW(OLD.order_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.order_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_orders()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.id) IS DISTINCT FROM ROW(OLD.id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_outbox()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.booking_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.booking_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.booking_id) IS DISTINCT FROM ROW(OLD.booking_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.booking_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_performances()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (performance_id) SELECT changed.event_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (performance_id) VALUES (NEW.event_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.event_id) IS DISTINCT FROM ROW(OLD.event_id) THEN
            INSERT INTO frontrow.unaudited (performance_id) VALUES (OLD.event_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_refunds()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.order_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.order_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.order_id) IS DISTINCT FROM ROW(OLD.order_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.order_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_reservations()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.order_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.order_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.order_id) IS DISTINCT FROM ROW(OLD.order_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.order_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_seat_owners()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (seat_id) SELECT changed.id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (seat_id) VALUES (NEW.id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.id) IS DISTINCT FROM ROW(OLD.id) THEN
            INSERT INTO frontrow.unaudited (seat_id) VALUES (OLD.id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_seats()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (seat_id, performance_id) SELECT DISTINCT CASE WHEN changed.booking_id IS NOT NULL THEN changed.id END, changed.event_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (seat_id, performance_id) VALUES (CASE WHEN NEW.booking_id IS NOT NULL THEN NEW.id END, NEW.event_id);
        IF TG_OP = 'UPDATE' AND ROW(CASE WHEN NEW.booking_id IS NOT NULL THEN NEW.id END, NEW.event_id) IS DISTINCT FROM ROW(CASE WHEN OLD.booking_id IS NOT NULL THEN OLD.id END, OLD.event_id) THEN
            INSERT INTO frontrow.unaudited (seat_id, performance_id) VALUES (CASE WHEN OLD.booking_id IS NOT NULL THEN OLD.id END, OLD.event_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_sold_places()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.order_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.order_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.order_id) IS DISTINCT FROM ROW(OLD.order_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.order_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.audit_uneven_at_upgrade()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.unaudited (sale_id) SELECT changed.order_id FROM changed;
    ELSE
        INSERT INTO frontrow.unaudited (sale_id) VALUES (NEW.order_id);
        IF TG_OP = 'UPDATE' AND ROW(NEW.order_id) IS DISTINCT FROM ROW(OLD.order_id) THEN
            INSERT INTO frontrow.unaudited (sale_id) VALUES (OLD.order_id);
        END IF;
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.is_demo(id uuid)
 RETURNS boolean
 LANGUAGE sql
 IMMUTABLE PARALLEL SAFE
AS $function$
    SELECT get_byte(uuid_send(id), 6) >> 4 = 8
$function$;

CREATE OR REPLACE FUNCTION frontrow.keep_seat_back()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    UPDATE frontrow.seats SET is_blocked = booking_id IS NULL, is_lent = booking_id IS NOT NULL WHERE id = NEW.id;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.latest_issue(booking uuid, place bigint, nth integer)
 RETURNS integer
 LANGUAGE sql
 STABLE
AS $function$
    SELECT coalesce(max(issue), 0) FROM frontrow.reissued_tickets AS known
     WHERE (known.booking_id, known.place_id, known.nth) = ($1, $2, $3)
$function$;

CREATE OR REPLACE FUNCTION frontrow.mark_rehearsal()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF (SELECT is_rehearsal FROM frontrow.orders WHERE id = NEW.booking_id) THEN
        NEW.payload := NEW.payload || '{"is_rehearsal": true}';
    END IF;
    RETURN NEW;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.mark_sent()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    NEW.sent_at := clock_timestamp();
    RETURN NEW;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.move_room_with_sale()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
DECLARE
    opens timestamptz := frontrow.sale_opens_at(NEW.state, NEW.sale_starts_at);
BEGIN
    -- Entering takes the same lock, so the next statement sees everybody who has entered.
    PERFORM FROM frontrow.rooms WHERE event_id = NEW.id AND opens_with_sale FOR UPDATE;
    UPDATE frontrow.rooms
       SET opens_at = opens, since = opens, opened_at = NULL, entrants_sha256 = NULL,
           seed = CASE WHEN opened_at IS NULL THEN seed ELSE uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()) END
     WHERE event_id = NEW.id AND opens_with_sale
       AND (opens_at > clock_timestamp()
            OR (opens > clock_timestamp() AND NOT EXISTS (SELECT FROM frontrow.room_tickets WHERE event_id = NEW.id)));
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.owe_search_keys()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF TG_LEVEL = 'STATEMENT' THEN
        INSERT INTO frontrow.search_due (order_id) SELECT id FROM changed;
    ELSIF TG_TABLE_NAME = 'orders' THEN
        INSERT INTO frontrow.search_due (order_id) VALUES (NEW.id);
    ELSE
        INSERT INTO frontrow.search_due (order_id) VALUES (NEW.booking_id);
    END IF;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.owe_to_readers()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    INSERT INTO frontrow.unread SELECT name, NEW.position FROM frontrow.readers;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.refuse_change()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    RAISE EXCEPTION 'the audit trail is not changed';
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.refuse_invoice_change()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    RAISE EXCEPTION 'an invoice never changes: issue a credit note';
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.reissue(booking uuid, place bigint, nth integer)
 RETURNS void
 LANGUAGE sql
AS $function$
    INSERT INTO frontrow.reissued_tickets AS known VALUES ($1, $2, $3, 1)
    ON CONFLICT (booking_id, place_id, nth) DO UPDATE SET issue = known.issue + 1
$function$;

CREATE OR REPLACE FUNCTION frontrow.reissue_order()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    PERFORM frontrow.reissue(NEW.id, seat_id, 0) FROM unnest(NEW.seats) AS seat_id;
    PERFORM frontrow.reissue(NEW.id, NEW.area_id, nth)
       FROM generate_series(1, NEW.quantity + cardinality(NEW.nths_given_back)) AS nth;
    -- Phones must hear again who is inside, under the new codes. The lock is that of `used_places.lock_admissions`.
    PERFORM pg_advisory_xact_lock(hashtextextended('frontrow admissions ' || NEW.event_id, 0));
    UPDATE frontrow.admissions SET position = nextval('frontrow.admission_positions') WHERE booking_id = NEW.id;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.reissue_seat()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    PERFORM frontrow.reissue(id, NEW.seat_id, 0) FROM frontrow.orders WHERE id = NEW.booking_id;
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.require_whole(is_whole boolean)
 RETURNS boolean
 LANGUAGE plpgsql
AS $function$
BEGIN
    IF NOT is_whole THEN
        RAISE EXCEPTION 'a claim would be carried out in part' USING ERRCODE = 'serialization_failure';
    END IF;
    RETURN true;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.sale_opens_at(state text, starts_at timestamp with time zone)
 RETURNS timestamp with time zone
 LANGUAGE sql
AS $function$
    SELECT CASE WHEN state = 'open' THEN greatest(starts_at, clock_timestamp()) ELSE '3000-01-01 00:00+00' END
$function$;

CREATE OR REPLACE FUNCTION frontrow.skip_row()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
    RETURN NULL;
END
$function$;

CREATE OR REPLACE FUNCTION frontrow.step(state text)
 RETURNS text
 LANGUAGE sql
AS $function$
    SELECT state || '@' || (extract(epoch FROM clock_timestamp()) * 1000)::bigint || ' '
$function$;
