"""Reviews the configured keys and teams, and the filters' lists of them."""

import fnmatch
from collections.abc import Iterator
from datetime import UTC, date, datetime
from typing import Final

from host.api import Remark
from plugins.gateway.config.filters import FilterSettings
from plugins.gateway.config.settings import LimitedSettings, Settings
from plugins.gateway.review.known_models import KnownModels, has_wildcard, suggestion
from plugins.gateway.review.routing import review_header_value
from plugins.gateway.stored_summary import Summary

KEY_CHARS_MIN: Final = 20
"""Minimum key length: enough random characters to resist guessing."""


def review_accounts(settings: Settings, models: KnownModels, stored: Summary) -> Iterator[Remark]:
    """The remarks about keys and teams."""
    keys = set(settings.virtual_keys)
    teams = set(settings.teams)
    if settings.use_postgres:
        keys.update(stored.keys)
        teams.update(stored.teams)
    yield from _secrets(settings)
    for name, key in settings.virtual_keys.items():
        below = ("virtual_keys", name)
        yield from review_header_value(key.key, (*below, "key"))
        yield from _expiry(key.expires, (*below, "expires"))
        yield from _allowed(key, below, settings, models)
        if key.team and key.team not in teams:
            text = f'this host knows no team "{key.team}", and the key gets 401 without it'
            yield Remark((*below, "team"), text + suggestion(key.team, teams))
    for name, team in settings.teams.items():
        yield from _allowed(team, ("teams", name), settings, models)
    for name, required in settings.filters.items():
        yield from _guarded(name, required, keys, teams)


def _secrets(settings: Settings) -> Iterator[Remark]:
    keys = settings.virtual_keys
    short = [name for name, key in keys.items() if len(key.key.reveal()) < KEY_CHARS_MIN]
    if short:
        text = f"keys that can be guessed, having fewer than {KEY_CHARS_MIN} characters: {', '.join(short)}"
        yield Remark(("virtual_keys",), text)
    last_with_secret = {key.key.reveal(): name for name, key in keys.items()}
    for name, key in keys.items():
        winner = last_with_secret[key.key.reveal()]
        if winner != name:
            differs = key.model_dump(exclude={"key"}) != keys[winner].model_dump(exclude={"key"})
            text = f"{winner} has the same secret, so only its limits and spend count — give each key its own"
            yield Remark(("virtual_keys", name, "key"), text, refuses=differs)


def _expiry(text: str, key: tuple[str, ...]) -> Iterator[Remark]:
    if not text:
        return
    try:
        last_day = date.fromisoformat(text)
    except ValueError:
        yield Remark(key, f'expected a date such as "2027-01-31", found "{text}"', refuses=True)
        return
    if last_day < datetime.now(UTC).date():
        yield Remark(key, f"the key expired on {last_day}, and gets 401")


def _allowed(
    account: LimitedSettings, below: tuple[str, ...], settings: Settings, models: KnownModels
) -> Iterator[Remark]:
    for pattern in account.models:
        if not models.may_be_asked_for(pattern):
            yield Remark((*below, "models"), f'"{pattern}" matches no known model or group{models.suggestion(pattern)}')
    for pattern in account.tools:
        if not _may_match_tool(pattern, settings):
            yield Remark((*below, "tools"), f'"{pattern}" matches no tool of tool_servers, whose names are SERVER_TOOL')
    if account.budget_usd is None and account.budget_period != LimitedSettings().budget_period:
        yield Remark((*below, "budget_period"), "it limits nothing without budget_usd")


def _may_match_tool(pattern: str, settings: Settings) -> bool:
    server, _, tool = pattern.partition("_")
    if "*" in server:
        start, _, _ = server.partition("*")
        return bool(fnmatch.filter(settings.tool_servers, f"{start}*"))
    servers = [settings.tool_servers[name] for name in fnmatch.filter(settings.tool_servers, server)]
    return bool(tool) and any(has_wildcard(tool) or each.offers(tool) for each in servers)


def _guarded(name: str, required: FilterSettings, keys: set[str], teams: set[str]) -> Iterator[Remark]:
    below = ("filters", name)
    for key in required.keys:
        if key not in keys:
            yield Remark((*below, "keys"), f'this host knows no key "{key}" to guard{suggestion(key, keys)}')
        elif key in required.except_keys:
            yield Remark((*below, "keys"), f'"{key}" stays unguarded, because except_keys has it too')
    for team in required.teams:
        if team not in teams:
            yield Remark((*below, "teams"), f'this host knows no team "{team}" to guard{suggestion(team, teams)}')
    for key in required.except_keys:
        if key not in keys:
            yield Remark((*below, "except_keys"), f'this host knows no key "{key}"{suggestion(key, keys)}')
