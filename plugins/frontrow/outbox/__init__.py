"""Tells other systems what happened to bookings.

An event is written to the outbox in the transaction of its change. `Relay` carries the events to a Redis stream or to
Kafka, and `Webhooks` delivers them to subscribers. Both deliver at least once, in order per booking. A receiver that
is down must never delay a sale.
"""
