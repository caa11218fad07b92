"""Leads the addresses of released manuals to today's pages, by the table `moved.toml`.

A browser does not send an address's anchor, but keeps it through a redirect. So the page at which an old address
arrives carries that address's former anchors, each with a link to its new place.
"""

import tomllib
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from host.site.manual.places import MANUAL

_TABLE: Final = Path(__file__).with_name("moved.toml")
_PAGE_KEY: Final = ""


@dataclass(frozen=True, slots=True)
class Moves:
    pages: dict[str, str] = field(default_factory=dict)
    """Today's address of each page that is gone."""
    sections: dict[str, dict[str, str]] = field(default_factory=dict)
    """For a page of today: the former anchors that arrive there, each with today's address."""


def read_moves() -> Moves:
    moves = Moves()
    for page, places in tomllib.loads(_TABLE.read_text(encoding="utf-8")).items():
        addresses = {anchor: f"{MANUAL}/{place}" for anchor, place in places.items()}
        former = f"{MANUAL}/{page}"
        if _PAGE_KEY in addresses:
            moves.pages[former] = addresses.pop(_PAGE_KEY)
        arrival = moves.pages.get(former, former)
        elsewhere = {anchor: address for anchor, address in addresses.items() if address != f"{arrival}#{anchor}"}
        moves.sections.setdefault(arrival, {}).update(elsewhere)
    return moves
