"""Loads new prices, on command or by a timer, and brings them to every worker and host.

There are two lists: the operator's `own`, which was uploaded, and the one `fetched` from the configured source.
Postgres has them for all hosts. Each host also keeps them in files, so that it starts with the right prices when
Postgres is away or switched off.
"""

import os
import time
from collections.abc import Callable
from contextlib import aclosing, suppress
from importlib.metadata import version
from pathlib import Path
from secrets import token_hex
from typing import TYPE_CHECKING, Final, NamedTuple

import httpx
import trio
from packaging.version import Version
from pydantic import TypeAdapter

from host.api import HostError, PluginContext, SideJob, next_tick, open_client
from plugins.gateway.config.prices import PriceUpdateSettings
from plugins.gateway.providers.list_checks import Notice, check_list
from plugins.gateway.providers.price_list import PriceList, read_price_list
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from genai_prices.types import Provider

    from host.api import Postgres

LIST_BYTES_MAX: Final = 16 * 2**20
FETCH_S_MAX: Final = 20.0
FOLLOW_INTERVAL_S: Final = 5.0
"""How often a process asks Postgres for a list that another host has loaded."""
RETRY_S: Final = 300.0
"""The timer's longest pause after a failure."""
_OTHERS: Final = """
SELECT kind, source, at, content, package FROM gateway.price_list WHERE (kind, at) NOT IN (('own', %s), ('fetched', %s))
"""
_STORE: Final = """
INSERT INTO gateway.price_list (kind, source, at, content, package) VALUES (%s, %s, %s, %s, %s) ON CONFLICT (kind)
    DO UPDATE SET source = excluded.source, at = excluded.at, content = excluded.content, package = excluded.package
"""


class PriceListError(HostError):
    """A price list cannot be had or read. The prices stay as they were."""


class Loaded(NamedTuple):
    """A list as it is stored. `at` is when it was loaded, in Unix seconds. Without content there is no list."""

    source: str = ""
    at: float = 0.0
    content: bytes = b""
    package: str = "0"
    """The version of `genai-prices` that was installed then."""


_FILE: Final = TypeAdapter(Loaded)


class PriceUpdates:
    """`use` gets the prices after each change. `loaded` and `providers` have each list by its kind."""

    def __init__(
        self,
        ctx: PluginContext,
        postgres: "Postgres | None",
        workers: Workers,
        settings: Callable[[], PriceUpdateSettings],
        use: Callable[[PriceList], None],
    ) -> None:
        self._ctx = ctx
        self._postgres = postgres
        self._workers = workers
        self._settings = settings
        self._use = use
        self._lock = trio.Lock()
        self._retry_at = 0.0
        self._faults: dict[str, str] = {}
        self._parsed: dict[str, bytes] = {}
        """The content that each list of `providers` was read from."""
        self.package = version("genai-prices")
        self.loaded = {"own": Loaded(), "fetched": Loaded()}
        self.providers: dict[str, list[Provider]] = {"own": [], "fetched": []}
        workers.register("follow prices", self.follow)

    @property
    def fault(self) -> str:
        """Why the prices may be out of date."""
        return " ".join(filter(None, self._faults.values()))

    @property
    def is_outdated(self) -> bool:
        """Whether the package was upgraded after the last fetch."""
        return Version(self.loaded["fetched"].package) < Version(self.package)

    async def run(self, may_load_later: bool, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Take over the stored lists, then follow other hosts and the timer until cancelled."""
        outage = SideJob(self._ctx.log, "prices are not updated now")
        for kind in self.loaded:
            try:
                await self._take(kind, _FILE.validate_json(await trio.Path(self._path(kind)).read_bytes()))
            except FileNotFoundError:
                pass
            except (OSError, ValueError):
                command = "quartet gateway prices update" + (" --file" if kind == "own" else "")
                self._faults[kind] = f"{self._path(kind).name} in the data folder is damaged. Run `{command}`."
        if not may_load_later:
            with outage:
                await self.follow()
        task_status.started()
        while True:
            await next_tick(FOLLOW_INTERVAL_S)
            with outage:
                await self.follow()
                await self._update_if_due()

    async def update(self) -> None:
        """Load the list from the configured source. Raises `PriceListError` or `ServiceError`."""
        from genai_prices.update_prices import DEFAULT_UPDATE_URL

        settings = self._settings()
        source = settings.file or (DEFAULT_UPDATE_URL if settings.url is None else str(settings.url.shown()))
        try:
            with trio.fail_after(FETCH_S_MAX):
                if settings.file:
                    async with await trio.open_file(settings.file, "rb") as file:
                        content = await file.read(LIST_BYTES_MAX + 1)
                else:
                    content = await _download(DEFAULT_UPDATE_URL if settings.url is None else settings.url.reveal())
        except (OSError, httpx.HTTPError, httpx.InvalidURL, trio.TooSlowError) as error:
            remedy = "Check plugins.gateway.price_updates, or load a file with `quartet gateway prices update --file`."
            raise PriceListError(f"Cannot get {source}: {str(error) or 'no answer in time'}. {remedy}") from None
        await self.load("fetched", source, content)

    async def load(self, kind: str, source: str, content: bytes) -> None:
        """Check a list, store it, and use it in all workers. Raises `PriceListError` or `ServiceError`."""
        if len(content) > LIST_BYTES_MAX:
            raise PriceListError(f"{source} has more than {LIST_BYTES_MAX >> 20} MiB.")
        providers = await self._read(source, content)
        if not any(provider.models for provider in providers):
            raise PriceListError(f"{source} lists no model.")
        for notice in await self._check(kind, content, providers):
            if notice.refuses:
                raise PriceListError(f"{source} was not loaded. {notice.text}")
        await self._publish(kind, Loaded(source, time.time(), content, self.package), providers)

    async def notices(self) -> list[str]:
        """What the lists in use say without effect. A list that an earlier release has stored may have any fault."""
        notices: list[Notice] = []
        for kind, providers in self.providers.items():
            if providers:
                notices += await self._check(kind, self._parsed[kind], providers)
        return [notice.text for notice in notices]

    async def _check(self, kind: str, content: bytes, providers: list["Provider"]) -> list[Notice]:
        others = PriceList(self.providers["fetched"]) if kind == "own" else PriceList()
        return await trio.to_thread.run_sync(check_list, content, providers, others, limiter=self._ctx.threads)

    async def reset(self) -> None:
        """Go back to the prices of the installed package."""
        for kind in self.loaded:
            await self._publish(kind, Loaded(at=time.time(), package=self.package), [])

    async def follow(self) -> None:
        """Take over the lists in Postgres that have changed."""
        async with self._lock:
            known = self.loaded["own"].at, self.loaded["fetched"].at
            rows = [] if self._postgres is None else await self._postgres.fetch_all(_OTHERS, known)
            for kind, source, at, content, package in rows:
                await self._take(kind, loaded := Loaded(source, at, bytes(content), package))
                # Postgres has the list, so the file is only a spare.
                with suppress(OSError):
                    await self._keep(kind, loaded)

    async def _update_if_due(self) -> None:
        interval_s, now = self._settings().interval, time.time()
        due_at = now if self.is_outdated else self.loaded["fetched"].at + interval_s
        if interval_s and self._ctx.siblings.is_leader and now >= max(due_at, self._retry_at):
            try:
                await self.update()
            except PriceListError as error:
                self._faults["fetched"] = f"The timer cannot update the prices. {error}"
                self._retry_at = now + min(interval_s, RETRY_S)
                self._ctx.log.warning("the prices were not updated", error=str(error))
        elif not interval_s and self._retry_at:
            self._faults["fetched"], self._retry_at = "", 0.0

    async def _publish(self, kind: str, loaded: Loaded, providers: list["Provider"]) -> None:
        async with self._lock:
            if self._postgres is not None:
                await self._postgres.execute(_STORE, (kind, *loaded))
            try:
                await self._keep(kind, loaded)
            except OSError as error:
                if self._postgres is None:
                    raise PriceListError(f"Cannot store the prices in the data folder: {error.strerror}.") from None
            self._apply(kind, loaded, providers)
        await self._workers.call_others("follow prices")

    async def _take(self, kind: str, loaded: Loaded) -> None:
        try:
            self._apply(kind, loaded, await self._read(loaded.source, loaded.content) if loaded.content else [])
        except PriceListError as error:
            # Another host may have a newer version of the package.
            self._faults[kind] = f"This host cannot use the stored prices. {error} Upgrade the package genai-prices."
            self.loaded[kind] = loaded

    def _apply(self, kind: str, loaded: Loaded, providers: list["Provider"]) -> None:
        self.loaded[kind], self.providers[kind], self._faults[kind] = loaded, providers, ""
        self._parsed[kind] = loaded.content
        own, fetched = self.providers["own"], self.providers["fetched"]
        self._use(PriceList(own, outdated=fetched) if self.is_outdated else PriceList(own, fetched))

    def _path(self, kind: str) -> Path:
        return _file_of(self._ctx.shared_dir, kind)

    async def _read(self, source: str, content: bytes) -> list["Provider"]:
        try:
            return await trio.to_thread.run_sync(read_price_list, content, limiter=self._ctx.threads)
        except ValueError as error:
            raise PriceListError(f"{source} is not a price list in the format of genai-prices: {error}.") from None

    async def _keep(self, kind: str, loaded: Loaded) -> None:
        await trio.to_thread.run_sync(_replace, self._path(kind), _FILE.dump_json(loaded), limiter=self._ctx.threads)


def stored_price_list(folder: Path) -> PriceList:
    """The installed list, and those of which the plugin's folder has a usable copy."""
    lists = []
    for kind in ("own", "fetched"):
        with suppress(OSError, ValueError):
            loaded = _FILE.validate_json(_file_of(folder, kind).read_bytes())
            lists.append(read_price_list(loaded.content))
    return PriceList(*lists)


def _file_of(folder: Path, kind: str) -> Path:
    return folder / f"{kind}-prices.json"


async def _download(url: str) -> bytes:
    """The body, cut soon after `LIST_BYTES_MAX`."""
    content = bytearray()
    async with open_client(follow_redirects=True) as client, client.stream("GET", url) as answer:
        if not answer.is_success:
            raise httpx.HTTPError(f"status {answer.status_code}")
        async with aclosing(answer.aiter_bytes()) as parts:  # type: ignore[type-var]  # It is a generator.
            async for part in parts:
                content += part
                if len(content) > LIST_BYTES_MAX:
                    break
    return bytes(content)


def _replace(path: Path, content: bytes) -> None:
    draft = path.with_suffix(f".{token_hex(4)}")
    try:
        with draft.open("wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
