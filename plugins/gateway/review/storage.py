"""Finds the settings that take stored keys, teams or spend out of use."""

import os
from collections.abc import Iterator
from typing import Final

from host.api import Remark, Surroundings
from plugins.gateway.admin.redis_import import SPEND_IN_REDIS
from plugins.gateway.config.settings import Settings
from plugins.gateway.review.clashes import review_clashes
from plugins.gateway.stored_summary import KEYS_MARK, Summary

_NAMES_SHOWN_MAX: Final = 5


def review_storage(settings: Settings, around: Surroundings, stored: Summary) -> Iterator[Remark]:
    """The remarks about where keys and spend are, and about names that the stored data has too."""
    yield from _data_out_of_use(settings, around, stored)
    yield from _removed_budgets(settings, stored)
    if settings.use_postgres:
        yield from review_clashes(settings, stored)
        yield from _missing_teams(settings, stored)
    if around.workers > 1 and not settings.use_redis:
        yield Remark(("use_redis",), f"each of the {around.workers} workers counts rate limits for itself — remove it")
    if around.workers > 1 and not settings.use_postgres:
        text = "each worker counts budgets for itself, and keys and teams cannot be created at run time — remove it"
        yield Remark(("use_postgres",), text)
    elif settings.use_redis and not settings.use_postgres and _needs_a_book(settings):
        text = "Redis shares no budgets and no limits on parallel requests, so each run of each host counts its own"
        yield Remark(("use_postgres",), f"{text} — remove it")


def _needs_a_book(settings: Settings) -> bool:
    accounts = [*settings.virtual_keys.values(), *settings.teams.values()]
    return any(account.has_budget or account.parallel_requests_max for account in accounts)


def _data_out_of_use(settings: Settings, around: Surroundings, stored: Summary) -> Iterator[Remark]:
    if stored.spend_in == "Redis":
        yield Remark(("use_redis",), SPEND_IN_REDIS, refuses=True)
    has_keys = os.path.exists(around.shared_dir / KEYS_MARK)
    if not settings.use_postgres and (has_keys or stored.teams or stored.spend_in == "Postgres"):
        text = "the keys, teams and spend in Postgres are out of use — set it to true to use them again"
        yield Remark(("use_postgres",), text)


def _removed_budgets(settings: Settings, stored: Summary) -> Iterator[Remark]:
    text = "is gone, and its spend stays with that name. Under another name, its budget starts anew"
    for name in stored.configured_keys_with_spend:
        if name not in settings.virtual_keys:
            yield Remark(("virtual_keys",), f'the key "{name}" {text}')
    for name in stored.configured_teams_with_spend:
        if name not in settings.teams:
            yield Remark(("teams",), f'the team "{name}" {text}')


def _missing_teams(settings: Settings, stored: Summary) -> Iterator[Remark]:
    missing = set(stored.keys.values()).difference([""], settings.teams, stored.teams)
    for team in sorted(missing):
        keys = [name for name, own in stored.keys.items() if own == team]
        shown = ", ".join(keys[:_NAMES_SHOWN_MAX])
        text = f'there is no team "{team}", so its stored keys get 401, such as {shown}'
        yield Remark(("teams",), f"{text} — add the team, or move or revoke its keys")
