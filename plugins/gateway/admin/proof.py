"""The failover proof: kills a provider under steady load and counts what the clients see.

The requests go through a demo gateway and bypass the cache. The first of two simulated providers resets
its connections and later returns. No request may fail before its first token. A stream that had already begun must
end with an error event. `failed` counts the requests that break either rule.

The seed chooses the moment of the kill. The servers and the clock are real, so a seed does not repeat the result.
"""

import random
import secrets
import time
from collections import Counter
from dataclasses import dataclass, field
from typing import Annotated, Any, Final

import trio
from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from host.api import ASGIApp, HttpProblem, refuse_truth_value
from plugins.gateway.api.inner_client import InnerClient
from plugins.gateway.simulated.faults import Fault
from plugins.gateway.simulated.server import SimulatedProvider

ROUTE: Final = "proof"
STREAM_EVERY: Final = 4
"""Every Nth request is streamed."""
KEPT_SAMPLES: Final = 10
SIMULATED_OFF: Final = "the simulated providers are off: set plugins.gateway.simulated.enabled"
_TEXT: Final = "the provider that answers this may die any moment"


class ProofRequest(BaseModel):
    """How much traffic, for how long."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    rate: Annotated[int, Field(ge=10, le=500)] = 200
    seconds: Annotated[float, Field(ge=1, le=60), BeforeValidator(refuse_truth_value)] = 3.0
    seed: Annotated[int, Field(ge=0, le=2**53 - 1), BeforeValidator(refuse_truth_value)] | None = Field(
        default=None, description="Chooses the moment of the kill. It is random by default."
    )


@dataclass(slots=True)
class _Tally:
    sent: int = 0
    answered: int = 0
    failed: int = 0
    failed_before_first_token: int = 0
    cut_streams: int = 0
    silent_cuts: int = 0
    durations_ms: list[float] = field(default_factory=list)
    providers: Counter[str] = field(default_factory=Counter)
    samples: list[str] = field(default_factory=list)


class Proof:
    """Runs the proof against `api`, whose route `ROUTE` begins with `primary`, one run at a time."""

    def __init__(self, api: ASGIApp, primary: SimulatedProvider) -> None:
        self._api = api
        self._primary = primary
        self._is_running = False

    async def run(self, request: ProofRequest) -> dict[str, Any]:
        """Run it and return its result.

        Raises:
            HttpProblem: 429 while another runs.
        """
        primary = self._primary
        if self._is_running:
            raise HttpProblem(429, "the proof is already running", headers={"Retry-After": "5"})
        self._is_running = True
        began = trio.current_time()
        tally = _Tally()
        seed = secrets.randbits(32) if request.seed is None else request.seed
        kill_after_s = random.Random(seed).uniform(request.seconds / 6, request.seconds / 2)
        primary.heal()
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._kill_and_heal, primary, kill_after_s, request.seconds / 3)
                for number in range(round(request.rate * request.seconds)):
                    await trio.sleep_until(began + number / request.rate)
                    nursery.start_soon(self._ask, number, tally)
        finally:
            primary.heal()
            self._is_running = False
        result = _result(request, tally, (trio.current_time() - began) * 1000)
        return result | {"seed": seed, "kill_after_ms": round(kill_after_s * 1000, 1)}

    async def _kill_and_heal(self, primary: SimulatedProvider, kill_after_s: float, outage_s: float) -> None:
        await trio.sleep(kill_after_s)
        primary.break_with(Fault(kind="refuse", duration=outage_s))
        await trio.sleep(outage_s)
        primary.heal()

    async def _ask(self, number: int, tally: _Tally) -> None:
        is_stream = number % STREAM_EVERY == 0
        body = {"model": ROUTE, "stream": is_stream, "messages": [{"role": "user", "content": f"{_TEXT} {number}"}]}
        client = InnerClient(body, f"proof-{number}")
        began_ns = time.perf_counter_ns()
        tally.sent += 1
        await client.ask(self._api)
        duration_ms = (time.perf_counter_ns() - began_ns) / 1e6
        answer = client.answer
        if client.is_answered:
            tally.answered += 1
            tally.durations_ms.append(duration_ms)
            tally.providers[client.headers.get(b"x-quartet-provider", b"unknown").decode()] += 1
        elif client.status == 200 and is_stream and not client.is_complete and _is_cut_with_an_error(answer):
            tally.cut_streams += 1
        else:
            tally.failed += 1
            tally.failed_before_first_token += not (is_stream and client.status == 200 and b'"choices"' in answer)
            tally.silent_cuts += is_stream and client.status == 200 and b'"error"' not in answer
            if len(tally.samples) < KEPT_SAMPLES:
                tally.samples.append(f"{client.status} {answer[-200:].decode('utf-8', 'replace')}")


def _is_cut_with_an_error(stream: bytes) -> bool:
    """A stream that has only keep-alive comments before its error got no first token: that request has failed."""
    return b'"choices"' in stream and b'"error"' in stream


def _result(request: ProofRequest, tally: _Tally, elapsed_ms: float) -> dict[str, Any]:
    durations = sorted(tally.durations_ms)

    def percentile(share: float) -> float | None:
        return round(durations[min(len(durations) - 1, int(share * len(durations)))], 1) if durations else None

    holds = tally.failed == 0 and tally.answered + tally.cut_streams == tally.sent
    return {
        "verdict": "holds" if holds else "broke",
        "simulated": True,
        "rate": request.rate,
        "seconds": request.seconds,
        "requests": tally.sent,
        "answered": tally.answered,
        "failed": tally.failed,
        "failed_before_first_token": tally.failed_before_first_token,
        "streams_cut_with_an_error": tally.cut_streams,
        "streams_cut_silently": tally.silent_cuts,
        "p50_ms": percentile(0.5),
        "p99_ms": percentile(0.99),
        "max_ms": percentile(1),
        "answered_by": dict(tally.providers),
        "elapsed_ms": round(elapsed_ms, 1),
        "failures": tally.samples,
        "at": time.time(),
    }
