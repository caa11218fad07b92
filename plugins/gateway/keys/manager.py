"""Creates, changes and revokes virtual keys at run time.

Keys are in memory and, with storage, in Postgres. A key has 256 random bits and is stored as its SHA-256 digest.
"""

import hashlib
import secrets
from collections.abc import AsyncIterator, Callable, Collection, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import structlog
import trio
from pydantic_core import from_json

from host.api import HttpProblem, Person, Secret, ServiceError, ServiceUnavailable, next_tick
from plugins.gateway.budgets.books import MemoryBook
from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.config.settings import KeySettings, LimitedSettings
from plugins.gateway.keys.admission import NOT_LOADED, PREFIX, Admission, Key, account_of, key_of, period_of
from plugins.gateway.keys.billing import TEMPORARY, Billing
from plugins.gateway.keys.clashes import is_mere_copy, sentence_about
from plugins.gateway.keys.kept_tools import keep_tools
from plugins.gateway.keys.key import ADMINISTRATOR, Maker, day_of, digest_of
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.keys.memberships import Memberships
from plugins.gateway.keys.stored_keys import RECORD_THAT_KEYS_EXISTED, insert_key
from plugins.gateway.keys.stored_keys import KeyLimits as KeyLimits
from plugins.gateway.keys.stored_keys import NewKey as NewKey
from plugins.gateway.keys.teams import LIMITS_SQL, NAME, SET_LIMITS_SQL, TeamManager, check_storable, limits_of, stored
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from host.api import Postgres

WRITE_INTERVAL_S: Final = 2.0
"""How often keys, teams and spend are read from Postgres."""
LAST_WRITE_S: Final = 5.0
KEYS_MAX: Final = 10_000
TAG_CHARS: Final = 10
_LOAD: Final = f"SELECT name, digest, {LIMITS_SQL}::text, maker_id, maker_name FROM gateway.keys"
_DROP_COPY: Final = f"DELETE FROM gateway.keys WHERE digest = %s AND {LIMITS_SQL}::text = %s"

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class KeyManager:
    """Makes, lists and revokes keys, and keeps their `budgets` and the `ledger`. `run` must be running.

    Spend is recorded in Postgres, under this process's `seat`, or else in memory. The file `stored_mark` exists while
    Postgres has keys. `on_change` is called when keys or teams may have changed.
    """

    def __init__(
        self,
        admission: Admission,
        limits: LocalLimits,
        postgres: "Postgres | None",
        workers: Workers,
        seat: str = "",
        stored_mark: Path | None = None,
        tool_servers: Collection[str] = (),
    ) -> None:
        self.teams = TeamManager(admission, postgres, self._flush)
        self.ledger = Ledger(postgres, lambda: workers.call_all("flush_spend"))
        self.book = MemoryBook() if postgres is None else PostgresBook(postgres, seat)
        self.budgets = limits.budgets = Budgets(self.book, self.ledger, admission.account_named)
        self.bill = Billing(admission, limits, self.budgets, self.ledger).add
        self._admission = admission
        self._memberships = Memberships(admission, postgres)
        self._postgres = postgres
        self._workers = workers
        self._stored_mark = stored_mark
        self._tool_servers = tool_servers
        workers.register("reload_keys", self._reload)
        workers.register("flush_spend", self._flush)
        self._loading = trio.Lock()
        self._loaded: dict[str, str] = {}
        self.owner_of = admission.owner_of
        self.has_left = admission.has_left
        self.on_change: Callable[[], None] = lambda: None

    @property
    def is_stored(self) -> bool:
        """Whether keys, teams and spend survive a restart."""
        return self._postgres is not None

    def warn_of_restart(self) -> None:
        """Log the keys and teams that a restart of the plugin is about to delete."""
        keys = sorted(self._admission.stored_keys)
        teams = sorted(self._admission.stored_teams)
        if not self.is_stored and (keys or teams):
            text = "the reload restarts the gateway, which deletes the keys and teams in memory"
            log.warning(text, keys=keys, teams=teams, remedy="set plugins.gateway.use_postgres = true")

    def require_loaded(self) -> None:
        """Raise `ServiceUnavailable` unless the stored keys were loaded in this run."""
        if self._admission.awaits_stored_keys:
            raise ServiceUnavailable(NOT_LOADED)

    async def check_loaded(self) -> None:
        """`require_loaded` as a health check."""
        self.require_loaded()

    async def check_clashes(self) -> None:
        """A health check: no configured key or team has a twin in the store."""
        if self._admission.clashing():
            raise ServiceUnavailable("configured keys or teams clash with stored ones: /gateway/keys names them")

    @asynccontextmanager
    async def changing(self) -> AsyncIterator[None]:
        """Wrap each change of a key or a team in this. Afterwards the change is in effect in all workers."""
        self.require_loaded()
        # A load that began before the change would undo it in memory.
        async with self._loading:
            yield
        self.on_change()
        if self._postgres is not None:
            await self._workers.call_others("reload_keys")

    async def make(self, wanted: NewKey, maker: Maker = ADMINISTRATOR) -> str:
        """Create a key and return its text, which cannot be shown again.

        Raises:
            HttpProblem: 409 there is one of that name, 422 there is no such team, 429 there are too many.
            ServiceUnavailable: Postgres is away; the key was not made.
        """
        if wanted.name in self._admission.by_name:
            raise HttpProblem(409, f"there is a key named {wanted.name}")
        if len(self._admission.by_name) >= KEYS_MAX:
            raise HttpProblem(429, f"there are {KEYS_MAX} keys already")
        text = PREFIX + secrets.token_urlsafe(32)
        digest = digest_of(text.encode())
        key = self._checked(wanted, digest, maker)
        if self._postgres is not None:
            async with self._postgres.transaction() as connection:
                await self._lock_team(connection, wanted.team)
                if not await insert_key(connection, wanted, digest, maker):
                    raise HttpProblem(409, f"there is a key named {wanted.name}")
                if not any(self.owner_of(wanted.name)):
                    await connection.execute(RECORD_THAT_KEYS_EXISTED)
            self._mark_stored(has_keys=True)
        self._admission.add(key)
        self._loaded.pop(wanted.name, None)
        await self._flush(key)
        return text

    async def note_owner(self, tag: str, person: Person) -> None:
        """Give the person the keys whose names end with this tag. Raises `HttpProblem` 409 if it is another's."""
        is_own = self._admission.owners.get(tag, (person.id,))[0] == person.id
        if self._postgres is not None:
            query = "INSERT INTO gateway.people VALUES (%s, %s, %s) ON CONFLICT (tag)"
            query += " DO UPDATE SET name = excluded.name, seen_at = excluded.seen_at WHERE people.id = excluded.id"
            is_own = bool(await self._postgres.execute(query, (tag, person.id, person.name)))
        if not is_own:
            raise HttpProblem(409, f"the names that end with .{tag} are another person's: ask the administrator")
        self._admission.owners[tag] = person.id, person.name
        await self._memberships.load()

    async def note_groups(self, person: Person, known_at: float) -> None:
        """Store a person's groups, unless newer ones are known. They then decide on the person's keys in all workers.

        Raises:
            ServiceUnavailable, OutcomeUnknown: Postgres is away.
        """
        self.require_loaded()
        is_newest = await self._memberships.record(person, known_at)
        is_owner = tag_of(person) in self._admission.owners
        has_same_groups = self._admission.owner_groups.get(person.id) == frozenset(person.groups)
        is_known_day = self._admission.owner_seen_days.get(person.id, 0) >= day_of(known_at)
        if not is_owner or (has_same_groups and is_known_day):
            return
        # Another host may have stored the same groups a moment ago, so this worker loads them in either case.
        async with self.changing() if is_newest else self._loading:
            await self._memberships.load()

    def has_had_key(self, person_id: str) -> bool:
        """Whether this person owns a key, or once did."""
        return any(owner_id == person_id for owner_id, _ in self._admission.owners.values())

    def limits_of_key(self, name: str) -> KeyLimits:
        """A key's limits as they are. Raises `HttpProblem` 404 if there is none."""
        key = self._named(name)
        shown = limits_of(key) | {"team": key.team_name, "expires": key.expires.isoformat() if key.expires else ""}
        return KeyLimits.model_validate({field: shown[field] for field in KeyLimits.model_fields})

    async def change(self, name: str, wanted: KeyLimits) -> None:
        """Replace a key's limits, team and expiry. Its text and its spend stay.

        Raises:
            HttpProblem: 404 there is none, 409 it is in the configuration, 422 there is no such team or day.
            ServiceUnavailable: Postgres is away; nothing was changed.
        """
        await self.edit(name, lambda _: wanted)

    async def edit(self, name: str, revise: Callable[[KeyLimits], KeyLimits]) -> None:
        """Store what `revise` makes of a key's stored limits. No other host can change them in between.

        Raises like `change` and like `revise`.
        """
        known = self._named(name)
        digest = known.digest
        if name in self._admission.configured:
            raise HttpProblem(409, f"the key {name} is in the configuration: change it there")
        if self._postgres is None:
            wanted = _with_name(name, revise(self.limits_of_key(name)))
            key = self._checked(wanted, digest, known.maker)
        else:
            async with self._postgres.transaction() as connection:
                query = f"SELECT ({LIMITS_SQL} - 'name')::text FROM gateway.keys WHERE digest = %s FOR UPDATE"
                cursor = await connection.execute(query, (digest,))
                row = await cursor.fetchone()
                if row is None:
                    raise HttpProblem(404, f"there is no key named {name}")
                before = KeyLimits.model_validate_json(row[0])
                wanted = _with_name(name, revise(before))
                key = self._checked(wanted, digest, known.maker)
                if wanted.team != before.team:
                    await self._lock_team(connection, wanted.team)
                query = f"UPDATE gateway.keys SET {SET_LIMITS_SQL} WHERE digest = %s"
                await connection.execute(query, (*stored(wanted), digest))
        self._admission.add(key)
        # Another host may restore the loaded text, and the next load must not skip it.
        self._loaded.pop(name, None)
        await self._flush(key)

    async def _lock_team(self, connection: Any, team: str) -> None:
        """Keep other hosts from deleting the team during this transaction. Raises `HttpProblem` 422 if one has."""
        if team and team not in self._admission.configured_teams:
            cursor = await connection.execute("SELECT FROM gateway.teams WHERE name = %s FOR KEY SHARE", (team,))
            if not cursor.rowcount:
                raise HttpProblem(422, f"team: there is no team named {team}")

    @asynccontextmanager
    async def temporary(self, budget_usd: float) -> AsyncIterator[Key]:
        """A key for the gateway's own requests. It has no lines in the ledger, and its spend is deleted at the end."""
        limits = LimitedSettings(budget_usd=budget_usd, budget_period="total")
        key = account_of(TEMPORARY + secrets.token_hex(8), limits)
        self._admission.temporary[key.tenant] = key
        try:
            yield key
        finally:
            del self._admission.temporary[key.tenant]
            with trio.move_on_after(LAST_WRITE_S, shield=True), suppress(ServiceError):
                await self.budgets.flush()
                await self.book.forget(key.tenant)

    async def spent_nano_usd(self, key: Key) -> int:
        """What a key has spent in its present period, by the book."""
        await self.budgets.flush(key)
        return key.spending.spent(period_of(key.budget_period))

    def configured_as(self, name: str) -> str:
        """The configured key that has the secret which revoking `name` would have to end, or ""."""
        if stored_key := self._admission.stored_keys.get(name):
            return self._admission.configured_as(stored_key)
        return name if name in self._admission.configured else ""

    def is_also_stored(self, configured: str) -> bool:
        """Whether the store has the secret of this configured key too."""
        key = self._admission.by_name[configured]
        return any(twin.digest == key.digest for twin in key.twins)

    async def revoke(self, name: str) -> None:
        """Revoke a stored key at once. A configured key of the same name stays, if it has another secret.

        Raises:
            HttpProblem: 404 there is none, 409 its secret is in the configuration.
        """
        if configured := self.configured_as(name):
            raise HttpProblem(409, f"the key {configured} is in the configuration: remove it there")
        deleted = 0
        # Another host may have made it a moment ago. Postgres refuses some texts that are no names.
        if self._postgres is not None and NAME.fullmatch(name):
            deleted = await self._postgres.execute("DELETE FROM gateway.keys WHERE name = %s", (name,))
        was_known = self._admission.remove(name)
        if not (was_known or deleted):
            raise HttpProblem(404, f"there is no key named {name}")

    async def revoke_all(self, names: Sequence[str]) -> None:
        """Revoke these keys of a person in one step. A key that is gone already is no error."""
        if self._postgres is not None:
            await self._postgres.execute("DELETE FROM gateway.keys WHERE name = ANY(%s)", (list(names),))
        for name in names:
            self._admission.remove(name)

    def listed(self) -> list[dict[str, Any]]:
        """The keys with their limits and what they have spent in their present periods."""
        return [
            {
                "name": name,
                "configured": name in self._admission.configured,
                "team": key.team_name,
                **dict(zip(("person", "person_name"), self.owner_of(name), strict=True)),
                "owner_has_left": key.owner_has_left,
                "owner_is_absent": key.owner_is_absent,
                "made_by": key.maker.name if key.maker else "",
                "clash": sentence_about(key),
                **limits_of(key),
                "expires": key.expires.isoformat() if key.expires else None,
            }
            for name, key in self._admission.by_name.items()
        ]

    async def refresh(self) -> None:
        """Bring keys, teams and spend up to date with all workers, as far as the storage answers.

        Raises:
            ServiceUnavailable: the stored keys were never loaded, so a list would lack them.
        """
        await self._workers.call_all("flush_spend")
        await self._reload()
        self.require_loaded()

    async def read_stored(self) -> None:
        """Load what other processes have changed. Unlike `refresh`, it raises `ServiceError` if Postgres is away."""
        if self._postgres is not None:
            async with self._loading:
                await self._load()
            self.on_change()

    async def run(
        self, may_load_later: bool = False, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
    ) -> None:
        """Load the keys, then serve reservations and follow what other processes change, until cancelled."""
        if self._postgres is not None:
            self._admission.awaits_stored_keys = True
            await (self._reload() if may_load_later else self._load())
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.budgets.run)
            task_status.started()
            while self._postgres is not None:
                await next_tick(WRITE_INTERVAL_S)
                await self._reload()

    async def close(self) -> None:
        """Write the last bills and give back all holds. Call it when no request is left."""
        with trio.move_on_after(LAST_WRITE_S, shield=True), suppress(ServiceError):
            await self.budgets.close()

    async def _flush(self, *accounts: Key) -> None:
        with suppress(ServiceError):
            await self.budgets.flush(*accounts)

    async def _reload(self) -> None:
        try:
            await self.read_stored()
        except ServiceError as error:
            log.warning("keys and spend could not be read; those in memory are used", reason=str(error))

    async def _load(self) -> None:
        """Load the keys that other processes created, changed or revoked, and the spend of all."""
        assert self._postgres is not None
        assert isinstance(self.book, PostgresBook)
        if self._admission.awaits_stored_keys:
            await self.book.open()
            await keep_tools(self._postgres, self._tool_servers, self._admission)
        await self.teams.load()
        rows = await self._postgres.fetch_all(_LOAD)
        people = await self._postgres.fetch_all("SELECT tag, id, name FROM gateway.people")
        self._admission.owners = {tag: (person, name) for tag, person, name in people}
        await self._memberships.load()
        self._mark_stored(has_keys=bool(rows))
        self._take_over(rows)
        await self._share_that_keys_existed(self._postgres)
        await self._drop_copies(self._postgres)
        if self._accounts():
            await self.budgets.update_spend(self.book.read_spend, self._accounts)
        self._admission.awaits_stored_keys = False

    def _take_over(self, rows: Sequence[Any]) -> None:
        admission = self._admission
        for name, digest, limits, maker_id, maker_name in rows:
            known = admission.stored_keys.get(name)
            if known is None or known.digest != bytes(digest) or self._loaded.get(name) != limits:
                maker = None if maker_id is None else Maker(maker_id, maker_name)
                admission.add(_key(NewKey.model_validate(from_json(limits)), bytes(digest), maker))
        self._loaded = {name: limits for name, _, limits, *_ in rows}
        for name in admission.stored_keys.keys() - self._loaded.keys():
            admission.remove(name)

    async def _share_that_keys_existed(self, postgres: "Postgres") -> None:
        """Postgres must know of a configured key too, or a restored dump would serve requests without keys again."""
        if await postgres.fetch_all("SELECT FROM gateway.has_had_keys"):
            self._admission.remember_keys_existed()
        elif self._admission.has_had_keys:
            await postgres.execute(RECORD_THAT_KEYS_EXISTED)

    async def _drop_copies(self, postgres: "Postgres") -> None:
        """A key that has moved into the configuration must not live on in the store when its entry is removed."""
        for name, configured in list(self._admission.configured_keys.items()):
            copy = self._admission.stored_keys.get(name)
            if copy is None or not is_mere_copy(copy, configured):
                continue
            if await postgres.execute(_DROP_COPY, (copy.digest, self._loaded[name])):
                self._admission.remove(name)
                log.warning("a key was both configured and stored, and is now only in the configuration", key=name)

    def _mark_stored(self, *, has_keys: bool) -> None:
        mark = self._stored_mark
        # Without the mark a start is still safe, so a full disk is no reason to fail.
        with suppress(OSError):
            if mark is not None and not has_keys:
                mark.unlink(missing_ok=True)
            elif mark is not None and not mark.exists():
                mark.touch()

    def _accounts(self) -> list[Key]:
        return [*self._admission.by_name.values(), *self._admission.teams.values()]

    def _named(self, name: str) -> Key:
        key = self._admission.by_name.get(name)
        if key is None:
            raise HttpProblem(404, f"there is no key named {name}")
        return key

    def _checked(self, wanted: NewKey, digest: bytes, maker: Maker | None) -> Key:
        check_storable(wanted)
        if wanted.team and wanted.team not in self._admission.teams:
            raise HttpProblem(422, f"team: there is no team named {wanted.team}")
        try:
            return _key(wanted, digest, maker)
        except ValueError as error:
            raise HttpProblem(422, f"expires: {error}") from None


def tag_of(person: Person) -> str:
    """How the names of the person's keys end."""
    return hashlib.sha256(person.id.encode()).hexdigest()[:TAG_CHARS]


def _with_name(name: str, limits: KeyLimits) -> NewKey:
    return NewKey(name=name, **limits.model_dump(exclude={"name"}))


def _key(wanted: NewKey, digest: bytes, maker: Maker | None) -> Key:
    limits = wanted.model_dump(exclude={"name"})
    key = key_of(wanted.name, KeySettings(key=Secret("never shown"), **limits), digest)
    key.maker = maker
    return key
