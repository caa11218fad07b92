"""A stampede's result as the proof that FrontRow's card shows."""

from collections.abc import Mapping
from typing import Any

from host.api import Proof
from plugins.frontrow.stampede.models import RunResult


class StampedeResult(RunResult):
    """The result of a run, with the words of a `Proof`."""

    sentence: str
    seed_note: str


def proof_of(run: Mapping[str, Any]) -> Proof:
    """The run's document with its result in words."""
    if any(run.get(name) is None for name in ("booked", "oversold", "elapsed_ms")):
        sentence = "The run ended without its counts."
    else:
        counts = f"{run['booked']:,} booked, {run['rejected']:,} rejected, {run['oversold']:,} oversold"
        sentence = f"{counts}, in {run['elapsed_ms']:,.0f} ms."
    return Proof(**run, sentence=sentence, seed_note=f"Seed {run['seed']} chose the order of the buyers.")
