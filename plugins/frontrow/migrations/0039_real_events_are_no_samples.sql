-- The migration before finds the samples of earlier releases by their names. These events are real all the same.

-- An administrator made it: a sample is the first event of its venue, and has the limit per buyer that it was made with.
UPDATE frontrow.events AS event SET sample = ''
 WHERE sample IN ('theatre', 'arena')
   AND (places_per_buyer_max IS DISTINCT FROM CASE sample WHEN 'theatre' THEN 8 ELSE 6 END
        OR EXISTS (SELECT FROM frontrow.events AS earlier WHERE earlier.venue_id = event.venue_id AND earlier.id < event.id));

-- It was sold for real money: at Stripe, at another provider or at the desk. Strangers must not get its seats for nothing.
UPDATE frontrow.events AS event SET sample = ''
 WHERE sample <> '' AND EXISTS (
       SELECT FROM frontrow.orders AS known
        WHERE known.event_id = event.id
          AND (known.id IN (SELECT order_id FROM frontrow.stripe_sessions)
               OR known.captured > 0 AND known.id NOT IN (SELECT order_id FROM frontrow.simulated_payments)));
