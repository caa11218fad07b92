"""Items: the lines of an invoice, a credit note or a refund."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Any

from plugins.frontrow.core.shares import shares


@dataclass(frozen=True, slots=True)
class Item:
    """An amount in the currency's smallest unit, and the places that it is for. It includes `tax_rate` per cent."""

    places: str
    category: str
    amount: int
    tax_rate: Decimal


def total_of(items: Iterable[Item]) -> int:
    """The sum of the items' amounts."""
    return sum(item.amount for item in items)


def scaled(items: Sequence[Item], total: int) -> tuple[Item, ...]:
    """The same items with amounts that add up to `total`."""
    amounts = shares(total, [item.amount for item in items])
    return tuple(replace(item, amount=amount) for item, amount in zip(items, amounts, strict=True))


def netted(items: Sequence[Item]) -> tuple[Item, ...]:
    """Items with the same sum per tax rate, in which negative amounts are set off against positive ones."""
    left: list[Item] = []
    for rate in dict.fromkeys(item.tax_rate for item in items):
        own = [item for item in items if item.tax_rate == rate]
        if total := total_of(own):
            left += scaled([item for item in own if item.amount * total > 0], total)
    return tuple(item for item in left if item.amount)


def difference(before: Sequence[Item], after: Sequence[Item]) -> tuple[Item, ...]:
    """By how much each item has dropped. Both lists have the same places in the same order."""
    return tuple(replace(old, amount=old.amount - new.amount) for old, new in zip(before, after, strict=True))


def items_to_json(items: Iterable[Item]) -> list[dict[str, Any]]:
    """Items as they are stored."""
    return [
        {"places": item.places, "category": item.category, "amount": item.amount, "tax_rate": str(item.tax_rate)}
        for item in items
    ]


def items_from_json(stored: Iterable[Mapping[str, Any]]) -> tuple[Item, ...]:
    """Stored items."""
    return tuple(Item(each["places"], each["category"], each["amount"], Decimal(each["tax_rate"])) for each in stored)
