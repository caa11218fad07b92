"""A data folder's record of the Postgres that it was last used with.

`postgres.url` is "embedded" by default. So without the record, a process that lacks the host's variable or file would
work on an old or empty embedded database. The record holds no user name, password or option of the URL.
"""

import json
import os
import re
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

import structlog

from host.base.data_dir import reason
from host.base.durable import sync_file
from host.base.remarks import Remark
from host.config.errors import value_at
from host.config.settings import Settings
from host.config.sources import ENV_SOURCE, SET_SOURCE

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

RECORD_NAME: Final = "last-postgres.json"
_EMBEDDED: Final = "the embedded database"
_URL_KEY: Final = ("postgres", "url")
_UNREADABLE_URL: Final = "a database whose URL cannot be shown"


@dataclass(frozen=True, slots=True)
class _Use:
    """`named_by` is the variable, the option or the configuration file that chose the database."""

    database: str
    named_by: str


def database_at(url: str) -> str:
    """Names the database of a URL for people, without its secrets."""
    # A host without Postgres need not import the driver.
    from psycopg import ProgrammingError, pq
    from psycopg.conninfo import conninfo_to_dict

    try:
        given = conninfo_to_dict(url)
    except ProgrammingError, UnicodeError:
        return _UNREADABLE_URL
    # libpq takes what the URL leaves out from variables such as PGHOST.
    defaults = {each.keyword.decode(): os.fsdecode(each.val or b"") for each in pq.Conninfo.get_defaults()}
    parts = defaults | {name: str(value) for name, value in given.items()}
    if given.get("service"):
        return f'the database of the service "{parts["service"]}"'
    name = parts["dbname"] or parts["user"]
    host = parts["host"] or parts["hostaddr"] or "this machine"
    # A password with an unescaped "@" or "/" ends up in these parts.
    if "@" in name + host or not re.fullmatch(r"[\d,]*", parts["port"]):
        return _UNREADABLE_URL
    return f'the database "{name}" on {host}, port {parts["port"].strip(",") or 5432}'


def record_postgres(settings: Settings) -> None:
    """Record the configured Postgres in the data folder, which must exist. A failure is only logged."""
    file = settings.data.dir / RECORD_NAME
    use = _configured_use(settings)
    with suppress(OSError, ValueError, TypeError):
        if _read(file) == use:
            return
    draft = file.with_suffix(f".{os.getpid()}.part")
    try:
        with draft.open("w", encoding="utf-8") as stream:
            # Root may run a command on the folder of the service's user.
            os.fchmod(stream.fileno(), 0o644)
            stream.write(json.dumps(asdict(use)) + "\n")
            stream.flush()
            sync_file(stream.fileno())
        draft.replace(file)
    except OSError as error:
        log.warning("the data folder cannot record its Postgres", file=str(file), reason=reason(error))
        with suppress(OSError):
            draft.unlink()


def change_of_postgres(settings: Settings) -> Remark | None:
    """The remark about leaving the external database that the folder was last used with.

    It refuses the embedded database unless a variable or `--set` has chosen it. A file that lacks the URL is no choice,
    because it may be an older copy.
    """
    file = settings.data.dir.absolute() / RECORD_NAME
    if not os.path.isfile(file):
        return None
    try:
        last = _read(file)
    except OSError, ValueError, TypeError:
        return Remark(_URL_KEY, f"{file} cannot be read, so the folder's last database is unknown — check this URL")
    now = _configured_use(settings)
    if last.database in (_EMBEDDED, now.database):
        return None
    change = f"{file.parent} was last used with {last.database} (from {last.named_by}), and now gets {now.database}"
    if _override(settings) or not settings.postgres.url.is_embedded:
        return Remark(_URL_KEY, change)
    remedy = (
        "give the same URL as last time, or bring that database's data here with `quartet restore`. "
        f"To go on without those data, delete {file}"
    )
    return Remark(_URL_KEY, f"{change} — {remedy}", refuses=True)


def _read(file: Path) -> _Use:
    document = json.loads(file.read_bytes())
    if not isinstance(document, dict):
        raise TypeError("the record is no JSON object")
    return _Use(str(document.get("database", _UNREADABLE_URL)), str(document.get("named_by", "")))


def _configured_use(settings: Settings) -> _Use:
    url = settings.postgres.url
    database = _EMBEDDED if url.is_embedded else database_at(url.reveal())
    file = str(settings.path.absolute()) if settings.path else "the defaults"
    return _Use(database, _override(settings) or file)


def _override(settings: Settings) -> str:
    """The variable or option that sets `postgres.url` in place of the file, or ""."""
    raw = settings.raw
    if value_at(raw.data, _URL_KEY) is None:
        return ""
    inside = [source for keys, source in raw.sources.items() if keys[: len(_URL_KEY)] == _URL_KEY]
    for source in inside or [raw.source(_URL_KEY)]:
        if source == SET_SOURCE or source.startswith(ENV_SOURCE):
            return source
    return ""
