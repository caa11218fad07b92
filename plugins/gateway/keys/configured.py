"""Gives configured keys their ids, and writes the configuration's changes of keys and teams into the history.

Each worker compares its configuration with the recorded one, so only the first finds a change.
"""

import json
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.config.settings import KeySettings, TeamSettings
from plugins.gateway.core.key_ids import SEPARATOR
from plugins.gateway.keys.history import Change, differences, settings_of
from plugins.gateway.keys.key import Maker, Revocation, digest_of
from plugins.gateway.keys.records import Configured, Records

CONFIGURATION: Final = Maker("", "the configuration")


async def record_configuration(
    records: Records, keys: Mapping[str, KeySettings], teams: Mapping[str, TeamSettings]
) -> dict[str, str]:
    """Record these keys and teams as the configured ones. Returns the keys' ids by their names."""
    recorded = await records.configured()
    wanted = {TEAM + name: Configured(TEAM + name, json.dumps(settings_of(team)), b"") for name, team in teams.items()}
    for name, key in keys.items():
        digest = digest_of(key.key.reveal().encode())
        key_id = await _id_of(records, name, digest, recorded.get(name))
        wanted[name] = Configured(key_id, json.dumps(settings_of(key)), digest)
    removed = {name: before._replace(settings=None) for name, before in recorded.items() if name not in wanted}
    for name, after in (removed | wanted).items():
        before = recorded.get(name)
        if after != before:
            await records.put_configured(name, after)
            await _record_change(records, before, after)
    return {name: wanted[name].id for name in keys}


async def _id_of(records: Records, name: str, digest: bytes, recorded: Configured | None) -> str:
    """A configured key keeps its id with its name. It takes a stored key's id only if it has that key's secret too."""
    if recorded is not None and recorded.settings is not None and recorded.digest == digest:
        return recorded.id
    twin = await records.find(name)
    if twin is not None and (twin.digest == digest or recorded is None):
        return twin.id
    if revocations := await records.revocations_of(name, digest):
        return revocations[-1].key_id
    if recorded is not None:
        return recorded.id
    await records.claim_name(name, is_stored=False)
    return f"{name}{SEPARATOR}config" if await records.was_stored(name) else name


async def _record_change(records: Records, before: Configured | None, after: Configured) -> None:
    if before is not None and before.settings is not None:
        if after.settings is not None and after.id == before.id:
            await _record_edit(records, before, after)
            return
        await _record_removal(records, before)
    if after.settings is not None:
        await records.record(Change(after.id, "create", CONFIGURATION, differences({}, _settings_in(after))))


async def _record_edit(records: Records, before: Configured, after: Configured) -> None:
    settings = _settings_in(before)
    if after.digest != before.digest:
        await records.end_secret(Revocation(before.digest, before.id, settings.get("team", ""), is_rotation=True))
        await records.record(Change(after.id, "rotate", CONFIGURATION, []))
    if changed := differences(settings, _settings_in(after)):
        await records.record(Change(after.id, "edit", CONFIGURATION, changed))


async def _record_removal(records: Records, before: Configured) -> None:
    settings = _settings_in(before)
    if before.digest:
        await records.end_secret(Revocation(before.digest, before.id, settings.get("team", ""), is_rotation=False))
    await records.record(Change(before.id, "delete", CONFIGURATION, differences(settings, {})))


def _settings_in(configured: Configured) -> dict[str, Any]:
    return dict(json.loads(configured.settings or "{}"))
