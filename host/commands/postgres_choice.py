"""Holds a command to the Postgres that its data folder was last used with, as the review does for a start."""

from host.base.errors import ConfigError
from host.commands.terminal import Terminal
from host.config.errors import place
from host.config.settings import Settings
from host.runtime.last_postgres import change_of_postgres


def check_choice_of_postgres(settings: Settings, terminal: Terminal, *, may_move: bool = False) -> None:
    """Say if the command uses another database than the host did. `may_move` is for the command that moves a site.

    Raises:
        ConfigError: the command would fall back to the embedded database.
    """
    change = change_of_postgres(settings)
    if change is None:
        return
    line = f"{place(change.key, settings.raw)}: {change.text}"
    if change.refuses and not may_move:
        raise ConfigError([line])
    fact, _, _remedy = line.partition(" — ")
    terminal.note(f"note: {fact}")
