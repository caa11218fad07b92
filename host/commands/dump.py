"""`quartet dump`: write all data of the plugins to a file, while the host runs or not."""

import os
import stat
import subprocess
import sys
import tempfile
from argparse import Namespace
from pathlib import Path

from host.base.durable import sync_file, sync_folder
from host.base.errors import HostError
from host.commands import Exit
from host.commands.database import Database, use_database, valid_settings
from host.commands.terminal import Terminal
from host.runtime.upgrade_dump import PG_DUMP_OPTIONS


def run(arguments: Namespace, terminal: Terminal) -> int:
    file: Path = arguments.file
    if str(file) == "-":
        if sys.stdout.isatty():
            raise HostError("a dump is not text for a terminal: name a file, or send it to another program")
        return use_database(
            valid_settings(arguments), lambda database: _dump(database, sys.stdout.fileno()), terminal=terminal
        )
    if os.path.exists(file) and not arguments.replace:
        raise HostError(f"{file} exists: name another file, or say --replace")

    def dump(database: Database) -> int:
        try:
            if _is_stream(file):
                with file.open("wb") as stream:
                    _dump(database, stream.fileno())
                terminal.note(f"{file}: the dump is written to this pipe or device")
            else:
                dump_whole(database, Path(os.path.realpath(file)))
                terminal.note(f"{file}: {file.stat().st_size / 1e6:.1f} MB")
        except OSError as error:
            raise HostError(f"cannot write {file}: {error.strerror}") from error
        return Exit.OK

    return use_database(valid_settings(arguments), dump, terminal=terminal)


def _is_stream(file: Path) -> bool:
    """Whether the path leads to something other than a regular file, which a new file must not replace."""
    try:
        return not stat.S_ISREG(file.stat().st_mode)
    except FileNotFoundError:
        return False


def dump_whole(database: Database, file: Path) -> None:
    """Write the dump under another name, and rename it once it is complete. `file` must not be a link."""
    handle, unfinished = tempfile.mkstemp(prefix=f"{file.name}.", suffix=".part", dir=file.parent)
    try:
        _dump(database, handle)
        sync_file(handle)
        os.replace(unfinished, file)
        sync_folder(file.parent)
    finally:
        os.close(handle)
        Path(unfinished).unlink(missing_ok=True)


def _dump(database: Database, handle: int) -> int:
    """Write the dump to an open file. Raises `HostError`; pg_dump itself says why on standard error."""
    words, environment = database.command("pg_dump", *PG_DUMP_OPTIONS)
    if subprocess.run(words, env=os.environ | environment, stdout=handle, check=False).returncode != 0:
        raise HostError("pg_dump failed, and no dump was written")
    return Exit.OK
