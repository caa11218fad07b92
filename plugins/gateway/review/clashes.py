"""Keeps each key, team and secret in one place: the configuration or the store. `keys/clashes.py` explains twins."""

from collections.abc import Iterator
from typing import Final

from host.api import Remark
from plugins.gateway.config.settings import Settings
from plugins.gateway.keys.admission import TEAM
from plugins.gateway.keys.key import Key, digest_of, team_of
from plugins.gateway.stored_summary import Details, Summary, fingerprint_of

_STRICTER: Final = "so the stricter limits of both apply"
_KEEPS: Final = "The entry takes over that key's files and spend only if it has the same name and secret"
_IF_GONE: Final = "If another host has removed it since this host last ran, start once without this entry"


def review_clashes(settings: Settings, stored: Summary) -> Iterator[Remark]:
    """Refuse a new twin. Only name one that the site has already, because that site must still start."""
    details = stored.details or Details()
    by_fingerprint = {account.fingerprint: tenant for tenant, account in details.stored.items()}
    for name, key in settings.virtual_keys.items():
        fingerprint = fingerprint_of(Key(name, digest_of(key.key.reveal().encode())))
        twin = name if name in stored.keys else by_fingerprint.get(fingerprint)
        if twin is None:
            continue
        clash = "a stored key has this name" if twin == name else f"the stored key {twin} has this secret"
        if twin in details.stored and name not in details.clashing:
            remedy = f"first run `quartet gateway keys revoke {twin}`. {_KEEPS}. {_IF_GONE}"
            yield Remark(("virtual_keys", name), f"{clash} — {remedy}", refuses=True)
        else:
            yield Remark(("virtual_keys", name), f"{clash}, {_STRICTER} — see `quartet gateway keys list`")
    for name, team in settings.teams.items():
        if name in stored.teams:
            yield _on_team(name, fingerprint_of(team_of(name, team)), details)
    yield from _twins_that_remain(settings, details)


def _on_team(name: str, fingerprint: str, details: Details) -> Remark:
    """A team with keys cannot be deleted first. So it may move into the configuration, if it moves unchanged."""
    twin = details.stored.get(TEAM + name)
    delete = f"`quartet gateway teams delete {name}`"
    if twin is None or twin.fingerprint == fingerprint or TEAM + name in details.clashing:
        return Remark(("teams", name), f"a stored team has this name, {_STRICTER} — delete it with {delete}")
    remedy = f"to move it here, write the same limits and groups, reload, and run {delete}. {_IF_GONE}"
    return Remark(("teams", name), f"a stored team has this name, and other settings — {remedy}", refuses=True)


def _twins_that_remain(settings: Settings, details: Details) -> Iterator[Remark]:
    for tenant in details.clashing:
        name = tenant.removeprefix(TEAM)
        if name != tenant and name not in settings.teams:
            yield Remark(("teams",), f'the stored team "{name}" remains, with its own limits and groups')
        elif name == tenant and name not in settings.virtual_keys:
            text = f'the key "{name}" is stored too, and keeps working with the stored limits — to end it, revoke it'
            yield Remark(("virtual_keys",), text)
