"""Makes keys and teams from LiteLLM's database. `ownership` decides whose limits bind a key."""

import re
from collections.abc import Collection, Iterable, Sequence
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any, Final, NamedTuple

from plugins.gateway.core.usage import NANO
from plugins.gateway.litellm.conversion import gateway_settings
from plugins.gateway.litellm.customers import Customers, CustomerSpend
from plugins.gateway.litellm.database import Database, Row
from plugins.gateway.litellm.durations import budget_period
from plugins.gateway.litellm.fates import Fate
from plugins.gateway.litellm.model_grants import GroupedModel, ModelGrants
from plugins.gateway.litellm.ownership import (
    Binding,
    binding_of,
    losses_of_chosen,
    losses_of_every_key,
    member_budget_of,
    proxy_of,
)
from plugins.gateway.litellm.proxy_settings import PROXY_TEAM
from plugins.gateway.litellm.restrictions import RATES, Loss, is_blocked, losses_in
from plugins.gateway.litellm.source import Source
from plugins.gateway.litellm.stored_settings import judge_stored, only_in_database

_DASHBOARD_TEAM: Final = "litellm-dashboard"
"""The sessions of LiteLLM's admin page are keys of this team."""
_PROXY_USER: Final = "litellm-proxy-budget"
"""LiteLLM counts the spend of the whole proxy for this user."""
_DIGEST: Final = re.compile("[0-9a-f]{64}")


class Account(NamedTuple):
    """A key, whose `source` is its digest, or a team. `team` is a source too. A key with a `refusal` stays out."""

    source: str
    name: str
    limits: dict[str, Any]
    nano_usd: int
    resets: str
    lifetime_nano_usd: int | None
    remark: str
    team: str = ""
    refusal: str = ""
    customer_spends: Sequence[CustomerSpend] = ()


class Accounts:
    """One snapshot of the database. `path` is LiteLLM's configuration, and `waived` are entries that may be lost."""

    def __init__(self, url: str, path: Path, waived: Collection[str]) -> None:
        self._waived = waived
        self._now = datetime.now(UTC)
        self._source = Source(path)
        self._database = Database(url)
        root = self._source.root
        self._proxy = proxy_of(root)
        self._grants = ModelGrants(root, map(_grouped, self._database.rows("model")))
        self._shared_losses = losses_of_every_key(self._database)
        self._customers = Customers(self._database, root.table("litellm_settings"), self._now)
        self._keys_of_members: dict[str, list[str]] = {}

        self.notes = list(self._source.notes)
        for name in only_in_database(self._database, root):
            self.notes.append(f"{name} is only in LiteLLM's database; add it to {path.name} and import again")
        self.teams: dict[str, Account] = {}
        for row in self._database.rows("team"):
            team = self._add_team(row)
            if not is_blocked(row):
                self._report(losses_in(row), f"team {team.name}")
        if self._proxy.limits:
            spender = self._account(self._database.row("user", _PROXY_USER))
            self.teams[PROXY_TEAM] = spender._replace(source=PROXY_TEAM)
        self.keys = [self._key(row) for row in self._database.rows("key") if row.get("team_id") != _DASHBOARD_TEAM]
        self.notes += self._customers.notes
        for names in self._keys_of_members.values():
            if len(names) > 1:
                self.notes.append(f"the keys {', '.join(names)} shared one member's budget; now each can spend it")

    def check(self) -> list[str]:
        """One line for each thing in the file or the database that is not carried over.

        Raises:
            HostError: a blocking entry is not waived.
        """
        gateway_settings(self._source)
        judge_stored(self._database, self._source)
        for row in (*self._database.rows("model"), *self._database.rows("config")):
            self._report(losses_in(row), "LiteLLM's database")
        self._source.findings.check(self._waived)
        return self._source.findings.lines(self._waived)

    def _key(self, row: Row) -> Account:
        key = self._account(row)
        binding = binding_of(row, self._database)
        team = self._team_of(binding)
        refusal = self._why_unusable(binding)
        if not refusal:
            of_customers = losses_of_chosen(self._customers.default_of(row))
            lost = self._report([*binding.losses(self._proxy), *self._shared_losses, *of_customers], f"key {key.name}")
            refusal = f"it would lose {', '.join(lost)}" if lost else ""
        if refusal:
            return key._replace(team=team, refusal=refusal)
        key = self._with_member_budget(key, binding)
        customers = self._customers.of(row)
        return key._replace(team=team, limits=key.limits | customers.limits, customer_spends=customers.spends)

    def _with_member_budget(self, key: Account, binding: Binding) -> Account:
        """No person who signs in here owns an imported key, so the team's budget per member does not bind it."""
        if binding.member.get("max_budget") is not None:
            self._keys_of_members.setdefault(binding.member.id, []).append(key.name)
        if binding.payer is not binding.member:
            return key
        member = self._account(binding.member)
        budget = {name: member.limits[name] for name in ("budget_usd", "budget_period")}
        remark = f"it has the budget and the spend of its member; {member.remark}".removesuffix("; ")
        return member._replace(source=key.source, name=key.name, limits=key.limits | budget, remark=remark)

    def _team_of(self, binding: Binding) -> str:
        if binding.owner is not None and binding.owner.exists:
            return self._add_team(binding.owner).source
        return PROXY_TEAM if self._proxy.limits else ""

    def _add_team(self, row: Row) -> Account:
        source = _source_of(row)
        if source not in self.teams:
            self.teams[source] = self._account(row)
        return self.teams[source]

    def _why_unusable(self, binding: Binding) -> str:
        """Why a key stays out whatever `--without` names, or ""."""
        key = binding.key
        is_orphan = binding.owner is not None and not binding.owner.exists
        if is_orphan or any(map(is_blocked, binding.rows)) or not _DIGEST.fullmatch(key.id):
            return "LiteLLM blocks it"
        if key.get("allowed_routes") in (["management_routes"], ["info_routes"]):
            return "its type may call no model"
        if key.get("expires") and _last_day(key) < self._now.date():
            return "it has expired, or expires today"
        return ""

    def _report(self, losses: Iterable[Loss], place: str) -> list[str]:
        """Add losses to the findings. Returns the names of those that block and are not waived."""
        blocking = set()
        for loss in losses:
            if loss.rule.fate is Fate.HARMLESS:
                self._source.findings.note(f"columns ignored; {loss.rule.reason}", loss.name)
            else:
                self._source.findings.block(loss.name, loss.rule.reason, place)
                blocking.add(loss.name)
        return sorted(blocking.difference(self._waived))

    def _account(self, row: Row) -> Account:
        period = budget_period(row.get("budget_duration"))
        resets = row.get("budget_reset_at", "")
        is_renewal_due = bool(resets) and resets < self._now.isoformat()
        spent_usd = 0 if is_renewal_due else row.get("spend", 0)
        lifetime_usd = row.get("total_spend")
        return Account(
            source=_source_of(row),
            name=row.get(f"{row.kind}_alias") or row.get("user_email") or f"{row.kind}-{row.id[:8]}",
            limits=self._limits(row, period.name),
            nano_usd=round(spent_usd * NANO),
            resets=resets,
            lifetime_nano_usd=None if lifetime_usd is None else round(lifetime_usd * NANO),
            remark=period.remark,
        )

    def _limits(self, row: Row, period: str) -> dict[str, Any]:
        limits = {ours: row.get(theirs) for theirs, ours in RATES.items() if row.get(theirs, 0) > 0}
        limits["budget_period"] = period
        if row.get("max_budget") is not None:
            limits["budget_usd"] = max(0, float(row.get("max_budget")))
        if models := _allowed_models(row):
            limits["models"] = sorted({pattern for name in models for pattern in self._grants.patterns(name)})
        if row.kind == "key" and row.get("expires"):
            limits["expires"] = str(_last_day(row))
        if row.kind == "team" and (of_members := member_budget_of(row, self._database)).usd is not None:
            limits |= of_members.settings("member")
        return limits


def _allowed_models(row: Row) -> list[str]:
    """Empty if the row allows all models."""
    models: list[str] = row.get("models", [])
    if row.get("user_role") == "proxy_admin":
        return []
    if row.kind == "user" and "no-default-models" in models:
        # No model has this name, so it allows none.
        return ["no-default-models"]
    if "all-proxy-models" in models or (row.kind == "key" and "all-team-models" in models):
        return []
    return models


def _source_of(row: Row) -> str:
    return row.id if row.kind == "key" else f"{row.kind}:{row.id}"


def _last_day(key: Row) -> date:
    """Our keys expire at midnight, so this is the last whole day."""
    return datetime.fromisoformat(key.get("expires")).date() - timedelta(days=1)


def _grouped(model: Row) -> GroupedModel:
    return GroupedModel(model.get("model_name", ""), model.members("model_info").get("access_groups") or [])
