"""Types shared by all requests. Request and response models are in each folder's `models`."""

from typing import Annotated, Any

from pydantic import BaseModel, ConfigDict, StringConstraints, field_validator

ID_MAX = 2**63 - 1


def without_nul(value: Any) -> Any:
    """The value, if it is no text with a NUL in it, which Postgres cannot keep. Raises `ValueError`."""
    if isinstance(value, str) and "\x00" in value:
        raise ValueError("text may not hold NUL")
    return value


Buyer = Annotated[str, StringConstraints(min_length=1, max_length=64, pattern=r"^[\x21-\x7e]+$")]
"""The buyer named by a request, in visible ASCII. Scopes the Idempotency-Key and is stored in the booking."""


class StrictBody(BaseModel):
    """The base class of all request bodies."""

    model_config = ConfigDict(extra="forbid", strict=True)

    @field_validator("*")
    @classmethod
    def _without_nul(cls, value: Any) -> Any:
        return without_nul(value)
