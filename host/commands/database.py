"""Shared by `dump`, `restore` and `psql`: the configured database and PostgreSQL's client tools."""

from argparse import Namespace
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

import trio
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from host.base.crashes import unwrap_single_error
from host.base.errors import ConfigError, HostError, ServiceUnavailable
from host.commands.options import settings_from
from host.commands.postgres_choice import check_choice_of_postgres
from host.commands.terminal import Terminal
from host.config.settings import Settings
from host.runtime.last_postgres import database_at, record_postgres
from host.services.embedded import TakenByAnotherHost, run_embedded_postgres
from host.services.embedded.binaries import find_postgres
from host.services.embedded.cluster import has_database
from host.services.embedded.owner import server_user
from host.services.logs import configure_logging
from host.services.postgres.examination import examine
from host.services.postgres.pooler import Pooler
from host.services.postgres.session_needs import SESSION_URL_REMEDY

EXAMINATION_TIMEOUT_S: Final = 30.0
"""How long a command waits to learn whether the database is behind a pooler."""


@dataclass(frozen=True, slots=True)
class Database:
    """A database that answers, and the folder of the programs that speak to it.

    `is_shared` says that `url` leads through a transaction pooler.
    """

    url: str
    programs: Path
    is_shared: bool = False

    def command(self, program: str, *arguments: str | Path) -> tuple[list[str], dict[str, str]]:
        """The command line of one of the programs, and its environment: the password, which `ps` would show."""
        parameters = conninfo_to_dict(self.url)
        password = parameters.pop("password", None)
        words = [str(self.programs / program), *map(str, arguments), "--dbname", make_conninfo("", **parameters)]
        return words, {"PGPASSWORD": str(password)} if password else {}


def valid_settings(arguments: Namespace) -> Settings:
    """Raises `ConfigError` if the host's part of the configuration cannot be used."""
    settings, problems = settings_from(arguments)
    if problems:
        raise ConfigError(problems)
    return settings


def use_database(
    settings: Settings,
    use: Callable[[Database], int],
    *,
    make: bool = False,
    beside_host: bool = True,
    needs_session: bool = True,
    terminal: Terminal | None = None,
) -> int:
    """Say which database the configuration names, call `use` with it, and return its result.

    The embedded database is that of the host which runs, else a server runs for the length of the call. `make`: it need
    not exist yet, and becomes the data folder's database if `use` succeeds.

    Without `beside_host`, a host that runs on it is an error. With `needs_session`, a transaction pooler is an error:
    PostgreSQL's tools change settings, which would stay behind for the pooler's other clients.

    Raises:
        ConfigError: the configuration lacks the folder's usual database.
        HostError: there is no such database, its server does not start, or it has no session to give.
    """
    configure_logging(settings.log.format, "warning")
    terminal = terminal or Terminal()
    check_choice_of_postgres(settings, terminal, may_move=make)
    programs = find_postgres(server_user(), None).folder
    if not settings.postgres.url.is_embedded:
        url = settings.postgres.reveal_session_url() or settings.postgres.url.reveal()
        terminal.note(f"Using {database_at(url)}")
        pooler = trio.run(_find_pooler, url)
        if needs_session and pooler.is_shared:
            raise HostError(f"this command needs a session, and Postgres is {pooler.value}: {SESSION_URL_REMEDY}")
        return use(Database(url, programs, pooler.is_shared))
    data_dir = settings.data.dir.absolute()
    is_new = not has_database(data_dir)
    if is_new and not make:
        raise HostError(f"there is no embedded database in {data_dir}: see [data] dir, or --config")

    def use_embedded(url: str) -> int:
        if is_new:
            terminal.note(f"Using a new database, because there was none in {data_dir}")
        else:
            terminal.note(f"Using the embedded database in {data_dir}")
        return use(Database(url, programs))

    with unwrap_single_error():
        code = trio.run(_use_embedded, settings, use_embedded, beside_host)
    if make:
        record_postgres(settings)
    return code


async def _find_pooler(url: str) -> Pooler:
    try:
        with trio.fail_after(EXAMINATION_TIMEOUT_S):
            return (await examine(url)).pooler
    except trio.TooSlowError:
        raise HostError(f"the database does not answer within {EXAMINATION_TIMEOUT_S:g} s") from None
    except ServiceUnavailable as error:
        # The tools can ask for a password, and we cannot.
        if "no password supplied" in str(error):
            return Pooler.NONE
        raise HostError(f"the database does not answer: {error}") from error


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
