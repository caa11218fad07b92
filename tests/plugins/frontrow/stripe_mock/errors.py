"""Stripe's errors (https://docs.stripe.com/api/errors)."""

from typing import Any

Answer = tuple[int, Any]
"""A status and a JSON document."""


class StripeError(Exception):
    """Stripe refuses a request that it has begun to execute. It keeps this answer under the idempotency key."""

    def __init__(self, message: str, code: str | None = None, status: int = 400, kind: str = "invalid_request_error"):
        super().__init__(message)
        self.answer: Answer = status, {"error": {"type": kind, "message": message} | ({"code": code} if code else {})}


class InvalidRequest(StripeError):
    """The caller breaks a documented rule for parameters. Stripe keeps nothing under the idempotency key."""


def trouble(status: int) -> Answer:
    """What Stripe answers with this status when nothing is wrong with the parameters."""
    known = {
        401: StripeError("Expired API Key provided: sk_test_****mock", "api_key_expired", 401),
        402: StripeError("Your card was declined.", "card_declined", 402, "card_error"),
        403: StripeError("The provided key does not have the required permissions.", None, 403),
        409: StripeError("Another request with this key is in progress.", "idempotency_key_in_use", 409),
        429: StripeError("Too many requests hit the API too quickly.", "rate_limit", 429),
    }
    if status >= 500:
        return StripeError("Something went wrong on our side.", None, status, "api_error").answer
    return known.get(status, StripeError("This payment cannot be refunded.", "charge_not_refundable", status)).answer
