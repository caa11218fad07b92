"""`quartet dump`: write all data of the plugins to a file, while the host runs or not."""

import os
import subprocess
import sys
from argparse import ArgumentParser, Namespace
from pathlib import Path

from host.base.durable import sync_file, sync_folder
from host.base.errors import HostError
from host.commands import Exit
from host.commands.database import Database, use_database
from host.commands.options import add_config_options
from host.commands.terminal import Terminal

EXAMPLE = "quartet dump quartet.dump\nquartet dump - > quartet.dump"


def add_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("file", type=Path, help="the file to write, in the format of pg_dump -Fc; - is standard output")
    parser.add_argument("--replace", action="store_true", help="overwrite the file if it exists")
    add_config_options(parser)


def run(arguments: Namespace, terminal: Terminal) -> int:
    file: Path = arguments.file
    if str(file) == "-":
        if sys.stdout.isatty():
            raise HostError("a dump is not text for a terminal: name a file, or send it to another program")
        return use_database(arguments, lambda database: _dump(database, sys.stdout.fileno()))
    if file.exists() and not arguments.replace:
        raise HostError(f"{file} exists: name another file, or say --replace")

    def dump(database: Database) -> int:
        # Whole or not at all: what is cut short has another name.
        unfinished = file.with_name(f"{file.name}.part")
        try:
            handle = os.open(unfinished, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
            try:
                _dump(database, handle)
                sync_file(handle)
            finally:
                os.close(handle)
            unfinished.replace(file)
            sync_folder(file.parent)
        except OSError as error:
            raise HostError(f"cannot write {file}: {error.strerror}") from error
        finally:
            unfinished.unlink(missing_ok=True)
        terminal.note(f"{file}: {file.stat().st_size / 1e6:.1f} MB")
        return Exit.OK

    return use_database(arguments, dump)


def _dump(database: Database, handle: int) -> int:
    """Write the dump to an open file. Raises `HostError`; pg_dump itself says why on standard error."""
    words, environment = database.command("pg_dump", "--format=custom", "--no-owner", "--encoding=UTF8")
    if subprocess.run(words, env=os.environ | environment, stdout=handle, check=False).returncode != 0:
        raise HostError("pg_dump failed, and no dump was written")
    return Exit.OK
