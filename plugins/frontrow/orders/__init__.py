"""Orders from the hold to the receipt, with their payments, refunds and invoices.

`Checkout` moves an order through the steps of `core.checkout`. `OrderStore` takes each step with a conditional update
of `order_state`, so requests, webhooks and other hosts may work on one order at once. A `PaymentProvider` moves the
money. No code here may hold a row lock while it calls a provider, or treat a missing answer as a refusal.
"""
