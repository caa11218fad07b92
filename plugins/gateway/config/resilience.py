"""The settings of timeouts, retries, breakers and hedging."""

from typing import Final

from pydantic import Field

from host.api import Duration
from plugins.gateway.config.part import Part

THINKING_S: Final = 300.0


class ClockSettings(Part):
    """How long each phase of an upstream call may take."""

    connect: Duration = Field(default=5.0, gt=0, description="The timeout for connecting to a provider.")
    first_token: Duration = Field(
        default=60.0,
        gt=0,
        description="After this silence before the first token, the gateway asks the next target beside the silent "
        "one. A stream ends after six times this silence.",
    )
    thinking: Duration = Field(
        default=THINKING_S,
        gt=0,
        description="The silence allowed to models that think, and for images and audio, before and after the first "
        "token. While this is at its default, the gateway asks the next target after at most five times "
        "`first_token`.",
    )
    between_chunks: Duration = Field(default=60.0, gt=0, description="The longest silence after the first token.")
    keepalive: Duration = Field(
        default=3.0,
        ge=0,
        description='A silent stream gets a comment this often, so that no proxy closes it. "0s" sends none.',
    )
    total: Duration = Field(
        default=600.0, gt=0, description="The timeout for the whole request, including all attempts."
    )


class RetrySettings(Part):
    """How often and how fast to try again."""

    rounds: int = Field(
        default=3,
        ge=1,
        le=10,
        description="How many times the gateway goes through the targets of a name. The first round has no delays.",
    )
    attempts_max: int = Field(default=6, ge=1, le=32, description="The most attempts per request.")
    backoff: Duration = Field(
        default=0.25, gt=0, description="The longest random wait before the second round. It doubles with each round."
    )
    backoff_max: Duration = Field(default=8.0, gt=0, description="The longest wait between two rounds.")
    patience: Duration = Field(
        default=2.0, ge=0, description="How long a request may wait for a target that is paused."
    )
    budget_ratio: float = Field(
        default=0.2,
        ge=0,
        le=1,
        description="The share of the traffic that may retry the same target. Fallback to another does not count.",
    )
    budget_reserve: int = Field(default=100, ge=1, description="How many unused retries the budget can save up.")


class BreakerSettings(Part):
    """When a circuit breaker opens, and for how long."""

    failures: int = Field(
        default=5,
        ge=1,
        description="The breaker opens after this many failures in a row. The gateway then skips the target.",
    )
    window: int = Field(
        default=20, ge=2, le=1000, description="The breaker also opens when half of this many recent calls have failed."
    )
    pause: Duration = Field(
        default=1.0, gt=0, description="How long the breaker stays open. The pause doubles after each failed probe."
    )
    pause_max: Duration = Field(default=30.0, gt=0, description="The longest pause.")


class HedgeSettings(Part):
    """Hedging sends a second request when the first token is late. Each group switches it on."""

    after: Duration = Field(
        default=0.0,
        ge=0,
        description="For names with hedge = true: how long to wait for the first token before also asking a second "
        'target. "0s" uses the target\'s recent 95th percentile.',
    )
    after_min: Duration = Field(default=0.05, ge=0, description="The shortest wait before a second request.")
    budget_ratio: float = Field(
        default=0.05, ge=0, le=1, description="The share of the traffic that may get a second request."
    )
