-- A voucher with this mark is valid until the day of its performance, whichever day that is. Its `last_day` has no effect.
ALTER TABLE frontrow.vouchers ADD COLUMN is_until_performance boolean NOT NULL DEFAULT false;

-- Earlier releases stored a copy of that day. For a postponed performance, the audit trail has the day that they copied.
UPDATE frontrow.vouchers AS voucher SET is_until_performance = true
  FROM frontrow.performances AS known
 WHERE known.event_id = voucher.event_id
   AND voucher.last_day = coalesce(
           (known.starts_at AT TIME ZONE known.time_zone)::date,
           (SELECT left(detail->>'starts_at', 10)::date FROM frontrow.operations
             WHERE event_id = known.event_id AND detail->>'starts_at' IS NOT NULL ORDER BY id DESC LIMIT 1));
