"""Collects cursors and unfinished strokes, and sends them in one frame per tick. Stores nothing.

The server does not parse these bytes. Only a person's latest state counts. Ink accumulates until the next tick, up to a
limit.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Final

from plugins.liveboard.core.frames import (
    INK_BYTES_MAX,
    People,
    Person,
    Presence,
    encode_frame,
)
from plugins.liveboard.core.move_frames import move_bytes, moves_bytes

INKS_MAX: Final = 16
"""Pieces of ink of one client within a tick; older ones are dropped, and the stroke itself comes when it is done."""
COLOURS: Final = (0x2468CF, 0x0C8577, 0x7247D6, 0xB97300, 0xC2417C, 0x55791A, 0xC4431F, 0x5B6675, 0x7D4E2D, 0x9B26A8)
"""The colours of people. A client that asks for any other colour keeps it."""


@dataclass(slots=True)
class Present:
    """One client of this host in a room. `rev` and `digest` are as it reported them last."""

    person: Person
    heard_at: float
    state: bytes = b""
    inks: list[bytes] = field(default_factory=list)
    has_moved: bool = False
    rev: int = 0
    digest: bytes = bytes(32)


@dataclass(slots=True)
class RemotePresence:
    """The room's participants on another host, as last reported by that host."""

    heard_at: float
    people: tuple[Person, ...] = ()
    reports: tuple[tuple[int, int, bytes], ...] = ()
    states: dict[int, bytes] = field(default_factory=dict)


class PresenceBoard:
    """Everybody in a room, on this host and elsewhere."""

    def __init__(self) -> None:
        self.here: dict[int, Present] = {}
        self.elsewhere: dict[bytes, RemotePresence] = {}
        self.has_moved = False
        self.people_changed = False
        self.reports_changed = False
        # Those of whom everybody was told, by number. None where clients differ, so that the next news decide.
        self._told: dict[int, Person | None] = {}
        # Parts of a frame from other hosts, since the last tick.
        self._arrived: dict[int, bytes] = {}

    def enter(self, person: Person, now: float) -> Present:
        present = self.here[person.number] = Present(person, now)
        self.people_changed = True
        return present

    def hear(self, present: Present, now: float) -> None:
        """Record activity from a participant, restoring one who was presumed gone."""
        present.heard_at = now
        if present.person.number not in self.here:
            self.here[present.person.number] = present
            self.people_changed = self.reports_changed = True

    def leave(self, number: int) -> None:
        if self.here.pop(number, None) is not None:
            self.people_changed = self.reports_changed = True

    def move(self, present: Present, frame: Presence) -> None:
        """Apply a client's presence update."""
        if frame.state:
            present.state = frame.state
        if frame.ink:
            present.inks.append(frame.ink)
            del present.inks[:-INKS_MAX]
            while sum(map(len, present.inks)) > INK_BYTES_MAX:
                del present.inks[0]
        present.has_moved = self.has_moved = True

    def report(self, present: Present, rev: int, digest: bytes) -> None:
        if (present.rev, present.digest) != (rev, digest):
            present.rev, present.digest = rev, digest
            self.reports_changed = True

    def moved_here(self) -> list[tuple[int, bytes]]:
        """Return the next frame's parts for local participants who moved, and mark them as sent."""
        parts = []
        for number, present in self.here.items():
            if present.has_moved:
                parts.append((number, move_bytes(number, present.state, present.inks)))
                present.has_moved = False
                present.inks = []
        self.has_moved = False
        return parts

    def arrived(self, host: bytes, number: int, part: bytes, state: bytes) -> None:
        """Take up the part of somebody on another host; the latest counts."""
        self._arrived[number] = part
        if host in self.elsewhere and state:
            self.elsewhere[host].states[number] = state
        self.has_moved = True

    def take_arrived(self) -> list[bytes]:
        parts = list(self._arrived.values())
        self._arrived.clear()
        return parts

    def whole(self) -> bytes:
        """A frame with everybody's latest state."""
        parts = [move_bytes(number, each.state, ()) for number, each in self.here.items() if each.state]
        for host in self.elsewhere.values():
            parts += [move_bytes(number, state, ()) for number, state in host.states.items()]
        return moves_bytes(parts)

    def people(self) -> list[Person]:
        """Everybody, those here first."""
        people = [present.person for present in self.here.values()]
        for host in self.elsewhere.values():
            people += host.people
        return people

    def separate_colours(self) -> None:
        """Give a free colour to each person here who shares one. Between hosts, the lower number keeps its colour."""
        used = {person.color for person in self.people()}
        free = [colour for colour in COLOURS if colour not in used]
        remote = [person for host in self.elsewhere.values() for person in host.people]
        taken: set[int] = set()
        for number, present in self.here.items():
            colour = present.person.color
            if not free or colour not in COLOURS:
                continue
            if colour in taken or any(other.color == colour and other.number < number for other in remote):
                present.person = replace(present.person, color=free.pop(0))
            taken.add(colour)

    def whole_people(self) -> bytes:
        """A frame that lists everybody."""
        people = tuple(self.people())
        self._told |= dict.fromkeys(self._told.keys() ^ {person.number for person in people})
        return encode_frame(People(True, people, ()))

    def people_news(self) -> bytes:
        """A frame listing the participants who joined, changed or left since the last such frame."""
        now = {person.number: person for person in self.people()}
        came = tuple(person for number, person in now.items() if self._told.get(number) != person)
        left = tuple(number for number in self._told if number not in now)
        self._told = dict(now)
        return encode_frame(People(False, came, left))

    def reports_here(self) -> list[tuple[int, int, bytes]]:
        return [(number, each.rev, each.digest) for number, each in self.here.items()]

    def reports(self) -> Iterable[tuple[int, int, bytes]]:
        yield from self.reports_here()
        for host in self.elsewhere.values():
            yield from host.reports

    def forget_silent(self, now: float, ttl_s: float) -> None:
        """Forget other hosts that have said nothing for so long."""
        silent = [host for host, each in self.elsewhere.items() if now - each.heard_at > ttl_s]
        for host in silent:
            del self.elsewhere[host]
            self.people_changed = self.reports_changed = True
