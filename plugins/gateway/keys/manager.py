"""Keeps this process's keys and teams up to date with the store.

Keys are in memory and, with storage, in Postgres. A key has 256 random bits and is stored as its SHA-256 digest.
"""

import secrets
from collections.abc import AsyncIterator, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import structlog
import trio

from host.api import HttpProblem, Person, ServiceError, ServiceUnavailable, next_tick
from plugins.gateway.budgets.books import MemoryBook
from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.pruning import run_pruning
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.config.settings import LimitedSettings
from plugins.gateway.core.key_ids import name_of, tag_in
from plugins.gateway.keys.admission import NOT_LOADED, Admission, Key, account_of, period_of
from plugins.gateway.keys.billing import TEMPORARY, Billing
from plugins.gateway.keys.clashes import is_mere_copy, sentence_about
from plugins.gateway.keys.configured import CONFIGURATION, record_configuration
from plugins.gateway.keys.history import History
from plugins.gateway.keys.kept_tools import keep_tools
from plugins.gateway.keys.key import day_of
from plugins.gateway.keys.life import KeyLife
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.keys.lookups import Lookups
from plugins.gateway.keys.memberships import Memberships
from plugins.gateway.keys.memory_records import MemoryStore
from plugins.gateway.keys.postgres_records import RECORD_THAT_KEYS_EXISTED, PostgresStore, stored_key_in
from plugins.gateway.keys.stored_keys import KeyLimits as KeyLimits
from plugins.gateway.keys.stored_keys import NewKey as NewKey
from plugins.gateway.keys.stored_keys import end_of_overlap
from plugins.gateway.keys.teams import TeamManager, limits_of
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from host.api import Postgres

WRITE_INTERVAL_S: Final = 2.0
"""How often keys, teams and spend are read from Postgres."""
LAST_WRITE_S: Final = 5.0
_KEYS_PER_TURN: Final = 100
_NOTE_OWNER: Final = """INSERT INTO gateway.people VALUES (%s, %s, %s)
ON CONFLICT (tag) DO UPDATE SET name = excluded.name, seen_at = excluded.seen_at WHERE people.id = excluded.id"""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class KeyManager:
    """Lists keys, and keeps their `life`, their `history`, their `budgets` and the `ledger`. `run` must be running.

    Spend is recorded in Postgres, under this process's `seat`, or else in memory. The file `stored_mark` exists while
    Postgres has keys. `on_change` is called when keys or teams may have changed. `MemoryStore` explains `shares_redis`.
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
        *,
        shares_redis: bool = False,
    ) -> None:
        self.history = History(postgres)
        folder = None if stored_mark is None else stored_mark.parent
        self.store = (
            MemoryStore(self.history, folder, shares_redis=shares_redis)
            if postgres is None
            else PostgresStore(postgres)
        )
        self.life = KeyLife(admission, self.store, self._put_in_effect)
        self.teams = TeamManager(admission, postgres, self.history, self._flush)
        self.ledger = Ledger(postgres, lambda: workers.call_all("flush_spend"))
        self.book = MemoryBook(self.ledger) if postgres is None else PostgresBook(postgres, seat)
        self.budgets = limits.budgets = Budgets(self.book, self.ledger, admission.account_named)
        self.billing = Billing(admission, limits, self.budgets, self.ledger)
        self.bill = self.billing.add
        self.budgets.refusal_of = admission.refusal_of
        self._admission = admission
        self._memberships = Memberships(admission, postgres)
        self._postgres = postgres
        self._workers = workers
        self._stored_mark = stored_mark
        self._tool_servers = tool_servers
        workers.register("reload_keys", self._reload)
        workers.register("flush_spend", self._flush)
        self._loading = trio.Lock()
        self._loaded: dict[str, Any] = {}
        """The row from which each stored key was loaded, by the key's name."""
        self._recorded_configuration: object = None
        self._is_store_away = False
        self._lookups = Lookups(self._look_up)
        self.tags_of = admission.tags_of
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

    async def note_owner(self, person: Person) -> str:
        """Give the person the keys whose names end with their tag, and return it. Call it inside `changing`.

        Raises:
            HttpProblem: 409 the tag is another person's.
        """
        await self._load_people()
        tag = self.tags_of(person.id)[-1]
        is_own = self._admission.owners.get(tag, (person.id,))[0] == person.id
        if self._postgres is not None:
            is_own = bool(await self._postgres.execute(_NOTE_OWNER, (tag, person.id, person.name)))
        if not is_own:
            raise HttpProblem(409, f"the names that end with .{tag} are another person's: ask the administrator")
        self._admission.owners[tag] = person.id, person.name
        await self._memberships.load()
        return tag

    async def remove_owner(self, person_id: str, names: Sequence[str]) -> None:
        """Revoke these keys of a person, and give the next person with this id another tag."""
        async with self.changing():
            await self.life.remove_owner(self.tags_of(person_id)[-1], names)
            await self._load_people()

    def owns(self, person_id: str, key_id: str) -> bool:
        """Whether the present person with this id has or had the key of this id or name."""
        return self.owner_of(key_id)[0] == person_id and tag_in(key_id) not in self._admission.retired_tags

    async def note_groups(self, person: Person, known_at: float) -> None:
        """Store a person's groups, unless newer ones are known. They then decide on the person's keys in all workers.

        Raises:
            ServiceUnavailable, OutcomeUnknown: Postgres is away.
        """
        self.require_loaded()
        is_newest = await self._memberships.record(person, known_at)
        is_owner = any(tag in self._admission.owners for tag in self.tags_of(person.id))
        has_same_groups = self._admission.owner_groups.get(person.id) == frozenset(person.groups)
        is_known_day = self._admission.owner_seen_days.get(person.id, 0) >= day_of(known_at)
        if not is_owner or (has_same_groups and is_known_day):
            return
        # Another host may have stored the same groups a moment ago, so this worker loads them in either case.
        async with self.changing() if is_newest else self._loading:
            await self._memberships.load()

    @property
    def owners(self) -> Mapping[str, tuple[str, str]]:
        """The id and the name of the person with each tag."""
        return self._admission.owners

    def has_had_key(self, person_id: str) -> bool:
        """Whether this person owns a key, or once did."""
        return any(owner_id == person_id for owner_id, _ in self._admission.owners.values())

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

    def is_also_stored(self, configured: str) -> bool:
        """Whether the store has the secret of this configured key too."""
        key = self._admission.by_name[configured]
        return any(twin.digest == key.digest for twin in key.twins)

    @property
    def by_name(self) -> Mapping[str, Key]:
        """The keys in effect."""
        return self._admission.by_name

    def clashes(self) -> list[str]:
        """A sentence for each configured key or team that has a twin in the store."""
        return [sentence_about(account) for account in self._admission.clashing()]

    def listed(self, names: Iterable[str]) -> list[dict[str, Any]]:
        """Those of these keys that exist, with their limits and what they have spent in their present periods."""
        return [
            {
                "name": name,
                "id": key.tenant,
                "configured": name in self._admission.configured,
                "team": key.team_name,
                **dict(zip(("person", "person_name"), self.owner_of(name), strict=True)),
                "owner_has_left": key.owner_has_left,
                "owner_is_absent": key.owner_is_absent,
                "paused": bool(key.paused_by),
                "paused_by": key.paused_by,
                "overlap_ends_at": end_of_overlap(key.former_secrets),
                "made_by": key.maker.name if key.maker else "",
                "clash": sentence_about(key),
                **limits_of(key),
                "expires": key.expires.isoformat() if key.expires else None,
            }
            for name in names
            if (key := self._admission.by_name.get(name)) is not None
        ]

    async def refresh(self) -> None:
        """Bring keys, teams and spend up to date with all workers, as far as the storage answers.

        Raises:
            ServiceUnavailable: the stored keys were never loaded, so a list would lack them.
        """
        await self._workers.call_all("flush_spend")
        await self._reload()
        if self._postgres is None:
            await self._flush(*self._admission.subaccounts.members.values())
        self.require_loaded()

    async def read_stored(self) -> None:
        """Load what other processes have changed. Unlike `refresh`, it raises `ServiceError` if Postgres is away."""
        async with self._loading:
            await (self._record_configuration() if self._postgres is None else self._load())
        self.on_change()

    async def run(
        self, may_load_later: bool = False, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
    ) -> None:
        """Load the keys, then serve reservations and follow what other processes change, until cancelled."""
        if isinstance(self.store, MemoryStore):
            await self.store.open()
            await self._load_people()
            await self._record_configuration()
        else:
            self._admission.awaits_stored_keys = True
            await (self._reload() if may_load_later else self._load())
        self._admission.look_up = self._ask_store
        self._admission.on_configuration = self._lookups.wake
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._lookups.run)
            nursery.start_soon(self.budgets.run)
            if self._postgres is not None:
                nursery.start_soon(run_pruning, self._postgres)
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
            self._is_store_away = False
        except ServiceError as error:
            self._is_store_away = True
            log.warning("keys and spend could not be read; those in memory are used", reason=str(error))

    async def _put_in_effect(self, key: Key) -> None:
        if self.is_stored:
            self._mark_stored(has_keys=True)
        self._admission.add(key)
        # Another host may restore the loaded row, and the next load must not skip it.
        self._loaded.pop(key.name, None)
        await self._flush(key)

    async def _ask_store(self, digest: bytes) -> None:
        if (self.is_stored and not self._is_store_away) or self._has_new_configuration:
            await self._lookups.ask(digest)

    async def _look_up(self, digests: Collection[bytes]) -> None:
        is_due = self._has_new_configuration
        if digests and not is_due and isinstance(self.store, PostgresStore):
            with suppress(ServiceError):
                is_due = await self.store.knows_any(digests)
        if is_due:
            await self._reload()

    @property
    def _has_new_configuration(self) -> bool:
        return self._admission.configuration is not self._recorded_configuration

    async def _record_configuration(self) -> None:
        while self._has_new_configuration:
            configuration = self._admission.configuration
            async with self.store.transaction() as records:
                ids = await record_configuration(records, *configuration)
            self._admission.note_revocations(records.revocations)
            self._recorded_configuration = configuration
            if self._admission.configuration is configuration:
                self._admission.set_configured_ids(ids)

    async def _load_people(self) -> None:
        if isinstance(self.store, MemoryStore):
            self._admission.set_retired_tags(self.store.removed_tags)
            return
        assert self._postgres is not None
        people = await self._postgres.fetch_all("SELECT tag, id, name, removed_at IS NOT NULL FROM gateway.people")
        self._admission.owners = {tag: (person, name) for tag, person, name, _ in people}
        self._admission.set_retired_tags(tag for tag, *_, is_removed in people if is_removed)

    async def _load(self) -> None:
        """Load the keys that other processes created, changed or revoked, and the spend of all."""
        assert self._postgres is not None
        assert isinstance(self.book, PostgresBook)
        assert isinstance(self.store, PostgresStore)
        if self._admission.awaits_stored_keys:
            await self.book.open()
            await keep_tools(self._postgres, self._tool_servers, self._admission)
        await self.teams.load()
        rows = await self.store.all_rows()
        await self._load_people()
        await self._memberships.load()
        await self._record_configuration()
        # A start without Postgres would take a configured key's name for its id.
        has_suffix = any(key.tenant != name for name, key in self._admission.configured_keys.items())
        self._mark_stored(has_keys=bool(rows) or has_suffix)
        revocations = await self.store.new_revocations()
        await self._take_over(rows)
        self._admission.note_revocations(revocations)
        await self._share_that_keys_existed(self._postgres)
        await self._drop_copies()
        await self.book.book_estimates(self.billing.payer_of)
        if self._accounts():
            await self.budgets.update_spend(self.book.read_spend, self._accounts)
        self._admission.awaits_stored_keys = False

    async def _take_over(self, rows: Sequence[Any]) -> None:
        admission = self._admission
        loaded = {name_of(row[0]): row for row in rows}
        known = self._loaded
        changed = [row for name, row in loaded.items() if name not in admission.stored_keys or known.get(name) != row]
        for number, row in enumerate(changed, 1):
            admission.add(stored_key_in(row).in_effect())
            if number % _KEYS_PER_TURN == 0:
                await trio.lowlevel.checkpoint()
        self._loaded = loaded
        for name in admission.stored_keys.keys() - self._loaded.keys():
            admission.remove(name)

    async def _share_that_keys_existed(self, postgres: "Postgres") -> None:
        """Postgres must know of a configured key too, or a restored dump would serve requests without keys again."""
        if await postgres.fetch_all("SELECT FROM gateway.has_had_keys"):
            self._admission.remember_keys_existed()
        elif self._admission.has_had_keys:
            await postgres.execute(RECORD_THAT_KEYS_EXISTED)

    async def _drop_copies(self) -> None:
        """A key that has moved into the configuration must not live on in the store when its entry is removed."""
        for name, configured in list(self._admission.configured_keys.items()):
            copy = self._admission.stored_keys.get(name)
            if copy is None or not is_mere_copy(copy, configured):
                continue
            loaded = stored_key_in(self._loaded[name])
            async with self.store.transaction() as records:
                is_unchanged = await records.find(name) == loaded
                if is_unchanged:
                    await records.drop_copy(loaded, CONFIGURATION)
            if is_unchanged:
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
        admission = self._admission
        return [*admission.by_name.values(), *admission.teams.values(), *admission.subaccounts.members.values()]
