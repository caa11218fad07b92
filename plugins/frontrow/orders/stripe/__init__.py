"""Real payments through Stripe.

`StripeProvider` implements `PaymentProvider` with `StripeApi`, and `StripeWebhooks` passes Stripe's signed events to
the checkout. Every call must be safe to repeat. Card details never reach the host.
"""
