"""Gives signed-in people keys of their own, so that their calls meet every check of a key.

The names of a person's keys end with the person's tag (`tags.py`). So nobody can take the name of another's key, and
the spend of a revoked key keeps its owner.
"""

from collections.abc import Awaitable
from typing import Final

from host.api import ASGIApp, HttpProblem, Person, Receive, Scope, Send, ServiceError, person_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.keys.admission import SIGNED_IN, Admission
from plugins.gateway.keys.belongings import OwnedKeys
from plugins.gateway.keys.key import ADMINISTRATOR, SIGN_IN_PREFIX, Maker
from plugins.gateway.keys.life import Made
from plugins.gateway.keys.manager import KeyManager, NewKey
from plugins.gateway.keys.tags import TAG_CHARS

_KEYS_PER_PERSON_MAX: Final = 50
_LIMITS_CHARS_MAX: Final = 8192
_NAME_CHARS_MAX: Final = 63 - TAG_CHARS


def maker_of(person: Person | None) -> Maker:
    """The maker of a key that this caller creates. Only an administrator can do so without signing in."""
    return ADMINISTRATOR if person is None else Maker(person.id, person.name)


async def make_own_key(keys: KeyManager, person: Person, wanted: NewKey) -> Made:
    """Create a key of the person, inside `keys.changing`. Raises like `KeyLife.create`."""
    if len(wanted.name) > _NAME_CHARS_MAX:
        raise HttpProblem(422, f"name: use at most {_NAME_CHARS_MAX} characters")
    if len(wanted.model_dump_json()) > _LIMITS_CHARS_MAX:
        raise HttpProblem(422, "the lists of models, tools and objects are too long: use * in their names")
    if sum(keys.owner_of(name)[0] == person.id for name in keys.by_name) >= _KEYS_PER_PERSON_MAX:
        raise HttpProblem(429, f"you have {_KEYS_PER_PERSON_MAX} keys already: revoke one")
    tag = await keys.note_owner(person)
    if keys.has_left(person.id, wanted.team):
        raise HttpProblem(403, f"You have left the team {wanted.team}. If you are back, sign in again in a minute.")
    tagged = wanted.model_copy(update={"name": f"{wanted.name}.{tag}"})
    return await keys.life.create(tagged, maker_of(person), is_for_sign_in=wanted.name.startswith(SIGN_IN_PREFIX))


def with_people(app: ASGIApp, admission: Admission, keys: KeyManager, owned: OwnedKeys | None = None) -> ASGIApp:
    """An app that finds the key for a person who shows none. `Admission.identify` reads the result."""

    async def serve_person(person: Person, scope: Scope, receive: Receive, send: Send) -> None:
        headers = dict(scope["headers"])
        teams, asked = keys.teams.of(person), headers.get(b"x-quartet-team", b"").decode("latin-1")
        if not admission.shows_key(headers) and (teams or asked or admission.needs_keys):
            try:
                keys.require_loaded()
                scope[SIGNED_IN] = await key_id(person, _choose_team(teams, asked))
            except HttpProblem as problem:
                scope[SIGNED_IN] = ApiError(problem.status, "sign_in_refused", problem.detail)
            except ServiceError:
                scope[SIGNED_IN] = ApiError(503, "keys_unavailable", "Your key cannot be read now.", retry_after_s=1)
        await app(scope, receive, send)

    async def key_id(person: Person, team: str) -> str:
        stem = f"{SIGN_IN_PREFIX}{team}"[:_NAME_CHARS_MAX]
        if owned is not None:
            await owned.wait_for_groups(person, team)
        name = f"{stem}.{keys.tags_of(person.id)[-1]}"
        if name not in admission.by_name:
            try:
                async with keys.changing():
                    name = (await make_own_key(keys, person, NewKey(name=stem, team=team))).name
            except HttpProblem:
                # Another request, worker or host may have made it first.
                await keys.refresh()
                name = f"{stem}.{keys.tags_of(person.id)[-1]}"
                if name not in admission.by_name:
                    raise
        key = admission.by_name.get(name)
        if key is None or key.team_name != team or keys.owner_of(name)[0] != person.id:
            raise HttpProblem(403, f"The key {name} has another team or owner. Ask the administrator to revoke it.")
        return key.tenant

    # A plain function saves other requests a coroutine.
    def serve(scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        person = person_of(scope)
        return app(scope, receive, send) if person is None else serve_person(person, scope, receive, send)

    return serve


def _choose_team(teams: list[str], asked: str) -> str:
    if not teams:
        raise HttpProblem(403, "None of your groups belongs to a team. Send a key, or ask the administrator.")
    if asked not in teams and (asked or len(teams) > 1):
        raise HttpProblem(403, f"Name one of your teams in the header x-quartet-team: {', '.join(teams)}.")
    return asked or teams[0]
