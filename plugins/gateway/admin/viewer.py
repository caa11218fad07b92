"""Decides which keys, teams and spend a caller of the admin routes may see and change."""

from collections.abc import Iterable
from typing import Any, Final

from host.api import HttpProblem, PluginContext, Request
from plugins.gateway.admin.spend_sums import Sight
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.keys.people import maker_of

MEMBERS: Final = "the signed-in members of a team"


class Viewer:
    """An administrator, or a person with a team or a key. For anybody else, it raises like `require_admin`."""

    def __init__(self, ctx: PluginContext, keys: KeyManager, request: Request) -> None:
        self.person = person = request.person
        self.own_teams = keys.teams.of(person) if person else []
        self.led_teams = keys.teams.of(person, "lead_groups") if person else []
        self.tag = keys.tags_of(person.id)[-1] if person else ""
        self.maker = maker_of(person)
        self.is_admin = True
        self._keys = keys
        try:
            ctx.require_admin(request.scope)
        except HttpProblem:
            self.is_admin = False
            if person is None or not (self.own_teams or self.key_teams()):
                raise

    def manages(self, team: str) -> bool:
        """Whether the caller may change all keys of the team."""
        return self.is_admin or team in self.led_teams

    def role_for(self, team: str, key_id: str) -> str:
        """The caller's highest role for the key with this id or name. See `life.ROLES`."""
        if self.manages(team):
            return "administrator" if self.is_admin else "lead"
        return "member" if self.person is not None and self._keys.owns(self.person.id, key_id) else ""

    def sees(self, team: str, key_id: str) -> bool:
        """Whether the caller may see a key, its spend and its history."""
        return bool(self.role_for(team, key_id))

    async def sight(self) -> Sight | None:
        """`sees` for the lines of the ledger. None stands for all of them."""
        if self.is_admin:
            return None
        tagged = await self._keys.ledger.ids_tagged([self.tag])
        return Sight(self.led_teams, {key_id for key_id in tagged if self.sees("", key_id)})

    def key_teams(self) -> dict[str, str]:
        """The names of the keys that the caller may see and revoke, each with its team."""
        keys = self._keys.by_name.items()
        return {name: key.team_name for name, key in keys if self.is_admin or self.sees(key.team_name, key.tenant)}

    def find_key(self, name: str) -> dict[str, Any] | None:
        """One of those keys as it is listed."""
        return next((key for key in self._keys.listed([name]) if self.sees(key["team"], key["id"])), None)

    def key(self, name: str) -> dict[str, Any]:
        """Like `find_key`. Raises `HttpProblem` 404 for any other key."""
        if found := self.find_key(name):
            return found
        raise HttpProblem(404, f"there is no key named {name}")

    def team_names(self) -> list[str]:
        """The caller's teams."""
        return self._keys.teams.names() if self.is_admin else self.own_teams

    def teams(self, names: Iterable[str]) -> list[dict[str, Any]]:
        """These of the caller's teams, each with its visible keys and members."""
        teams = self._keys.teams.listed(names)
        if self.is_admin:
            return teams
        seen = self.key_teams()
        return [
            team | {"keys": [name for name in team["keys"] if name in seen], "members": self._members_of(team)}
            for team in teams
        ]

    def _members_of(self, team: dict[str, Any]) -> list[dict[str, Any]]:
        own_id = self.person.id if self.person else ""
        return [member for member in team["members"] if self.manages(team["name"]) or member["person"] == own_id]
