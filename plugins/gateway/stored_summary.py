"""A file in the plugin's folder that says what the gateway has stored, and where.

The review of a configuration reads it, because `check-config` opens no database. The file has names and short hashes,
but no secrets and no amounts. It lacks what other hosts have changed since this one last ran.
"""

import hashlib
import os
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, Literal

from pydantic import BaseModel

from host.api import PluginContext, ServiceError, next_tick
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.keys.admission import TEAM, Admission, Key
from plugins.gateway.keys.clashes import Limits

KEYS_MARK: Final = "has-stored-keys"
"""This file exists while Postgres has keys."""
_FILE_NAME: Final = "stored.json"
_INTERVAL_S: Final = 2.0
_FINGERPRINT_CHARS: Final = 12
_HAS_SPEND: Final = "SELECT EXISTS (SELECT FROM gateway.ledger) OR EXISTS (SELECT FROM gateway.spent)"


class StoredAccount(BaseModel):
    """A key or a team in Postgres. `fingerprint` is that of a key's secret, or of a team's limits and groups."""

    fingerprint: str
    models: tuple[str, ...] = ()
    tools: tuple[str, ...] = ()


class Details(BaseModel):
    """The keys and teams of this host's last run, by name. `clashing` are configured ones with a stored twin.

    `in_memory` has the allowed models of those that were created without Postgres. `groups` are the model groups.
    """

    stored: dict[str, StoredAccount] = {}
    configured: list[str] = []
    clashing: list[str] = []
    in_memory: dict[str, tuple[str, ...]] = {}
    groups: list[str] = []


class Summary(BaseModel):
    """`keys` has the team of each key in Postgres, or "". `teams` are those in Postgres.

    A file of an earlier release may lack `details`, or have its spend in "Redis".
    """

    spend_in: Literal["Postgres", "Redis"] | None = None
    keys: dict[str, str] = {}
    teams: list[str] = []
    configured_keys_with_spend: list[str] = []
    configured_teams_with_spend: list[str] = []
    details: Details | None = None


def fingerprint_of(account: Key) -> str:
    """See `StoredAccount`."""
    digest = account.digest or hashlib.sha256(repr(Limits.of(account)).encode()).digest()
    return digest.hex()[:_FINGERPRINT_CHARS]


def read_summary(folder: Path) -> Summary:
    """The summary, which is empty if the file is missing or damaged."""
    try:
        return Summary.model_validate_json((folder / _FILE_NAME).read_bytes())
    except OSError, ValueError:
        return Summary()


def forget_spend_in_redis(folder: Path) -> None:
    """Record that the upgrade step has dealt with the spend in Redis. Raises `OSError`."""
    summary = read_summary(folder)
    if summary.spend_in == "Redis":
        summary.spend_in = None
        _write_summary(folder, summary)


def _write_summary(folder: Path, summary: Summary) -> None:
    draft = folder / f"{_FILE_NAME}.{os.getpid()}"
    draft.write_text(summary.model_dump_json(), encoding="utf-8")
    draft.replace(folder / _FILE_NAME)


class SummaryWriter:
    """Keeps the file current during one run."""

    def __init__(self, ctx: PluginContext, admission: Admission, groups: Callable[[], Iterable[str]]) -> None:
        self._ctx = ctx
        self._groups = groups
        self._admission = admission
        self._uses_postgres: bool = ctx.config.use_postgres
        self._written = read_summary(ctx.shared_dir)
        self._had_postgres_data = (ctx.shared_dir / KEYS_MARK).exists() or self._written.spend_in == "Postgres"
        self._spend_in = self._written.spend_in
        self._is_loaded = False
        self._descriptions: dict[str, tuple[Key, StoredAccount]] = {}
        self._details = self._written.details
        self._details_revision = -1

    async def run(self) -> None:
        """Write each change until cancelled. Start it after the stored keys' first load was tried."""
        try:
            while self._uses_postgres:
                if not self._is_loaded and not self._admission.awaits_stored_keys:
                    with suppress(ServiceError):
                        await self._examine_postgres()
                self.write_as_leader()
                await next_tick(_INTERVAL_S)
        finally:
            self.write_as_leader()

    def note_bill(self) -> None:
        """The store has spend from now on. Any worker may be the only one that knows."""
        if self._uses_postgres and self._spend_in != "Postgres":
            self._spend_in = "Postgres"
            self._write()

    async def _examine_postgres(self) -> None:
        has_spend = await self._ctx.postgres.fetch_value(_HAS_SPEND)
        self._is_loaded = True
        if has_spend:
            self._spend_in = "Postgres"
        elif self._had_postgres_data and not self._admission.stored_keys:
            remedy = "if postgres.url has changed, set it back, or move the data with `quartet dump` and `restore`"
            self._ctx.log.warning("Postgres has none of the keys and spend of this host's last run", remedy=remedy)

    def write_as_leader(self) -> None:
        """Call it after each change of keys, teams or the configuration, so that the next review knows of it."""
        if self._ctx.siblings.is_leader:
            self._write()

    def _write(self) -> None:
        summary = self._summary()
        if summary == self._written:
            return
        folder = self._ctx.shared_dir
        if self._uses_postgres and self._spend_in != "Postgres" and read_summary(folder).spend_in == "Postgres":
            self._spend_in = summary.spend_in = "Postgres"
        # A full disk is no reason to stop serving. The next turn tries again.
        with suppress(OSError):
            _write_summary(folder, summary)
            self._written = summary

    def _summary(self) -> Summary:
        admission = self._admission
        summary = self._written.model_copy()
        summary.spend_in = self._spend_in
        if self._uses_postgres and admission.awaits_stored_keys:
            return summary
        summary.details = self._current_details()
        if self._uses_postgres:
            summary.configured_keys_with_spend = _with_spend(admission.configured, admission.by_name)
            summary.configured_teams_with_spend = _with_spend(admission.configured_teams, admission.teams)
            summary.keys = {name: key.team_name for name, key in admission.stored_keys.items()}
            summary.teams = sorted(admission.stored_teams)
        return summary

    def _current_details(self) -> Details:
        admission = self._admission
        groups = sorted(self._groups())
        if self._details is None or self._details_revision != admission.revision or self._details.groups != groups:
            self._details_revision = admission.revision
            configured = [*admission.configured, *(TEAM + name for name in admission.configured_teams)]
            self._details = Details(configured=sorted(configured), groups=groups)
            created = [*admission.stored_keys.values(), *admission.stored_teams.values()]
            if self._uses_postgres:
                self._details.clashing = sorted(account.name for account in admission.clashing())
                self._details.stored = self._described(created)
            else:
                self._details.in_memory = {account.name: account.models for account in created if account.models}
        return self._details

    def _described(self, accounts: Iterable[Key]) -> dict[str, StoredAccount]:
        """A change replaces an account's `Key`, so the descriptions of all others are still right."""
        known = self._descriptions
        self._descriptions = {}
        for account in accounts:
            entry = known.get(account.tenant)
            if entry is None or entry[0] is not account:
                entry = account, _description_of(account)
            self._descriptions[account.tenant] = entry
        return {account.name: description for account, description in self._descriptions.values()}


def _description_of(account: Key) -> StoredAccount:
    return StoredAccount(fingerprint=fingerprint_of(account), models=account.models, tools=account.tools)


def _with_spend(names: Iterable[str], accounts: Mapping[str, Key]) -> list[str]:
    """The named accounts that have used some of a budget of their own."""
    found = []
    for name in sorted(names):
        account = accounts[name]
        if account.spending.budget_nano_usd is not None and account.spending.spent(period_of(account.budget_period)):
            found.append(name)
    return found
