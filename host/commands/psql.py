"""`quartet psql`: PostgreSQL's own terminal on the database of the configuration."""

import os
import re
import signal
import subprocess
from argparse import Namespace
from typing import Final

from host.commands import Exit
from host.commands.database import Database, use_database, valid_settings
from host.commands.terminal import Terminal
from host.services.postgres.queries import Statement
from host.services.postgres.session_needs import session_need

_FORMAT_OPTION: Final = re.compile(r"-[AHXqtxz0]+|--(csv|html|expanded|no-align|no-psqlrc|quiet|tuples-only)")


def run(arguments: Namespace, terminal: Terminal) -> int:
    # These are the user's wishes for this session, also on the embedded server.
    own = {name: os.environ[name] for name in ("PGOPTIONS", "PGTZ", "PGDATESTYLE") if name in os.environ}

    def talk(database: Database) -> int:
        commands = [word for sql in arguments.sql for word in ("--command", sql)]
        words, environment = database.command("psql", *commands)
        if len(arguments.sql) > 1:
            # Otherwise psql goes on after an error, and exits with the result of the last command.
            words.append("--set=ON_ERROR_STOP=1")
        if database.is_shared:
            # The user's start-up file may change settings.
            words.append("--no-psqlrc")
        done = subprocess.run([*words, *arguments.options], env=os.environ | own | environment, check=False)
        return Exit.FAILURE if done.returncode else Exit.OK

    # Ctrl-C is for psql, which cancels a statement by it; a handler, unlike SIG_IGN, is not passed on to psql.
    signal.signal(signal.SIGINT, lambda *_: None)
    needs_session = any(_needs_session(sql, arguments.options) for sql in arguments.sql or [None])
    return use_database(valid_settings(arguments), talk, needs_session=needs_session, terminal=terminal)


def _needs_session(sql: str | None, options: list[str]) -> bool:
    """Whether psql may run more than the SQL of `--command`, or that SQL depends on a session."""
    if not sql or sql.lstrip().startswith("\\") or not all(map(_FORMAT_OPTION.fullmatch, options)):
        return True
    return session_need(Statement(os.fsencode(sql))) is not None
