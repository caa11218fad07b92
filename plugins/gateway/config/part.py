"""The base class of the settings."""

from pydantic import BaseModel, ConfigDict


class Part(BaseModel):
    """The base class for all parts of the section. Immutable; unknown keys are errors."""

    model_config = ConfigDict(extra="forbid", frozen=True)


def refuse_truth_value(given: object) -> object:
    """A validator for numbers, because pydantic would read true as 1 and false as 0."""
    if isinstance(given, bool):
        raise ValueError("expected a number, not true or false")
    return given
