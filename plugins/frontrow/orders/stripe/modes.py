"""Asks Stripe whether the payments of earlier releases were made in its test mode.

Those releases stored only a session's id. It usually names the mode, but Stripe does not promise the form of its ids.
"""

from typing import Final

from host.api import Postgres
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.stripe.api import StripeApi
from plugins.frontrow.orders.stripe.provider import SESSIONS

_UNKNOWN: Final = """
SELECT session_id FROM frontrow.stripe_modes JOIN frontrow.real_orders ON id = order_id
 WHERE is_live IS NULL AND captured > 0
"""
_KEEP: Final = "UPDATE frontrow.stripe_sessions SET livemode = %s WHERE session_id = %s"
_IN_OTHER_MODE: Final = "a similar object exists"
"""Stripe's words in the refusal of an object that the account has in the other mode."""


async def learn_modes(api: StripeApi, postgres: Postgres, *, is_test_mode: bool) -> None:
    """Store each answer. The session of another account stays unknown. Raises `OutcomeUnknown`."""
    for (session_id,) in await postgres.fetch_all(_UNKNOWN):
        try:
            await api.get(f"{SESSIONS}/{session_id}")
            is_live = not is_test_mode
        except Refused as refused:
            if _IN_OTHER_MODE not in refused.reason:
                continue
            is_live = is_test_mode
        await postgres.execute(_KEEP, [is_live, session_id])
