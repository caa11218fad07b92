"""The boards of people, for the host's page of people."""

from collections.abc import Sequence
from typing import Final

from host.api import Belongings, Holder, HttpProblem, Person
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.storage.owners import Owner, Owners

_NAMED_MAX: Final = 10


class OwnedBoards(Belongings):
    """Lists people's boards, and gives those of a removed person a new owner."""

    def __init__(self, owners: Owners, rooms: Rooms) -> None:
        self._owners = owners
        self._rooms = rooms

    async def holders(self) -> Sequence[Holder]:
        return [Holder(Person(owner.person_id, owner.name), _summary(owner)) for owner in await self._owners.all()]

    async def remove(self, person_id: str, successor: Person | None) -> Sequence[str]:
        handover = await self._owners.hand_over(person_id, successor)
        if not handover.rooms:
            return ()
        for room in handover.rooms:
            await self._rooms.changed(room)
        sentences = [f"Renewed the owner link, the edit link and the view link of {_boards(len(handover.rooms))}."]
        if successor is not None:
            sentences.append(f"{successor.name} is the new owner, and finds the new links under My boards.")
        if handover.shared:
            shared = _boards(len(handover.shared))
            sentences.append(f"The other signed-in owners keep {shared}, and find the new links under My boards.")
        sentences.append("Everybody who should keep their access needs a new link from an owner.")
        if handover.public:
            sentences.append(f"These boards are public, so the person can still edit them: {_named(handover.public)}.")
        if handover.vacant:
            request = f"Name a new owner. These boards have no owner now: {_named(handover.vacant)}."
            raise HttpProblem(409, " ".join([request, *sentences]))
        return sentences

    async def learn(self, person: Person, known_at: float) -> None:
        await self._owners.rename(person)


def _summary(owner: Owner) -> str:
    parts = []
    if owner.boards:
        parts.append(_boards(owner.boards))
    if owner.vacant:
        parts.append(f"{_boards(owner.vacant)} without an owner")
    return ", ".join(parts)


def _boards(count: int) -> str:
    return "1 board" if count == 1 else f"{count} boards"


def _named(rooms: Sequence[str]) -> str:
    named = ", ".join(rooms[:_NAMED_MAX])
    return named if len(rooms) <= _NAMED_MAX else f"{named} and {len(rooms) - _NAMED_MAX} more"
