"""Checkout counters for metrics."""

from dataclasses import dataclass


@dataclass(slots=True)
class CheckoutTally:
    """Checkout counters. They never decrease."""

    orders: int = 0
    orders_confirmed: int = 0
    orders_lost_seats: int = 0
    """Paid, and the seats were gone: the money goes back."""
    payments_unknown: int = 0
    """Calls to the provider that got no answer."""
    reports: int = 0
    reports_repeated: int = 0
