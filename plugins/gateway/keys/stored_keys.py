"""The table `gateway.keys`. Every stored key comes from `insert_key`, so each has its maker."""

from typing import Annotated, Any, Final

from pydantic import Field

from plugins.gateway.config.settings import LimitedSettings, Name
from plugins.gateway.keys.key import Maker
from plugins.gateway.keys.teams import stored

RECORD_THAT_KEYS_EXISTED: Final = "INSERT INTO gateway.has_had_keys DEFAULT VALUES ON CONFLICT DO NOTHING"
_INSERT: Final = """
INSERT INTO gateway.keys (name, digest, limits, provider_objects, maker_id, maker_name)
VALUES (%s, %s, %s, %s, %s, %s) ON CONFLICT DO NOTHING"""


class KeyLimits(LimitedSettings):
    """All that can be changed of a key; limits as in the configuration."""

    team: str = ""
    expires: Annotated[str, Field(pattern=r"^(\d{4}-\d\d-\d\d)?$")] = ""


class NewKey(KeyLimits):
    """A key to be made."""

    name: Name


async def insert_key(connection: Any, wanted: NewKey, digest: bytes, maker: Maker) -> bool:
    """Store a key. False if the store has its name or its secret already."""
    cursor = await connection.execute(_INSERT, (wanted.name, digest, *stored(wanted), maker.person_id, maker.name))
    return bool(cursor.rowcount)
