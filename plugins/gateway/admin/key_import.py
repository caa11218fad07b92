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
from plugins.gateway.keys.teams import TEAMS_MAX, stored
from plugins.gateway.litellm.accounts import Account, Accounts
from plugins.gateway.litellm.conversion import PROXY_TEAM
from plugins.gateway.litellm.source import unused

# Files and responses belong to a name, so a revoked key's name is taken too.
_TAKEN: Final = """
SELECT name FROM gateway.keys UNION SELECT 'team:' || name FROM gateway.teams UNION SELECT tenant FROM gateway.imported
 UNION SELECT tenant FROM gateway.ledger UNION SELECT tenant FROM gateway.files UNION SELECT tenant FROM gateway.spent
"""
_REMEMBER: Final = """INSERT INTO gateway.imported VALUES (%s, %s, %s, %s, %s) ON CONFLICT (source)
DO UPDATE SET limits = excluded.limits, nano_usd = excluded.nano_usd, resets = excluded.resets"""
_CHARGE: Final = """INSERT INTO gateway.spent VALUES (%s, %s, %s, %s)
ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = spent.nano_usd + excluded.nano_usd"""
_REVOKE: Final = """WITH gone AS (DELETE FROM gateway.keys WHERE encode(digest, 'hex') = ANY(%s) RETURNING digest)
UPDATE gateway.imported SET limits = '' FROM gone WHERE source = encode(digest, 'hex') RETURNING tenant"""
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
    return [*run.lines, *(f"revoke {name}" for (name,) in revoked), *left_out]


class _Import:
    def __init__(self, connection: Any, settings: Settings, known: dict[str, Any], taken: set[str]) -> None:
        self.lines: list[str] = []
        self.charges: list[tuple[str, str, int, int]] = []
        self._connection, self._settings, self._known = connection, settings, known
        self._taken = taken | {*settings.virtual_keys, *(TEAM + name for name in settings.teams)}

    async def store(self, account: Account, prefix: str) -> None:
        name = re.sub(r"[^A-Za-z0-9._]+", "-", account.name).strip("._-")[:56] or "imported"
        known = self._known.get(account.source)
        tenant, before, counted, resets = known or (unused(prefix + name, self._taken, "-"), "", 0, "")
        limits = account.limits | ({"team": self._known[account.team][0].removeprefix(TEAM)} if account.team else {})
        text, period = json.dumps(limits), limits["budget_period"]
        if account.source == PROXY_TEAM:
            if PROXY_TEAM not in self._settings.teams:
                raise HostError(f"the team {PROXY_TEAM} is missing — use the configuration that import-litellm prints")
            tenant, period = TEAM + PROXY_TEAM, self._settings.teams[PROXY_TEAM].budget_period
        elif text != before and await self._write(account.source, tenant, limits, is_new=not before):
            self.lines.append(f"{'change' if before else 'create'} {tenant} {text} {account.remark}".strip())
        # An edit of the duration also moves the time of renewal, but keeps the spend.
        counted = 0 if resets != account.resets and "" < resets < datetime.now(UTC).isoformat() else counted
        earlier = json.loads(before)["budget_period"] if before and account.source != PROXY_TEAM else period
        if period not in (earlier, "total") and (earlier, period) != ("day", "week"):
            self.charges.append((tenant, period, period_of(period), min(counted, account.nano_usd)))
        if (due := account.nano_usd - counted) > 0:
            self.charges += [(tenant, kind, period_of(kind), due) for kind in {period, "total"}]
            self.lines.append(f"add ${due / NANO:f} to the spend of {tenant}")
        self._taken.add(tenant)
        self._known[account.source] = tenant, text, account.nano_usd, account.resets
        await self._connection.execute(_REMEMBER, (account.source, *self._known[account.source]))

    async def _write(self, source: str, tenant: str, limits: dict[str, Any], *, is_new: bool) -> bool:
        """False if an administrator has removed the key or the team since the last import."""
        name = tenant.removeprefix(TEAM)
        try:
            columns = stored(NewKey(name=name, **limits) if name == tenant else TeamSettings(**limits))
        except ValidationError as error:
            raise HostError(
                f"{error.errors()[0]['loc'][0]} of {tenant} is out of range — change it in LiteLLM"
            ) from None
        table, names, values = (
            ("keys", "name, digest", "%s, decode(%s, 'hex')") if name == tenant else ("teams", "name", "%s")
        )
        query = f"UPDATE gateway.{table} SET limits = %s, weekly_limits = %s WHERE ({names}) = ({values})"
        if is_new:
            query = f"INSERT INTO gateway.{table} (limits, weekly_limits, {names}) VALUES (%s, %s, {values})"
            query += " ON CONFLICT DO NOTHING"
        return bool((await self._connection.execute(query, (*columns, name, source)[: query.count("%s")])).rowcount)
