"""The settings of an example plugin."""

from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator

from host.base.secret import Secret
from host.base.units import Duration, Size


class Upstream(BaseModel):
    url: str
    weight: Annotated[int, Field(ge=1)] = 1
    api_key: Secret | None = None


class Weather(BaseModel):
    model_config = ConfigDict(frozen=True)

    station: str = "home"
    every: Duration = 60.0
    cache: Size = 1024
    mode: Literal["now", "later"] = "now"
    retries: int | Literal["none"] = 3
    upstreams: list[Upstream] = []
    named: dict[str, Upstream] = {}
    api_key: Secret | None = None

    @field_validator("station")
    @classmethod
    def _is_not_mars(cls, value: str) -> str:
        if value == "mars":
            raise ValueError("a station on Earth is needed")
        return value

    @model_validator(mode="after")
    def _later_needs_cache(self) -> "Weather":
        if self.mode == "later" and self.cache == 0:
            raise ValueError('mode "later" needs a cache')
        return self
