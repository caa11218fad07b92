"""The one store of the price lists that were uploaded (`own`) or downloaded (`fetched`).

The store is Postgres. Without `use_postgres` it is the plugin's folder, which all workers of a host share.
The review opens no database, so it reads a copy of Postgres' lists. No request is billed by that copy.
"""

import os
from contextlib import suppress
from pathlib import Path
from secrets import token_hex
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

import trio
from pydantic import TypeAdapter

from host.api import HostError, PluginContext, sync_file

if TYPE_CHECKING:
    from host.api import Postgres

KINDS: Final = ("own", "fetched")
_COPIES: Final = "prices-for-review"
_FOLDER_MARK: Final = "stores-prices"
"""This file says that the lists beside it are a store. Without it, they are from a release up to 0.3.0."""
_READ: Final = "SELECT source, at, CASE WHEN at <> %s THEN content END, package FROM gateway.price_list WHERE kind = %s"
_INSERT: Final = "INSERT INTO gateway.price_list (kind, source, at, content, package) VALUES (%s, %s, %s, %s, %s)"
_REPLACE: Final = f"""
{_INSERT} ON CONFLICT (kind)
    DO UPDATE SET source = excluded.source, at = excluded.at, content = excluded.content, package = excluded.package
"""
_RENAME: Final = "UPDATE gateway.price_list SET source = %s, at = %s WHERE kind = %s AND at = %s"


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


class PriceStore(Protocol):
    """Each method raises `PriceListError` for a fault of a file, or `ServiceError` while Postgres is away."""

    async def open(self) -> None:
        """Call this before the first `read`."""

    async def read(self, kind: str, known: Loaded) -> Loaded:
        """The stored list. The store may return `known` if that is still the one."""

    async def write(self, kind: str, loaded: Loaded) -> None:
        """Replace the stored list."""

    async def rename(self, kind: str, known: Loaded, source: str) -> None:
        """Give the stored list another source, unless it is no longer `known`."""


class FolderStore:
    """The lists of one host."""

    def __init__(self, ctx: PluginContext) -> None:
        self._folder = ctx.shared_dir
        self._threads = ctx.threads

    async def open(self) -> None:
        # A full disk is no reason to refuse requests. The next start tries again.
        with suppress(OSError):
            await trio.Path(self._folder / _FOLDER_MARK).touch()

    async def read(self, kind: str, known: Loaded) -> Loaded:
        return await trio.to_thread.run_sync(_read_file, self._folder, kind, limiter=self._threads)

    async def write(self, kind: str, loaded: Loaded) -> None:
        try:
            await trio.to_thread.run_sync(_write_file, self._folder, kind, loaded, limiter=self._threads)
        except OSError as error:
            raise PriceListError(f"Cannot store the prices in the data folder: {error.strerror}.") from None

    async def rename(self, kind: str, known: Loaded, source: str) -> None:
        if (await self.read(kind, known)).at == known.at:
            await self.write(kind, _renamed(known, source))


class PostgresStore:
    """The lists of all hosts."""

    def __init__(self, ctx: PluginContext, postgres: "Postgres") -> None:
        self._ctx = ctx
        self._postgres = postgres
        self._copied_at: dict[str, float] = {}

    async def open(self) -> None:
        """Move the files of releases up to 0.3.0 into Postgres. As in these releases, an existing row stays."""
        folder = self._ctx.shared_dir
        if await trio.Path(folder / _FOLDER_MARK).exists():
            return
        for kind in KINDS:
            try:
                loaded = await trio.to_thread.run_sync(_read_file, folder, kind, limiter=self._ctx.threads)
            except PriceListError as error:
                self._ctx.log.warning("a price list was not moved to Postgres", reason=str(error))
                continue
            if not loaded.at:
                continue
            if await self._postgres.execute(f"{_INSERT} ON CONFLICT DO NOTHING", (kind, *loaded)):
                self._ctx.log.info("a price list was moved from the data folder to Postgres", kind=kind)
            await trio.Path(_file_of(folder, kind)).unlink(missing_ok=True)

    async def read(self, kind: str, known: Loaded) -> Loaded:
        loaded = Loaded()
        for source, at, content, package in await self._postgres.fetch_all(_READ, (known.at, kind)):
            loaded = known if content is None else Loaded(source, at, bytes(content), package)
        await self._copy(kind, loaded)
        return loaded

    async def write(self, kind: str, loaded: Loaded) -> None:
        await self._postgres.execute(_REPLACE, (kind, *loaded))
        await self._copy(kind, loaded)

    async def rename(self, kind: str, known: Loaded, source: str) -> None:
        await self._postgres.execute(_RENAME, (source, _renamed(known, source).at, kind, known.at))

    async def _copy(self, kind: str, loaded: Loaded) -> None:
        if self._copied_at.get(kind) == loaded.at:
            return
        folder = self._ctx.shared_dir / _COPIES
        # A full disk is no reason to refuse a list. The next `read` tries again.
        with suppress(OSError):
            await trio.to_thread.run_sync(_write_file, folder, kind, loaded, limiter=self._ctx.threads)
            self._copied_at[kind] = loaded.at


def last_seen(folder: Path, kind: str, *, in_postgres: bool) -> Loaded | None:
    """What the plugin's folder knows about a list in one of the stores. None if it knows nothing."""
    places = [folder / _COPIES] if in_postgres else [folder]
    if in_postgres and not os.path.exists(folder / _FOLDER_MARK):
        # The next start moves these files into Postgres.
        places.append(folder)
    for place in places:
        if os.path.exists(_file_of(place, kind)):
            with suppress(PriceListError):
                return _read_file(place, kind)
    return None


def _renamed(loaded: Loaded, source: str) -> Loaded:
    """Readers notice a change by its time."""
    return loaded._replace(source=source, at=loaded.at + 0.001)


def _file_of(folder: Path, kind: str) -> Path:
    return folder / f"{kind}-prices.json"


def _read_file(folder: Path, kind: str) -> Loaded:
    path = _file_of(folder, kind)
    try:
        return _FILE.validate_json(path.read_bytes())
    except FileNotFoundError:
        return Loaded()
    except OSError, ValueError:
        command = "quartet gateway prices update" + (" --file" if kind == "own" else "")
        raise PriceListError(f"{path.name} in the data folder is damaged. Run `{command}`.") from None


def _write_file(folder: Path, kind: str, loaded: Loaded) -> None:
    folder.mkdir(exist_ok=True)
    path = _file_of(folder, kind)
    draft = path.with_suffix(f".{token_hex(4)}")
    try:
        with draft.open("wb") as file:
            file.write(_FILE.dump_json(loaded))
            file.flush()
            sync_file(file.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
