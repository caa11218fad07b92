"""A file in the plugin's folder that says what the gateway has stored, and where.

The review of a configuration reads it, because `check-config` opens no database. The file has names, but no secrets
and no amounts. It lacks what other hosts have changed since this one last ran.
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
from plugins.gateway.config.settings import Settings
from plugins.gateway.keys.admission import Admission, Key

Store = Literal["Postgres", "Redis", "memory"]

KEYS_MARK: Final = "has-stored-keys"
"""This file exists while Postgres has keys. Earlier releases write it too."""
_FILE_NAME: Final = "stored.json"
_INTERVAL_S: Final = 2.0
_HAS_SPEND: Final = "SELECT EXISTS (SELECT FROM gateway.ledger) OR EXISTS (SELECT FROM gateway.spent)"


class Summary(BaseModel):
    """`keys` has the team of each key in Postgres, or "". `teams` are those in Postgres."""

    spend_in: Store | None = None
    keys: dict[str, str] = {}
    teams: list[str] = []
    configured_keys_with_spend: list[str] = []
    configured_teams_with_spend: list[str] = []


def store_of(settings: Settings) -> Store:
    """Where a gateway with these settings records spend."""
    if settings.use_postgres:
        return "Postgres"
    return "Redis" if settings.use_redis else "memory"


def read_summary(folder: Path) -> Summary:
    """The summary, which is empty if the file is missing or damaged."""
    try:
        return Summary.model_validate_json((folder / _FILE_NAME).read_bytes())
    except (OSError, ValueError):
        return Summary()


class SummaryWriter:
    """Keeps the file current during one run."""

    def __init__(self, ctx: PluginContext, admission: Admission, settings: Callable[[], Settings]) -> None:
        self._ctx = ctx
        self._admission = admission
        self._settings = settings
        self._store = store_of(ctx.config)
        self._written = read_summary(ctx.shared_dir)
        self._had_postgres_data = (ctx.shared_dir / KEYS_MARK).exists() or self._written.spend_in == "Postgres"
        self._spend_in = self._written.spend_in
        self._is_loaded = self._store != "Postgres"

    async def run(self) -> None:
        """Write each change until cancelled. Start it after the stored keys' first load was tried."""
        try:
            while self._store != "memory":
                if not self._is_loaded and not self._admission.awaits_stored_keys:
                    with suppress(ServiceError):
                        await self._examine_postgres()
                self._write_as_leader()
                await next_tick(_INTERVAL_S)
        finally:
            self._write_as_leader()

    def note_bill(self) -> None:
        """The store has spend from now on. Any worker may be the only one that knows."""
        if self._store not in ("memory", self._spend_in):
            self._spend_in = self._store
            self._write()

    async def _examine_postgres(self) -> None:
        has_spend = await self._ctx.postgres.fetch_value(_HAS_SPEND)
        self._is_loaded = True
        if has_spend:
            self._spend_in = "Postgres"
        elif self._had_postgres_data and not self._stored_keys():
            remedy = "if postgres.url has changed, set it back, or move the data with `quartet dump` and `restore`"
            self._ctx.log.warning("Postgres has none of the keys and spend of this host's last run", remedy=remedy)

    def _write_as_leader(self) -> None:
        if self._ctx.siblings.is_leader and self._store != "memory":
            self._write()

    def _write(self) -> None:
        summary = self._summary()
        if summary == self._written:
            return
        folder = self._ctx.shared_dir
        if read_summary(folder).spend_in == self._store:
            self._spend_in = self._store
            summary.spend_in = self._store
        draft = folder / f"{_FILE_NAME}.{os.getpid()}"
        # A full disk is no reason to stop serving. The next turn tries again.
        with suppress(OSError):
            draft.write_text(summary.model_dump_json(), encoding="utf-8")
            draft.replace(folder / _FILE_NAME)
            self._written = summary

    def _summary(self) -> Summary:
        admission = self._admission
        summary = self._written.model_copy()
        summary.spend_in = self._spend_in
        if not self._is_loaded:
            return summary
        summary.configured_keys_with_spend = _with_spend(admission.configured, admission.by_name)
        summary.configured_teams_with_spend = _with_spend(admission.configured_teams, admission.teams)
        if self._store == "Postgres":
            summary.keys = self._stored_keys()
            # A configured team hides the stored one of its name.
            only_configured = admission.configured_teams.difference(self._written.teams)
            summary.teams = sorted(admission.teams.keys() - only_configured)
        return summary

    def _stored_keys(self) -> dict[str, str]:
        secrets = [key.key.reveal().encode() for key in self._settings().virtual_keys.values()]
        configured = {hashlib.sha256(secret).digest() for secret in secrets}
        return {name: key.team_name for name, key in self._admission.by_name.items() if key.digest not in configured}


def _with_spend(names: Iterable[str], accounts: Mapping[str, Key]) -> list[str]:
    """The named accounts that have used some of a budget of their own."""
    found = []
    for name in sorted(names):
        account = accounts[name]
        if account.spending.budget_nano_usd is not None and account.spending.spent(period_of(account.budget_period)):
            found.append(name)
    return found
