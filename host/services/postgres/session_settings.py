"""The settings of a session that Quartet depends on, whatever the server, the database, the role or PG* variables say.

`session_state` sets them where it can. Where it cannot, `obstacle_of` says what the operator must change.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from host.services.obstacles import Obstacle

_TIMEOUT_WORKS_MS: Final = 1_000
_TIMEOUT_FITS_MS: Final = 10_000
_MS_PER_UNIT: Final = {"": 1, "ms": 1, "s": 1_000, "min": 60_000, "h": 3_600_000, "d": 86_400_000}


@dataclass(frozen=True, slots=True)
class Setting:
    """One setting of Postgres.

    Attributes:
        value: what the host sets.
        works: whether the host can work with another value, as `SHOW` gives it.
        fits: whether such a value is free of risk, too.
        harm: what happens otherwise.
        is_limit: whether it is the operator's safeguard, which stays if it fits.
        is_per_client: whether PgBouncer keeps it for each client, also in transaction mode.
    """

    name: str
    value: str
    works: Callable[[str], object]
    harm: str
    fits: Callable[[str], object] = lambda found: True
    is_limit: bool = False
    is_per_client: bool = False


def _timeout(name: str, harm: str, works_ms: int = _TIMEOUT_WORKS_MS) -> Setting:
    def lasts(found: str, least_ms: int) -> bool:
        number = found.rstrip("minshd")
        return not 0 < int(number) * _MS_PER_UNIT[found.removeprefix(number)] < least_ms

    return Setting(
        name, "0", lambda found: lasts(found, works_ms), harm, lambda found: lasts(found, _TIMEOUT_FITS_MS), True
    )


def _like(pattern: str) -> Callable[[str], object]:
    return re.compile(pattern).match


SETTINGS: Final = (
    # Postgres treats the two levels alike.
    Setting(
        "default_transaction_isolation",
        "read committed",
        _like("read (un)?committed"),
        "single statements would run at that level",
    ),
    Setting("DateStyle", "ISO", _like("ISO"), "times cannot be read", is_per_client=True),
    Setting("IntervalStyle", "postgres", _like(""), "a plugin cannot read intervals", _like("postgres$")),
    Setting("standard_conforming_strings", "on", _like("on"), "backslashes in SQL change", is_per_client=True),
    Setting("extra_float_digits", "1", _like("[0-3]"), "numbers lose digits", _like("[1-3]")),
    Setting("array_nulls", "on", _like("on"), "NULL in an array becomes text"),
    _timeout("statement_timeout", "statements fail under load"),
    _timeout("transaction_timeout", "transactions fail under load"),
    _timeout("lock_timeout", "statements fail under load", works_ms=100),
    _timeout("idle_in_transaction_session_timeout", "transactions fail under load", works_ms=0),
    _timeout("idle_session_timeout", "idle connections end", works_ms=0),
)


def obstacle_of(setting: Setting, found: str, why: str, remedy: str) -> Obstacle | None:
    """The obstacle of a value that the host cannot change for the reason `why`. None if the value fits."""
    is_fatal = not setting.works(found)
    if not is_fatal and setting.fits(found):
        return None
    return Obstacle(f"{setting.name} is {found}, so {setting.harm}, and {why}", remedy, is_fatal)


def encoding_obstacle(encoding: str) -> Obstacle | None:
    """The obstacle of a database with this `server_encoding`."""
    if encoding == "UTF8":
        return None
    return Obstacle(
        f"the database has the encoding {encoding}, and the plugins store text of all languages",
        "use a database made with createdb --template=template0 --encoding=UTF8 --locale=C.UTF-8; "
        "quartet dump and quartet restore move the data",
    )
