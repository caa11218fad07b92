"""Alerts about budgets and breakers, for the log and for a webhook.

`service.Alerts` looks at spend and breakers every few seconds, records each new `Alert` in an `Outbox`, and delivers
it from there. No request may wait for this package, or do any work for it.
"""
