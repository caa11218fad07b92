"""Keeps a worker's prices equal to the stored lists and the named file, and loads new ones on command or by a timer.

The operator's `own` list comes first. The `fetched` list follows: the file that `price_updates.file` names, or else
the last download. The file is never stored, so each host reads its own. An upload that is only a copy of the `fetched`
list does not count beside that list.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from importlib.metadata import version
from typing import TYPE_CHECKING, Final

import trio
from packaging.version import Version

from host.api import HttpProblem, PluginContext, ServiceError, SideJob, next_tick
from plugins.gateway.config.prices import PriceUpdateSettings
from plugins.gateway.providers.list_checks import Notice, check_list
from plugins.gateway.providers.price_copies import COPY, has_same_entries, is_copy, is_published
from plugins.gateway.providers.price_list import AwaitedPrices, PriceList
from plugins.gateway.providers.price_sources import LIST_BYTES_MAX as LIST_BYTES_MAX
from plugins.gateway.providers.price_sources import (
    NoSuchFile,
    ParsedList,
    download,
    parse_list,
    parse_new_list,
    read_named_file,
)
from plugins.gateway.providers.price_store import KINDS, FolderStore, Loaded, PostgresStore, PriceStore, last_seen
from plugins.gateway.providers.price_store import PriceListError as PriceListError
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from genai_prices.types import Provider

    from host.api import Postgres

FOLLOW_INTERVAL_S: Final = 5.0
"""How often a process asks the store for a list that another host has loaded."""
AWAIT_INTERVAL_S: Final = 0.5
"""How often it tries while requests are refused, because a list is not loaded."""
RETRY_S: Final = 300.0
"""The timer's longest pause after a failure."""
_HIDES_FILE: Final = (
    "which price_updates.file names. Replace that file and run `quartet gateway prices update`, "
    "or load a list that has only the models with prices of your own."
)
_IS_COPY: Final = "The uploaded list is a copy of {0}, so only the current prices of {0} apply."
_IS_PUBLISHED: Final = (
    "The uploaded list has most of the published models, and downloads do not change their prices. "
    "To follow the downloads, load a list that has only the models with prices of your own."
)
_NO_LIST: Final = ParsedList(Loaded(), [])


class PriceUpdates:
    """`use` gets the prices after each change."""

    def __init__(
        self,
        ctx: PluginContext,
        postgres: "Postgres | None",
        workers: Workers,
        settings: Callable[[], PriceUpdateSettings],
        use: Callable[[PriceList], None],
    ) -> None:
        self._ctx = ctx
        self._store: PriceStore = FolderStore(ctx) if postgres is None else PostgresStore(ctx, postgres)
        self._workers = workers
        self._settings = settings
        self._use = use
        self._checked: tuple[list[bytes], list[Notice]] = [], []
        """The lists that were checked last, and their notices. A check compares each model with all before it."""
        self._lock = trio.Lock()
        self._stored = dict.fromkeys(KINDS, _NO_LIST)
        self._copy_at: float | None = None
        """The `at` of the upload that was last found to be a copy."""
        self._is_store_open = False
        self._awaits_store = True
        self._file: ParsedList | None = None
        self._awaits_file = False
        self._file_read_at = 0.0
        self._file_has_changed = trio.Event()
        self._retry_at = 0.0
        self._faults: dict[str, str] = {}
        """By the kind of a stored list, or for "file" or "timer"."""
        self.package = version("genai-prices")
        workers.register("follow prices", self.follow)
        workers.register("read price file", self._follow_file)

    @property
    def loaded(self) -> dict[str, Loaded]:
        """The lists in use, by their kind."""
        return {kind: each.loaded for kind, each in self._in_use().items()}

    @property
    def providers(self) -> dict[str, list["Provider"]]:
        """The providers in the lists in use, by the list's kind."""
        return {kind: each.providers for kind, each in self._in_use().items()}

    @property
    def has_file(self) -> bool:
        """Whether the named file is in use."""
        return self._file is not None

    @property
    def is_loaded(self) -> bool:
        """Whether the gateway knows its prices. Until then it asks no real provider."""
        return not self._awaits_store and not self._awaits_file

    @property
    def fault(self) -> str:
        """Why the prices may be out of date."""
        return " ".join(self._faults.values())

    @property
    def is_outdated(self) -> bool:
        """Whether the package was upgraded after the last download. A named file is never outdated."""
        return self._file is None and Version(self._stored["fetched"].loaded.package) < Version(self.package)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Load the lists, then follow other hosts and the timer until cancelled. It starts without Postgres too."""
        outage = SideJob(self._ctx.log, "prices are not updated now")
        await self._load_file()
        with outage:
            await self.follow()
        if self._awaits_store and await trio.to_thread.run_sync(self._had_no_lists, limiter=self._ctx.threads):
            self._awaits_store = False
        self._renew()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._spread_file)
            task_status.started()
            while True:
                await next_tick(FOLLOW_INTERVAL_S if self.is_loaded else AWAIT_INTERVAL_S)
                if self._awaits_file:
                    await self._load_file()
                with outage:
                    await self.follow()
                    await self._update_if_due()

    def read_file(self) -> None:
        """Use the file that the settings name now. This blocks, so that a reload ends with the new prices in use."""
        self._take_file(self._read_file())

    async def update(self) -> None:
        """Load the list from the configured source. Raises like `upload`."""
        settings = self._settings()
        if not settings.file:
            await self._publish({"fetched": await self._parse(*await download(settings))})
            return
        await self._workers.require_all()
        await self._read_file_again()
        failures = await self._workers.change_others("read price file")
        if failure := next(filter(None, failures), ""):
            raise HttpProblem(503, f"Another worker keeps its old prices. {failure}")

    async def upload(self, source: str, content: bytes) -> None:
        """Check the operator's list, store it, and use it in all workers.

        Raises:
            PriceListError, ServiceError: the list is refused, or cannot be stored.
            HttpProblem: 503, a worker does not answer.
        """
        parsed = await self._parse(source, content)
        # The upload may be the named file, with changes that no reload has read yet.
        file = await self._read_file_in_thread()
        if isinstance(file, ParsedList) and is_copy(parsed, file, is_file=True):
            if not has_same_entries(parsed, file):
                raise PriceListError(f"This is another version of {file.loaded.source}, {_HIDES_FILE}")
            await self.update()
            parsed = ParsedList(parsed.loaded._replace(source=COPY), parsed.providers)
        await self._publish({"own": parsed})

    async def _parse(self, source: str, content: bytes) -> ParsedList:
        providers = await trio.to_thread.run_sync(parse_new_list, source, content, limiter=self._ctx.threads)
        return ParsedList(Loaded(source, time.time(), content, self.package), providers)

    async def reset(self) -> None:
        """Delete the stored lists. Raises like `upload`."""
        deleted = ParsedList(Loaded(at=time.time(), package=self.package), [])
        await self._publish(dict.fromkeys(KINDS, deleted))

    async def notices(self) -> list[str]:
        """What the lists say without effect. A list that an earlier release has stored may have any fault."""
        in_use = self._in_use()
        contents = [each.loaded.content for each in in_use.values()]
        if contents != self._checked[0]:
            found: list[Notice] = []
            for kind, (loaded, providers) in in_use.items():
                others = PriceList(in_use["fetched"].providers) if kind == "own" else PriceList()
                if providers:
                    checked = (loaded.content, providers, others)
                    found += await trio.to_thread.run_sync(check_list, *checked, limiter=self._ctx.threads)
            self._checked = contents, found
        notices = list(self._checked[1])
        if in_use["own"] is not self._stored["own"]:
            notices.append(Notice(_IS_COPY.format(in_use["fetched"].loaded.source)))
        elif in_use["own"].providers and is_published(in_use["own"]):
            notices.append(Notice(_IS_PUBLISHED))
        if self.has_file and self._stored["fetched"].providers:
            text = f"The stored list from {self._stored['fetched'].loaded.source} applies again if the named file goes."
            notices.append(Notice(f"{text} `quartet gateway prices reset` deletes all stored lists."))
        return [notice.text for notice in notices]

    async def follow(self) -> None:
        """Take over the stored lists that have changed. Raises `ServiceError` while Postgres is away."""
        async with self._lock:
            if not self._is_store_open:
                await self._store.open()
                self._is_store_open = True
            found = {kind: await self._read_stored(kind) for kind in KINDS}
            if self._awaits_store or any(found[kind] is not self._stored[kind] for kind in KINDS):
                is_new_upload = not self._awaits_store and found["own"].loaded.content != self._own.loaded.content
                if is_new_upload and found["own"].loaded.source == COPY:
                    # Whoever loads the named file on another host expects its prices here too.
                    await self._follow_file()
                self._stored = found
                self._awaits_store = False
                self._renew()
            await self._mark_copy()

    async def _mark_copy(self) -> None:
        """Record in the store that the upload is a copy. A comparison cannot tell that once the original changes."""
        own = self._own.loaded
        if own.at == self._copy_at and own.source != COPY:
            # A full disk is no reason to refuse a list. The next `follow` tries again.
            with suppress(PriceListError):
                await self._store.rename("own", own, COPY)

    async def _read_stored(self, kind: str) -> ParsedList:
        """A list that cannot be used counts as none, and leaves a fault."""
        known = self._stored[kind]
        try:
            loaded = await self._store.read(kind, known.loaded)
        except PriceListError as error:
            self._faults[kind] = str(error)
            return _NO_LIST
        if not loaded.at:
            self._faults.pop(kind, None)
            return _NO_LIST
        if loaded.at == known.loaded.at:
            return known
        self._end_faults(kind)
        if not loaded.content:
            return ParsedList(loaded, [])
        try:
            parse = partial(parse_list, loaded.source, loaded.content)
            providers = await trio.to_thread.run_sync(parse, limiter=self._ctx.threads)
        except PriceListError as error:
            # Another host may have a newer version of the package.
            self._faults[kind] = f"This host cannot use the stored prices. {error} Upgrade the package genai-prices."
            providers = []
        return ParsedList(loaded, providers)

    def _end_faults(self, kind: str) -> None:
        """The store has a new list of this kind."""
        self._faults.pop(kind, None)
        if kind == "fetched":
            self._faults.pop("timer", None)

    def _had_no_lists(self) -> bool:
        """Whether Postgres had no list when this host last read it. Such a host keeps serving without Postgres."""
        seen = [last_seen(self._ctx.shared_dir, kind, in_postgres=True) for kind in KINDS]
        return all(each is not None and not each.content for each in seen)

    async def _publish(self, lists: dict[str, ParsedList]) -> None:
        await self._workers.require_all()
        async with self._lock:
            for kind, parsed in lists.items():
                await self._store.write(kind, parsed.loaded)
                self._stored[kind] = parsed
                self._end_faults(kind)
                self._renew()
            await self._mark_copy()
        await self._workers.change_others("follow prices")

    def _read_file(self) -> ParsedList | PriceListError | None:
        """The named file's list, or why it cannot be used. None if the settings name no file."""
        path = self._settings().file
        try:
            return read_named_file(path, self._file) if path else None
        except PriceListError as error:
            return error

    async def _load_file(self) -> None:
        """`read_file` in a thread."""
        self._take_file(await self._read_file_in_thread())

    async def _read_file_in_thread(self) -> ParsedList | PriceListError | None:
        while True:
            settings = self._settings()
            found = await trio.to_thread.run_sync(self._read_file, limiter=self._ctx.threads)
            # A reload may have read another file meanwhile.
            if settings is self._settings():
                return found

    async def _read_file_again(self) -> None:
        """Like `_load_file`, but a file that cannot be used raises `PriceListError` and changes nothing."""
        found = await self._read_file_in_thread()
        if isinstance(found, PriceListError):
            raise found
        self._take_file(found)

    async def _follow_file(self) -> str:
        """Read the file because another worker has. Returns why it cannot be used, or ""."""
        try:
            await self._read_file_again()
        except PriceListError as error:
            return str(error)
        return ""

    def _take_file(self, found: ParsedList | PriceListError | None) -> None:
        was_loaded = self.is_loaded
        providers_before = self._in_use()["fetched"].providers
        self._file = found if isinstance(found, ParsedList) else None
        self._file_read_at = time.time()
        # A site may start before another program has written the file for the first time.
        self._awaits_file = isinstance(found, PriceListError) and not isinstance(found, NoSuchFile)
        self._faults.pop("file", None)
        if isinstance(found, PriceListError):
            self._faults["file"] = str(found)
        elif found is not None:
            self._faults.pop("timer", None)
        has_changed = self._in_use()["fetched"].providers is not providers_before
        if has_changed or self.is_loaded != was_loaded or self._finds_copy():
            self._renew()
        if has_changed and self.has_file:
            self._file_has_changed.set()

    async def _spread_file(self) -> None:
        """A worker that replaces a dead one reads the file as it is now. The others must not keep older prices."""
        while True:
            await self._file_has_changed.wait()
            self._file_has_changed = trio.Event()
            await self._workers.call_others("read price file")
            with suppress(ServiceError):
                await self.follow()

    async def _update_if_due(self) -> None:
        interval_s = self._settings().interval
        now = time.time()
        if not interval_s:
            self._faults.pop("timer", None)
            self._retry_at = 0.0
        elif self._ctx.siblings.is_leader and now >= max(self._due_at(interval_s), self._retry_at):
            try:
                await self.update()
            except (PriceListError, HttpProblem) as error:
                reason = error.detail if isinstance(error, HttpProblem) else str(error)
                self._faults["timer"] = f"The timer cannot update the prices. {reason}"
                self._retry_at = now + min(interval_s, RETRY_S)
                self._ctx.log.warning("the prices were not updated", error=reason)

    def _due_at(self, interval_s: float) -> float:
        if self._settings().file:
            return self._file_read_at + interval_s if self.has_file else 0.0
        return 0.0 if self.is_outdated else self._stored["fetched"].loaded.at + interval_s

    @property
    def _own(self) -> ParsedList:
        return self._stored["own"]

    def _in_use(self) -> dict[str, ParsedList]:
        fetched = self._file or self._stored["fetched"]
        is_replaced = self._own.loaded.at == self._copy_at and fetched.providers
        return {"own": _NO_LIST if is_replaced else self._own, "fetched": fetched}

    def _finds_copy(self) -> bool:
        """Whether the upload is a copy that was not known as one."""
        fetched = self._file or self._stored["fetched"]
        return self._own.loaded.at != self._copy_at and is_copy(self._own, fetched, is_file=self.has_file)

    def _renew(self) -> None:
        if self._finds_copy():
            self._copy_at = self._own.loaded.at
        own = self.providers["own"]
        fetched = self.providers["fetched"]
        if not self.is_loaded:
            self._use(AwaitedPrices())
        elif self.is_outdated:
            self._use(PriceList(own, outdated=fetched))
        else:
            self._use(PriceList(own, fetched))
