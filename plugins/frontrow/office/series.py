"""Lists, finds and renames series. Performances, vouchers and links refer to a series by its id."""

from dataclasses import dataclass
from typing import Final

from psycopg import errors as sql_error

from host.api import HostError, Postgres
from plugins.frontrow.trail import log_action

_IS_USED: Final = """(EXISTS (SELECT FROM frontrow.performances WHERE series_id = series.id)
                   OR EXISTS (SELECT FROM frontrow.vouchers WHERE series_id = series.id))"""
_LIST: Final = f"SELECT id, name FROM frontrow.series WHERE {_IS_USED} ORDER BY lower(name), id"
_NAME: Final = "SELECT name FROM frontrow.series WHERE id = %s FOR SHARE"
_ALIKE: Final = f"""
SELECT name FROM frontrow.series WHERE lower(name) = lower(%(name)s::text) AND id <> %(id)s AND {_IS_USED}
"""
_DROP_UNUSED: Final = f"DELETE FROM frontrow.series WHERE name = %(name)s AND NOT {_IS_USED}"
_RENAME: Final = "UPDATE frontrow.series SET name = %(name)s WHERE id = %(id)s AND name IN (%(was)s, %(name)s)"
_VOUCHERS: Final = "SELECT count(*) FROM frontrow.vouchers WHERE series_id = %s AND is_active"


class NameTaken(HostError):
    """Another series has this name, apart from upper and lower case."""


class RenamedMeanwhile(HostError):
    """Somebody else has just renamed the series."""


@dataclass(frozen=True, slots=True)
class Series:
    id: int
    name: str


async def list_series(postgres: Postgres) -> list[Series]:
    """The series that have performances or vouchers, by name."""
    return [Series(*row) for row in await postgres.fetch_all(_LIST)]


async def name_of(postgres: Postgres, series_id: int) -> str | None:
    """The name of a series. Nobody can rename it until the transaction of `postgres` ends."""
    name: str | None = await postgres.fetch_value(_NAME, [series_id])
    return name


async def rename(postgres: Postgres, series: Series, name: str, actor: str) -> None:
    """Give a series another name. Raises `NameTaken` or `RenamedMeanwhile`, and has then changed nothing."""
    values = {"id": series.id, "was": series.name, "name": name}
    if await postgres.fetch_value(_ALIKE, values):
        raise NameTaken("another series has this name")
    try:
        async with postgres.transaction() as connection:
            await connection.execute(_DROP_UNUSED, values)
            renamed = await connection.execute(_RENAME, values)
            if not renamed.rowcount:
                raise RenamedMeanwhile("somebody else has renamed the series")
            await log_action(connection, actor, "rename series", None, values)
    except sql_error.UniqueViolation:
        raise NameTaken("another series has this name") from None


async def count_vouchers(postgres: Postgres, series_id: int) -> int:
    """The number of vouchers of a series that are switched on."""
    return int(await postgres.fetch_value(_VOUCHERS, [series_id]))
