"""The page `/-/people` and its API, for administrators."""

import math
from collections.abc import Callable, Mapping
from dataclasses import asdict
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field

from host.asgi import Request, Response, json_response
from host.base.errors import HttpProblem
from host.base.person import Person
from host.descriptors import Operation, Scope
from host.site.people import Failure, Listed, Listing, People

PEOPLE_PER_PAGE: Final = 100
_NO_STORE: Final = {"Cache-Control": "no-store"}
_AT_THE_PROVIDER: Final = (
    "The host cannot disable the account at your identity provider. Until you do that, the person can sign in again."
)


class RemovalRequest(BaseModel):
    """Whom to remove, and who gets their boards."""

    model_config = ConfigDict(extra="forbid")

    id: str = Field(min_length=1, max_length=255, description="The id of the person to remove.")
    successor: str | None = Field(
        None,
        min_length=1,
        max_length=255,
        description="The id of the person who gets the boards. By default you, if you are signed in.",
    )


class _PageQuery(BaseModel):
    q: str = Field("", max_length=255)
    page: int = Field(1, ge=1)


class PeopleRoutes:
    """The handlers. `authorize` raises for anybody but an administrator."""

    def __init__(self, people: People, authorize: Callable[[Scope], None]) -> None:
        self._people = people
        self._authorize = authorize

    @Operation(
        "GET",
        "/-/people.json",
        "The people who have sessions, keys or boards",
        responses={200: "The people. `not_asked` names the plugins whose part is missing"},
        admin=True,
    )
    async def list_people(self, request: Request) -> Response:
        self._authorize(request.scope)
        listing = await self._people.listing()
        return json_response(_document(_by_name(listing), listing.failures), headers=_NO_STORE)

    @Operation(
        "POST",
        "/-/people/remove",
        "Remove a person: end their sessions, revoke their keys, and give their boards a new owner",
        request=RemovalRequest,
        responses={
            200: "Removed. `notes` say what was done, and what is left to you",
            404: "The person or the successor is unknown, and nothing was changed",
            409: "Removed in part. `not_done` says what a plugin needs, such as a successor",
            503: "A plugin is down. `not_done` names the missing parts. Repeat the request",
        },
        admin=True,
    )
    async def remove(self, request: Request) -> Response:
        self._authorize(request.scope)
        wanted = await request.json(RemovalRequest)
        if wanted.successor == wanted.id:
            raise HttpProblem(422, f"successor: {wanted.id!r} is the person to remove. Name another person")
        listing = await self._people.listing()
        person = listing.person(wanted.id, "person")
        successor = _successor(wanted, listing, request.person)
        removal = await self._people.remove(person, successor)
        result: dict[str, Any] = {
            "person": {"id": person.id, "name": person.name},
            "notes": [asdict(note) for note in removal.notes],
            "not_done": _failures(removal.failures),
            "reminder": _AT_THE_PROVIDER,
        }
        if not removal.failures:
            return json_response(result, headers=_NO_STORE)
        status = 409 if all(each.is_refusal for each in removal.failures) else 503
        plugins = ", ".join(each.plugin for each in removal.failures)
        detail = f"the removal of {person.name} is not complete in {plugins}. Repeat it to finish"
        raise HttpProblem(status, detail, headers=_NO_STORE, **result)

    async def page(self, request: Request) -> Mapping[str, Any]:
        """What the page shows. Anybody but an administrator gets only the button for the token."""
        try:
            self._authorize(request.scope)
        except HttpProblem:
            return {"is_admin": False}
        wanted = request.query_as(_PageQuery)
        listing = await self._people.listing()
        words = wanted.q.strip().casefold()
        found = [each for each in _by_name(listing) if words in f"{each.person.name} {each.person.id}".casefold()]
        page_count = max(1, math.ceil(len(found) / PEOPLE_PER_PAGE))
        # A removal may have emptied the last page.
        number = min(wanted.page, page_count)
        shown = found[(number - 1) * PEOPLE_PER_PAGE : number * PEOPLE_PER_PAGE]
        pages = {"question": wanted.q, "page_number": number, "page_count": page_count}
        return {"is_admin": True, "you": request.person, **pages, **_document(shown, listing.failures)}


def _successor(wanted: RemovalRequest, listing: Listing, administrator: Person | None) -> Person | None:
    if administrator is not None and administrator.id != wanted.id and wanted.successor in (None, administrator.id):
        return administrator
    return None if wanted.successor is None else listing.person(wanted.successor, "successor")


def _by_name(listing: Listing) -> list[Listed]:
    return sorted(listing.people.values(), key=lambda each: (each.person.name.casefold(), each.person.id))


def _document(listed: list[Listed], failures: list[Failure]) -> dict[str, Any]:
    people = []
    for each in listed:
        holds = [{"plugin": note.plugin, "text": note.text} for note in each.holds]
        people.append({"id": each.person.id, "name": each.person.name, "holds": holds})
    return {"people": people, "not_asked": _failures(failures)}


def _failures(failures: list[Failure]) -> list[dict[str, str]]:
    return [{"plugin": each.plugin, "text": each.reason} for each in failures]
