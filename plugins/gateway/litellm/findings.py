"""Collects what an import does not carry over, and stops it at a blocking entry."""

from collections import defaultdict
from collections.abc import Collection
from typing import Final, NamedTuple

from host.api import HostError

_PLACES_SHOWN_MAX: Final = 20
_Places = dict[str, None]
"""A set that keeps its order. A place is a line of a file, or a key or a table of the database."""


class _Blocker(NamedTuple):
    name: str
    reason: str


class Findings:
    """The notes and the blocking entries of one import."""

    def __init__(self) -> None:
        self.notes: defaultdict[str, _Places] = defaultdict(dict)
        self._blockers: defaultdict[_Blocker, _Places] = defaultdict(dict)

    def note(self, text: str, place: str) -> None:
        self.notes[text][place] = None

    def block(self, name: str, reason: str, place: str) -> None:
        """Stop the import, unless `--without` has this name."""
        self._blockers[_Blocker(name, reason)][place] = None

    def check(self, waived: Collection[str]) -> None:
        """Raise a `HostError` that lists every blocking entry that is not waived."""
        remaining = [each for each in self._blockers if each.name not in waived]
        if not remaining:
            return
        lines = ["nothing was imported, because these entries cannot be carried over:"]
        lines += [f"  {self._describe(each)}" for each in remaining]
        options = dict.fromkeys(f"--without {each.name}" for each in remaining)
        lines += ["Change each entry, or give it up with its option:", f"  {' '.join(options)}"]
        raise HostError("\n".join(lines))

    def lines(self, waived: Collection[str]) -> list[str]:
        """The blocking entries, the waived names that match none, and the notes."""
        lines = [f"without {self._describe(each)}" for each in self._blockers]
        names = {each.name for each in self._blockers}
        lines += [f"--without {name} changes nothing here" for name in waived if name not in names]
        lines += [_with_places(text, places) for text, places in self.notes.items()]
        return lines

    def _describe(self, blocker: _Blocker) -> str:
        return _with_places(f"{blocker.name}: {blocker.reason}", self._blockers[blocker])


def printable(line: str) -> str:
    """The line without line breaks and other control characters."""
    return "".join(filter(str.isprintable, line))


def _with_places(text: str, places: _Places) -> str:
    shown = list(places)[:_PLACES_SHOWN_MAX]
    if len(places) > len(shown):
        shown.append(f"and {len(places) - len(shown)} more")
    return printable(f"{text} ({', '.join(shown)})")
