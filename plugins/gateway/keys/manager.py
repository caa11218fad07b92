"""Creates and revokes virtual keys at run time, and keeps the ledger of usage.

Both are in memory and, optionally, in Postgres. A key has 256 random bits and is stored as its SHA-256 digest. The
ledger is written every `WRITE_INTERVAL_S`, so a kill -9 loses at most that much usage.
"""

import hashlib
import secrets
from collections import defaultdict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Annotated, Any, Final

import structlog
import trio
from pydantic import Field
from pydantic_core import from_json

from host.api import HttpProblem, OutcomeUnknown, Secret, ServiceUnavailable
from plugins.gateway.clock import now_ms
from plugins.gateway.config.settings import KeySettings, LimitedSettings, Name
from plugins.gateway.core.usage import NANO, Usage
from plugins.gateway.keys.admission import PREFIX, TEAM, Admission, Key, key_of, period_of
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.keys.teams import TeamManager, limits_of
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from host.api import Postgres

WRITE_INTERVAL_S: Final = 2.0
KEYS_MAX: Final = 10_000

_Place = tuple[str, str, str]

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class NewKey(LimitedSettings):
    """A key to be made; limits as in the configuration."""

    name: Name
    team: str = ""
    expires: Annotated[str, Field(pattern=r"^(\d{4}-\d\d-\d\d)?$")] = ""


class KeyManager:
    """Makes, lists and revokes keys, and keeps the ledger. `run` must run when there is a Postgres."""

    def __init__(
        self, admission: Admission, limits: LocalLimits, postgres: "Postgres | None", workers: Workers
    ) -> None:
        self.teams = TeamManager(admission, postgres)
        self._admission = admission
        self._limits = limits
        self._postgres = postgres
        self._workers = workers
        workers.register("reload_keys", self._refresh)
        self._loading = trio.Lock()
        self._writing = trio.Lock()
        # (tenant, team, model) to requests, input tokens, output tokens, nano-dollars; not yet written, and in all.
        self._unwritten: dict[_Place, list[int]] = defaultdict(lambda: [0, 0, 0, 0])
        self._ledger: dict[_Place, list[int]] = defaultdict(lambda: [0, 0, 0, 0])

    def bill(self, tenant: str, model: str, usage: Usage, cost_nano_usd: int) -> None:
        """An upstream has worked for a key: also for a stream that was broken off."""
        key = self._admission.by_name.get(tenant)
        if key is not None:
            self._limits.bill(key, usage, cost_nano_usd, now_ms())
        for book in (self._ledger, self._unwritten) if self._postgres is not None else (self._ledger,):
            line = book[tenant, key.team_name if key is not None else "", model]
            line[0] += 1
            line[1] += usage.input_tokens
            line[2] += usage.output_tokens
            line[3] += cost_nano_usd

    @asynccontextmanager
    async def changing(self) -> AsyncIterator[None]:
        """Wrap each change of a key or a team in this. Afterwards the change is in effect in all workers."""
        # A load that began before the change would undo it in memory.
        async with self._loading:
            yield
        if self._postgres is not None:
            await self._workers.call_others("reload_keys")

    async def make(self, wanted: NewKey) -> str:
        """Create a key and return its text, which cannot be shown again.

        Raises:
            HttpProblem: 409 there is one of that name, 422 there is no such team, 429 there are too many.
            ServiceUnavailable: Postgres is away; the key was not made.
        """
        if wanted.name in self._admission.by_name:
            raise HttpProblem(409, f"there is a key named {wanted.name}")
        if len(self._admission.by_name) >= KEYS_MAX:
            raise HttpProblem(429, f"there are {KEYS_MAX} keys already")
        if wanted.team and wanted.team not in self._admission.teams:
            raise HttpProblem(422, f"team: there is no team named {wanted.team}")
        text = PREFIX + secrets.token_urlsafe(32)
        digest = hashlib.sha256(text.encode()).digest()
        try:
            key = _key(wanted, digest)
        except ValueError as error:
            raise HttpProblem(422, f"expires: {error}") from None
        if self._postgres is not None:
            query = "INSERT INTO gateway.keys (name, digest, limits) VALUES (%s, %s, %s) ON CONFLICT DO NOTHING"
            if not await self._postgres.execute(query, (wanted.name, digest, wanted.model_dump_json())):
                raise HttpProblem(409, f"there is a key named {wanted.name}")
        self._admission.add(key)
        return text

    async def revoke(self, name: str) -> None:
        """Revoke a key at once.

        Raises:
            HttpProblem: 404 there is none, 409 it is in the configuration.
        """
        if name in self._admission.configured:
            raise HttpProblem(409, f"the key {name} is in the configuration: remove it there")
        if self._postgres is not None:
            # First: with the last key gone nothing else would say that there was one.
            await self._postgres.execute("INSERT INTO gateway.has_had_keys DEFAULT VALUES ON CONFLICT DO NOTHING")
            await self._postgres.execute("DELETE FROM gateway.keys WHERE name = %s", (name,))
        if not self._admission.remove(name):
            raise HttpProblem(404, f"there is no key named {name}")

    def listed(self) -> list[dict[str, Any]]:
        """The keys with their limits and what they have spent in their present periods."""
        return [
            {
                "name": name,
                "configured": name in self._admission.configured,
                "team": key.team_name,
                **limits_of(key),
                "expires": key.expires.isoformat() if key.expires else None,
            }
            for name, key in self._admission.by_name.items()
        ]

    async def usage(self) -> dict[str, Any]:
        """The ledger, by key and model: since the start, or of all time and all hosts when it is in Postgres."""
        lines: list[tuple[Any, ...]] = [(*place, *line) for place, line in self._ledger.items()]
        if self._postgres is not None:
            await self._write()
            query = (
                "SELECT tenant, team, model, sum(requests)::bigint, sum(input_tokens)::bigint, "
                "sum(output_tokens)::bigint, sum(nano_usd)::bigint FROM gateway.ledger "
                "GROUP BY tenant, team, model ORDER BY 7 DESC LIMIT 1000"
            )
            lines = [tuple(row) for row in await self._postgres.fetch_all(query)]
        names = ("key", "team", "model", "requests", "input_tokens", "output_tokens")
        return {
            "since": "all time" if self._postgres is not None else "the start",
            "lines": [dict(zip(names, line[:6], strict=True)) | {"cost_usd": line[6] / NANO} for line in lines],
        }

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Load the keys and what they have spent, then write the ledger, until cancelled; then once more."""
        await self._load()
        task_status.started()
        try:
            while True:
                await trio.sleep(WRITE_INTERVAL_S)
                await self._refresh()
        finally:
            with trio.move_on_after(WRITE_INTERVAL_S, shield=True), suppress(ServiceUnavailable, OutcomeUnknown):
                await self._write()

    async def _refresh(self) -> None:
        try:
            await self._write()
            async with self._loading:
                await self._load()
        except (ServiceUnavailable, OutcomeUnknown) as error:
            log.warning("the ledger could not be written, it is kept in memory", reason=str(error))

    async def _load(self) -> None:
        """Load the keys that other hosts created or revoked, and the spending across all hosts."""
        assert self._postgres is not None
        await self.teams.load()
        rows = await self._postgres.fetch_all("SELECT name, digest, limits::text FROM gateway.keys")
        if await self._postgres.fetch_all("SELECT FROM gateway.has_had_keys"):
            self._admission.remember_keys_existed()
        present = {row[0] for row in rows} | self._admission.configured
        for name, digest, limits in rows:
            known = self._admission.by_name.get(name)
            if known is None or known.digest != bytes(digest):
                self._admission.add(_key(NewKey.model_validate(from_json(limits)), bytes(digest)))
        for name in [name for name in self._admission.by_name if name not in present]:
            self._admission.remove(name)
        query = "SELECT tenant, kind, period, sum(nano_usd)::bigint FROM gateway.spent GROUP BY 1, 2, 3"
        for tenant, kind, period, nano_usd in await self._postgres.fetch_all(query):
            account = self._account(tenant)
            if account is not None and account.budget_period == kind and period == period_of(kind):
                account.spending.period, account.spending.spent_nano_usd = period, nano_usd

    def _account(self, tenant: str) -> Key | None:
        """The key or the team that spends under this name."""
        if tenant.startswith(TEAM):
            return self._admission.teams.get(tenant.removeprefix(TEAM))
        return self._admission.by_name.get(tenant)

    async def _write(self) -> None:
        """Flush pending writes, so that later reads include everything billed so far."""
        async with self._writing:
            await self._write_lines()

    async def _write_lines(self) -> None:
        if self._postgres is None or not self._unwritten:
            return
        lines, self._unwritten = self._unwritten, defaultdict(lambda: [0, 0, 0, 0])
        try:
            async with self._postgres.transaction() as connection:
                for (tenant, team, model), line in lines.items():
                    await connection.execute(
                        "INSERT INTO gateway.ledger "
                        "(tenant, team, model, requests, input_tokens, output_tokens, nano_usd) "
                        "VALUES (%s, %s, %s, %s, %s, %s, %s)",
                        (tenant, team, model, *line),
                    )
                    accounts = (self._account(tenant), self._account(f"{TEAM}{team}"))
                    for account in (each for each in accounts if each is not None):
                        await connection.execute(
                            "INSERT INTO gateway.spent (tenant, kind, period, nano_usd) VALUES (%s, %s, %s, %s) "
                            "ON CONFLICT (tenant, kind, period) DO UPDATE "
                            "SET nano_usd = gateway.spent.nano_usd + excluded.nano_usd",
                            (account.tenant, account.budget_period, period_of(account.budget_period), line[3]),
                        )
        except ServiceUnavailable:
            # Nothing was written: these lines come again with the next ones.
            for place, line in lines.items():
                self._unwritten[place] = [a + b for a, b in zip(self._unwritten[place], line, strict=True)]
            raise


def _key(wanted: NewKey, digest: bytes) -> Key:
    limits = wanted.model_dump(exclude={"name"})
    return key_of(wanted.name, KeySettings(key=Secret("never shown"), **limits), digest)
