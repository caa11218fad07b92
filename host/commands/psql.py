"""`quartet psql`: PostgreSQL's own terminal on the database of the configuration."""

import os
import signal
import subprocess
from argparse import ArgumentParser, Namespace

from host.commands import Exit
from host.commands.database import Database, use_database
from host.commands.options import add_config_options
from host.commands.terminal import Terminal

EXAMPLE = 'quartet psql\nquartet psql -c "SELECT count(*) FROM frontrow.orders"\nquartet psql -- --csv -f report.sql'


def add_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("-c", "--command", metavar="SQL", dest="sql", help="run this SQL and exit")
    parser.add_argument("options", nargs="*", metavar="OPTION", help="options of psql, after --")
    add_config_options(parser)


def run(arguments: Namespace, terminal: Terminal) -> int:
    def talk(database: Database) -> int:
        words, environment = database.command("psql", *(["--command", arguments.sql] if arguments.sql else []))
        done = subprocess.run([*words, *arguments.options], env=os.environ | environment, check=False)
        return Exit.FAILURE if done.returncode else Exit.OK

    # Ctrl-C is for psql, which cancels a statement by it; a handler, unlike SIG_IGN, is not passed on to psql.
    signal.signal(signal.SIGINT, lambda *_: None)
    return use_database(arguments, talk)
