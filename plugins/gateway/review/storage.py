"""Finds the settings that take stored keys, teams or spend out of use."""

import os
from collections.abc import Iterator
from typing import Final

from host.api import Remark, Surroundings
from plugins.gateway.config.settings import Settings
from plugins.gateway.review.clashes import review_clashes
from plugins.gateway.stored_summary import KEYS_MARK, Summary, store_of

_NAMES_SHOWN_MAX: Final = 5


def review_storage(settings: Settings, around: Surroundings, stored: Summary) -> Iterator[Remark]:
    """The remarks about where keys and spend are, and about names that the stored data has too."""
    yield from _change_of_store(settings, around, stored)
    yield from _removed_budgets(settings, stored)
    if settings.use_postgres:
        yield from review_clashes(settings, stored)
        yield from _missing_teams(settings, stored)
    if around.workers > 1 and not settings.use_redis:
        limits = "rate limits" if settings.use_postgres else "rate limits and budgets"
        yield Remark(("use_redis",), f"each of the {around.workers} workers counts {limits} for itself — remove it")
    if around.workers > 1 and not settings.use_postgres:
        yield Remark(("use_postgres",), "the workers share no store, so keys and teams cannot be created at run time")


def _change_of_store(settings: Settings, around: Surroundings, stored: Summary) -> Iterator[Remark]:
    """An operator who writes `use_postgres` has chosen the store. Another setting must not change it on the side."""
    is_chosen = "use_postgres" in around.written
    store = store_of(settings)
    if stored.spend_in == "Redis" and store != "Redis":
        text = f"the spend so far is in Redis, and no longer counts once budgets are in {store}"
        remedy = "to keep it, set use_redis = true and use_postgres = false"
        if not is_chosen:
            remedy += "; to leave it, set use_postgres = true"
        yield Remark(("use_postgres",), f"{text} — {remedy}", refuses=not is_chosen)
    if settings.use_postgres:
        return
    has_keys = os.path.exists(around.shared_dir / KEYS_MARK)
    has_data = has_keys or bool(stored.teams) or stored.spend_in == "Postgres"
    loss = "the keys, teams and spend in Postgres are out of use"
    if not is_chosen:
        remedy = "add use_postgres = true to keep them there, or use_postgres = false to do without"
        effect = loss if has_data else "no keys or spend are read from it or stored there"
        yield Remark(("use_redis",), f"alone, it turns Postgres off, so {effect} — {remedy}", refuses=has_data)
    elif has_data:
        yield Remark(("use_postgres",), f"{loss} — set it to true to use them again")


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
