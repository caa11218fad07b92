"""The base class of the settings."""

from pydantic import BaseModel, ConfigDict


class Part(BaseModel):
    """The base class for all parts of the section. Immutable; unknown keys are errors."""

    model_config = ConfigDict(extra="forbid", frozen=True)
