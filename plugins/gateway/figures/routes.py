"""The figures over HTTP. The reader's choices come in, and a whole run goes out. Nothing else changes."""

from typing import Final

import trio
from pydantic import BaseModel, ConfigDict, Field

from host.api import Operation, Request, Response, json_response
from plugins.gateway.figures.cut_stream import UNCUT, run_stream
from plugins.gateway.figures.outages import run_breaker, run_retries

FIGURES: Final = "/api/gateway/figures"
PERCENT_STEP: Final = 5
"""There are so few failure rates that the host keeps each run, and computes it only once."""
_ANSWERS: Final = {200: "The run", 404: "The demo is off", 422: "A choice is out of range"}


class _Choices(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, strict=True)


class OutageChoices(_Choices):
    """The share of calls that fail during the outage."""

    failure_percent: int = Field(ge=0, le=100, multiple_of=PERCENT_STEP)


class BreakerChoices(OutageChoices):
    """An outage, with or without the breaker."""

    has_breaker: bool = True


class StreamChoices(_Choices):
    """After how many tokens the primary's stream stops. The highest value lets it end properly."""

    cut: int = Field(ge=0, le=UNCUT)


def _figure(name: str, summary: str, choices: type[BaseModel]) -> Operation:
    return Operation(
        "POST", f"{FIGURES}/{name}", f"{summary}, for the article", request=choices, responses={**_ANSWERS}
    )


@_figure("breaker", "Run the breaker through a simulated outage", BreakerChoices)
async def _breaker(request: Request) -> Response:
    choices = await request.json(BreakerChoices)
    return json_response(run_breaker(choices.failure_percent, choices.has_breaker))


@_figure("retries", "Run retries with and without their budget", OutageChoices)
async def _retries(request: Request) -> Response:
    choices = await request.json(OutageChoices)
    # The first run for a choice would hold the event loop for over 50 ms.
    return json_response(await trio.to_thread.run_sync(run_retries, choices.failure_percent))


@_figure("stream", "Read a stream that stops at a chosen token", StreamChoices)
async def _stream(request: Request) -> Response:
    return json_response(run_stream((await request.json(StreamChoices)).cut))


HANDLERS: Final = (_breaker, _retries, _stream)
"""Anybody may call them."""
