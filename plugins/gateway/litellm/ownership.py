"""Decides whose limits bind a key.

In LiteLLM, a key obeys its own limits and those of its team, its user, its project, its organization, the user's
memberships and the whole proxy. Here, a key obeys its own limits and those of one team. So one of LiteLLM's rows
becomes that team, the key's owner, and the limits of the others are lost:

    the key has                   its owner   the proxy's limits
    a team                        the team    lost
    no team, a user with limits   the user    lost
    neither                       none        kept: the key joins the proxy's team

The budgets of end users become those of the key's customers. The budget of the user's membership becomes the key's own.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Final

from plugins.gateway.config.sub_budgets import NO_BUDGET, Budget, strictest_budget
from plugins.gateway.litellm.customers import budget_in
from plugins.gateway.litellm.database import Database, Row
from plugins.gateway.litellm.fates import Fate, Rule
from plugins.gateway.litellm.restrictions import Loss, limits_in, losses_in
from plugins.gateway.litellm.source import Table

_NOT_OF_OWNER: Final = Rule(Fate.BLOCKING, "here, a key has only its own limits and those of one team")
_CHOSEN_BY_REQUESTS: Final = ("customer", "tag", "access_group")


@dataclass(frozen=True, slots=True)
class Proxy:
    """The file's settings that concern every key. `limits` has the names of those that it sets."""

    limits: list[str]
    user_budget_binds_team_keys: bool


@dataclass(frozen=True, slots=True)
class Binding:
    """The rows that bind one key in LiteLLM. Any but the key's may be missing."""

    key: Row
    team: Row
    user: Row
    others: list[Row]
    member: Row
    """The user's membership in the team, with the budget whose amount binds the user."""

    @property
    def payer(self) -> Row | None:
        """The key or the membership, whichever has the stricter budget. None if each is stricter in some way."""
        budgets = [budget_in(self.key), budget_in(self.member)]
        strictest = strictest_budget(budgets)
        return (self.key, self.member)[budgets.index(strictest)] if strictest in budgets else None

    @property
    def rows(self) -> list[Row]:
        return [self.key, self.team, self.user, *self.others]

    @property
    def owner(self) -> Row | None:
        """The row that becomes the key's team."""
        if self.key.get("team_id"):
            return self.team
        # A user's limits span the user's keys, as a team's do.
        if limits_in(self.user):
            return self.user
        return None

    def losses(self, proxy: Proxy) -> Iterator[Loss]:
        """What binds or describes the key in LiteLLM, and not here."""
        for row in self.rows:
            yield from losses_in(row)
        for row in self.others:
            yield from _lost(row.kind, _without_budget(row) if row.kind == "member" else limits_in(row))
        if self.payer is None:
            yield from _lost("member", ["max_budget"])
        if self.owner is self.team:
            yield from _lost("user", self._user_limits_on_team_key(proxy))
        if self.owner is not None:
            yield from _lost("proxy", proxy.limits)

    def _user_limits_on_team_key(self, proxy: Proxy) -> list[str]:
        """LiteLLM applies a user's rates to a team's key, the budget only on request, and the models never."""
        not_applied = {"models"} if proxy.user_budget_binds_team_keys else {"models", "max_budget"}
        return [limit for limit in limits_in(self.user) if limit not in not_applied]


def proxy_of(root: Table) -> Proxy:
    general = root.table("general_settings")
    limits = []
    if root.table("litellm_settings").number("max_budget"):
        limits.append("max_budget")
    if general.number("global_max_parallel_requests", 1):
        limits.append("global_max_parallel_requests")
    return Proxy(limits, bool(general.get("apply_user_budget_to_team_keys")))


def binding_of(key: Row, database: Database) -> Binding:
    team = database.row("team", key.get("team_id", ""))
    user = database.row("user", key.get("user_id", ""))
    organization = database.row("organization", key.get("organization_id") or team.get("organization_id", ""))
    others = [organization, database.row("project", key.get("project_id", ""))]
    member = database.row("member", "")
    if user.id:
        default = _default_of_members(team, database)
        member = database.row("member", f"{team.id}/{user.id}", default.id)
        others.append(member)
        is_own = "budget_id" in member.columns and member.get("max_budget") is not None
        if not is_own:
            member = replace(member, budget=default.columns if default.get("max_budget") else {})
        others.append(database.row("organization_member", f"{organization.id}/{user.id}"))
    return Binding(key, team, user, others, member)


def member_budget_of(team: Row, database: Database) -> Budget:
    """The budget of each member who has no own one. LiteLLM takes a default of 0 for no limit."""
    default = _default_of_members(team, database)
    return budget_in(default) if default.get("max_budget") else NO_BUDGET


def _default_of_members(team: Row, database: Database) -> Row:
    return database.row("budget", str(team.members("metadata").get("team_member_budget_id", "")))


def losses_of_every_key(database: Database) -> list[Loss]:
    """A request chooses its customer, its tags and its model's access group, so their rows can bind any key."""
    rows = (row for kind in _CHOSEN_BY_REQUESTS for row in database.rows(kind))
    by_name = {loss.name: loss for row in rows for loss in losses_of_chosen(row)}
    return list(by_name.values())


def losses_of_chosen(row: Row) -> list[Loss]:
    """What is lost of a row that a request chooses."""
    return [*losses_in(row), *_lost(row.kind, _without_budget(row) if row.kind == "customer" else limits_in(row))]


def _without_budget(row: Row) -> list[str]:
    return [limit for limit in limits_in(row) if limit != "max_budget"]


def _lost(kind: str, limits: list[str]) -> list[Loss]:
    return [Loss(f"{kind}.{limit}", _NOT_OF_OWNER) for limit in limits]
