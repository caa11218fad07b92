"""Published prices and context windows, from the package `genai-prices`."""

from functools import lru_cache
from typing import Final

from plugins.gateway.core.usage import Price

_NAMES: Final = {"gemini": "google", "bedrock": "aws", "xai": "x-ai"}
"""Where the package has another name for a provider."""
TOKENS: Final = 1000
"""A small request: some models cost more a token beyond a length, and the configuration has one price, too."""


@lru_cache(maxsize=4096)
def published_price(provider: str, model: str) -> Price | None:
    """A model's price, looked up by its provider's known name. None if the price is unknown."""
    if not provider:
        return None
    # Its lists take 0.2 s to load: they are for those who ask a real provider.
    from genai_prices import Usage, calc_price

    def per_million(**tokens: int) -> float:
        found = calc_price(Usage(**tokens), model, provider_id=_NAMES.get(provider, provider))
        return float(found.total_price) * 1_000_000 / TOKENS

    try:
        price = Price(
            per_million(input_tokens=TOKENS),
            per_million(output_tokens=TOKENS),
            per_million(input_tokens=TOKENS, cache_read_tokens=TOKENS),
            written=per_million(input_tokens=TOKENS, cache_write_tokens=TOKENS),
        )
    except LookupError:
        return None
    # Speech is sold by the minute or the letter, which is no price for tokens.
    return price if price.input or price.output else None


@lru_cache(maxsize=4096)
def published_window(provider: str, model: str) -> int | None:
    """A model's context window in tokens (prompt plus response), or None if unknown."""
    if not provider:
        return None
    from genai_prices import Usage, calc_price

    try:
        return calc_price(Usage(input_tokens=1), model, provider_id=_NAMES.get(provider, provider)).model.context_window
    except LookupError:
        return None
