"""Finds what an operator's price list says without effect, and the tokens that it makes free by leaving a price out.

A provider's entry with `api_pattern` comes from a published list, which may be newer than the installed package.
These checks skip it, except for the size of its prices for input and output.
"""

import dataclasses
import difflib
import json
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from plugins.gateway.config.prices import doubt_about
from plugins.gateway.providers.partial_prices import given_in, sides_left_out
from plugins.gateway.providers.price_list import PriceList, entries_in

if TYPE_CHECKING:
    from genai_prices.types import ModelInfo, Provider

_OF_A_MODEL: Final = ("constraint", "context_window", "match", "models", "price_variants", "prices", "start_date")
"""An unknown name of a provider or a model that resembles one of these is misspelt or misplaced."""
_LIKENESS_MIN: Final = 0.75
_SHOWN_CHARS_MAX: Final = 80


class Notice(NamedTuple):
    """A sentence about a list. A new list is refused if one of its notices `refuses`."""

    text: str
    refuses: bool = False


def check_list(content: bytes, sellers: Sequence["Provider"], others: PriceList) -> list[Notice]:
    """The notices about a list. `sellers` is its parsed `content`, and `others` has the lists that come after it."""
    notices = _repeated_members(content)
    seen: set[str] = set()
    for given, seller in zip(entries_in(content), sellers, strict=True):
        if seller.api_pattern:
            continue
        if seller.id in seen:
            text = f"The list has the provider {seller.id} twice, and only the first counts. Join their models."
            notices.append(Notice(text, refuses=True))
        seen.add(seller.id)
        notices += _unknown_names(given, seller, seller.id)
        for index, model in enumerate(seller.models):
            texts = [*_mismatch(seller, index, others), *_gaps(seller, model, others)]
            notices += [Notice(f"{_shown(model.id)}: {text}") for text in texts]
    return notices + [Notice(f"{text}.") for text in unusual_prices(sellers)]


def unusual_prices(sellers: Sequence["Provider"]) -> Iterator[str]:
    """For each model with a price that seems to have another unit, a text about the first such price."""
    for seller in sellers:
        for model in seller.models:
            for name, usd in _prices_per_million(model):
                # The cheapest published prices of the prompt cache are close to the limit.
                is_checked = not seller.api_pattern or name in ("input_mtok", "output_mtok")
                if is_checked and (doubt := doubt_about(usd)):
                    yield f"{_shown(model.id)}: {name} {doubt}"
                    break


def _prices_per_million(model: "ModelInfo") -> Iterator[tuple[str, float]]:
    """The names and amounts of all periods, variants and steps."""
    from genai_prices.types import TieredPrices

    periods = [each.prices for each in model.prices] if isinstance(model.prices, list) else [model.prices]
    periods += [each.prices for each in model.price_variants or ()]
    for prices in periods:
        for name, price in given_in(prices).items():
            if not name.endswith(("_mtok", "_mchars")):
                continue
            amounts = (
                [price.base, *(step.price for step in price.tiers)] if isinstance(price, TieredPrices) else [price]
            )
            yield from ((name, float(amount)) for amount in amounts)


def _repeated_members(content: bytes) -> list[Notice]:
    """The members that an object has twice with different values, of which the parser keeps the last."""
    notices = []

    def note(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        last = dict(pairs)
        for name, value in pairs:
            if value is not last[name] and value != last[name]:
                text = f"An object has {_shown(name)} twice, and only the last value counts. Remove one."
                notices.append(Notice(text, refuses=True))
        return last

    json.loads(content, object_pairs_hook=note)
    return notices


def _unknown_names(given: Any, parsed: Any, place: str) -> Iterator[Notice]:
    """The members of the JSON that the parser has dropped."""
    from genai_prices.types import ModelInfo, ModelPrice, Provider

    if isinstance(given, list) and isinstance(parsed, list):
        for index, (given_item, item) in enumerate(zip(given, parsed, strict=True)):
            name = _shown(item.id) if isinstance(item, ModelInfo) else index
            yield from _unknown_names(given_item, item, f"{place}.{name}")
    if not isinstance(given, dict):
        return
    if isinstance(parsed, ModelPrice):
        members = {name: getattr(parsed, name, None) for name in given}
    elif dataclasses.is_dataclass(parsed):
        members = {field.name.removesuffix("_"): getattr(parsed, field.name) for field in dataclasses.fields(parsed)}
    else:
        return
    for name, value in given.items():
        if name in members:
            yield from _unknown_names(value, members[name], f"{place}.{name}")
            continue
        is_misspelt = difflib.get_close_matches(name, _OF_A_MODEL, cutoff=_LIKENESS_MIN) or name.endswith("_mtok")
        if isinstance(parsed, Provider | ModelInfo) and not is_misspelt:
            yield Notice(f"{place}.{_shown(name)} is ignored.")
        else:
            text = f"{place}.{_shown(name)} has no effect. The names in this place are {', '.join(members)}."
            yield Notice(text, refuses=True)


def _mismatch(seller: "Provider", index: int, others: PriceList) -> Iterator[str]:
    model = seller.models[index]
    texts = list(_texts_in(model.match))
    known = [name for name in others.model_ids(seller.id, seller.id, "") if model.is_match(name)]
    if any("*" in text for text in texts):
        yield "a * in `match` is no wildcard. Use starts_with, contains or regex."
    elif not known and any(text.startswith(f"{seller.id}/") for text in texts):
        yield f"`match` is compared with the name that the provider gets. Leave out {seller.id}/ unless that has it."
    elif not known and not model.is_match(model.id):
        yield "`match` fits neither this id nor a listed model. Check its spelling."
    names = [name for name in (*texts, *known, model.id) if model.is_match(name)]
    earlier = seller.models[:index]
    if names and all(any(each.is_match(name) for each in earlier) for name in names):
        yield "an earlier entry matches the same names, and the first match counts. Move this entry up."


def _texts_in(match: Any) -> Iterator[str]:
    """The texts that a `match` compares names with. A regular expression is none."""
    for kind, value in vars(match).items():
        if isinstance(value, list):
            for clause in value:
                yield from _texts_in(clause)
        elif kind != "regex":
            yield value


def _gaps(seller: "Provider", model: "ModelInfo", others: PriceList) -> Iterator[str]:
    """What the entry leaves out although no other list can complete it."""
    if any(others.tariff(seller.id, name) for name in (model.id, *_texts_in(model.match))):
        return
    if isinstance(model.prices, list):
        periods = [each.prices for each in model.prices]
        if periods and not any(_applies_from_now_on(each.constraint) for each in model.prices):
            yield "no other list has it, so its first prices apply outside their constraint too. Add usual prices."
    else:
        periods = [model.prices]
    by_tokens = [given_in(prices) for prices in periods if list(given_in(prices)) != ["requests_kcount"]]
    for side in ("input", "output"):
        if any(side in sides_left_out(prices) for prices in by_tokens):
            yield f"no other list has it, so its {side} tokens are free. Set {side}_mtok, to 0 if that is right."


def _applies_from_now_on(constraint: Any) -> bool:
    from genai_prices.types import StartDateConstraint

    return constraint is None or (isinstance(constraint, StartDateConstraint) and constraint.active(datetime.now(UTC)))


def _shown(name: str) -> str:
    return name[:_SHOWN_CHARS_MAX]
