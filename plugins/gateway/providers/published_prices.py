"""Today's prices and context windows in the installed package `genai-prices`.

These know neither the setting `prices` nor a loaded price list. Bills and reservations use `Target.tariff`.
"""

import time

from plugins.gateway.core.usage import Price
from plugins.gateway.providers.price_list import INSTALLED


def load_prices() -> None:
    """Read the lists now, so that no request waits for that."""
    published_price("openai", "gpt-4o")


def published_price(provider: str, model: str) -> Price | None:
    """A model's price, looked up by its provider's known name. None if its tokens have no known price."""
    tariff = INSTALLED.tariff(provider, model)
    price = None if tariff is None else tariff.rates(0, (), time.time())
    return None if price is None or (price.unit and not price.input) else price


def published_window(provider: str, model: str) -> int | None:
    """A model's context window in tokens (prompt plus response), or None if unknown."""
    return INSTALLED.window(provider, model)
