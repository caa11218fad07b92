"""Turns a deployment's own costs into a price that bills as LiteLLM does."""

import time
from typing import Final

from plugins.gateway.litellm.providers import Model
from plugins.gateway.litellm.source import Table
from plugins.gateway.providers.price_list import INSTALLED

_NAMES: Final = {
    "input": "input_cost_per_token",
    "output": "output_cost_per_token",
    "cached": "cache_read_input_token_cost",
    "cache_write": "cache_creation_input_token_cost",
    "cache_write_1h": "cache_creation_input_token_cost_above_1hr",
}


def price_of(model: Model, given: Table, info: Table) -> dict[str, float]:
    """An entry of `prices`. It is empty if the listed price applies."""
    price: dict[str, float] = {}
    for table in (info, given):
        for ours, theirs in _NAMES.items():
            usd = table.number(theirs)
            if usd is not None:
                price[ours] = round(usd * 1e6, 9)
    if "input" not in price and "output" not in price:
        for name in price:
            given.note(_NAMES[name], "ignored, as in LiteLLM, because neither input nor output has a cost")
        return {}
    # Where LiteLLM and the gateway would fill a gap differently, the price spells LiteLLM's value out.
    # A free model stays wholly free, although LiteLLM bills its cached tokens if the list knows its name.
    if "input" in price and any(price.values()):
        for name, usd in _listed_cache_prices(model).items():
            price.setdefault(name, usd)
    for name in ("input", "output"):
        if name not in price:
            given.note(_NAMES[name], "missing, so these tokens are free, as in LiteLLM")
            price[name] = 0
    return price


def _listed_cache_prices(model: Model) -> dict[str, float]:
    tariff = INSTALLED.tariff(model.kind, model.name)
    if tariff is None:
        return {}
    listed = tariff.rates(0, (), time.time())
    prices = {"cached": listed.cached, "cache_write": listed.written, "cache_write_1h": listed.written_1h}
    return {name: usd for name, usd in prices.items() if usd is not None}
