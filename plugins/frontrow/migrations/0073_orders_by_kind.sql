-- The office's start page looks for rehearsals and test payments, and a host without a provider for real payments.
CREATE INDEX orders_of_rehearsals ON frontrow.orders (event_id) WHERE is_rehearsal;
CREATE INDEX orders_paid_online ON frontrow.orders (method)
 WHERE captured > 0 AND method IN ('card', 'instant') AND NOT is_rehearsal;
CREATE INDEX stripe_sessions_of_tests ON frontrow.stripe_sessions (order_id)
 WHERE NOT coalesce(livemode, CASE WHEN starts_with(session_id, 'cs_live_') THEN true
                                   WHEN starts_with(session_id, 'cs_test_') THEN false END);
-- The sums of the books treat each order with a credit note by itself.
CREATE INDEX invoices_credit_notes ON frontrow.invoices (order_id) WHERE kind = 'credit_note';
