"""The folders of the embedded cluster in its home, which any kill leaves in one of these states:

    pgdata              the data
    pgdata.replaced     what an upgrade has replaced; kept until the upgraded data have been opened
    pgdata.new-PID      unfinished, or about to be deleted: the next start deletes it

`pgdata.replaced` without `pgdata` is left by a kill between the two renames of an upgrade, and is taken back.
"""

import os
import pwd
import shutil
import threading
from pathlib import Path

import trio

from host.base.durable import sync_folder
from host.base.errors import HostError
from host.services.embedded.binaries import PostgresBinaries
from host.services.embedded.child import run_tool
from host.services.embedded.directories import ServerDirectories, log, possible_homes

SUPERUSER = "postgres"
DATA = "pgdata"
INITDB_TIMEOUT_S = 60.0
_REPLACED = f"{DATA}.replaced"


def recover(home: Path) -> None:
    """Restore the files an interrupted upgrade moved away, and delete unfinished ones."""
    if not (home / DATA).exists() and (home / _REPLACED).exists():
        log.warning("an upgrade of the embedded database was cut short: going back to the data from before it")
        (home / _REPLACED).rename(home / DATA)
    for unfinished in home.glob(f"{DATA}.new-*"):
        shutil.rmtree(unfinished, ignore_errors=True)


def has_database(data_dir: Path) -> bool:
    """Whether a start on this data folder would open an existing database instead of making a new one."""
    for home in possible_homes(data_dir, "postgres"):
        # The start tells this user why the folder is closed.
        is_closed = os.path.isdir(home) and not os.access(home, os.X_OK)
        if is_closed or os.path.isdir(home / DATA) or os.path.isdir(home / _REPLACED):
            return True
    return False


def data_version(home: Path) -> int | None:
    """The major version that made the data, None when there are none."""
    try:
        return int((home / DATA / "PG_VERSION").read_text().strip())
    except FileNotFoundError:
        return None
    except (OSError, ValueError) as error:
        raise HostError(f"cannot tell which PostgreSQL made {home / DATA}: {error}") from error


def last_programs(home: Path) -> Path | None:
    """The folder of the programs that opened the data last, as their postmaster noted it."""
    try:
        command_line = (home / DATA / "postmaster.opts").read_text(errors="replace")
    except OSError:
        return None
    return Path(command_line.partition(' "')[0]).parent


def unfinished_folder(home: Path) -> Path:
    """Where this process prepares a cluster. By pid: the initdb of a killed host may still write into its own."""
    return home / f"{DATA}.new-{os.getpid()}"


async def initdb(directories: ServerDirectories, binaries: PostgresBinaries) -> Path:
    """Create an empty cluster in the unfinished folder; return that folder for the caller to rename.

    Raises:
        HostError: initdb fails, or takes longer than INITDB_TIMEOUT_S, or the user has no name.
    """
    _check_user(directories.owner.uid)
    unfinished = unfinished_folder(directories.home)
    command: list[str | Path] = [
        binaries.folder / "initdb", "-D", unfinished, "-U", SUPERUSER,
        "--auth-local=trust", "--auth-host=reject", "--encoding=UTF8", "--locale=C",
        "--data-checksums", "--no-sync", "--no-instructions",
    ]  # fmt: skip
    if binaries.major >= 17:
        command += ["--locale-provider=builtin", "--builtin-locale=C.UTF-8"]
    status = None
    with trio.move_on_after(INITDB_TIMEOUT_S):
        status = await run_tool(command, directories, directories.home)
    if status is None:
        raise HostError(
            f"initdb did not end within {INITDB_TIMEOUT_S:.0f} s (INITDB_TIMEOUT_S): {directories.log_tail()}"
        )
    if status != 0:
        raise HostError(f"initdb failed with status {status}: {directories.log_tail()}")
    return unfinished


def _check_user(uid: int) -> None:
    """initdb refuses a user without a name, as containers have them (`docker run --user 1234`)."""
    try:
        pwd.getpwuid(uid)
    except KeyError:
        mend = "add an entry, run as a user that has one, or set postgres.url to a server of your own"
        raise HostError(
            f"the embedded Postgres needs a user name, and /etc/passwd has none for {uid} — {mend}"
        ) from None


def replace(home: Path, upgraded: Path) -> None:
    """Put the upgraded cluster, which must be on the disk whole, in the place of the data."""
    (home / DATA).rename(home / _REPLACED)
    upgraded.rename(home / DATA)
    sync_folder(home)


def discard_replaced(home: Path) -> None:
    """Delete what an upgrade has replaced, if there is any: the data that are in use have been opened."""
    if (home / _REPLACED).exists():
        doomed = home / f"{DATA}.new-{os.getpid()}-replaced"
        (home / _REPLACED).rename(doomed)
        threading.Thread(target=shutil.rmtree, args=(doomed, True), name="delete replaced cluster", daemon=True).start()
