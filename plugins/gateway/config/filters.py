"""The settings of a filter that another plugin provides."""

from typing import Literal

from pydantic import Field

from host.api import Duration
from plugins.gateway.config.part import Part


class FilterSettings(Part):
    """A required filter. Without `keys` and `teams`, it guards every request."""

    keys: tuple[str, ...] = Field(default=(), description="The keys that it guards, by name.")
    teams: tuple[str, ...] = Field(default=(), description="The teams whose keys it guards.")
    except_keys: tuple[str, ...] = Field(default=(), description="Keys that it never guards.")
    timeout: Duration = Field(default=10.0, gt=0, description="How long one call of the filter may take.")
    allow: tuple[Literal["media", "provider_state", "mcp", "realtime", "media_endpoints", "tokens"], ...] = Field(
        default=(), description="What may pass although the filter cannot read it."
    )

    def guards(self, key: str, team: str) -> bool:
        """Whether the requests of this key must pass the filter."""
        is_named = key in self.keys or team in self.teams
        return (is_named or not (self.keys or self.teams)) and key not in self.except_keys
