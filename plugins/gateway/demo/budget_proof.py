"""The budget proof: sends 1,000 requests at once with a small budget, and recounts the spend at the provider.

The requests go through a new sandbox, with the gateway's own code for keys and reservations. Its simulated provider
counts the tokens that it generates, without the gateway's figures.
"""

import time
from dataclasses import dataclass, field
from typing import Any, Final

import trio
from pydantic import BaseModel, ConfigDict

from host.api import ASGIApp
from plugins.gateway.admin.proof import KEPT_SAMPLES, STREAM_EVERY
from plugins.gateway.api.inner_client import InnerClient
from plugins.gateway.core.usage import NANO
from plugins.gateway.demo.sandbox import Sandbox, demo_settings
from plugins.gateway.simulated.server import SimulatedProvider, Tally
from plugins.gateway.telemetry.counters import Telemetry

PATH: Final = "/api/gateway/proof/budget"
PROVIDER: Final = "proof-budget"
REQUESTS: Final = 1000
BUDGET_NANO_USD: Final = 50_000_000
INPUT_NANO_USD: Final = 20_000
OUTPUT_NANO_USD: Final = 40_000
"""The pretended prices per token. A request has 10 input and 20 output tokens, so the budget pays for 50."""
OUTPUT_TOKENS: Final = 20
BATCH: Final = 20
"""Requests that start in one turn of the event loop. Real requests are served between two batches."""
DURATION_S_MAX: Final = 60.0
_MODEL: Final = f"{PROVIDER}/story"
_TEXT: Final = "Tell me a story, and send the bill to me."
_REFUSALS: Final = ("insufficient_quota", "rate_limit_error")


class BudgetProofRequest(BaseModel):
    """The proof has no options."""

    model_config = ConfigDict(extra="forbid", frozen=True)


@dataclass(slots=True)
class Seen:
    """What the clients saw. A request that is neither answered nor refused has failed."""

    answered: int = 0
    refused: int = 0
    failures: list[str] = field(default_factory=list)


async def prove_budget(draining: trio.Event, total: Telemetry | None = None) -> dict[str, Any]:
    """Run the proof and return its result."""
    began = trio.current_time()
    provider = SimulatedProvider(PROVIDER, "openai", first_token_s=DURATION_S_MAX, now_unix_s=time.time)
    price = {"input": INPUT_NANO_USD / 1000, "output": OUTPUT_NANO_USD / 1000}
    sandbox = Sandbox(demo_settings(simulated={"enabled": "off"}, prices={_MODEL: price}), (provider,), draining, total)
    async with trio.open_nursery() as serving:
        await serving.start(provider.run)
        await serving.start(sandbox.run)
        async with sandbox.keys.temporary(BUDGET_NANO_USD / NANO) as key:
            seen = await _send_all(sandbox.current.api, provider, key.tenant)
            billed_nano_usd = await sandbox.keys.spent_nano_usd(key)
        serving.cancel_scope.cancel("the proof is over")
    elapsed_ms = round((trio.current_time() - began) * 1000, 1)
    return result_of(seen, billed_nano_usd, provider.tally) | {"elapsed_ms": elapsed_ms, "at": time.time()}


def result_of(seen: Seen, billed_nano_usd: int, served: Tally) -> dict[str, Any]:
    """Judge a run. It passes if the bill equals the provider's count, and that exceeds the budget by one request at
    most. The verdict is unknown if requests failed for other reasons, or none was answered."""
    counted_nano_usd = served.input_tokens * INPUT_NANO_USD + served.output_tokens * OUTPUT_NANO_USD
    over_nano_usd = max(0, counted_nano_usd - BUDGET_NANO_USD)
    overspend_requests = over_nano_usd * served.replies / counted_nano_usd if over_nano_usd else 0.0
    failed = REQUESTS - seen.answered - seen.refused
    if overspend_requests > 1:
        verdict = "broke"
    elif failed or not seen.answered:
        verdict = "unknown"
    else:
        verdict = "holds" if (billed_nano_usd, seen.answered) == (counted_nano_usd, served.replies) else "broke"
    return {
        "verdict": verdict,
        "simulated": True,
        "requests": REQUESTS,
        "answered": seen.answered,
        "refused": seen.refused,
        "failed": failed,
        "budget_usd": BUDGET_NANO_USD / NANO,
        "billed_usd": billed_nano_usd / NANO,
        "provider": {
            "requests": served.replies,
            "input_tokens": served.input_tokens,
            "output_tokens": served.output_tokens,
            "cost_usd": counted_nano_usd / NANO,
        },
        "overspend_requests": round(overspend_requests, 2),
        "failures": seen.failures,
    }


async def _send_all(api: ASGIApp, provider: SimulatedProvider, tenant: str) -> Seen:
    """The provider answers only when all requests have arrived, so none is billed before that."""
    seen = Seen()
    with trio.move_on_after(DURATION_S_MAX):
        async with trio.open_nursery() as clients:
            for number in range(REQUESTS):
                clients.start_soon(_ask, api, tenant, number, seen)
                if (number + 1) % BATCH == 0:
                    await trio.lowlevel.checkpoint()
            provider.first_token_s = 0.0
            provider.hasten()
    return seen


async def _ask(api: ASGIApp, tenant: str, number: int, seen: Seen) -> None:
    body = {
        "model": _MODEL,
        "messages": [{"role": "user", "content": _TEXT}],
        "max_tokens": OUTPUT_TOKENS,
        "stream": number % STREAM_EVERY == 0,
    }
    client = InnerClient(body, f"budget-proof-{number}", tenant)
    await client.ask(api)
    if client.is_answered:
        seen.answered += 1
    # A stream that has waited long gets its refusal as an event.
    elif client.status == 429 or client.last_document().get("error", {}).get("type") in _REFUSALS:
        seen.refused += 1
    elif len(seen.failures) < KEPT_SAMPLES:
        seen.failures.append(f"{client.status} {client.answer[-200:].decode('utf-8', 'replace')}")
