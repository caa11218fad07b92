"""Reviews the configured keys and teams, what the stored ones name, and the filters' lists of them."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from host.api import Remark, Surroundings
from plugins.gateway.config.filters import FilterSettings
from plugins.gateway.config.settings import KeySettings, Settings
from plugins.gateway.core.errors import UPGRADE_STEPS
from plugins.gateway.keys.admission import TEAM
from plugins.gateway.review.known_models import KnownModels, suggestion
from plugins.gateway.review.limits import review_limits, unknown_models, unknown_tools
from plugins.gateway.review.routing import review_header_value
from plugins.gateway.stored_summary import Details, Summary

KEY_CHARS_MIN: Final = 20
"""Minimum key length: enough random characters to resist guessing."""
_NAMES_SHOWN_MAX: Final = 5


def review_accounts(settings: Settings, models: KnownModels, stored: Summary) -> Iterator[Remark]:
    """The remarks about keys and teams."""
    keys = set(settings.virtual_keys)
    teams = set(settings.teams)
    details = stored.details or Details()
    if settings.use_postgres:
        keys.update(stored.keys)
        teams.update(stored.teams)
        yield from _named_by_stored(details, settings, models)
    yield from _secrets(settings)
    for name, key in settings.virtual_keys.items():
        below = ("virtual_keys", name)
        yield from review_header_value(key.key, (*below, "key"))
        yield from _placed(review_limits(key, settings, models), below)
        if key.team and key.team not in teams:
            text = f'this host knows no team "{key.team}", and the key gets 401 without it'
            yield Remark((*below, "team"), text + suggestion(key.team, teams))
    for name, team in settings.teams.items():
        yield from _placed(review_limits(team, settings, models), ("teams", name))
    for name, required in settings.filters.items():
        yield from _guarded(name, required, keys, teams, _held(settings, details))


def review_bare_keys(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    """Refuse each key that is only a variable without limits. That is what remains when its table is deleted."""
    for name, key in settings.virtual_keys.items():
        below = ("virtual_keys", name)
        if key == KeySettings(key=key.key) and all(source.is_variable for source in around.sources_of(below)):
            text = "only a variable defines this key, and it has no limits — to revoke the key, unset the variable"
            remedy = f"to keep it, give it a table in the file ({UPGRADE_STEPS})"
            yield Remark(below, f"{text} and restart; {remedy}", refuses=True)


def _placed(remarks: Iterable[Remark], below: tuple[str, ...]) -> Iterator[Remark]:
    for remark in remarks:
        yield replace(remark, key=(*below, *remark.key))


def _named_by_stored(details: Details, settings: Settings, models: KnownModels) -> Iterator[Remark]:
    """A change of the configuration can take away a model or a tool that stored keys and teams name."""
    by_model: dict[str, list[str]] = {}
    by_tool: dict[str, list[str]] = {}
    for tenant, account in details.stored.items():
        for pattern in filter(None, account.models):
            by_model.setdefault(pattern, []).append(tenant)
        for pattern in filter(None, account.tools):
            by_tool.setdefault(pattern, []).append(tenant)
    for pattern, tenants in by_model.items():
        yield from _on_stored(unknown_models([pattern], models), tenants)
    for pattern, tenants in by_tool.items():
        yield from _on_stored(unknown_tools([pattern], settings), tenants)


def _on_stored(remarks: Iterable[Remark], tenants: list[str]) -> Iterator[Remark]:
    names = ", ".join(tenants[:_NAMES_SHOWN_MAX])
    if len(tenants) > _NAMES_SHOWN_MAX:
        names += f" and {len(tenants) - _NAMES_SHOWN_MAX} more"
    for remark in remarks:
        yield Remark((), f"in the stored limits of {names}, {remark.text}")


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


def _held(settings: Settings, details: Details) -> set[str]:
    """The tenants of the last run that may not vanish while a filter names them.

    Removing a key must always work. But beside a new key, it may be a renaming, which would leave the key unguarded.
    """
    has_new_key = not settings.virtual_keys.keys() <= set(details.configured)
    return {tenant for tenant in details.configured if has_new_key or tenant.startswith(TEAM)}


def _guarded(name: str, required: FilterSettings, keys: set[str], teams: set[str], held: set[str]) -> Iterator[Remark]:
    below = ("filters", name)
    for key in required.keys:
        if key not in keys:
            yield _on_unknown((*below, "keys"), "key", key, keys, was_there=key in held)
        elif key in required.except_keys:
            yield Remark((*below, "keys"), f'"{key}" stays unguarded, because except_keys has it too')
    for team in required.teams:
        if team not in teams:
            yield _on_unknown((*below, "teams"), "team", team, teams, was_there=TEAM + team in held)
    for key in required.except_keys:
        if key not in keys:
            yield Remark((*below, "except_keys"), f'this host knows no key "{key}"{suggestion(key, keys)}')


def _on_unknown(below: tuple[str, ...], kind: str, name: str, known: set[str], *, was_there: bool) -> Remark:
    if was_there:
        text = f'the {kind} "{name}" is gone, and the filter would guard nothing in its place'
        return Remark(below, f"{text} — write the {kind}'s new name here, or remove the old name", refuses=True)
    return Remark(below, f'this host knows no {kind} "{name}" to guard{suggestion(name, known)}')
