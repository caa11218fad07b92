"""The settings `prices` and `price_updates`."""

from collections.abc import Collection
from datetime import date, datetime
from typing import Annotated, Final, Self

from pydantic import BeforeValidator, Field, model_validator

from host.api import Duration, refuse_truth_value
from plugins.gateway.config.part import Part
from plugins.gateway.config.secret_values import Url

_CLOCK: Final = r"([01]\d|2[0-3]):[0-5]\d"
Usd = Annotated[float, Field(ge=0, allow_inf_nan=False), BeforeValidator(refuse_truth_value)]
_USUAL_USD_MIN: Final = 0.001
_USUAL_USD_MAX: Final = 1000
"""All published prices for a million tokens lie between these two, and their millionths lie below."""


def doubt_about(usd: float) -> str:
    """Why a price for a million tokens seems to have another unit, or "" if it is a usual one."""
    if 0 < usd < _USUAL_USD_MIN:
        return f"{usd:g} looks like the price of one token — prices are per million tokens, so write {usd * 1e6:g}"
    if usd > _USUAL_USD_MAX:
        return f"{usd:,.0f} US dollars per million tokens is far above all published prices — check its unit"
    return ""


class TokenPrices(Part):
    """US dollars for a million tokens."""

    input: Usd | None = Field(default=None, description="The price of input tokens; by default the listed one.")
    output: Usd | None = Field(
        default=None, description="The price of output tokens; by default the listed one, or 0 with `input = 0`."
    )
    cached: Usd | None = Field(
        default=None, description="The price of input tokens that the provider reads from its cache."
    )
    cache_write: Usd | None = Field(
        default=None, description="The price of input tokens that the provider writes to its cache."
    )
    cache_write_1h: Usd | None = Field(
        default=None, description="The price of input tokens that the provider writes to its cache for an hour."
    )

    @property
    def left_to_list(self) -> tuple[str, ...]:
        """Which of "input" and "output" have the listed price. `{ input = 0 }` declares a free model."""
        if self.input == 0:
            return ()
        return tuple(side for side in ("input", "output") if getattr(self, side) is None)


class PriceRule(TokenPrices):
    """The prices of the requests that meet all of the rule's conditions."""

    input: Usd = Field(description="The price of input tokens.")
    output: Usd = Field(description="The price of output tokens.")
    tier: str = Field(default="", description="Only in this service tier or speed, such as priority, flex or fast.")
    prompt_above: int | None = Field(default=None, ge=0, description="Only for prompts of more tokens than this.")
    since: date | None = Field(default=None, description="Only from this day (UTC) on.")
    hours: str = Field(
        default="", pattern=f"^({_CLOCK}-{_CLOCK})?$", description="Only at this time of day (UTC), as 16:30-00:30."
    )

    def applies(self, prompt_tokens: int, tiers: Collection[str], at: datetime) -> bool:
        """Whether a request meets the conditions. `at` is in UTC."""
        if self.hours:
            (start, end), now = self.hours.split("-"), f"{at:%H:%M}"
            if not (start <= now < end if start < end else now >= start or now < end):
                return False
        return (
            (not self.tier or self.tier in tiers)
            and (self.prompt_above is None or prompt_tokens > self.prompt_above)
            and (self.since is None or at.date() >= self.since)
        )


class PriceSettings(TokenPrices):
    """US dollars for a million tokens."""

    when: tuple[PriceRule, ...] = Field(
        default=(), description="Other prices for a tier, long prompts or a time. The last rule that applies counts."
    )


class PriceUpdateSettings(Part):
    """Where new prices come from, and how often."""

    interval: Duration = Field(
        default=0.0, ge=0, description="How often the gateway loads new prices. 0 loads them only on command."
    )
    url: Url | None = Field(
        default=None, description="The address of the price list. By default that of the package genai-prices."
    )
    file: str = Field(
        default="", description="A file with the price list, instead of an address. Each start and reload reads it."
    )

    @model_validator(mode="after")
    def _has_one_source(self) -> Self:
        if self.url is not None and self.file:
            raise ValueError("set either url or file")
        return self
