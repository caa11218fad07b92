"""A *twin* is a stored key or team that has the name or the secret of a configured one.

The review refuses a new twin. But earlier releases allowed twins, and a host with a new data folder does not know the
store when it reviews its configuration. Such a site runs with the stricter limits of both, and says so.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date
from typing import Final, NamedTuple, TypeVar

from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.config.settings import GRANTS
from plugins.gateway.config.sub_budgets import Budget, strictest_budget, strictest_customer_budgets
from plugins.gateway.core.limits import Spending
from plugins.gateway.keys.key import Key, bucket_of, per_minute_of

_Limit = TypeVar("_Limit", int, date)
_PERIODS: Final = ("day", "week", "month", "total")


class Limits(NamedTuple):
    """All that confines a key or a team, in a form that can be compared."""

    models: list[str]
    tools: list[str]
    provider_objects: list[str]
    requests_per_minute: int | None
    tokens_per_minute: int | None
    parallel_requests_max: int | None
    budget_nano_usd: int | None
    budget_period: str | None
    expires: date | None
    team: str
    groups: list[list[str]]
    member_budget: Budget | None
    customer_budget: Budget | None
    customer_exceptions: dict[str, Budget]

    @classmethod
    def of(cls, account: Key) -> "Limits":
        budget = account.spending.budget_nano_usd
        customers = account.customer_budgets
        return cls(
            models=sorted(account.models),
            tools=sorted(account.tools),
            provider_objects=sorted(account.provider_objects),
            requests_per_minute=per_minute_of(account.requests),
            tokens_per_minute=per_minute_of(account.tokens),
            parallel_requests_max=account.parallel_requests_max,
            budget_nano_usd=budget,
            budget_period=None if budget is None else account.budget_period,
            expires=account.expires,
            team=account.team_name,
            groups=[sorted(names) for names in account.groups.values()],
            member_budget=_if_limited(account.member_budget),
            customer_budget=_if_limited(customers.default),
            customer_exceptions={name: customers.of(name) for name in customers.exceptions},
        )


def with_twins(configured: Key, twins: Sequence[Key]) -> Key:
    """The key or team that is in effect. Of two budgets, it has the lower amount for the longer period."""
    if not twins:
        return configured
    both = [Limits.of(account) for account in (configured, *twins)]
    strictest = replace(configured, twins=tuple(twins))
    for twin in twins:
        # Two lists of patterns cannot be joined, so `Key` asks its twins too.
        strictest.models = strictest.models or twin.models
        strictest.team_name = strictest.team_name or twin.team_name
        strictest.paused_by = strictest.paused_by or twin.paused_by
        if twin.name == configured.name:
            strictest.tenant = twin.tenant
    if requests_per_minute := _lowest(each.requests_per_minute for each in both):
        strictest.requests = bucket_of(requests_per_minute)
    if tokens_per_minute := _lowest(each.tokens_per_minute for each in both):
        strictest.tokens = bucket_of(tokens_per_minute)
    strictest.parallel_requests_max = _lowest(each.parallel_requests_max for each in both)
    strictest.expires = _lowest(each.expires for each in both)
    strictest.spending = Spending(_lowest(each.budget_nano_usd for each in both))
    periods = [each.budget_period for each in both if each.budget_period]
    strictest.budget_period = max(periods, key=_PERIODS.index, default=configured.budget_period)
    strictest.member_budget = strictest_budget([each.member_budget for each in (configured, *twins)])
    strictest.customer_budgets = strictest_customer_budgets([each.customer_budgets for each in (configured, *twins)])
    return strictest


def is_mere_copy(stored: Key, configured: Key) -> bool:
    """Whether a stored key has the configured key's name and secret, and adds no limit to it."""
    if stored.tenant != configured.tenant or stored.digest != configured.digest or stored.paused_by:
        return False
    if stored.team_name not in ("", configured.team_name):
        return False
    if not all(_allows_all_of(getattr(stored, name), getattr(configured, name)) for name in ("models", *GRANTS)):
        return False
    return Limits.of(with_twins(configured, [stored])) == Limits.of(configured)


def sentence_about(account: Key) -> str:
    """What the operator must know about a key or a team that is in effect, or "" if it has no twin."""
    if not account.twins:
        return ""
    name = account.name.removeprefix(TEAM)
    if name != account.name:
        return f"The team {name} is both configured and stored, so the stricter limits apply. Delete the stored team."
    sentences = []
    for twin in account.twins:
        if twin.digest != account.digest:
            sentences.append(f"A stored key is named {name} too. Both secrets work, with the stricter limits.")
            sentences.append("Revoke the stored key, or rename the configured key.")
        elif twin.name == name:
            sentences.append(f"The key {name} is both configured and stored, so the stricter limits apply.")
            sentences.append("Remove it from the configuration, or copy the stored limits there.")
        else:
            sentences.append(f"The configured key {name} has the secret of the stored key {twin.name}.")
            sentences.append("The stricter limits apply.")
            sentences.append("Remove the configured key, or give it the name and the limits of the stored key.")
    return " ".join(sentences)


def _if_limited(budget: Budget) -> Budget | None:
    return None if budget.usd is None else budget


def _lowest(limits: Iterable[_Limit | None]) -> _Limit | None:
    return min((limit for limit in limits if limit is not None), default=None)


def _allows_all_of(patterns: tuple[str, ...], others: tuple[str, ...]) -> bool:
    return not patterns or (bool(others) and set(others) <= set(patterns))
