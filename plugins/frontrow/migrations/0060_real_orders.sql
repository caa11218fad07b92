-- Reports read these views instead of the table, so that none of them has to remember which money is not real.
-- Each view lists the columns that its readers need. CREATE OR REPLACE VIEW can add more at the end.

-- The orders whose money is real: neither rehearsals nor visitors' demo sales.
CREATE VIEW frontrow.real_orders AS
SELECT id, event_id, state, method, currency, price, captured, refunded
  FROM frontrow.orders
 WHERE NOT frontrow.is_demo(id) AND NOT is_rehearsal;

-- The orders of the journal: the real ones, and the rehearsals to which an earlier release gave a real invoice.
-- Those stay in the journal, so that a closed month never changes. Their correction has its own day.
CREATE VIEW frontrow.journal_orders AS
SELECT id, event_id, state, method, currency, price, captured, refunded, created_at, changed_at, steps,
       seats, area_id, quantity, nths_given_back
  FROM frontrow.orders AS known
 WHERE NOT frontrow.is_demo(id)
   AND (NOT is_rehearsal OR EXISTS (SELECT FROM frontrow.real_invoices WHERE order_id = known.id));
