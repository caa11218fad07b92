"""Shared by `dump`, `restore` and `psql`: the configured database and PostgreSQL's client tools."""

from argparse import Namespace
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import trio
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from host.commands.options import settings_from
from host.config.settings import Settings
from host.crashes import leaves
from host.errors import ConfigError, HostError
from host.services.embedded import TakenByAnotherHost, run_embedded_postgres
from host.services.embedded.binaries import find_postgres
from host.services.embedded.directories import has_run
from host.services.embedded.owner import server_user
from host.services.logs import configure_logging


@dataclass(frozen=True, slots=True)
class Database:
    """A database that answers, and the folder of the programs that speak to it."""

    url: str
    programs: Path

    def command(self, program: str, *arguments: str | Path) -> tuple[list[str], dict[str, str]]:
        """The command line of one of the programs, and its environment: the password, which `ps` would show."""
        parameters = conninfo_to_dict(self.url)
        password = parameters.pop("password", None)
        words = [str(self.programs / program), *map(str, arguments), "--dbname", make_conninfo("", **parameters)]
        return words, {"PGPASSWORD": str(password)} if password else {}


def use_database(
    arguments: Namespace, use: Callable[[Database], int], *, make: bool = False, beside_host: bool = True
) -> int:
    """Call `use` with the database and return its result.

    The embedded database is that of the host which runs, else a server runs for the length of the call. `make`: it need
    not exist yet. Without `beside_host`, a host that runs on it is an error.

    Raises:
        ConfigError: the host's part of the configuration cannot be used.
        HostError: there is no such database, or its server does not start.
    """
    settings, problems = settings_from(arguments)
    if problems:
        raise ConfigError(problems)
    configure_logging(settings.log.format, "warning")
    programs = find_postgres(server_user(), None).folder
    if not settings.postgres.url.is_embedded:
        return use(Database(settings.postgres.url.reveal(), programs))
    if not make and not has_run(settings.data.dir, "postgres"):
        raise HostError(f"there is no embedded database in {settings.data.dir.absolute()}: see [data] dir, or --config")
    try:
        return trio.run(_use_embedded, settings, lambda url: use(Database(url, programs)), beside_host)
    except BaseExceptionGroup as group:
        errors = leaves(group)
        if len(errors) == 1:
            raise errors[0] from None
        raise


async def _use_embedded(settings: Settings, use: Callable[[str], int], beside_host: bool) -> int:
    async with trio.open_nursery() as nursery:
        try:
            # A copy of all data, which an upgrade is, would be a surprise here. The host makes it.
            run = partial(run_embedded_postgres, upgrades=False)
            url = (await nursery.start(run, settings.data.dir.absolute())).url
        except TakenByAnotherHost as taken:
            if not taken.url or not beside_host:
                raise
            url = taken.url
        code = await trio.to_thread.run_sync(use, url)
        nursery.cancel_scope.cancel("the command has ended")
    return code
