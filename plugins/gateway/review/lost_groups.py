"""Names the keys and teams that lose a group when it is renamed or removed.

It compares with the groups of the last run. The known models cannot tell, because a local server may have any name.
"""

from collections.abc import Collection, Iterable, Iterator
from fnmatch import fnmatchcase
from typing import Final

from host.api import Remark
from plugins.gateway.config.settings import Settings
from plugins.gateway.keys.admission import TEAM
from plugins.gateway.stored_summary import Summary

_NAMES_SHOWN_MAX: Final = 100


def review_lost_groups(settings: Settings, stored: Summary) -> Iterator[Remark]:
    """One remark for each group that is gone, if a list of models names it."""
    if stored.details is None:
        return
    added = settings.models.keys() - stored.details.groups
    allowed = {name: account.models for name, account in stored.details.stored.items()} | stored.details.in_memory
    allowed |= {name: key.models for name, key in settings.virtual_keys.items()}
    allowed |= {TEAM + name: team.models for name, team in settings.teams.items()}
    for group in stored.details.groups:
        if group in settings.models:
            continue
        losers = sorted(name for name, patterns in allowed.items() if _loses(patterns, group, added))
        if losers:
            remedy = "if it has a new name, add that name to their models"
            text = f'the group "{group}" is gone, and these keys or teams lose it: {_listed(losers)}'
            yield Remark(("models",), f"{text} — {remedy}")


def _loses(patterns: Iterable[str], group: str, added: Collection[str]) -> bool:
    """A pattern that also matches each added group has followed a renaming, and `*` names no group."""
    matching = [pattern for pattern in patterns if fnmatchcase(group, pattern) or pattern == group]
    if not matching or "*" in matching:
        return False
    return not added or not all(any(fnmatchcase(name, pattern) for pattern in matching) for name in added)


def _listed(names: list[str]) -> str:
    shown = ", ".join(names[:_NAMES_SHOWN_MAX])
    more = f" and {len(names) - _NAMES_SHOWN_MAX} more" if len(names) > _NAMES_SHOWN_MAX else ""
    return shown + more
