"""Remembers the links that were used and the sessions that were signed out, until they expire.

The workers of a host share one file per pass in the data folder. Hosts with an external Postgres also share a table.
A session goes on while that server is away, because the administrator needs the pages most during an outage.
"""

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

import trio
from cachetools import TTLCache

from host.base.data_dir import reason
from host.base.durable import sync_folder
from host.base.errors import HostError, ServiceError, ServiceUnavailable
from host.config.settings import Settings
from host.descriptors import LastingFact
from host.sign_in.admin.passes import Pass

if TYPE_CHECKING:
    from host.services.postgres import Postgres

ASK_AGAIN_S: Final = 3.0
"""How long a session may go on here after a sign-out at another host."""
_READ_S: Final = 1.5
_WRITE_S: Final = 5.0
_ASKED_MAX: Final = 1000

# The extra day covers hosts whose clocks are behind the database's.
_INSERT: Final = """
WITH expired AS (DELETE FROM quartet_admin.ended_passes WHERE ends_at < now() - interval '1 day')
INSERT INTO quartet_admin.ended_passes VALUES (%s, to_timestamp(%s)) ON CONFLICT DO NOTHING
"""
_SELECT: Final = "SELECT EXISTS (SELECT FROM quartet_admin.ended_passes WHERE id = %s)"
_ADD_FACTS: Final = """
INSERT INTO quartet_admin.ended_passes SELECT fact ->> 'id', (fact ->> 'ends_at')::timestamptz FROM facts
    ON CONFLICT DO NOTHING
"""
SCHEMA: Final = "quartet_admin"
MIGRATIONS: Final = Path(__file__).with_name("migrations")
LASTING_FACTS: Final = (LastingFact("used admin links", "TABLE quartet_admin.ended_passes", (_ADD_FACTS,)),)


class EndedPasses:
    """One process's view. `postgres` is the site's external server, if it has one."""

    def __init__(self, data_dir: Path, postgres: Postgres | None) -> None:
        self._folder = data_dir / "admin-ended"
        self._postgres = postgres
        self._asked: TTLCache[Pass, None] = TTLCache(_ASKED_MAX, ASK_AGAIN_S, timer=trio.current_time)
        self._has_table = False

    async def add(self, ended: Pass) -> bool:
        """End a pass. Of all calls with one pass, at most one returns True.

        Raises:
            HostError: the disk or Postgres has not taken it.
        """
        is_first = await trio.to_thread.run_sync(self._add_file, ended)
        if self._postgres is None:
            return is_first
        with trio.move_on_after(_WRITE_S):
            await self._prepare_table(self._postgres)
            inserted = await self._postgres.execute(_INSERT, ended)
            return is_first and inserted == 1
        raise ServiceUnavailable(f"Postgres gave no answer within {_WRITE_S:g} s")

    async def has(self, wanted: Pass) -> bool:
        """Whether the pass was ended."""
        if self._path_of(wanted).exists():
            return True
        if self._postgres is None or wanted in self._asked:
            return False
        has_ended = await self._is_in_table(self._postgres, wanted)
        if has_ended:
            # With the file, the pass stays ended through an outage.
            with suppress(HostError):
                await trio.to_thread.run_sync(self._add_file, wanted)
        else:
            self._asked[wanted] = None
        return has_ended

    async def aclose(self) -> None:
        """Close the connection to Postgres."""
        if self._postgres is not None:
            await self._postgres.aclose()

    async def _is_in_table(self, postgres: Postgres, wanted: Pass) -> bool:
        """False also while the server is away."""
        with suppress(ServiceError), trio.move_on_after(_READ_S):
            await self._prepare_table(postgres)
            return bool(await postgres.fetch_value(_SELECT, [wanted.id]))
        return False

    async def _prepare_table(self, postgres: Postgres) -> None:
        from host.services.lasting_facts import apply_lasting_facts
        from host.services.migrations import migrate

        if not self._has_table:
            await migrate(postgres, SCHEMA, MIGRATIONS, breaking=())
            await apply_lasting_facts(postgres, SCHEMA, LASTING_FACTS)
            self._has_table = True

    def _path_of(self, ended: Pass) -> Path:
        return self._folder / f"{ended.id}.{ended.ends_at}"

    def _add_file(self, ended: Pass) -> bool:
        try:
            self._folder.mkdir(mode=0o700, exist_ok=True)
            self._remove_expired_files()
            try:
                self._path_of(ended).touch(exist_ok=False)
            except FileExistsError:
                return False
            sync_folder(self._folder)
            sync_folder(self._folder.parent)
        except OSError as error:
            raise HostError(f"the data folder takes no new file: {reason(error)}") from error
        return True

    def _remove_expired_files(self) -> None:
        for path in self._folder.iterdir():
            pass_id, _, ends_at = path.name.partition(".")
            if ends_at.isdecimal() and Pass(pass_id, int(ends_at)).has_expired:
                path.unlink(missing_ok=True)


def open_ended_passes(settings: Settings) -> EndedPasses:
    """Those of a host with these settings. It connects to Postgres only when a browser shows a pass."""
    data_dir = settings.data.dir.absolute()
    url = settings.postgres.url
    if url.is_embedded:
        return EndedPasses(data_dir, None)
    from host.services.postgres import Postgres

    return EndedPasses(data_dir, Postgres(url.reveal(), name="quartet admin", connections_max=1))
