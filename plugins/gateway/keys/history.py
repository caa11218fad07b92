"""The history of keys and teams: who has changed what, and when. It has no secrets."""

import json
from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NotRequired, TypedDict

from pydantic import BaseModel

from host.api import Secret
from plugins.gateway.config.settings import KeySettings, TeamSettings
from plugins.gateway.keys.key import Maker

if TYPE_CHECKING:
    from host.api import Postgres

ERASED: Final = "(erased)"
_IN_MEMORY_MAX: Final = 10_000
_ENTRIES_MAX: Final = 1000
"""Of one table in one change. An import can bring a hundred thousand, and a page shows many changes."""
_NO_SETTINGS: Final = {"name", "key"}
_DEFAULTS: Final = {
    **KeySettings(key=Secret("never shown")).model_dump(mode="json", exclude=_NO_SETTINGS),
    **TeamSettings().model_dump(mode="json"),
}
_INSERT: Final = """INSERT INTO gateway.history (account, action, by_id, by_name, differences, entries)
VALUES (%s, %s, %s, %s, %s, %s)"""
_PAGE: Final = """
SELECT newest.* FROM unnest(%(accounts)s::text[]) AS wanted, LATERAL (
    SELECT number, at, account, action, by_id, by_name, differences FROM gateway.history
     WHERE account = wanted AND number < %(before)s ORDER BY number DESC LIMIT %(count)s
) AS newest ORDER BY number DESC LIMIT %(count)s
"""
_NAMING: Final = "SELECT number, differences FROM gateway.history WHERE entries @> ARRAY[%s::text] FOR UPDATE"
_ERASE: Final = "UPDATE gateway.history SET differences = %s, entries = array_remove(entries, %s) WHERE number = %s"


class Difference(TypedDict):
    """One changed value. If the setting is a table, such as the exceptions for customers, `entry` names the row."""

    setting: str
    entry: NotRequired[str]
    before: Any
    after: Any


class Change(NamedTuple):
    """What somebody has done. `account` is a key's id, or `team:` and a name."""

    account: str
    action: str
    by: Maker
    differences: Sequence[Difference]


class Recorded(NamedTuple):
    """A change in the history."""

    number: int
    at: datetime
    change: Change


def settings_of(limits: BaseModel | None) -> dict[str, Any]:
    """The settings of a key or a team that differ from the defaults, without a secret."""
    return {} if limits is None else limits.model_dump(mode="json", exclude=_NO_SETTINGS, exclude_defaults=True)


def differences(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[Difference]:
    """What differs between two results of `settings_of`, or between any two JSON objects."""
    found: list[Difference] = []
    for setting in {**before, **after}:
        old = before.get(setting, _DEFAULTS.get(setting))
        new = after.get(setting, _DEFAULTS.get(setting))
        if isinstance(old, dict) and isinstance(new, dict):
            found.extend(_in_table(setting, old, new))
        elif old != new:
            found.append(Difference(setting=setting, before=old, after=new))
    return found


def _in_table(setting: str, before: dict[str, Any], after: dict[str, Any]) -> Iterator[Difference]:
    changed = [entry for entry in before | after if before.get(entry) != after.get(entry)]
    for entry in changed[:_ENTRIES_MAX]:
        yield Difference(setting=setting, entry=entry, before=before.get(entry), after=after.get(entry))
    if len(changed) > _ENTRIES_MAX:
        yield Difference(setting=setting, before=None, after=f"{len(changed) - _ENTRIES_MAX} more entries changed")


async def write_change(connection: Any, change: Change) -> None:
    """Record a change in the transaction that makes it."""
    entries = [each["entry"] for each in change.differences if "entry" in each]
    values = (change.account, change.action, *change.by, json.dumps(change.differences), entries)
    await connection.execute(_INSERT, values)


class History:
    """The changes are in Postgres, or else the newest ones are in memory. Methods raise `ServiceError`."""

    def __init__(self, postgres: "Postgres | None") -> None:
        self._postgres = postgres
        self._in_memory: deque[Recorded] = deque(maxlen=_IN_MEMORY_MAX)

    async def record(self, change: Change) -> None:
        """Record a change that has no transaction."""
        if self._postgres is not None:
            await write_change(self._postgres, change)
            return
        last = self._in_memory[-1].number if self._in_memory else 0
        self._in_memory.append(Recorded(last + 1, datetime.now(UTC), change))

    async def newest(self, accounts: Collection[str], before: int, count: int) -> list[Recorded]:
        """Up to `count` changes of these accounts whose numbers are below `before`, the newest first."""
        if self._postgres is None:
            earlier = (each for each in reversed(self._in_memory) if each.number < before)
            return list(islice((each for each in earlier if each.change.account in accounts), count))
        rows = await self._postgres.fetch_all(_PAGE, {"accounts": list(accounts), "before": before, "count": count})
        return [
            Recorded(number, at, Change(account, action, Maker(by_id, by_name), changed))
            for number, at, account, action, by_id, by_name, changed in rows
        ]

    async def erase_customer(self, name: str) -> int:
        """Replace a customer's name with `ERASED`. Returns the number of changes that had it."""
        if self._postgres is None:
            return sum(_erase(each.change.differences, name) for each in self._in_memory)
        async with self._postgres.transaction() as connection:
            cursor = await connection.execute(_NAMING, (name,))
            rows = await cursor.fetchall()
            for number, changed in rows:
                _erase(changed, name)
                await connection.execute(_ERASE, (json.dumps(changed), name, number))
        return len(rows)


def _erase(changed: Sequence[Difference], name: str) -> bool:
    naming = [each for each in changed if each.get("entry") == name]
    for each in naming:
        each["entry"] = ERASED
    return bool(naming)
