"""The stored values of a performance and its prices, as the office's forms show them. `edits.merge` compares them."""

from collections.abc import Mapping, Sequence
from decimal import Decimal
from functools import partial

from plugins.frontrow.core.money import read_amount
from plugins.frontrow.office.app.edits import Fields, Stored, box, clock, picture
from plugins.frontrow.office.app.texts import money, plain, say
from plugins.frontrow.office.prices import RowCategories, Tier
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.sale.performances import Performance


def detail_fields(stored: Performance) -> Fields:
    zone = ("time_zone",)
    start = ("starts_at", "time_zone")
    return {
        "name": Stored(say("Name"), stored.name),
        "series_id": Stored(say("Series"), str(stored.series_id or ""), stored.series),
        "series": Stored(say("Name of the series"), stored.series, follows=("series_id",)),
        "text": Stored(say("Text"), stored.text),
        "picture": picture("picture", str(stored.picture_id or "")),
        "starts_at": clock(say("Start"), stored.starts_at, zone),
        "doors_at": clock(say("Doors open"), stored.doors_at, start),
        "ends_at": clock(say("End"), stored.ends_at, start),
        "time_zone": Stored(say("Time zone"), stored.time_zone),
        "place": Stored(say("Venue"), stored.place),
        "address": Stored(say("Address"), stored.address),
        "sale_starts_at": clock(say("Start of sale"), stored.sale_starts_at, zone),
        "sale_ends_at": clock(say("End of sale"), stored.sale_ends_at, start),
        "places_per_buyer_max": Stored(say("Places per buyer"), str(stored.places_per_buyer_max or ""), read=int),
    }


def sale_fields(stored: Performance, tiers: Sequence[Tier]) -> Fields:
    states = {"draft": say("Draft"), "open": say("On sale"), "paused": say("Paused"), "closed": say("Sale ended")}
    rates = {_rate_text(tier) for tier in tiers if tier.price}
    rate = "" if "" in rates else " / ".join(sorted(rates))
    return {
        "state": Stored(say("Sale"), stored.state, states[stored.state], shown_at="state"),
        "tax": Stored(say("Included tax, %"), rate, read=_read_rate),
    }


def price_fields(stored: Performance, tiers: Sequence[Tier]) -> Fields:
    currency = stored.currency or "EUR"
    fields = {"currency": Stored(say("Currency"), currency, read=str.upper)}
    for tier in tiers:
        fields[f"name-{tier.code}"] = Stored(say("Name of the category"), tier.name)
        fields[f"price-{tier.code}"] = _amount(say("Price of {name}", name=tier.name), tier.price, currency)
        fields[f"tax-{tier.code}"] = Stored(say("Tax of {name}", name=tier.name), _rate_text(tier), read=_read_rate)
    return fields


def reduction_fields(
    stored: Performance, tiers: Sequence[Tier], name: str, prices: Mapping[str, int], most: int | None
) -> Fields:
    """A reduction's `prices` by category, and its limit per online order. A new one has no name yet."""
    currency = stored.currency or "EUR"
    fields = {
        "reduction": Stored(say("Reduction"), name),
        "currency": Stored(say("Currency"), currency, shown_at="reduction"),
        "per_order_max": Stored(say("At most per online order"), str(most or ""), read=int, follows=("desk_only",)),
        "desk_only": box(say("Sell it at the desk only"), is_ticked=most == 0, follows=("per_order_max",)),
    }
    for tier in tiers:
        fields[f"reduced-{tier.code}"] = _amount(tier.name, prices.get(tier.code), currency)
    return fields


def category_fields(rows: Sequence[RowCategories], tiers: Sequence[Tier]) -> Fields:
    """The categories of each row and standing area, by `RowCategories.key`."""
    names = {tier.code: tier.name for tier in tiers}
    fields = {}
    for row in rows:
        words = ", ".join(names.get(code, code) for code in row.codes)
        fields[row.key] = Stored(f"{row.place} {row.label}".strip(), ",".join(row.codes), words, shown_at="tier")
    return fields


def lacking_rates(tiers: Sequence[Tier]) -> list[Tier]:
    return [tier for tier in tiers if tier.price and not tier.has_tax_rate]


def rate_refusal(error: RateUndecided) -> str:
    text = say("Nothing was saved, because {categories} would be sold without a tax rate. Enter it under Prices.")
    return text.format(categories=", ".join(error.categories.values()))


def _amount(label: str, amount: int | None, currency: str) -> Stored:
    read = partial(read_amount, currency=currency)
    if amount is None:
        return Stored(label, "", read=read, follows=("currency",))
    return Stored(label, plain(amount, currency), money(amount, currency), read, ("currency",))


def _rate_text(tier: Tier) -> str:
    return f"{tier.tax_rate.normalize():f}" if tier.has_tax_rate else ""


def _read_rate(text: str) -> str:
    return str(Decimal(text.removesuffix("%").replace(",", ".")).normalize())
