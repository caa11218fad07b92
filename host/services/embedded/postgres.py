"""The embedded Postgres: made once, upgraded when need be, started in a fraction of a second, stopped with the host."""

import os
import shlex
from collections.abc import Callable, Mapping
from pathlib import Path
from urllib.parse import quote

import trio

from host.base.errors import HostError
from host.services.embedded import cluster
from host.services.embedded.binaries import PostgresBinaries, find_postgres
from host.services.embedded.directories import ServerDirectories, claim_directories, log
from host.services.embedded.postgres_server import (
    DATABASE,
    SETTINGS,
    SOCKET_NAME,
    USER,
    PostgresServer,
    clear_leftovers,
)
from host.services.embedded.supervise import Endpoint, Restart, Supervisor
from host.services.embedded.upgrade import upgrade

# libpq applies these to every connection whose URL is silent on them. PGHOST, PGSSLMODE and the like do no harm.
_FOREIGN_VARIABLES = (
    "PGCHANNELBINDING", "PGDATESTYLE", "PGGSSENCMODE", "PGHOSTADDR", "PGOPTIONS", "PGPORT", "PGREQUIREAUTH",
    "PGREQUIREPEER", "PGSERVICE", "PGSSLCERTMODE", "PGTARGETSESSIONATTRS", "PGTZ",
)  # fmt: skip


def drop_foreign_variables() -> None:
    """Remove the PG* variables that would lead this process and its children away from the embedded server."""
    if dropped := [name for name in _FOREIGN_VARIABLES if os.environ.pop(name, None) is not None]:
        log.info("the embedded Postgres is used without %s", ", ".join(dropped))


async def run_embedded_postgres(
    data_dir: Path,
    *,
    settings: Mapping[str, str] | None = None,
    on_restart: Callable[[Restart], None] | None = None,
    upgrades: bool = True,
    task_status: trio.TaskStatus[Endpoint] = trio.TASK_STATUS_IGNORED,
) -> None:
    """Run a private Postgres with its data under `data_dir`; started with its `Endpoint` once it accepts queries.

    When the server ends by itself it is started again, with back-off, under the same URL, and `on_restart` is called
    in this task. `settings` override `SETTINGS`. Without `upgrades`, data of an older major version are opened by that
    version and stay what they are. Cancelled: the server is shut down (fast, then immediate, then killed).

    Raises:
        TakenByAnotherHost: the directory belongs to a host that runs.
        HostError: no Postgres is found, or the first start fails.
    """
    drop_foreign_variables()
    with claim_directories(data_dir, "postgres", SOCKET_NAME, marker=f"{cluster.DATA}*/PG_VERSION") as directories:
        _refuse_data_of_root(directories)
        all_settings = {**SETTINGS, **(settings or {})}
        binaries = await _prepared(directories, all_settings, upgrades)
        server = PostgresServer(directories, binaries, all_settings)
        supervisor = Supervisor(server, on_restart)
        url = f"postgresql://{USER}@/{DATABASE}?host={quote(str(directories.run_dir), safe='/')}"
        endpoint = supervisor.endpoint(url, binaries.version, binaries.folder / "postgres")

        def announce() -> None:
            log.info("postgres %s is up (pid %s), data in %s", binaries.version, supervisor.pid, server.data)
            cluster.discard_replaced(directories.home)
            directories.publish_url(endpoint.url)
            task_status.started(endpoint)

        await supervisor.run(announce)


def _refuse_data_of_root(directories: ServerDirectories) -> None:
    """Raise `HostError` if the data belong to root, as after a `cp -r`. Postgres never runs as root."""
    data = directories.home / cluster.DATA
    if directories.owner.needs_switch and data.exists() and data.stat().st_uid == 0:
        user = directories.owner.name
        remedy = shlex.join(["chown", "-R", user, str(directories.home)])
        raise HostError(f"{data} belongs to root, and the embedded Postgres runs as {user} — run `{remedy}`")


async def _prepared(directories: ServerDirectories, settings: Mapping[str, str], upgrades: bool) -> PostgresBinaries:
    """The program that opens the data, which are upgraded first when this machine has a newer major version.

    An upgrade that cannot be done keeps nobody from the data: the program that made them opens them as before.
    """
    await clear_leftovers(directories)
    cluster.recover(directories.home)
    version = cluster.data_version(directories.home)
    last = cluster.last_programs(directories.home)
    binaries = await trio.to_thread.run_sync(find_postgres, directories.owner, version, last)
    if version is None or not upgrades:
        return binaries
    newest = await trio.to_thread.run_sync(find_postgres, directories.owner, None)
    if newest.major <= version:
        return binaries
    try:
        await upgrade(directories, settings, binaries, newest)
    except HostError as error:
        log.warning(
            "the embedded database was not upgraded to PostgreSQL %d, and PostgreSQL %d opens it as before: %s",
            newest.major, version, error,
        )  # fmt: skip
        return binaries
    return newest
