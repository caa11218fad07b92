"""The tables of `/gateway/keys`, a page of each at a time."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from plugins.gateway.admin.viewer import Viewer
from plugins.gateway.keys.manager import KeyManager

ROWS_SHOWN: Final = 50
_OFFSET_DIGITS_MAX: Final = 9


def tables_of(keys: KeyManager, viewer: Viewer, query: Mapping[str, str]) -> dict[str, Any]:
    """The rows that the query asks for. `find` keeps the keys whose name, team or owner has this text."""
    find = query.get("find", "").strip()
    text = find.lower()
    seen = viewer.key_teams()
    key_names = list(seen)
    if text:
        key_names = [name for name in seen if text in f"{name}\n{seen[name]}\n{keys.owner_of(name)[1]}".lower()]
    all_teams = viewer.team_names()
    team_names = [name for name in all_teams if text in name.lower()]
    kind, _, settled = query.get("settle", "").partition("/")
    opened = {"keys": query.get("key"), "teams": query.get("team")} | ({kind: settled} if settled else {})
    paging = {}
    key_names, paging["keys"] = _page(key_names, query.get("keys_offset", ""), opened["keys"])
    team_names, paging["teams"] = _page(team_names, query.get("teams_offset", ""), opened["teams"])
    teams = viewer.teams(team_names)
    members = [(team, member) for team in teams for member in team["members"]]
    members, paging["members"] = _page(members, query.get("members_offset", ""))
    offsets = {f"{name}_offset": page["offset"] for name, page in paging.items() if page["offset"]}
    return {
        "teams": teams,
        "keys": keys.listed(key_names),
        "members": members,
        "team_names": all_teams,
        "clashes": keys.clashes() if viewer.is_admin else [],
        "paging": paging,
        "asked": offsets | ({"find": find} if find else {}),
    }


def _page(rows: Sequence[Any], asked: str, opened: str | None = None) -> tuple[list[Any], dict[str, Any]]:
    """The page at the asked offset, or that of the row whose form is open."""
    place = int(asked[:_OFFSET_DIGITS_MAX]) if asked.isdecimal() else 0
    if opened in rows:
        place = rows.index(opened)
    offset = max(0, min(place, len(rows) - 1)) // ROWS_SHOWN * ROWS_SHOWN
    end = min(offset + ROWS_SHOWN, len(rows))
    paging = {
        "offset": offset,
        "end": end,
        "count": len(rows),
        "previous": offset - ROWS_SHOWN if offset else None,
        "next": end if end < len(rows) else None,
    }
    return list(rows[offset:end]), paging
