"""A key as the store has it."""

import time
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, Any

from pydantic import Field

from host.api import Secret
from plugins.gateway.config.settings import KeyBudgetSettings, KeySettings, Name
from plugins.gateway.keys.history import settings_of
from plugins.gateway.keys.key import FormerSecret, Key, Maker, key_of


class KeyLimits(KeyBudgetSettings):
    """All that can be changed of a key; limits as in the configuration."""

    team: str = ""
    expires: Annotated[str, Field(pattern=r"^(\d{4}-\d\d-\d\d)?$")] = ""


class NewKey(KeyLimits):
    """A key to be made."""

    name: Name


@dataclass(frozen=True, slots=True)
class StoredKey:
    """A row of `gateway.keys`. `Key` explains the fields."""

    id: str
    settings: NewKey
    digest: bytes
    maker: Maker | None
    former_secrets: tuple[FormerSecret, ...] = ()
    paused_by: str = ""

    def in_effect(self) -> Key:
        """The key for a running gateway. Raises `ValueError` if its last day is no date."""
        limits = self.settings.model_dump(exclude={"name"})
        key = key_of(self.id, KeySettings(key=Secret("never shown"), **limits), self.digest)
        key.maker = self.maker
        key.former_secrets = self.former_secrets
        key.paused_by = self.paused_by
        return key

    def described(self) -> dict[str, Any]:
        """All that the history compares."""
        return settings_of(self.settings) | {
            "paused_by": self.paused_by or None,
            "overlap_ends_at": end_of_overlap(self.former_secrets),
        }


def end_of_overlap(former_secrets: tuple[FormerSecret, ...]) -> str | None:
    """When the last of these secrets stops working, or None if none works."""
    ends_at = max((each.ends_at for each in former_secrets), default=0)
    return shown_time(datetime.fromtimestamp(ends_at, UTC)) if ends_at > time.time() else None


def shown_time(moment: datetime) -> str:
    """A time as the API has it."""
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
