"""The settings of stored responses."""

from typing import Literal

from pydantic import Field

from host.api import Duration
from plugins.gateway.config.part import Part


class StoredResponsesSettings(Part):
    """The responses that clients can fetch and continue."""

    kept: Duration = Field(default=30 * 86_400.0, gt=0, description="How long the gateway stores a response.")
    unknown_ids: Literal["refuse", "pass"] = Field(
        default="refuse",
        description="Whether a key may continue a response that was made outside the gateway, and whose owner is "
        'unknown: "refuse" or "pass".',
    )
