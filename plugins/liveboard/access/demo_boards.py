"""Demo boards: the landing boards, the lobby, and boards that have only ever been opened with `?demo`."""

import re
from typing import Final
from urllib.parse import parse_qsl

from host.api import HttpProblem, Scope, read_flag
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import LANDING, LOBBY, RoomRow

LIFE_TTLS: Final = 24
"""The lobby starts anew after this many `demo_ttl`, even while somebody has it open."""


def is_landing(name: str) -> bool:
    """Whether this is a board behind /liveboard, shared or private. No list shows it."""
    return re.match(LANDING, name) is not None


def wants_demo(name: str, scope: Scope, settings: Settings) -> bool:
    """Whether a client opens a board as a demo."""
    query = dict(parse_qsl(scope.get("query_string", b"").decode("latin-1"), keep_blank_values=True))
    return settings.demo and (name == LOBBY or is_landing(name) or read_flag(query, "demo"))


def is_demo(row: RoomRow, settings: Settings) -> bool:
    """Whether visitors may break this board. A lobby from before demo boards existed counts, but has no `demo_ttl`."""
    return settings.demo and (row.demo or row.id == LOBBY)


def require_demo(settings: Settings) -> None:
    """Raise `HttpProblem` 404 on a host that runs for real work only."""
    if not settings.demo:
        raise HttpProblem(404, "this host runs Liveboard without its demo (plugins.liveboard.demo = false)")
