-- What the office's list of open problems needs to know.

-- How the last exchange with an outside service ended. `problem` is empty if it worked.
CREATE TABLE frontrow.last_answers (
    service text PRIMARY KEY,
    problem text NOT NULL
);

-- Why the last batch was not sent.
ALTER TABLE frontrow.relay_turn ADD COLUMN problem text NOT NULL DEFAULT '';

-- A person has taken a dismissed row off the list.
ALTER TABLE frontrow.disputes ADD COLUMN is_dismissed boolean NOT NULL DEFAULT false;
ALTER TABLE frontrow.mails
    ADD COLUMN is_dismissed boolean NOT NULL DEFAULT false,
    -- A sender has the e-mail until then. "Try again" must not give it to a second one.
    ADD COLUMN leased_until timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE frontrow.deliveries ADD COLUMN is_dismissed boolean NOT NULL DEFAULT false;

UPDATE frontrow.mails SET is_dismissed = true
  FROM frontrow.orders JOIN frontrow.performances USING (event_id)
 WHERE mails.state = 'given_up' AND orders.id = booking_id AND starts_at < now();
CREATE INDEX mails_given_up ON frontrow.mails (id) WHERE state = 'given_up' AND NOT is_dismissed;
CREATE INDEX deliveries_open ON frontrow.deliveries (subscription_id) WHERE state <> 'delivered' AND NOT is_dismissed;
