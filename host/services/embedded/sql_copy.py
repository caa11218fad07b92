"""Copies a cluster into one of a newer major version as SQL, for the cases in which pg_upgrade fails.

pg_upgrade reads the old catalogs with the new version's pg_dump, which may be the earlier release of the two. For
example, 15.20 sets the option `pg_attver` on every column, and 18.6 dumps that option and then refuses it. Here the old
version's own pg_dumpall writes the script. This is slower than pg_upgrade, because it builds every index again.
"""

from collections.abc import Mapping
from pathlib import Path

from host.base.errors import HostError
from host.services.embedded import cluster
from host.services.embedded.binaries import PostgresBinaries
from host.services.embedded.child import run_tool
from host.services.embedded.directories import ServerDirectories
from host.services.embedded.postgres_server import DATABASE, USER, PostgresServer


async def copy_as_sql(
    directories: ServerDirectories,
    settings: Mapping[str, str],
    old: PostgresBinaries,
    new: PostgresBinaries,
    unfinished: Path,
    scratch: Path,
) -> None:
    """Fill the empty cluster `unfinished` with all roles and databases of the data. The script goes into `scratch`.

    Raises:
        HostError: a step fails.
    """
    script = scratch / "cluster.sql"
    login: list[str | Path] = ["--host", directories.run_dir, "--port", "5432", "--username", cluster.SUPERUSER]

    async def run(program: Path, *arguments: str | Path) -> None:
        if await run_tool([program, *arguments], directories, scratch) != 0:
            raise HostError(f"{program.name} failed: {directories.log_tail()}")

    async with PostgresServer(directories, old, settings).running():
        await run(old.folder / "pg_dumpall", *login, "--no-sync", "--file", script)
    _skip_creation_of_superuser(script)
    # A crash discards the unfinished cluster, so one sync at the end is enough.
    async with PostgresServer(directories, new, {**settings, "fsync": "off"}, unfinished).running():
        await run(
            new.folder / "psql", *login, "--dbname", "postgres", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1",
            "--output=/dev/null",
            # The start has created these two, and the script creates them again.
            "--command", f"DROP DATABASE {DATABASE}", "--command", f"DROP ROLE {USER}",
            "--file", script,
        )  # fmt: skip
    if settings["fsync"] != "off":
        await run(new.folder / "initdb", "--sync-only", "--pgdata", unfinished)


def _skip_creation_of_superuser(script: Path) -> None:
    """Turn the statement into a comment, because initdb has created that role."""
    statement = f"CREATE ROLE {cluster.SUPERUSER};\n".encode()
    with script.open("r+b") as file:
        for line in iter(file.readline, b""):
            if line == statement:
                file.seek(file.tell() - len(line))
                file.write(b"--")
                return
