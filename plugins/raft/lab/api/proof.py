"""A failover's result as the proof that the lab's card and page show."""

from collections.abc import Iterator, Mapping
from typing import Any

from host.api import Proof


def proof_of(failover: Mapping[str, Any]) -> Proof:
    """The failover's document with its result in words."""
    seed_note = f"Seed {failover['seed']} put the kill after {failover['acknowledged_before_kill']} writes."
    return Proof(**failover, sentence=" ".join(_sentences(failover)), seed_note=seed_note)


def _sentences(failover: Mapping[str, Any]) -> Iterator[str]:
    """No sentence begins with a number, which would read as the decimals of the number before it."""
    old = failover["old_leader"]
    new = failover["new_leader"]
    if new:
        yield f"In term {failover['term']}, n{new} took over from n{old} in {failover['failover_ms']:,.0f} ms."
    else:
        yield f"Nobody took over from n{old}."
    if failover["read_back"]:
        yield f"Acknowledged writes lost: {failover['lost']} of {failover['acknowledged']}."
    else:
        yield f"The {failover['acknowledged']} acknowledged writes were not checked."
    if failover["unanswered"]:
        yield f"The kill left {failover['unanswered']} more unanswered."
    if failover["reason"]:
        yield failover["reason"]
    if failover["cluster"] == "own":
        yield "These five nodes were started for you alone."
