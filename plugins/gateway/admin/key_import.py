"""Stores the keys, teams and spend of LiteLLM. A later import takes only what has changed there."""

import hashlib
import json
import re
from datetime import UTC, datetime
from typing import Any, Final

import psycopg
from pydantic import ValidationError

from host.api import HostError, PluginContext
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.config.settings import Settings, TeamSettings
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import TEAM
from plugins.gateway.keys.manager import KEYS_MAX, NewKey
from plugins.gateway.keys.teams import LIMITS_SQL, TEAMS_MAX, stored
from plugins.gateway.litellm.accounts import Account, Accounts
from plugins.gateway.litellm.conversion import PROXY_TEAM
from plugins.gateway.litellm.source import unused

# Files and responses belong to a name, so a revoked key's name is taken too.
_TAKEN: Final = """
SELECT name FROM gateway.keys UNION SELECT 'team:' || name FROM gateway.teams UNION SELECT tenant FROM gateway.imported
 UNION SELECT tenant FROM gateway.ledger UNION SELECT tenant FROM gateway.files UNION SELECT tenant FROM gateway.spent
"""
_REMEMBER: Final = """INSERT INTO gateway.imported VALUES (%s, %s, %s, %s, %s, NULL, %s) ON CONFLICT (source)
DO UPDATE SET limits = excluded.limits, nano_usd = excluded.nano_usd, resets = excluded.resets, revoked_limits = NULL,
lifetime_nano_usd = excluded.lifetime_nano_usd"""
_CHARGE: Final = """INSERT INTO gateway.spent VALUES (%s, %s, %s, %s)
ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = spent.nano_usd + excluded.nano_usd"""
_REVOKE: Final = f"""WITH gone AS (
DELETE FROM gateway.keys WHERE encode(digest, 'hex') = ANY(%s) RETURNING digest, {LIMITS_SQL} AS had
) UPDATE gateway.imported SET revoked_limits = had FROM gone WHERE source = encode(digest, 'hex') RETURNING tenant"""
_COUNTS_IN: Final = {"day": {"day", "week", "month"}, "week": {"week", "month"}, "month": {"month"}, "total": set()}
_TOO_MANY: Final = "SELECT WHERE (SELECT count(*) FROM gateway.keys) > %s OR (SELECT count(*) FROM gateway.teams) > %s"


async def import_accounts(ctx: PluginContext, accounts: Accounts, *, applies: bool) -> list[str]:
    """One line per change, and per key that stays out. Stores all changes or none, and only if it `applies`."""
    async with ctx.postgres.transaction() as connection:
        await connection.execute("LOCK gateway.imported")
        known = {row[0]: row[1:] for row in await (await connection.execute("TABLE gateway.imported")).fetchall()}
        run = _Import(
            connection, ctx.config, known, {row[0] for row in await (await connection.execute(_TAKEN)).fetchall()}
        )
        configured = {hashlib.sha256(key.key.reveal().encode()).hexdigest() for key in ctx.config.virtual_keys.values()}
        keys = {key.source: key for key in accounts.keys if not key.refusal and key.source not in configured}
        for account in (*accounts.teams.values(), *keys.values()):
            await run.store(account, "" if account.source in keys else TEAM)
        revoked = await (await connection.execute(_REVOKE, (list(known.keys() - keys),))).fetchall()
        if (await connection.execute(_TOO_MANY, (KEYS_MAX, TEAMS_MAX))).rowcount:
            raise HostError(f"the gateway holds at most {KEYS_MAX} keys and {TEAMS_MAX} teams — delete some first")
        if not applies:
            raise psycopg.Rollback
        await connection.execute("INSERT INTO gateway.has_had_keys DEFAULT VALUES ON CONFLICT DO NOTHING")
        # Last, because running gateways wait for this lock.
        await connection.execute("SELECT pg_advisory_xact_lock(hashtext('gateway.settle'))")
        await connection.cursor().executemany(_CHARGE, run.charges)
    left_out = (f"leave out {key.name!r}: {key.refusal}" for key in accounts.keys if key.refusal)
    return [*run.lines, *(f"revoke {name}" for (name,) in revoked), *left_out, *accounts.notes]


class _Import:
    def __init__(self, connection: Any, settings: Settings, known: dict[str, Any], taken: set[str]) -> None:
        self.lines: list[str] = []
        self.charges: list[tuple[str, str, int, int]] = []
        self._connection, self._settings, self._known = connection, settings, known
        self._taken = taken | {*settings.virtual_keys, *(TEAM + name for name in settings.teams)}

    async def store(self, account: Account, prefix: str) -> None:
        name = re.sub(r"[^A-Za-z0-9._]+", "-", account.name).strip("._-")[:56] or "imported"
        known = self._known.get(account.source) or (unused(prefix + name, self._taken, "-"), "", 0, "", None, None)
        tenant, before, counted, resets, revoked, lifetime = known
        limits = account.limits | ({"team": self._known[account.team][0].removeprefix(TEAM)} if account.team else {})
        text, period = json.dumps(limits), limits["budget_period"]
        if account.source == PROXY_TEAM:
            if PROXY_TEAM not in self._settings.teams:
                raise HostError(f"the team {PROXY_TEAM} is missing — use the configuration that import-litellm prints")
            tenant, period = TEAM + PROXY_TEAM, self._settings.teams[PROXY_TEAM].budget_period
        elif (revoked or text != before) and (line := await self._write(account, tenant, limits, before, revoked)):
            self.lines.append(line)
        # An edit of the duration also moves the time of renewal, but keeps the spend.
        counted = 0 if resets != account.resets and "" < resets < datetime.now(UTC).isoformat() else counted
        if lifetime is not None and account.lifetime_nano_usd:  # It shows the spend after a manual reset.
            counted = min(counted, max(0, account.nano_usd - (account.lifetime_nano_usd - lifetime)))
        earlier = json.loads(before)["budget_period"] if before and account.source != PROXY_TEAM else period
        self._charge(tenant, _COUNTS_IN[period] - _COUNTS_IN[earlier], min(counted, account.nano_usd))
        if (due := account.nano_usd - counted) > 0:
            self._charge(tenant, {*_COUNTS_IN[period], "total"}, due)
            self.lines.append(f"add ${due / NANO:f} to the spend of {tenant}")
        self._taken.add(tenant)
        self._known[account.source] = tenant, text, account.nano_usd, account.resets, account.lifetime_nano_usd
        await self._connection.execute(_REMEMBER, (account.source, *self._known[account.source]))

    def _charge(self, tenant: str, kinds: set[str], nano_usd: int) -> None:
        # A trigger adds a day's spend to its week.
        self.charges += [(tenant, it, period_of(it), nano_usd) for it in kinds if it != "week" or "day" not in kinds]

    async def _write(self, account: Account, tenant: str, limits: dict[str, Any], before: str, revoked: Any) -> str:
        """The line to print. Empty if an administrator has removed the key or the team since the last import."""
        name = tenant.removeprefix(TEAM)
        table, names, values = ("keys", "name, digest", "%s, %s") if name == tenant else ("teams", "name", "%s")
        identity = (name, bytes.fromhex(account.source)) if name == tenant else (name,)
        query = f"SELECT {LIMITS_SQL} FROM gateway.{table} WHERE ({names}) = ({values}) FOR UPDATE"
        row = await (await self._connection.execute(query, identity)).fetchone()
        if before and not (row or revoked):
            return ""
        limits = _merged(row[0] if row else revoked, json.loads(before), limits) if before else limits
        try:
            columns = stored(NewKey(name=name, **limits) if name == tenant else TeamSettings(**limits))
        except ValidationError as error:
            raise HostError(
                f"{error.errors()[0]['loc'][0]} of {tenant} is out of range — change it in LiteLLM"
            ) from None
        query = f"UPDATE gateway.{table} SET limits = %s, weekly_limits = %s WHERE ({names}) = ({values})"
        if not (before and row):
            query = f"INSERT INTO gateway.{table} (limits, weekly_limits, {names}) VALUES (%s, %s, {values})"
            query += " ON CONFLICT DO NOTHING"
        line = f"{'change' if row else 'create'} {tenant} {json.dumps(limits)} {account.remark}".strip()
        return line if (await self._connection.execute(query, (*columns, *identity))).rowcount else ""


def _merged(ours: dict[str, Any], before: dict[str, Any], theirs: dict[str, Any]) -> dict[str, Any]:
    """Our limits, with those that LiteLLM has changed. A budget's amount and period change together."""
    changed = {name for name in before | theirs if before.get(name) != theirs.get(name)}
    if changed & (budget := {"budget_usd", "budget_period"}):
        changed |= budget
    kept = {name: value for name, value in ours.items() if name not in (*changed, "name") and value not in ("", [])}
    return kept | {name: value for name, value in theirs.items() if name in changed}
