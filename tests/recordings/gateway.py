"""The gateway's figures, from its core."""

from collections.abc import Callable
from dataclasses import asdict
from functools import partial
from typing import Any

from plugins.gateway.figures.cut_stream import run_stream
from plugins.gateway.figures.outages import run_breaker, run_retries
from tests.recordings import Recording


async def _record(figure: Callable[..., Any], *choices: Any) -> Any:
    return asdict(figure(*choices))


RECORDINGS = [
    Recording("gateway-stream", partial(_record, run_stream, 4)),
    Recording("gateway-breaker", partial(_record, run_breaker, 100, True)),
    Recording("gateway-retries", partial(_record, run_retries, 90)),
]
