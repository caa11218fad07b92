"""Makes keys and teams from LiteLLM's database. A key stays out if it would lose a limit."""

import re
from collections.abc import Collection, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final, NamedTuple

import psycopg

from host.api import HostError
from plugins.gateway.core.usage import NANO
from plugins.gateway.litellm.conversion import PROXY_TEAM, budget_period, grants
from plugins.gateway.litellm.source import Source

_Row = dict[str, Any]
_TABLES: Final = {
    "key": ("VerificationToken", "token"),
    "team": ("TeamTable", "team_id"),
    "user": ("UserTable", "user_id"),
    "member": ("TeamMembership", "team_id || '/' || user_id"),
    "organization": ("OrganizationTable", "organization_id"),
    "project": ("ProjectTable", "project_id"),
    "budget": ("BudgetTable", "budget_id"),
    "customer": ("EndUserTable", "user_id"),
    "model": ("ProxyModelTable", "model_id"),
    "config": ("Config", "param_name"),
    "tag": ("TagTable", "tag_name"),
    "access_group": ("ModelAccessGroupBudgetTable", "ctid::text"),
}
_RATES: Final = {
    "rpm_limit": "requests_per_minute",
    "tpm_limit": "tokens_per_minute",
    "max_parallel_requests": "parallel_requests_max",
}
_CARRIED: Final = frozenset({*_RATES, "max_budget", "models"})
_RESTRICTS: Final = re.compile(
    r".*(_limits?|max_budget)|(allowed|denied|enforced)_.*|max_parallel_requests|models|blocked|guardrails|policies"
    r"|aliases|model_id|agent_id|access_group_ids|end_user_budget_id|object_permission_id|disable_fallbacks"
)
"""The names of such columns, and of such members of `metadata`."""
_UNSET: Final[tuple[object, ...]] = (None, "", "{}", [], {}, ["llm_api_routes"], ["all-proxy-models"])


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


class Accounts:
    """One snapshot of the database. `path` is LiteLLM's configuration, and `waived` are limits that may be lost."""

    def __init__(self, url: str, path: Path, waived: Collection[str]) -> None:
        root = Source(path).root
        self._settings = root.table("general_settings") | root.table("litellm_settings")
        self._now, self._tables = datetime.now(UTC).isoformat(), _read(url)
        stored = [(row["model_name"], _object(row, "model_info")) for row in self._tables["model"].values()]
        self._grants, self._waived = grants(root, stored), waived
        self.notes = list(root.source.notes)
        for part in ("general_settings", "litellm_settings", "router_settings"):
            for key, value in _object(self._row("config", part), "param_value").items():
                if value not in _UNSET and key not in root.table(part):
                    note = f"{part}.{key} is only in LiteLLM's database; add it to {path.name} and import again"
                    self.notes.append(note)
        shared = ((kind, name) for kind in ("customer", "tag", "access_group") for name in self._tables[kind])
        self._shared = {f"{kind}.{limit}" for kind, name in shared for limit in _limits_in(self._row(kind, name))}
        self._proxy = {
            f"proxy.{key}" for key in ("max_budget", "global_max_parallel_requests") if self._settings.get(key)
        }
        self.teams = {f"team:{name}": self._account("team", name) for name in self._tables["team"]}
        if self._proxy:
            self.teams[PROXY_TEAM] = self._account("user", "litellm-proxy-budget")._replace(source=PROXY_TEAM)
        # The dashboard's sessions are keys too.
        self.keys = [
            self._key(name) for name, row in self._tables["key"].items() if row["team_id"] != "litellm-dashboard"
        ]

    def _row(self, kind: str, name: str | None, budget_id: str = "") -> _Row:
        """A row, with its budget's values where it has none. Empty if there is no such row."""
        row = self._tables[kind].get(name or "", {})
        budget = self._tables["budget"].get(row.get("budget_id") or budget_id, {})
        return {key: value for each in (budget, row) for key, value in each.items() if value not in _UNSET}

    def _account(self, kind: str, name: str) -> Account:
        row = self._row(kind, name)
        limits: _Row = {ours: row[theirs] for theirs, ours in _RATES.items() if row.get(theirs, 0) > 0}
        limits["budget_period"], remark = budget_period(row.get("budget_duration"))
        if "max_budget" in row:
            limits["budget_usd"] = max(0, float(row["max_budget"]))
        models = [] if row.get("user_role") == "proxy_admin" else row.get("models", [])
        if kind == "user" and "no-default-models" in models:
            models = ["no-default-models"]
        if models and "all-proxy-models" not in models and not (kind == "key" and "all-team-models" in models):
            limits["models"] = sorted({each for name in models for each in self._grants(name)})
        resets = row.get("budget_reset_at", "")
        spent = 0 if "" < resets < self._now else round(row.get("spend", 0) * NANO)
        lifetime = round(row["total_spend"] * NANO) if "total_spend" in row else None
        alias = row.get(f"{kind}_alias") or row.get("user_email") or f"{kind}-{name[:8]}"
        return Account(name if kind == "key" else f"{kind}:{name}", alias, limits, spent, resets, lifetime, remark)

    def _key(self, token: str) -> Account:
        key, made = self._row("key", token), self._account("key", token)
        rows = {"key": key} | {kind: self._row(kind, key.get(f"{kind}_id")) for kind in ("team", "user", "project")}
        rows["organization"] = self._row("organization", (rows["team"] | key).get("organization_id"))
        if "user_id" in key:
            default = _object(rows["team"], "metadata").get("team_member_budget_id", "")
            rows["member"] = self._row("member", f"{key.get('team_id')}/{key['user_id']}", default)
        team, kept = PROXY_TEAM if self._proxy else "", {f"key.{name}" for name in _CARRIED}
        # A user's limits span the user's keys, as a team's do.
        if owner := "team" if "team_id" in key else "user" if _CARRIED & rows["user"].keys() else "":
            account = self._account(owner, key[f"{owner}_id"])
            team, kept = account.source, kept | {"user.models", *(f"{owner}.{name}" for name in _CARRIED)}
            kept |= set() if self._settings.get("apply_user_budget_to_team_keys") else {"user.max_budget"}
            self.teams |= {team: account} if rows[owner] else {}
        found = {f"{kind}.{name}" for kind, row in rows.items() for name in _limits_in(row)}
        lost = found.union(self._shared, self._proxy if owner else ()).difference(kept, self._waived)
        refusal = f"it would lose {', '.join(sorted(lost))}" if lost else ""
        if "expires" in key:
            made.limits["expires"] = str(datetime.fromisoformat(key["expires"]).date() - timedelta(days=1))
            refusal = "it has expired, or expires today" if made.limits["expires"] < self._now[:10] else refusal
        if key.get("allowed_routes") in (["management_routes"], ["info_routes"]):
            refusal = "its type may call no model"
        is_orphan = owner and not rows[owner]
        if is_orphan or any(map(_is_blocked, rows.values())) or not re.fullmatch("[0-9a-f]{64}", token):
            refusal = "LiteLLM blocks it"
        return made._replace(team=team, refusal=refusal)


def _object(row: _Row, column: str) -> _Row:
    return row[column] if isinstance(row.get(column), dict) else {}


def _limits_in(row: _Row) -> Iterator[str]:
    for name, value in (_object(row, "metadata") | row).items():
        if _RESTRICTS.fullmatch(name) and value is not False and value not in _UNSET:
            yield name
    router = _object(row, "router_settings")
    if router.get("fallbacks") is not None or router.get("model_group_alias"):  # An empty list turns fallbacks off.
        yield "router_settings"


def _is_blocked(row: _Row) -> bool:
    is_inactive = _object(row, "metadata").get("scim_active") is False
    return row.get("blocked") or is_inactive or any(row.get(key, 1) < 1 for key in _RATES)


def _read(url: str) -> dict[str, dict[str, _Row]]:
    """Rows come as JSON, because their columns differ between LiteLLM's versions. Older ones also lack some tables."""
    tables: dict[str, dict[str, _Row]] = {kind: {} for kind in _TABLES}
    try:
        with psycopg.connect(url, connect_timeout=10, prepare_threshold=None) as connection:  # Poolers need None.
            connection.read_only, connection.isolation_level = True, psycopg.IsolationLevel.REPEATABLE_READ
            for kind, (name, column) in _TABLES.items():
                table = f'"LiteLLM_{name}"'
                if kind == "key" or connection.execute("SELECT WHERE to_regclass(%s) > 0", (table,)).rowcount:
                    tables[kind].update(connection.execute(f"SELECT {column}, to_json(t) FROM {table} t ORDER BY 1"))
    except psycopg.Error as error:
        # The message about a malformed address quotes its password.
        is_safe = error.sqlstate or (isinstance(error, psycopg.OperationalError) and url.count("@") < 2)
        reason = str(error).partition("\n")[0] if is_safe else "expected an address that psql accepts"
        raise HostError(f"cannot read LiteLLM's database: {reason}") from None
    return tables
