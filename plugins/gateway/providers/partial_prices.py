"""Completes an entry of an operator's price list with the prices of the next list that has the model.

In the format of `genai-prices`, a missing price is 0. An operator who leaves a price out means to keep it.
"""

from dataclasses import replace
from datetime import datetime
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from genai_prices.types import ModelInfo, ModelPrice

Prices = dict[str, Any]
"""Amounts and `TieredPrices`, by their names in `genai-prices`."""

_FEES: Final = ("web_searches_kcount", "storage_searches_kcount")
_INSTEAD_OF_TOKENS: Final = frozenset({"audio_hours", "input_audio_hours", "input_mchars"})
_MEDIA: Final = ("audio", "image", "video")
_CACHE_USES: Final = ("read", "write", "write_1h")


def given_in(prices: "ModelPrice") -> Prices:
    """The prices that are set."""
    return {name: price for name, price in vars(prices).items() if price is not None}


def applies_at(model: "ModelInfo", moment: datetime) -> bool:
    """Whether the entry has prices for this time. If it has none, the library would use its first ones anyway."""
    if not isinstance(model.prices, list):
        return True
    return any(each.constraint is None or each.constraint.active(moment) for each in model.prices)


def sides_left_out(own: Prices) -> list[str]:
    """Which of "input" and "output" have no price. An input price of 0 declares a free model."""
    is_sold_otherwise = "input_mtok" not in own and _INSTEAD_OF_TOKENS.intersection(own)
    if own.get("input_mtok") == 0 or is_sold_otherwise:
        return []
    return [side for side in ("input", "output") if f"{side}_mtok" not in own]


def completed(own: Prices, listed: Prices) -> "ModelPrice":
    """The `own` prices, and the `listed` ones for what they leave out. Cache prices keep their ratio to the input."""
    from genai_prices.types import ModelPrice

    sides = sides_left_out(own)
    prices = dict(own)
    for name, price in listed.items():
        side = "output" if name.startswith("output_") else "input"
        is_fee = name in _FEES or (name == "requests_kcount" and "input_mtok" in listed)
        is_kept = own.get("input_mtok") != 0 if is_fee else side in sides
        if is_kept:
            prices.setdefault(name, price)
    for use in _CACHE_USES:
        of_text = f"cache_{use}_mtok"
        _keep_ratio(prices, of_text, "input_mtok", _ratio(listed, of_text, "input_mtok"))
        # The library prices no media unless each medium has all the cache prices that text has.
        for medium in _MEDIA if of_text in prices else ():
            cached = f"cache_{medium}_{use}_mtok"
            fresh = f"input_{medium}_mtok"
            ratio = _ratio(listed, cached, fresh) or _ratio(prices, of_text, "input_mtok")
            if hasattr(ModelPrice(), cached):
                _keep_ratio(prices, cached, fresh, ratio or Decimal(0))
    return ModelPrice(**prices)


def times(price: Any, factor: Decimal) -> Any:
    """An amount or `TieredPrices`, multiplied."""
    if isinstance(price, Decimal):
        return price * factor
    steps = [replace(step, price=step.price * factor) for step in price.tiers]
    return replace(price, base=price.base * factor, tiers=steps)


def _keep_ratio(prices: Prices, cached: str, fresh: str, ratio: Decimal | None) -> None:
    if ratio is not None and fresh in prices:
        prices.setdefault(cached, times(prices[fresh], ratio))


def _ratio(prices: Prices, cached: str, fresh: str) -> Decimal | None:
    """The ratio of two prices for short prompts, or None if one is missing."""
    if cached not in prices or not _base(prices.get(fresh, Decimal(0))):
        return None
    return _base(prices[cached]) / _base(prices[fresh])


def _base(price: Any) -> Decimal:
    return price if isinstance(price, Decimal) else Decimal(price.base)
