"""A failover's result as the proof that the gateway's card shows."""

from collections.abc import Mapping
from typing import Any

from host.api import Proof


def proof_of(result: Mapping[str, Any]) -> Proof:
    """The result's document with its counts in words."""
    early = result["failed_before_first_token"]
    parts = [f"{result['answered']:,} of {result['requests']:,} requests answered"]
    parts.append(f"{early:,} failed before the first token")
    if result["failed"] > early:
        parts.append(f"{_streams(result['failed'] - early)} cut without a proper error")
    if result["streams_cut_with_an_error"]:
        parts.append(f"{_streams(result['streams_cut_with_an_error'])} interrupted with an error")
    slowest = "" if result["p99_ms"] is None else f"; p99 {result['p99_ms']:,.0f} ms"
    seed_note = f"Seed {result['seed']} put the kill at {result['kill_after_ms']:,.0f} ms."
    return Proof(**result, sentence=f"{', '.join(parts)}{slowest}.", seed_note=seed_note)


def _streams(count: int) -> str:
    return "1 stream" if count == 1 else f"{count:,} streams"
