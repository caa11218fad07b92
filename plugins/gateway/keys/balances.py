"""What is left of budgets: for a key that asks, and for the metrics."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import parse_qsl

from host.api import Scope, ServiceError
from plugins.gateway.budgets.periods import period_of, start_of
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.core.labels import labels_in_headers, stored_name
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import TEAM, Admission, Key
from plugins.gateway.keys.subaccounts import Subaccount


def customer_asked_by(scope: Scope, headers: Mapping[bytes, bytes]) -> str:
    """The customer that a request for the balance names in its query or its headers, or ""."""
    query = dict(parse_qsl(scope["query_string"].decode(errors="backslashreplace")))
    return stored_name(query.get("customer", "")) or labels_in_headers(headers).customer


async def balance_of(key: Key, budgets: Budgets | None, customer: str = "") -> dict[str, Any]:
    """The document of `/v1/balance`. While the book is away, it has the last known spend and `is_current` is false."""
    is_current = False
    payers = key.payers(customer)
    with suppress(ServiceError):
        if budgets is not None:
            await budgets.flush(*payers)
        is_current = True
    balances = {each.kind: balance_of_account(each) for each in payers}
    left = [each["remaining_usd"] for each in balances.values() if each["remaining_usd"] is not None]
    return {"remaining_usd": min(left, default=None), "team": None, **balances, "is_current": is_current}


def publish_budgets(admission: Admission, exported: Mapping[str, Any]) -> None:
    """Set the gauges of budgets. They name no key or team, because anyone may read the metrics."""
    for kind, accounts in (("key", admission.by_name), ("team", admission.teams)):
        used = [
            each.spending.spent(period_of(each.budget_period)) / each.spending.budget_nano_usd
            for each in accounts.values()
            if each.spending.budget_nano_usd
        ]
        exported["budget_used_ratio"].labels(kind=kind).set(max((share for share in used if share < 1), default=0))
        exported["budgets_used_up"].labels(kind=kind).set(sum(share >= 1 for share in used))


def balance_of_account(account: Key) -> dict[str, Any]:
    """An account's name, budget and spend."""
    name = account.label if isinstance(account, Subaccount) else account.name.removeprefix(TEAM)
    kind, budget = account.budget_period, account.spending.budget_nano_usd
    spent = account.spending.spent(period := period_of(kind))
    return {
        "name": name,
        "budget_usd": None if budget is None else budget / NANO,
        "budget_period": kind,
        "spent_usd": spent / NANO,
        "remaining_usd": None if budget is None else max(0, budget - spent) / NANO,
        "resets_at": None if kind == "total" else int(start_of(kind, period + 1)),
    }
