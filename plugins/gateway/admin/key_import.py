"""Stores the keys, teams and spend of LiteLLM. A later import takes only what has changed there."""

import json
import re
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple

import psycopg
from pydantic import BaseModel, ValidationError

from host.api import HostError, PluginContext
from plugins.gateway.admin.customer_import import EXCEPTIONS, CustomerImport, merged_exceptions, remembered
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.config.settings import BUDGETS, Settings, TeamSettings
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import TEAM
from plugins.gateway.keys.history import Change, differences, settings_of
from plugins.gateway.keys.key import Maker, digest_of
from plugins.gateway.keys.life import KEYS_MAX
from plugins.gateway.keys.postgres_records import PostgresRecords
from plugins.gateway.keys.stored_keys import NewKey, StoredKey
from plugins.gateway.keys.teams import LIMITS_SQL, TEAMS_MAX, stored
from plugins.gateway.litellm.accounts import Account, Accounts
from plugins.gateway.litellm.proxy_settings import PROXY_TEAM
from plugins.gateway.litellm.source import unused

_Limits = dict[str, Any]
_NAME_CHARS_MAX: Final = 56
"""Leaves room for the number that makes a name unique."""
_COUNTS_IN: Final = {"day": {"day", "week", "month"}, "week": {"week", "month"}, "month": {"month"}, "total": set()}
"""By a budget's period, the renewing periods that its spend counts for."""

# An imported key gets a name that no key has had, so its id is its name.
_TAKEN: Final = """
SELECT name FROM gateway.used_names UNION SELECT 'team:' || name FROM gateway.teams
 UNION SELECT tenant FROM gateway.imported WHERE NOT starts_with(tenant, 'customer:')
 UNION SELECT tenant FROM gateway.spent WHERE NOT starts_with(tenant, 'customer:')
"""
_RECALL: Final = """
SELECT source, tenant, limits, nano_usd, resets, lifetime_nano_usd, revoked_limits FROM gateway.imported
 WHERE NOT starts_with(source, 'customer:')
"""
_REMEMBER: Final = """
INSERT INTO gateway.imported (source, tenant, limits, nano_usd, resets, lifetime_nano_usd)
VALUES (%(source)s, %(tenant)s, %(limits_json)s, %(nano_usd)s, %(resets)s, %(lifetime_nano_usd)s)
ON CONFLICT (source) DO UPDATE SET limits = excluded.limits, nano_usd = excluded.nano_usd, resets = excluded.resets,
    lifetime_nano_usd = excluded.lifetime_nano_usd, revoked_limits = NULL
"""
_CHARGE: Final = """INSERT INTO gateway.spent VALUES (%s, %s, %s, %s)
ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = spent.nano_usd + excluded.nano_usd"""
_NOTE_REVOKED: Final = "UPDATE gateway.imported SET revoked_limits = %s WHERE source = %s"
_SELECT_TEAM: Final = f"SELECT {LIMITS_SQL} FROM gateway.teams WHERE name = %s FOR UPDATE"
_INSERT_TEAM: Final = "INSERT INTO gateway.teams (limits, name) VALUES (%s, %s) ON CONFLICT DO NOTHING"
_UPDATE_TEAM: Final = "UPDATE gateway.teams SET limits = %s WHERE name = %s"
_MAKER: Final = Maker("", "the import from LiteLLM")
_TOO_MANY: Final = (
    "SELECT 1 WHERE (SELECT count(*) FROM gateway.keys) > %s OR (SELECT count(*) FROM gateway.teams) > %s"
)


@dataclass(frozen=True, slots=True)
class _Imported:
    """An account as the last import saw it in LiteLLM. A new account has no limits yet.

    `revoked_limits` are those that a key had here when an import revoked it.
    """

    source: str
    tenant: str
    limits_json: str = "{}"
    nano_usd: int = 0
    resets: str = ""
    lifetime_nano_usd: int | None = None
    revoked_limits: _Limits | None = None

    @property
    def limits(self) -> _Limits:
        return dict(json.loads(self.limits_json))


class _Charge(NamedTuple):
    tenant: str
    kind: str
    period: int
    nano_usd: int


async def import_accounts(ctx: PluginContext, accounts: Accounts, *, applies: bool) -> list[str]:
    """One line per change, and per key that stays out. Stores all changes or none, and only if it `applies`."""
    configured = {digest_of(key.key.reveal().encode()).hex() for key in ctx.config.virtual_keys.values()}
    keys: list[Account] = []
    left_out: list[str] = []
    for key in accounts.keys:
        if key.refusal:
            left_out.append(f"leave out {key.name!r}: {key.refusal}")
        elif key.source in configured:
            left_out.append(f"leave out {key.name!r}: virtual_keys has this key, with the limits that it sets there")
        else:
            keys.append(key)
    async with ctx.postgres.transaction() as connection:
        run = _Import(connection, await PostgresRecords.locked(connection), ctx.config)
        await run.begin()
        for team in accounts.teams.values():
            await run.store(team, TEAM)
        for key in keys:
            await run.store(key, "")
        await run.revoke_all_but(keys)
        await run.check_counts()
        if not applies:
            raise psycopg.Rollback
        await run.finish()
    return [*run.lines, *left_out, *accounts.notes]


class _Import:
    """The steps of one import, inside its transaction."""

    def __init__(self, connection: Any, records: PostgresRecords, settings: Settings) -> None:
        self.lines: list[str] = []
        self._connection = connection
        self._records = records
        self._settings = settings
        self._charges: list[_Charge] = []
        self._customers = CustomerImport(connection)
        self._imported: dict[str, _Imported] = {}
        self._taken = {*settings.virtual_keys, *(TEAM + name for name in settings.teams)}

    async def begin(self) -> None:
        await self._connection.execute("LOCK gateway.imported")
        for row in await self._fetch(_RECALL):
            imported = _Imported(*row)
            self._imported[imported.source] = imported
        self._taken.update(tenant for (tenant,) in await self._fetch(_TAKEN))
        await self._customers.begin()

    async def store(self, account: Account, prefix: str) -> None:
        """`prefix` is `TEAM`, or "" for a key."""
        last = self._imported.get(account.source)
        if last is None:
            last = _Imported(account.source, self._new_tenant(account, prefix))
        limits = dict(account.limits)
        if account.team:
            limits["team"] = self._imported[account.team].tenant.removeprefix(TEAM)
        if account.source == PROXY_TEAM:
            # The configuration has this team's limits.
            period = self._period_of_proxy()
            self._add_spend(account, last, period, last_period=period)
        else:
            if last.revoked_limits or remembered(limits) != last.limits:
                await (self._write_team if prefix else self._write_key)(account, last, limits)
            period = limits["budget_period"]
            self._add_spend(account, last, period, last_period=last.limits.get("budget_period", period))
            self.lines += self._customers.add(last.tenant, account.customer_spends)
        now = _Imported(
            source=account.source,
            tenant=last.tenant,
            limits_json=json.dumps(remembered(limits)),
            nano_usd=account.nano_usd,
            resets=account.resets,
            lifetime_nano_usd=account.lifetime_nano_usd,
        )
        self._imported[account.source] = now
        await self._connection.execute(_REMEMBER, asdict(now))

    async def revoke_all_but(self, keys: list[Account]) -> None:
        """Revoke the keys of earlier imports that are gone, or that stay out now."""
        gone = self._imported.keys() - {key.source for key in keys}
        for source, last in self._imported.items():
            if source in gone and not last.tenant.startswith(TEAM) and (key := await self._stored_key(last)):
                await self._records.revoke(key, _MAKER)
                await self._connection.execute(_NOTE_REVOKED, (key.settings.model_dump_json(exclude_none=True), source))
                self.lines.append(f"revoke {last.tenant}")

    async def check_counts(self) -> None:
        if await self._fetch(_TOO_MANY, [KEYS_MAX, TEAMS_MAX]):
            raise HostError(f"the gateway holds at most {KEYS_MAX} keys and {TEAMS_MAX} teams — delete some first")

    async def finish(self) -> None:
        await self._records.note_first_key()
        # Last, because running gateways wait for this lock.
        await self._connection.execute("SELECT pg_advisory_xact_lock(hashtext('gateway.settle'))")
        await self._connection.cursor().executemany(_CHARGE, self._charges)
        await self._customers.finish()

    def _new_tenant(self, account: Account, prefix: str) -> str:
        if account.source == PROXY_TEAM:
            return TEAM + PROXY_TEAM
        name = re.sub(r"[^A-Za-z0-9._]+", "-", account.name).strip("._-")
        tenant = unused(prefix + (name[:_NAME_CHARS_MAX] or "imported"), self._taken, "-")
        self._taken.add(tenant)
        return tenant

    def _period_of_proxy(self) -> str:
        if PROXY_TEAM not in self._settings.teams:
            raise HostError(f"the team {PROXY_TEAM} is missing — use the configuration that import-litellm prints")
        return self._settings.teams[PROXY_TEAM].budget_period

    async def _stored_key(self, last: _Imported) -> StoredKey | None:
        """The key that an import has created, also if it has another secret by now."""
        key = await self._records.find(last.tenant)
        if key is None or key.id != last.tenant:
            return None
        return key if key.digest.hex() == last.source or await self._was_rotated(last) else None

    async def _was_rotated(self, last: _Imported) -> bool:
        revocations = await self._records.revocations_of(last.tenant, bytes.fromhex(last.source))
        return any(each.is_rotation for each in revocations)

    async def _write_key(self, account: Account, last: _Imported, limits: _Limits) -> None:
        current = await self._stored_key(last) if last.limits else None
        if last.limits:
            ours = (
                last.revoked_limits if current is None else current.settings.model_dump(mode="json", exclude_none=True)
            )
            if ours is None:
                # An administrator has removed it since the last import.
                return
            limits = _merged(ours, last.limits, limits)
        settings = _checked(NewKey, {**limits, "name": last.tenant}, last.tenant)
        if current is not None:
            await self._records.replace(current, replace(current, settings=settings), "edit", _MAKER)
        elif last.limits and await self._was_rotated(last):
            self.lines.append(f"leave out {last.tenant}: it was rotated here, so LiteLLM's secret stays revoked")
            return
        else:
            await self._records.claim_name(last.tenant, is_stored=True)
            key = StoredKey(last.tenant, settings, bytes.fromhex(account.source), _MAKER)
            if not await self._records.create(key, _MAKER):
                return
        self._report(account, last, limits, is_new=current is None)

    async def _write_team(self, account: Account, last: _Imported, limits: _Limits) -> None:
        name = last.tenant.removeprefix(TEAM)
        before = None
        if last.limits:
            rows = await self._fetch(_SELECT_TEAM, (name,))
            if not rows:
                # An administrator has removed it since the last import.
                return
            before = TeamSettings(**rows[0][0])
            limits = _merged(rows[0][0], last.limits, limits)
        after = _checked(TeamSettings, limits, last.tenant)
        text, _ = stored(after)
        cursor = await self._connection.execute(_INSERT_TEAM if before is None else _UPDATE_TEAM, (text, name))
        if cursor.rowcount:
            changed = differences(settings_of(before), settings_of(after))
            await self._records.record(Change(last.tenant, "create" if before is None else "edit", _MAKER, changed))
            self._report(account, last, limits, is_new=before is None)

    def _report(self, account: Account, last: _Imported, limits: _Limits, *, is_new: bool) -> None:
        verb = "create" if is_new else "change"
        if EXCEPTIONS in limits:
            limits = limits | {EXCEPTIONS: len(limits[EXCEPTIONS])}
        self.lines.append(f"{verb} {last.tenant} {json.dumps(limits)} {account.remark}".strip())

    def _add_spend(self, account: Account, last: _Imported, period: str, *, last_period: str) -> None:
        counted = _already_counted(account, last)
        # After a change to a shorter period, the earlier spend counts for that period too.
        self._charge(last.tenant, _COUNTS_IN[period] - _COUNTS_IN[last_period], counted)
        due = account.nano_usd - counted
        if due > 0:
            self._charge(last.tenant, {*_COUNTS_IN[period], "total"}, due)
            self.lines.append(f"add ${due / NANO:f} to the spend of {last.tenant}")

    def _charge(self, tenant: str, kinds: set[str], nano_usd: int) -> None:
        if "day" in kinds:
            # A trigger adds a day's spend to its week.
            kinds = kinds - {"week"}
        self._charges += [_Charge(tenant, kind, period_of(kind), nano_usd) for kind in kinds]

    async def _fetch(self, query: str, parameters: Any = None) -> list[Any]:
        cursor = await self._connection.execute(query, parameters)
        return list(await cursor.fetchall())


def _checked[Model: BaseModel](model: type[Model], limits: _Limits, tenant: str) -> Model:
    try:
        return model.model_validate(limits)
    except ValidationError as error:
        limit = error.errors()[0]["loc"][0]
        raise HostError(f"{limit} of {tenant} is out of range — change it in LiteLLM") from None


def _already_counted(account: Account, last: _Imported) -> int:
    """How much of the account's current spend earlier imports have added."""
    # An edit of the duration also moves the time of renewal, but keeps the spend.
    was_renewal_due = bool(last.resets) and last.resets < datetime.now(UTC).isoformat()
    if was_renewal_due and last.resets != account.resets:
        return 0
    counted = min(last.nano_usd, account.nano_usd)
    if last.lifetime_nano_usd is not None and account.lifetime_nano_usd:
        # After a manual reset, only the lifetime spend shows how much is new.
        new = account.lifetime_nano_usd - last.lifetime_nano_usd
        counted = min(counted, max(0, account.nano_usd - new))
    return counted


def _merged(ours: _Limits, before: _Limits, theirs: _Limits) -> _Limits:
    """Our limits, with those that LiteLLM has changed. A budget's amount and period change together."""
    changed = {name for name in before | theirs if before.get(name) != theirs.get(name)}
    for budget in BUDGETS.items():
        if changed.intersection(budget):
            changed.update(budget)
    exceptions = merged_exceptions(ours, before, theirs)
    changed.discard(EXCEPTIONS)
    kept = {
        name: value
        for name, value in ours.items()
        if name not in (*changed, "name", EXCEPTIONS) and value not in ("", [])
    }
    return kept | {name: value for name, value in theirs.items() if name in changed} | exceptions
